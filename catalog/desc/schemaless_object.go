package desc

import "datapunk/types"

// ClassEventTrigger is pg_event_trigger.
const ClassEventTrigger types.OID = 3466

// Plain has the fields common to objects that have an owner but belong to no schema.
type Plain struct {
	OID   types.OID `json:"oid"`
	Name  string    `json:"name"`
	Owner types.OID `json:"owner"`
	// Grants is the ACL of a foreign-data wrapper or server, and nil for other objects.
	Grants []Grant `json:"acl"`
}

// PlainObject is a descriptor that embeds Plain.
type PlainObject interface {
	Object
	// Common returns the common fields.
	Common() *Plain
	// Copy returns a mutable copy.
	Copy() PlainObject
}

// Common implements PlainObject.
func (p *Plain) Common() *Plain { return p }

// EventTrigger calls a function when statements change the catalog (pg_event_trigger).
type EventTrigger struct {
	Plain
	Event    string    `json:"event"`
	Function types.OID `json:"function"`
	Enabled  byte      `json:"enabled,omitempty"` // see TriggerDef.Enabled
	Tags     []string  `json:"tags,omitempty"`    // the command tags for which it fires; empty means all
}

// ID implements Object.
func (e *EventTrigger) ID() ID { return ID{Class: ClassEventTrigger, OID: e.OID} }

// Lookup returns the trigger's name.
func (e *EventTrigger) Lookup() Lookup { return Lookup{Class: ClassEventTrigger, Name: e.Name} }

// Needs returns the function.
func (e *EventTrigger) Needs() []Need {
	return []Need{{On: ID{Class: ClassProc, OID: e.Function}}}
}

// Copy returns a mutable copy.
func (e *EventTrigger) Copy() PlainObject {
	return new(*e)
}
