package logical

import (
	"datapunk/catalog/desc"
	"datapunk/types"
)

type (
	// Alter is ALTER TABLE, INDEX, VIEW or SEQUENCE with its actions, in order.
	Alter struct {
		What string // TABLE, INDEX, VIEW, SEQUENCE
		// Bound is the relation as it was when the actions were bound.
		Bound   *desc.Relation
		Actions []Action
		// Typed has the same actions for the typed tables of a composite type.
		Typed   []*Alter
		Missing string // describes the object that IF EXISTS skipped
		Only    bool   // do not recurse to child tables
	}

	// Rename gives an object, or a part of a relation, another name.
	Rename struct {
		What   string // the command tag without ALTER
		Object desc.ID
		Part   RenamePart
		Old    string // of the column or constraint
		New    string
		// Typed lists the typed tables of a composite type, whose columns are renamed too.
		Typed   []types.OID
		Missing string
		Only    bool // do not recurse to child tables
	}

	// SetSchema moves a relation to another schema.
	SetSchema struct {
		What    string
		Object  desc.ID
		Schema  types.OID
		Missing string
	}

	// ChangeOwner is ALTER … OWNER TO.
	ChangeOwner struct {
		What   string
		Object desc.ID
		Owner  types.OID
	}

	// CreateView is CREATE [OR REPLACE] VIEW.
	CreateView struct {
		Schema  types.OID
		Name    string
		Replace bool
		Temp    bool
		Columns []desc.Column
		Query   string // stored form
		Origins []desc.ColumnOrigin
		Needs   []desc.Need
		Options []string
	}

	// SelectRule is CREATE RULE … ON SELECT. It replaces a view's query, or converts a table with matching columns to a view.
	SelectRule struct {
		Relation *desc.Relation
		Replace  bool
		Query    string // stored form
		Origins  []desc.ColumnOrigin
		Needs    []desc.Need
	}

	// AlterSequence changes a sequence's parameters.
	AlterSequence struct {
		Sequence types.OID
		Def      desc.SequenceDef
		Restart  *int64
		Owned    *desc.ID // OWNED BY; OID 0 is NONE
		Missing  string
	}
)

// RenamePart says which part of an object is renamed.
type RenamePart uint8

// The parts.
const (
	Whole RenamePart = iota
	ColumnPart
	ConstraintPart
)

// Action is one action of ALTER TABLE.
type Action interface{ action() }

type (
	// AddColumn adds a column with its constraints.
	AddColumn struct {
		Column      desc.Column
		IfNotExists bool
		Serial      *Serial
		Constraints []Constraint
		// Volatile is set if the default must be evaluated for each existing row.
		Volatile bool
	}

	// DropColumn drops a column.
	DropColumn struct {
		Name     string
		IfExists bool
		Cascade  bool
	}

	// SetType changes a column's type. Using is the stored expression for the new value, or "" if the bytes stay the same.
	SetType struct {
		Column    int16
		Type      types.OID
		Mod       int32
		Collation types.OID
		Using     string
		Explicit  bool // the statement has USING
		InPlace   bool // Using changes no stored value, so the table is not rewritten
		Generated bool // SET EXPRESSION: the type stays, and Using becomes the generation expression
	}

	// SetDefault changes a default; "" drops it.
	SetDefault struct {
		Column  int16
		Default string
	}

	// SetNotNull is SET or DROP NOT NULL.
	SetNotNull struct {
		Column  int16
		NotNull bool
		Name    string // of the constraint, or ""
		// Declared marks ADD [CONSTRAINT name] NOT NULL, which alone can have the other attributes.
		Declared, NotValid, NoInherit bool
	}

	// DropExpression makes a generated column a plain one.
	DropExpression struct {
		Column   int16
		IfExists bool
	}

	// SetIdentity adds, changes or (Kind 0) drops the identity of a column.
	SetIdentity struct {
		Column   int16
		Kind     byte
		Def      *desc.SequenceDef // nil: keep
		Restart  *int64
		Add      bool
		Logging  desc.Persistence // as in Serial
		Name     string           // of the sequence; "" generates one
		IfExists bool
	}

	// SetColumnOption is SET STATISTICS, SET STORAGE, SET COMPRESSION, and SET and RESET of a
	// column's options.
	SetColumnOption struct {
		Column      int16
		Statistics  *int16
		Storage     byte
		Compression *byte // 0: the default
		Options     *SetOptions
		ForWrapper  *[]string // the resulting list of foreign-data wrapper options
	}

	// SetMethod is SET ACCESS METHOD.
	SetMethod struct {
		Method  types.OID
		Default bool // use default_table_access_method
	}

	// SetSpace is SET TABLESPACE.
	SetSpace struct{ Space types.OID }

	// SetSource is OPTIONS of a foreign table.
	SetSource struct{ Source *desc.ForeignSource }

	// AddConstraintAction is ADD CONSTRAINT.
	AddConstraintAction struct{ Constraint Constraint }

	// DropConstraint drops a constraint.
	DropConstraint struct {
		Name     string
		IfExists bool
		Cascade  bool
	}

	// ValidateConstraint checks the existing rows against a NOT VALID constraint.
	ValidateConstraint struct{ Name string }

	// AlterConstraint changes when and whether a foreign key is checked.
	AlterConstraint struct {
		Name                 string
		Deferrable, Deferred bool
		KeepsDeferral        bool
		Enforced             *bool // nil: as before
	}

	// SetInheritable is ALTER CONSTRAINT … [NO] INHERIT, for a NOT NULL constraint.
	SetInheritable struct {
		Name      string
		NoInherit bool
	}

	// SetOptions sets or resets storage parameters, or options of a column.
	SetOptions struct {
		Options []string // name=value, or names
		Reset   bool
	}

	// SetMark is CLUSTER ON, SET WITHOUT CLUSTER, REPLICA IDENTITY, SET LOGGED, SET UNLOGGED, OF or NOT OF. These change only
	// an attribute of the relation.
	SetMark struct {
		Clustered   *types.OID
		Replica     byte
		ReplicaBy   types.OID
		Persistence desc.Persistence
		OfType      *types.OID // 0: NOT OF
	}

	// OwnerAction is OWNER TO.
	OwnerAction struct{ Owner types.OID }

	// Attach is ATTACH PARTITION.
	Attach struct {
		Table types.OID
		Bound *PartitionBound
	}

	// Detach is DETACH PARTITION.
	Detach struct {
		Table    types.OID
		Name     string
		Finalize bool // completes an interrupted DETACH CONCURRENTLY
		// Concurrently is set for DETACH CONCURRENTLY, after which the table keeps its bounds as the constraint Check.
		Concurrently bool
		Check        *Constraint
	}

	// AttachIndex is ALTER INDEX … ATTACH PARTITION.
	AttachIndex struct{ Index types.OID }

	// SetParent is INHERIT or, if Leave is set, NO INHERIT.
	SetParent struct {
		Parent types.OID
		Leave  bool
	}
)

func (*AddColumn) action()           {}
func (*DropColumn) action()          {}
func (*EnableTriggers) action()      {}
func (*SetType) action()             {}
func (*SetDefault) action()          {}
func (*SetNotNull) action()          {}
func (*DropExpression) action()      {}
func (*SetIdentity) action()         {}
func (*SetColumnOption) action()     {}
func (*AddConstraintAction) action() {}
func (*DropConstraint) action()      {}
func (*ValidateConstraint) action()  {}
func (*SetInheritable) action()      {}
func (*AlterConstraint) action()     {}
func (*SetOptions) action()          {}
func (*SetMark) action()             {}
func (*SetSource) action()           {}
func (*SetMethod) action()           {}
func (*SetSpace) action()            {}
func (*OwnerAction) action()         {}
func (*Attach) action()              {}
func (*Detach) action()              {}
func (*AttachIndex) action()         {}
func (*SetParent) action()           {}

// Tag implements Utility.
func (a *Alter) Tag() string { return "ALTER " + a.What }

// Tag implements Utility.
func (r *Rename) Tag() string { return "ALTER " + r.What }

// Tag implements Utility.
func (s *SetSchema) Tag() string { return "ALTER " + s.What }

// Tag implements Utility.
func (c *ChangeOwner) Tag() string { return "ALTER " + c.What }

// Tag implements Utility.
func (*CreateView) Tag() string { return "CREATE VIEW" }

// Tag implements Utility.
func (*SelectRule) Tag() string { return "CREATE RULE" }

// Tag implements Utility.
func (*AlterSequence) Tag() string { return "ALTER SEQUENCE" }
