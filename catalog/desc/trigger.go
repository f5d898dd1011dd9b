package desc

import (
	"slices"

	"datapunk/types"
)

// ClassTrigger is pg_trigger.
const ClassTrigger types.OID = 2620

// TriggerDef is a trigger (pg_trigger). Its table lists it in Relation.Triggers.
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
	Parent     types.OID `json:"parent,omitempty"` // the corresponding trigger of the partitioned table
	Depends    []Need    `json:"needs,omitempty"`
}

// Fires is pg_trigger.tgtype: when a trigger fires.
type Fires int16

// The bits of Fires.
const (
	ForRow Fires = 1 << iota
	Before
	OnInsert
	OnDelete
	OnUpdate
	OnTruncate
	InsteadOf
)

// OldColumn is added to a column's number to reference the OLD row in a trigger's WHEN condition. Columns of NEW have their
// plain numbers.
const OldColumn = 8192

// TableColumn is the number of tableoid in a WHEN condition.
const TableColumn = 4096

// On reports whether the trigger has exactly the level and timing of kind, and fires for at least one of its events.
func (t *TriggerDef) On(kind Fires) bool {
	const when = ForRow | Before | InsteadOf
	return t.Type&when == kind&when && t.Type&kind&^when != 0
}

// Enable sets the trigger's firing mode to a letter of pg_trigger.tgenabled.
func (t *TriggerDef) Enable(when byte) {
	if t.Enabled = when; when == 'O' {
		t.Enabled = 0
	}
}

// ID implements Object.
func (t *TriggerDef) ID() ID { return ID{Class: ClassTrigger, OID: t.OID} }

// Lookup returns its name on its table.
func (t *TriggerDef) Lookup() Lookup {
	return Lookup{Class: ClassTrigger, Namespace: t.Table, Name: t.Name}
}

// Needs returns the table, the function, and what the condition names.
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

// Clone returns a copy whose slices may be changed.
func (t *TriggerDef) Clone() *TriggerDef {
	c := *t
	c.Columns, c.Args, c.Depends = slices.Clone(t.Columns), slices.Clone(t.Args), slices.Clone(t.Depends)
	return &c
}

// The four internal triggers that PostgreSQL has for a foreign key: two on the referenced table and two on the referencing one.
const (
	TargetDeleted = iota
	TargetUpdated
	KeyInserted
	KeyUpdated
)

// KeyTrigger is the firing mode of one of those triggers, as a superuser wrote it into pg_trigger.
type KeyTrigger struct {
	Key     types.OID `json:"key"`
	Which   int       `json:"which"`
	Enabled byte      `json:"enabled"`
}

// KeyEnabled returns pg_trigger.tgenabled for one of the table's internal triggers of a foreign key.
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

// KeyFires reports whether that trigger fires. replica is whether session_replication_role is replica.
func (r *Relation) KeyFires(key types.OID, which int, replica bool) bool {
	enabled := r.KeyEnabled(key, which)
	return enabled == 'A' || enabled == 'O' && !replica || enabled == 'R' && replica
}
