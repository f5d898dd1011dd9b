package logical

import "datapunk/catalog/desc"

type (
	// CreatePlain creates an object that belongs to no schema, with its subobjects.
	CreatePlain struct {
		What   string // EVENT TRIGGER, PUBLICATION, SUBSCRIPTION
		Object desc.PlainObject
		Done   func() // reports notices after the creation; may be nil
		// IfNotExists makes it no error if the object exists.
		IfNotExists bool
		Refresh     *Refresh // of a subscription that connects, else nil
	}

	// AlterPlain changes an object that belongs to no schema.
	AlterPlain struct {
		What   string
		Object desc.ID
		Change func(desc.PlainObject) error
		// Validate is set if the statement changes options that a foreign-data wrapper must validate.
		Validate bool
		Refresh  *Refresh // see CreatePlain
	}

	// Refresh fetches the list of published tables from a subscription's publisher.
	Refresh struct {
		Subscription *desc.Subscription // with the statement's changes applied
		Copy         bool               // copy the existing rows of newly added tables
		Named        []string           // the publications to report if the publisher lacks them
		CreateSlot   bool
		AlterSlot    bool   // only the failover option of the slot changes, and the tables stay
		Alone        string // the statement's name, if it cannot run in a transaction block
	}
)

// Tag implements Utility.
func (c *CreatePlain) Tag() string { return "CREATE " + c.What }

// Tag implements Utility.
func (a *AlterPlain) Tag() string { return "ALTER " + a.What }
