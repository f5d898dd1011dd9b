package logical

import "datapunk/catalog/desc"

type (
	// CreateExtension installs an extension. The session runs its script.
	CreateExtension struct {
		Name            string
		Schema, Version string // "" means the control file's default
		IfNotExists     bool
		Cascade         bool // also install the required extensions
	}

	// UpdateExtension is ALTER EXTENSION … UPDATE.
	UpdateExtension struct {
		Name, Version string // "": the default version
	}

	// ChangeMembers is ALTER EXTENSION … ADD and DROP.
	ChangeMembers struct {
		Extension string
		Member    desc.ID
		Drop      bool
	}

	// FollowExtension is ALTER … [NO] DEPENDS ON EXTENSION.
	FollowExtension struct {
		What      string // the statement's word for the object
		Object    desc.ID
		Called    string // a function's name as it is written
		Extension string
		No        bool
	}
)

// Tag implements Utility.
func (*CreateExtension) Tag() string { return "CREATE EXTENSION" }

// Tag implements Utility.
func (*UpdateExtension) Tag() string { return "ALTER EXTENSION" }

// Tag implements Utility.
func (*ChangeMembers) Tag() string { return "ALTER EXTENSION" }

// Tag implements Utility.
func (u *FollowExtension) Tag() string { return "ALTER " + u.What }
