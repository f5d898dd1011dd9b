package logical

import "datapunk/catalog/desc"

type (
	// CreatePlain makes an object that lies in no schema, with those that belong to it.
	CreatePlain struct {
		What   string // EVENT TRIGGER, PUBLICATION, SUBSCRIPTION
		Object desc.PlainObject
		Parts  func(of desc.PlainObject) []desc.Object // nil if it has none
		Done   func()                                  // tells of what is to be known then, or nil
		// IfNotExists: one that is there is no error.
		IfNotExists bool
		Refresh     *Refresh // of a subscription that connects, else nil
	}

	// AlterPlain changes one.
	AlterPlain struct {
		What   string
		Object desc.ID
		Change func(desc.PlainObject) error
		// Validate: the statement changes options, which a foreign-data wrapper checks.
		Validate bool
		Refresh  *Refresh // as of CreatePlain
	}

	// Refresh asks the publisher of a subscription which tables it has.
	Refresh struct {
		Subscription *desc.Subscription // as it will be
		Copy         bool               // the rows of tables that are new to it
		Named        []string           // publications of which it is told if they are missing
		CreateSlot   bool
		AlterSlot    bool   // only the failover option of the slot changes, and the tables stay
		Alone        string // what the statement is called, if it may be no part of a transaction block
	}
)

// Tag is the command tag.
func (c *CreatePlain) Tag() string { return "CREATE " + c.What }

// Tag is the command tag.
func (a *AlterPlain) Tag() string { return "ALTER " + a.What }
