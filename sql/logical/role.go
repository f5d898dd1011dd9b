package logical

import (
	"datapunk/catalog/desc"
	"datapunk/types"
)

type (
	// Grant is GRANT or REVOKE of privileges on objects.
	Grant struct {
		Revoke     bool
		Class      byte // as in catalog/privilege.Defaults: r relation, s sequence, n schema, d database, f function …
		Objects    []desc.ID
		Parameters []string       // names of settings, which have no descriptor until something is granted on them
		Privileges desc.Privilege // 0 with All
		All        bool
		// Columns are privileges on single columns of the relations.
		Columns  []ColumnPrivilege
		Grantees []types.OID // 0 is PUBLIC
		Option   bool        // WITH GRANT OPTION; GRANT OPTION FOR
		Cascade  bool
	}

	// DefaultGrants is ALTER DEFAULT PRIVILEGES. Its Grant has no objects, and applies to those that Roles will create in
	// Schemas or, if that is empty, anywhere.
	DefaultGrants struct {
		Grant
		Roles   []types.OID
		Schemas []types.OID
	}

	// ColumnPrivilege is privileges on named columns.
	ColumnPrivilege struct {
		Privileges desc.Privilege // 0 means all column privileges
		Word       string         // of the privilege
		Names      []string
	}

	// GrantRole grants or revokes membership in roles.
	GrantRole struct {
		Revoke  bool
		Roles   []types.OID
		Members []types.OID
		// The options that the statement names; nil for the others. REVOKE … OPTION FOR sets one to false.
		Admin, Inherit, Set *bool
		Grantor             types.OID // GRANTED BY, or 0
		Cascade             bool
	}

	// CreateRole creates a role. Password is as given, plain or a verifier.
	CreateRole struct {
		Role     desc.Role
		Password *string
		In       []types.OID // roles it becomes a member of
		Members  []types.OID
		Admins   []types.OID
	}

	// AlterRole changes a role's attributes: Change sets those that were named.
	AlterRole struct {
		Role   types.OID
		Change func(*desc.Role)
		// These privileged attributes are named.
		Super, Replication, BypassRLS, CreateDB bool
		Attributes                              bool // anything but members is named
		Password                                *string
		NoPassword                              bool // PASSWORD NULL
		OwnOnly                                 bool // only the password changes
		// Members are those of ALTER GROUP: to be added, or removed.
		Members []types.OID
		Remove  bool
	}

	// Configure is ALTER ROLE … SET or ALTER DATABASE … SET, which changes the default of a setting.
	Configure struct {
		What     string
		Role     types.OID // 0: every role
		Database types.OID // 0: every database
		In       string    // the database's name in IN DATABASE, for which privileges are checked more strictly
		Name     string    // "": RESET ALL
		Value    string
		Reset    bool
		Current  bool // FROM CURRENT: the value is the session's
	}

	// DropRole drops roles.
	DropRole struct {
		Names    []string
		IfExists bool
	}

	// DropOwned drops what roles own in this database and their privileges there.
	DropOwned struct {
		Roles   []types.OID
		Cascade bool
	}

	// ReassignOwned gives what roles own to another.
	ReassignOwned struct {
		Roles []types.OID
		To    types.OID
	}

	// Comment sets or (Text nil) removes a comment.
	Comment struct {
		On   desc.ID
		What string // the object's kind and name as written
		Text *string
		// NotNull says that On is a column, and that the comment is on its NOT NULL constraint.
		NotNull bool
	}

	// SecurityLabel sets or removes the label of a provider, which is the Text.
	SecurityLabel struct {
		Comment
		Provider string
	}

	// CreateDatabase creates a database out of a template.
	CreateDatabase struct {
		Database desc.Database
		Template types.OID
	}

	// AlterDatabase changes a database's attributes.
	AlterDatabase struct {
		Database types.OID
		Change   func(*desc.Database)
		Space    types.OID // SET TABLESPACE, or 0
		Locale   bool      // Change changes the locale
	}

	// DropDatabase drops a database; Force ends its sessions.
	DropDatabase struct {
		Database types.OID
		Force    bool
		Missing  string
	}
)

// Tag implements Utility.
func (g *Grant) Tag() string {
	if g.Revoke {
		return "REVOKE"
	}
	return "GRANT"
}

// Tag implements Utility.
func (*DefaultGrants) Tag() string { return "ALTER DEFAULT PRIVILEGES" }

// Tag implements Utility.
func (g *GrantRole) Tag() string {
	if g.Revoke {
		return "REVOKE ROLE"
	}
	return "GRANT ROLE"
}

// Tag implements Utility.
func (*CreateRole) Tag() string { return "CREATE ROLE" }

// Tag implements Utility.
func (*AlterRole) Tag() string { return "ALTER ROLE" }

// Tag implements Utility.
func (c *Configure) Tag() string { return "ALTER " + c.What }

// Tag implements Utility.
func (*DropRole) Tag() string { return "DROP ROLE" }

// Tag implements Utility.
func (*DropOwned) Tag() string { return "DROP OWNED" }

// Tag implements Utility.
func (*ReassignOwned) Tag() string { return "REASSIGN OWNED" }

// Tag implements Utility.
func (*Comment) Tag() string { return "COMMENT" }

// Tag implements Utility.
func (*SecurityLabel) Tag() string { return "SECURITY LABEL" }

// Tag implements Utility.
func (*CreateDatabase) Tag() string { return "CREATE DATABASE" }

// Tag implements Utility.
func (*AlterDatabase) Tag() string { return "ALTER DATABASE" }

// Tag implements Utility.
func (*DropDatabase) Tag() string { return "DROP DATABASE" }
