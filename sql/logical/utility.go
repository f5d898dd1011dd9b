package logical

import (
	"datapunk/catalog/desc"
	"datapunk/sql/expr"
	"datapunk/types"
)

// Utility is a statement that changes the catalog. Names are resolved as far as
// they exist; expressions are in stored form (sql/deparse).
type Utility interface {
	// Tag returns the command tag.
	Tag() string
}

type (
	// CreateTable creates a table.
	CreateTable struct {
		Reads           []*Need   // the privileges for the query that fills it
		OID             types.OID // 0 unless its own expressions name it
		Schema          types.OID
		Name            string
		IfNotExists     bool
		Columns         []desc.Column
		Serial          []Serial // sequences to create for columns
		Constraints     []Constraint
		Unlogged        bool
		Temp            bool
		OnCommit        byte // of a temporary table, as desc.Relation.OnCommit
		Options         []string
		OfType          types.OID        // of a typed table
		Parents         []*desc.Relation // that it inherits from
		Partition       *desc.PartitionDef
		Bound           *PartitionBound     // of a partition
		Indexes         []CreateIndex       // of LIKE … INCLUDING INDEXES
		Statistics      []CreateStatistics  // of LIKE … INCLUDING STATISTICS
		Comments        map[int]string      // from LIKE … INCLUDING COMMENTS, by column index
		NotNullComments map[int]string      // the same for its NOT NULL constraint
		Method          types.OID           // its access method, or 0
		Space           types.OID           // the tablespace that it names, or 0
		View            *desc.ViewDef       // of a materialized view
		Source          *desc.ForeignSource // of a foreign table
		Needs           []desc.Need         // the dependencies of its query
	}

	// Drop removes objects.
	Drop struct {
		What    string // TABLE, INDEX, SCHEMA, SEQUENCE, VIEW
		Objects []desc.ID
		Cascade bool
		Missing []string // describes the objects that IF EXISTS skipped, for notices
		// Called has the objects' names as written, for error messages. If it is nil, their catalog names are used.
		Called []string
		// Concurrently drops a single index in several transactions, without blocking readers and writers.
		Concurrently bool
	}

	// CreateIndex creates an index.
	CreateIndex struct {
		Table       types.OID
		Bound       *desc.Relation // the table when Def was bound; nil if the same statement creates it
		Name        string         // "" generates a name
		Def         desc.IndexDef
		Options     []string
		Space       types.OID // see CreateTable
		IfNotExists bool
		Only        bool   // do not recurse to partitions
		Comment     string // copied by LIKE
		// Concurrently builds the index in several transactions, without blocking writers.
		Concurrently bool
	}

	// CreateSchema creates a schema.
	CreateSchema struct {
		Name        string
		Owner       types.OID
		IfNotExists bool
	}

	// Truncate empties tables.
	Truncate struct {
		Tables  []types.OID
		Only    map[types.OID]bool // the tables named with ONLY
		Temp    types.OID          // the session's temporary schema
		Cascade bool
		Restart bool // RESTART IDENTITY
	}

	// CreateSequence creates a sequence.
	CreateSequence struct {
		Temp        bool
		Unlogged    bool
		Owned       *desc.ID
		Schema      types.OID
		Name        string
		IfNotExists bool
		Def         desc.SequenceDef
	}
)

// PartitionBound says which rows of its parent a new partition holds.
type PartitionBound struct {
	Default            bool
	Values             []BoundValue // of LIST
	From, To           []BoundValue // of RANGE
	Modulus, Remainder int32
	Location           int32 // in the statement, for errors; 0 unknown
}

// BoundValue is a value of a partition bound: an expression without columns, or MINVALUE (Edge -1) or MAXVALUE (Edge 1).
type BoundValue struct {
	Expr expr.Expr
	Edge int8
}

// Serial describes the sequence to create for a serial or identity column.
type Serial struct {
	Column   int // index into CreateTable.Columns
	Def      desc.SequenceDef
	Identity bool
	Logging  desc.Persistence // LOGGED or UNLOGGED; 0 follows the table
	Name     string           // "" generates a name
	Made     types.OID        // the sequence, if it is created before the table
}

// Constraint is a table constraint to be made. Kind is 'p', 'u', 'c' or 'f'.
type Constraint struct {
	Kind       byte
	Name       string // "" generates a name
	Columns    []string
	Expr       string // CHECK
	Mentions   []int16
	Whole      bool      // the condition has a whole-row reference
	Target     types.OID // FOREIGN KEY; 0: the table itself
	Keys       []string
	Match      byte
	OnUpdate   byte
	OnDelete   byte
	SetColumns []string // ON DELETE SET NULL (…)
	Deferrable bool
	Deferred   bool
	NotValid   bool
	// NotEnforced implies NotValid. Period is WITHOUT OVERLAPS, for which Excludes is set, or PERIOD in a foreign key.
	NotEnforced, Period bool
	NoInherit           bool
	Index               types.OID // USING INDEX
	Options             []string  // of the index
	Space               types.OID // the index's tablespace; see CreateTable
	Include             []string
	NullsEqual          bool
	Inherited           int16 // see desc.Check
	Foreign             bool
	Part                types.OID // the corresponding constraint of the partitioned table
	Only                bool      // do not recurse to child tables
	// Excludes is the index of EXCLUDE, Operators are those of its keys.
	Excludes  *desc.IndexDef
	Operators []types.OID
	Position  int    // in the statement's text, for errors; 0: unknown
	Comment   string // copied by LIKE: the comment on a check, or else on the index
}

// Tag implements Utility.
func (t *CreateTable) Tag() string {
	switch {
	case t.View != nil:
		return "CREATE MATERIALIZED VIEW"
	case t.Source != nil:
		return "CREATE FOREIGN TABLE"
	}
	return "CREATE TABLE"
}

// Tag implements Utility.
func (d *Drop) Tag() string { return "DROP " + d.What }

// Tag implements Utility.
func (*CreateIndex) Tag() string { return "CREATE INDEX" }

// Tag implements Utility.
func (*CreateSchema) Tag() string { return "CREATE SCHEMA" }

// Tag implements Utility.
func (*CreateSequence) Tag() string { return "CREATE SEQUENCE" }

// Tag implements Utility.
func (*Truncate) Tag() string { return "TRUNCATE TABLE" }
