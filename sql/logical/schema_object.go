package logical

import "datapunk/catalog/desc"

type (
	// CreatePlaced creates an object that belongs to a schema.
	CreatePlaced struct {
		What   string // TEXT SEARCH CONFIGURATION, TEXT SEARCH DICTIONARY
		Object desc.PlacedObject
	}

	// AlterPlaced changes a user-defined object that belongs to a schema.
	AlterPlaced struct {
		What   string
		Object desc.ID
		Change func(desc.PlacedObject) error
	}
)

// Tag implements Utility.
func (c *CreatePlaced) Tag() string { return "CREATE " + c.What }

// Tag implements Utility.
func (a *AlterPlaced) Tag() string { return "ALTER " + a.What }
