package logical

import "datapunk/catalog/desc"

type (
	// CreateTrigger creates a trigger, or replaces one of the same name.
	CreateTrigger struct {
		Trigger desc.TriggerDef
		Replace bool
	}

	// EnableTriggers is ALTER TABLE … ENABLE or DISABLE TRIGGER. If Name is "", it applies to all triggers, including the
	// internal ones of constraints unless User is set.
	EnableTriggers struct {
		Name    string
		User    bool
		Only    bool // do not recurse to partitions
		Enabled byte // as in desc.TriggerDef
	}
)

// Tag implements Utility.
func (*CreateTrigger) Tag() string { return "CREATE TRIGGER" }
