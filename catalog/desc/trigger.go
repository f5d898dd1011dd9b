package desc

import (
	"slices"

	"datapunk/types"
)

// ClassTrigger is pg_trigger.
const ClassTrigger types.OID = 2620

// TriggerDef calls a function when rows of a table change. Its table lists it too (Relation.Triggers).
type TriggerDef struct {
	OID      types.OID `json:"oid"`
	Name     string    `json:"name"`
	Table    types.OID `json:"table"`
	Function types.OID `json:"function"`
	Type     Fires     `json:"type"`
	Enabled  byte      `json:"enabled,omitempty"` // 0 is 'O'; 'D' disabled, 'R' replica, 'A' always
	Columns  []int16   `json:"columns,omitempty"` // of UPDATE OF
	Args     []string  `json:"args,omitempty"`
	When     string    `json:"when,omitempty"` // stored expression, see OldColumn
	OldTable string    `json:"oldtable,omitempty"`
	NewTable string    `json:"newtable,omitempty"`
	// Constraint is the OID of a constraint trigger's constraint, 0 for others.
	Constraint types.OID `json:"constraint,omitempty"`
	From       types.OID `json:"from,omitempty"`
	Deferrable bool      `json:"deferrable,omitempty"`
	Deferred   bool      `json:"deferred,omitempty"`
	Parent     types.OID `json:"parent,omitempty"` // the trigger of the partitioned table that it is a part of
	Depends    []Need    `json:"needs,omitempty"`
}

// Fires is pg_trigger.tgtype: when a trigger fires.
type Fires int16

// The bits.
const (
	ForRow Fires = 1 << iota
	Before
	OnInsert
	OnDelete
	OnUpdate
	OnTruncate
	InsteadOf
)

// OldColumn is added to the number of a column of the old row in a trigger's condition; the new
// row's have their own.
const OldColumn = 8192

// TableColumn is the number that tableoid has there.
const TableColumn = 4096

// On tells a trigger of some kind, all bits of it but those of other events.
func (t *TriggerDef) On(kind Fires) bool {
	const when = ForRow | Before | InsteadOf
	return t.Type&when == kind&when && t.Type&kind&^when != 0
}

// Enable says when the trigger fires, by a letter of pg_trigger.tgenabled.
func (t *TriggerDef) Enable(when byte) {
	if t.Enabled = when; when == 'O' {
		t.Enabled = 0
	}
}

// ID names the trigger.
func (t *TriggerDef) ID() ID { return ID{Class: ClassTrigger, OID: t.OID} }

// Lookup is its name on its table.
func (t *TriggerDef) Lookup() Lookup {
	return Lookup{Class: ClassTrigger, Namespace: t.Table, Name: t.Name}
}

// Needs lists the table, the function, and what the condition names.
func (t *TriggerDef) Needs() []Need {
	needs := []Need{{On: ID{Class: ClassRelation, OID: t.Table}, Kind: Automatic}}
	if t.Function >= FirstUser {
		needs = append(needs, Need{On: ID{Class: ClassProc, OID: t.Function}})
	}
	if t.From != 0 {
		needs = append(needs, Need{On: ID{Class: ClassRelation, OID: t.From}, Kind: Automatic})
	}
	if t.Parent != 0 {
		needs = append(needs, Need{On: ID{Class: ClassTrigger, OID: t.Parent}, Kind: Automatic})
	}
	needs = append(needs, t.Depends...)
	return appendParts(needs, t.When)
}

// Clone copies the trigger so deep that its slices may be changed.
func (t *TriggerDef) Clone() *TriggerDef {
	c := *t
	c.Columns, c.Args, c.Depends = slices.Clone(t.Columns), slices.Clone(t.Args), slices.Clone(t.Depends)
	return &c
}

// The four triggers that PostgreSQL has for a foreign key: two on the table that it points to, two on its own.
const (
	TargetDeleted = iota
	TargetUpdated
	KeyInserted
	KeyUpdated
)

// KeyTrigger says when one of them fires, as a superuser wrote it into pg_trigger.
type KeyTrigger struct {
	Key     types.OID `json:"key"`
	Which   int       `json:"which"`
	Enabled byte      `json:"enabled"`
}

// KeyEnabled is pg_trigger.tgenabled of a trigger that the table has for a constraint.
func (r *Relation) KeyEnabled(key types.OID, which int) byte {
	for _, t := range r.KeyTriggers {
		if t.Key == key && t.Which == which {
			return t.Enabled
		}
	}
	if r.NoTriggers {
		return 'D'
	}
	return 'O'
}

// KeyFires tells whether that trigger fires in a session that is a replica's, or is not.
func (r *Relation) KeyFires(key types.OID, which int, replica bool) bool {
	enabled := r.KeyEnabled(key, which)
	return enabled == 'A' || enabled == 'O' && !replica || enabled == 'R' && replica
}
