package desc

import (
	"cmp"
	"iter"
	"math"
	"slices"
	"strings"

	"datapunk/internal/compat"
	"datapunk/types"
)

// RelKind is pg_class.relkind.
type RelKind byte

// The kinds of relation.
const (
	Table        RelKind = 'r'
	Index        RelKind = 'i'
	SequenceKind RelKind = 'S'
	ViewKind     RelKind = 'v'
	CompositeRel RelKind = 'c'
	MatView      RelKind = 'm'
	ForeignTable RelKind = 'f'
	StateKind    RelKind = 't' // see Dataflow
)

// Persistence is pg_class.relpersistence.
type Persistence byte

// The persistences.
const (
	Permanent Persistence = 'p'
	Unlogged  Persistence = 'u'
	Temp      Persistence = 't'
)

// Relation is anything with a row in pg_class.
type Relation struct {
	OID         types.OID       `json:"oid"`
	Name        string          `json:"name"`
	Schema      types.OID       `json:"schema"`
	Owner       types.OID       `json:"owner"`
	Kind        RelKind         `json:"kind"`
	Persistence Persistence     `json:"persistence"`
	RowType     types.OID       `json:"rowtype,omitempty"`
	RowArray    types.OID       `json:"rowarray,omitempty"`
	OfType      types.OID       `json:"oftype,omitempty"`  // of a typed table: the composite type
	Storage     uint32          `json:"storage,omitempty"` // kv.StorageID of the rows, index entries or sequence cell
	Columns     []Column        `json:"columns,omitempty"` // by number, dropped ones included
	Checks      []Check         `json:"checks,omitempty"`
	Uniques     []Unique        `json:"uniques,omitempty"`
	ForeignKeys []ForeignKey    `json:"foreignkeys,omitempty"`
	Indexes     []types.OID     `json:"indexes,omitempty"`    // of a table, in creation order
	Triggers    []types.OID     `json:"triggers,omitempty"`   // user-defined triggers, ordered by name
	References  []types.OID     `json:"references,omitempty"` // tables whose foreign keys point here
	Primary     types.OID       `json:"primary,omitempty"`    // the index by whose key rows are stored; 0 means by row number
	Parents     []types.OID     `json:"parents,omitempty"`    // in declaration order; a partition has exactly one
	Children    []types.OID     `json:"children,omitempty"`   // in the order in which they were added
	Leaving     types.OID       `json:"leaving,omitempty"`    // the partition whose DETACH CONCURRENTLY is pending; not in Children
	Partition   *PartitionDef   `json:"partition,omitempty"`  // of a partitioned table
	Bound       *PartitionBound `json:"bound,omitempty"`      // of a partition
	Index       *IndexDef       `json:"index,omitempty"`
	View        *ViewDef        `json:"view,omitempty"`  // of a view or materialized view
	Rules       []Rule          `json:"rules,omitempty"` // excludes a view's own SELECT rule
	Policies    []Policy        `json:"policies,omitempty"`
	Secured     bool            `json:"secured,omitempty"` // ENABLE ROW LEVEL SECURITY
	Forced      bool            `json:"forced,omitempty"`  // FORCE ROW LEVEL SECURITY
	Dataflow    *Dataflow       `json:"dataflow,omitempty"`
	Sequence    *SequenceDef    `json:"sequence,omitempty"`
	Method      types.OID       `json:"method,omitempty"`      // a user's access method, or 0; heap too if partitioned
	Space       types.OID       `json:"space,omitempty"`       // tablespace; 0 means the database's default
	Source      *ForeignSource  `json:"source,omitempty"`      // of a foreign table
	OnCommit    byte            `json:"oncommit,omitempty"`    // of a temporary table: 0 keep, 'd' delete rows, 'D' drop
	Replica     byte            `json:"replica,omitempty"`     // relreplident, 0 is 'd'
	Restoring   bool            `json:"restoring,omitempty"`   // while undrop writes its rows, which no publication sends
	NoTriggers  bool            `json:"notriggers,omitempty"`  // DISABLE TRIGGER ALL: foreign keys are not checked
	KeyTriggers []KeyTrigger    `json:"keytriggers,omitempty"` // per-trigger overrides of NoTriggers
	Options     []string        `json:"options,omitempty"`     // reloptions, name=value
	Grants      []Grant         `json:"acl"`
	System      []SystemGrants  `json:"sysacl,omitempty"` // on system columns
	Owned       *ID             `json:"owned,omitempty"`  // of a sequence: OWNED BY, or the identity column
	Depends     []Need          `json:"needs,omitempty"`
	// OwnedInternally marks a sequence whose dependency on Owned a superuser has made internal in pg_depend.
	OwnedInternally bool `json:"ownedinternally,omitempty"`
	// ByInsertion says that a table's rows are stored by row number even if it has a primary key. Primary is then 0.
	ByInsertion bool `json:"byinsertion,omitempty"`
	// Reordered says that ByInsertion is set only because the rows are not sorted by their key: compression has sorted them
	// otherwise, or the key was added by USING INDEX.
	Reordered bool `json:"reordered,omitempty"`
	// OpaqueKeys says that older rows are still stored under the values of a dropped primary key. Primary is then 0, and a
	// storage key only identifies its row (decision 088).
	OpaqueKeys bool `json:"opaquekeys,omitempty"`
	// Since is the commit timestamp at which the relation got its storage, if that storage lacks older row versions. It is
	// Pending until the commit. Before is a table's previous storage, which has those versions. Neither is persisted, since no
	// snapshot survives a restart.
	Since  uint64         `json:"-"`
	Before *FormerStorage `json:"-"`
	// Left is the commit timestamp at which Leaving was removed from Children, or Pending until the commit. Older snapshots
	// still see that partition. Any later change to the table resets Left, since the change is not applied to the partition.
	Left uint64 `json:"-"`
	// Level is the compatibility level that added a system relation, or gave it this shape. Shapes are its descriptors at the later
	// levels that changed it, in ascending order. They have its OID, and row types of their own.
	Level  compat.Level `json:"-"`
	Shapes []*Relation  `json:"-"`

	original *Relation // see Original
}

// Pending stands for the commit timestamp of the current transaction, which is not known yet.
const Pending uint64 = math.MaxUint64

// FormerStorage is a storage that held a table's rows before a rewrite or truncation. Since and Before are as in Relation.
type FormerStorage struct {
	Storage uint32
	Since   uint64
	Before  *FormerStorage
	// Copied says that the next storage began with the last rows of this one, in versions that every snapshot sees.
	Copied bool
	// Indexes maps each of the table's indexes to its storage at the time. It is set only if Copied is.
	Indexes map[types.OID]uint32
}

// At returns the descriptor through which a snapshot must read the table. If the table was rewritten after the snapshot, the
// result has the storage of that time, no primary key order and no indexes. If the rows were only copied, it keeps the current
// storage, which must be read through package executor/asof.
func (r *Relation) At(snapshot uint64) *Relation {
	if r.Since <= snapshot || r.Since == Pending || r.Before == nil {
		return r
	}
	c := *r
	if c.Primary, c.Indexes = 0, nil; r.CopiedSince(snapshot) != nil {
		c.OpaqueKeys = true
		return &c
	}
	b := r.Before
	for b.Since > snapshot && b.Before != nil {
		b = b.Before
	}
	c.Storage = b.Storage
	return &c
}

// CopiedSince returns the former storages that may have changed after a snapshot, oldest first. It returns nil if there are
// none, or if one of them was not Copied.
func (r *Relation) CopiedSince(snapshot uint64) (storages []uint32) {
	for b, since := r.Before, r.Since; b != nil && since > snapshot && r.Since != Pending; b, since = b.Before, b.Since {
		if !b.Copied {
			return nil
		}
		storages = append([]uint32{b.Storage}, storages...)
	}
	return storages
}

// EntriesAt returns the storage that had an index's entries at a snapshot, if the table was copied since, and otherwise 0.
func (r *Relation) EntriesAt(index types.OID, snapshot uint64) (storage uint32) {
	b := r.Before
	for range r.CopiedSince(snapshot) {
		storage, b = b.Indexes[index], b.Before
	}
	return storage
}

// Column is an attribute of a relation. Its number is its 1-based position in Relation.Columns.
type Column struct {
	Name       string    `json:"name"`
	Type       types.OID `json:"type"`
	Mod        int32     `json:"mod"` // -1 none
	Collation  types.OID `json:"collation,omitempty"`
	Dims       int16     `json:"dims,omitempty"`
	NotNull    bool      `json:"notnull,omitempty"`
	Dropped    bool      `json:"dropped,omitempty"`
	Default    string    `json:"default,omitempty"` // stored expression
	DefaultOID types.OID `json:"defaultoid,omitempty"`
	Generated  bool      `json:"generated,omitempty"` // Default is GENERATED ALWAYS AS …
	Identity   byte      `json:"identity,omitempty"`  // 'a' ALWAYS, 'd' BY DEFAULT
	Sequence   types.OID `json:"sequence,omitempty"`  // of an identity column
	// Virtual says that a generated column was declared VIRTUAL. Its values are stored all the same (decision 093).
	Virtual bool `json:"virtual,omitempty"`
	// NotNullName is the name that the column's NOT NULL constraint was given, if any.
	NotNullName string     `json:"notnullname,omitempty"`
	NotNullDef  NotNullDef `json:"notnulldef,omitzero"`
	// Missing is the value of the column in rows written before it was added (attmissingval), encoded by vector.AppendDatum. If
	// HasMissing is set and Missing is empty, that value is null.
	Missing    []byte `json:"missing,omitempty"`
	HasMissing bool   `json:"hasmissing,omitempty"`
	Statistics *int16 `json:"stats,omitempty"`
	Storage    byte   `json:"attstorage,omitempty"`
	// Compression is 'p' (pglz) or 'l' (lz4). It is only shown in the catalog, since the store does its own compression.
	Compression byte     `json:"compression,omitempty"`
	Options     []string `json:"options,omitempty"` // name=value
	// ForWrapper are the options that a foreign-data wrapper reads (attfdwoptions).
	ForWrapper []string `json:"forwrapper,omitempty"`
	Grants     []Grant  `json:"acl,omitempty"`
	// Inherited counts the parents from which the column is inherited. Foreign is set if it has no local definition as well
	// (NOT attislocal).
	Inherited int16 `json:"inherited,omitempty"`
	Foreign   bool  `json:"foreign,omitempty"`
	// Origin identifies the column across branches and renames, and Conversion is a digest of the expressions that have converted its
	// values. They are recorded only in a database with branches or commits.
	Origin     string `json:"origin,omitempty"`
	Conversion string `json:"conversion,omitempty"`
	// ShortRecords says that stored composite values may lack the attributes that were added to their types later.
	ShortRecords bool `json:"shortrecords,omitempty"`
	// DroppedFields lists the fields that stored composite values keep for dropped attributes, by ascending position. It is set only
	// together with ShortRecords. Clones share the list, so it must not be changed in place.
	DroppedFields []DroppedField `json:"droppedfields,omitempty"`
	// Shadow marks a column of an active migration, which only its name refers to (see shadow_column.go).
	Shadow bool `json:"shadow,omitempty"`
}

// GenerationKind returns the keyword for the kind of a generated column.
func GenerationKind(virtual bool) string {
	if virtual {
		return "VIRTUAL"
	}
	return "STORED"
}

// DroppedField is the place of a dropped attribute in the stored values of a composite type. Readers remove the field, and writers
// store a null in it.
type DroppedField struct {
	Type     types.OID `json:"type"`
	Position int       `json:"position"` // among the stored fields, from 0
}

// Check is a CHECK constraint.
type Check struct {
	OID       types.OID `json:"oid"`
	Name      string    `json:"name"`
	Expr      string    `json:"expr"` // stored expression
	Columns   []int16   `json:"columns,omitempty"`
	NotValid  bool      `json:"notvalid,omitempty"`
	NoInherit bool      `json:"noinherit,omitempty"`
	Inherited int16     `json:"inherited,omitempty"` // see Column.Inherited
	Foreign   bool      `json:"foreign,omitempty"`
	// NotEnforced implies NotValid, so whatever relies only on valid constraints ignores this one.
	NotEnforced bool `json:"notenforced,omitempty"`
}

// Unique is a PRIMARY KEY, UNIQUE or EXCLUDE constraint, which an index enforces.
type Unique struct {
	OID        types.OID `json:"oid"`
	Name       string    `json:"name"`
	Index      types.OID `json:"index"`
	Primary    bool      `json:"primary,omitempty"`
	Deferrable bool      `json:"deferrable,omitempty"`
	Deferred   bool      `json:"deferred,omitempty"`
	Columns    []int16   `json:"columns"`
	Parent     types.OID `json:"parent,omitempty"` // the corresponding constraint of the partitioned table
	// Operators has an exclusion constraint's operator for each key, and is nil for other constraints. Two rows conflict if all
	// the operators return true. An expression key has column number 0.
	Operators []types.OID `json:"operators,omitempty"`
	// Period marks a PRIMARY KEY or UNIQUE constraint whose last column has WITHOUT OVERLAPS. It is kept as an exclusion constraint:
	// it has Operators, and its index is neither Unique nor Primary.
	Period bool `json:"period,omitempty"`
}

// TemporalKey returns the WITHOUT OVERLAPS constraint that an index enforces, or nil.
func (r *Relation) TemporalKey(index types.OID) *Unique {
	if u := r.ExclusionConstraint(index); u != nil && u.Period {
		return u
	}
	return nil
}

// ExclusionConstraint returns the exclusion constraint that an index enforces, or nil.
func (r *Relation) ExclusionConstraint(index types.OID) *Unique {
	for i := range r.Uniques {
		if u := &r.Uniques[i]; u.Index == index && u.Operators != nil {
			return u
		}
	}
	return nil
}

// ForeignKey is a FOREIGN KEY constraint of the referencing table.
type ForeignKey struct {
	OID        types.OID   `json:"oid"`
	Name       string      `json:"name"`
	Columns    []int16     `json:"columns"`
	Target     types.OID   `json:"target"`
	Keys       []int16     `json:"keys"` // the target's columns
	Index      types.OID   `json:"index"`
	Equals     []types.OID `json:"equals"`          // pg_operator: key = column
	Match      byte        `json:"match,omitempty"` // 's' simple (0), 'f' full
	OnUpdate   byte        `json:"onupdate,omitempty"`
	OnDelete   byte        `json:"ondelete,omitempty"` // 'a' no action (0), r restrict, c cascade, n set null, d set default
	SetColumns []int16     `json:"setcolumns,omitempty"`
	Deferrable bool        `json:"deferrable,omitempty"`
	Deferred   bool        `json:"deferred,omitempty"`
	NotValid   bool        `json:"notvalid,omitempty"`
	Parent     types.OID   `json:"parent,omitempty"` // see Unique.Parent
	// Guard marks a constraint derived from Parent, a foreign key of the same table, for one partition (Target) of the
	// referenced table. It only guards that partition's referenced rows against removal; new referencing rows are not checked
	// against it.
	Guard bool `json:"guard,omitempty"`
	// NotEnforced implies NotValid, as for a Check.
	NotEnforced bool `json:"notenforced,omitempty"`
	// Period says that the last column is a range, which the ranges of the referenced rows must cover.
	Period bool `json:"period,omitempty"`
}

// IndexDef is the definition of an index.
type IndexDef struct {
	Table      types.OID  `json:"table"`
	Method     string     `json:"method"` // btree, hash, gist, gin, spgist, brin
	Keys       []IndexKey `json:"keys"`
	Include    []int16    `json:"include,omitempty"`
	Unique     bool       `json:"unique,omitempty"`
	Primary    bool       `json:"primary,omitempty"`
	NullsEqual bool       `json:"nullsequal,omitempty"` // NULLS NOT DISTINCT
	Immediate  bool       `json:"immediate,omitempty"`  // unique and not deferrable
	Predicate  string     `json:"predicate,omitempty"`  // stored expression
	Invalid    bool       `json:"invalid,omitempty"`    // being built, or failed
	Unready    bool       `json:"unready,omitempty"`    // being built: writers remove entries from it and add none
	// Unused and Idle record that a superuser has cleared indisvalid or indisready in pg_index. No plan uses an Unused index.
	// Writers still maintain the index in both cases, so it can be marked valid again.
	Unused    bool      `json:"unused,omitempty"`
	Idle      bool      `json:"idle,omitempty"`
	Clustered bool      `json:"clustered,omitempty"` // CLUSTER ON
	Replica   bool      `json:"replica,omitempty"`
	CollVer   string    `json:"collver,omitempty"` // version of the collation order in the keys
	Parent    types.OID `json:"parent,omitempty"`  // the corresponding index of the partitioned table
	// BareKeys says that the index was built before its constraint made it deferrable. The keys of its older entries then do not end
	// in the row key.
	BareKeys bool `json:"barekeys,omitempty"`
	// Compact says that a hash index stores only hashes, or a BRIN index only range summaries. Otherwise it has the entries of
	// format version 10. See access.CanCompact.
	Compact bool `json:"compact,omitempty"`
	// PostingLists says that a GIN index has the layout of inverted.Lists. Otherwise it has an entry for each term of a row.
	PostingLists bool `json:"postinglists,omitempty"`
}

// HasDerivedKey reports whether the index stores a key that the function of an operator class derives.
func (x *IndexDef) HasDerivedKey() bool {
	for i := range x.Keys {
		if x.Keys[i].Function != 0 {
			return true
		}
	}
	return false
}

// IndexKey is one key column: a column of the table, or an expression.
type IndexKey struct {
	Column    int16     `json:"column,omitempty"` // 0 if the key is Expr
	Expr      string    `json:"expr,omitempty"`
	Name      string    `json:"name"`
	Type      types.OID `json:"type"`
	Mod       int32     `json:"mod"`
	Collation types.OID `json:"collation,omitempty"`
	OpClass   types.OID `json:"opclass"`
	// OpClassName is the name of the operator class, if that is not the type's default.
	OpClassName string `json:"opclassname,omitempty"`
	// Support names the function that identifies an extension's GIN or GiST operator class (types/term). For a ranked index it
	// is the name that the class had when the index was created.
	Support string `json:"support,omitempty"`
	// Variant follows Support in the name of a class whose terms depend on LC_CTYPE (term.Variant).
	Variant string `json:"variant,omitempty"`
	// Space similarly names the function by which the class computes the extents of values (types/extent).
	Space        string   `json:"space,omitempty"`
	ClassOptions []string `json:"classoptions,omitempty"` // of the operator class, name=value
	// Function is support function 1 of an operator class, if the stored key is derived by calling it (index/opclass).
	Function types.OID `json:"function,omitempty"`
	// As is the type whose order the operator class applies to the key's values, if that differs from Type.
	As         types.OID `json:"as,omitempty"`
	Desc       bool      `json:"desc,omitempty"`
	NullsFirst bool      `json:"nullsfirst,omitempty"`
	Statistics *int16    `json:"stats,omitempty"` // see Column.Statistics
}

// Class returns the identifier of the operator class that extracts index entries from values. It is "" for the type's default
// class.
func (k *IndexKey) Class() string {
	if k.Support+k.Space != "" {
		return k.Support + k.Variant + k.Space
	}
	return k.OpClassName
}

// Order returns the collation by which the key is sorted. The *_pattern_ops classes compare bytes.
func (k *IndexKey) Order() types.OID {
	const bytewise types.OID = 950 // "C"
	if strings.HasSuffix(k.OpClassName, "_pattern_ops") {
		return bytewise
	}
	return k.Collation
}

// ViewDef is a view's query.
type ViewDef struct {
	Query   string    `json:"query"` // stored query
	RuleOID types.OID `json:"rule"`
	Check   byte      `json:"check,omitempty"` // 'l' local, 'c' cascaded
	Empty   bool      `json:"empty,omitempty"` // a materialized view WITH NO DATA
	// Origins has, for each column of the view, the relation column that it passes through unchanged. Views from earlier
	// releases have none.
	Origins []ColumnOrigin `json:"origins,omitempty"`
	// FixedLevel is the compatibility level at which a materialized view computes. It is nil if its query does not depend on that.
	FixedLevel *compat.Level `json:"level,omitempty"`
}

// ColumnOrigin identifies a column of a relation. It is zero for a computed value.
type ColumnOrigin struct {
	Relation types.OID `json:"rel,omitempty"`
	Column   int16     `json:"col,omitempty"`
}

// Rule is a rewrite rule (pg_rewrite). Its actions run instead of a statement, or in addition to it.
type Rule struct {
	OID     types.OID    `json:"oid"`
	Name    string       `json:"name"`
	Event   byte         `json:"event"`             // as in pg_rewrite: '2' UPDATE, '3' INSERT, '4' DELETE
	Instead bool         `json:"instead,omitempty"` // DO INSTEAD rather than DO ALSO
	Enabled byte         `json:"enabled,omitempty"` // as in pg_rewrite; 0 is 'O'
	Cond    string       `json:"cond,omitempty"`    // stored expression over OLD and NEW
	Actions []RuleAction `json:"actions,omitempty"` // empty for DO NOTHING
	Depends []Need       `json:"needs,omitempty"`
}

// RuleAction is one statement of a rule.
type RuleAction struct {
	Query string `json:"query"` // stored query over OLD and NEW
	// Rows is set if the action runs for each old row, even if it no longer references any of their columns.
	Rows bool `json:"rows,omitempty"`
	// Notify is set instead of Query for a NOTIFY action, which runs once for the statement.
	Notify *Notification `json:"notify,omitempty"`
}

// Notification has the arguments of NOTIFY.
type Notification struct {
	Channel string `json:"channel"`
	Payload string `json:"payload,omitempty"`
}

// SequenceDef has a sequence's parameters. Its current value is in a non-transactional cell of the store.
type SequenceDef struct {
	Type      types.OID `json:"type"`
	Start     int64     `json:"start"`
	Increment int64     `json:"increment"`
	Min       int64     `json:"min"`
	Max       int64     `json:"max"`
	Cache     int64     `json:"cache"`
	Cycle     bool      `json:"cycle,omitempty"`
}

// ID implements Object.
func (r *Relation) ID() ID { return ID{Class: ClassRelation, OID: r.OID} }

// Lookup returns the relation's name in its schema.
func (r *Relation) Lookup() Lookup {
	return Lookup{Class: ClassRelation, Namespace: r.Schema, Name: r.Name}
}

// Needs returns the schema, an index's table and what stored expressions mention.
func (r *Relation) Needs() []Need {
	needs := []Need{{On: ID{Class: ClassSchema, OID: r.Schema}}}
	if r.Index != nil {
		needs[0] = Need{On: ID{Class: ClassRelation, OID: r.Index.Table}, Kind: Automatic}
	}
	if r.Owned != nil {
		needs = append(needs, Need{On: *r.Owned, Kind: Automatic})
	}
	needs = appendUserDependencies(needs, ClassAccessMethod, r.Method)
	if r.Source != nil {
		needs = append(needs, Need{On: ID{Class: ClassForeignServer, OID: r.Source.Server}})
	}
	if r.OfType != 0 {
		needs = append(needs, Need{On: ID{Class: ClassType, OID: r.OfType}})
	}
	for i := range r.Columns {
		c := &r.Columns[i]
		if !c.Dropped && c.Type >= FirstUser {
			needs = append(needs, Need{On: ID{Class: ClassType, OID: c.Type}, Sub: int16(i + 1)})
		}
		if !c.Dropped && c.Collation >= FirstUser {
			needs = append(needs, Need{On: ID{Class: ClassCollation, OID: c.Collation}, Sub: int16(i + 1)})
		}
		needs = appendParts(needs, c.Default)
	}
	for i := range r.Checks {
		needs = appendParts(needs, r.Checks[i].Expr)
	}
	if r.Index != nil {
		needs = appendParts(needs, r.Index.Predicate)
		for i := range r.Index.Keys {
			needs = appendParts(needs, r.Index.Keys[i].Expr)
			needs = appendUserDependencies(needs, ClassOpClass, r.Index.Keys[i].OpClass)
			needs = appendUserDependencies(needs, ClassCollation, r.Index.Keys[i].Collation)
		}
	}
	if r.Partition != nil {
		for i := range r.Partition.Keys {
			needs = appendParts(needs, r.Partition.Keys[i].Expr)
			needs = appendUserDependencies(needs, ClassOpClass, r.Partition.Keys[i].OpClass)
		}
	}
	for _, oid := range r.Parents {
		n := Need{On: ID{Class: ClassRelation, OID: oid}}
		if r.Bound != nil {
			n.Kind = Automatic
		}
		needs = append(needs, n)
	}
	if r.Index != nil && r.Index.Parent != 0 {
		needs = append(needs, Need{On: ID{Class: ClassRelation, OID: r.Index.Parent}, Kind: Internal})
	}
	for i := range r.ForeignKeys {
		f := &r.ForeignKeys[i]
		needs = append(needs, Need{On: ID{Class: ClassRelation, OID: f.Target}}, Need{On: ID{Class: ClassRelation, OID: f.Index}})
	}
	for _, list := range r.Dependent() {
		for _, n := range list {
			if n.On.Class != ClassRelation || n.On.OID != r.OID {
				needs = append(needs, n)
			}
		}
	}
	return append(needs, r.Depends...)
}

// Column returns the named column and its 1-based number, or 0 and nil if there is none. It ignores dropped columns.
func (r *Relation) Column(name string) (int16, *Column) {
	for i := range r.Columns {
		if c := &r.Columns[i]; c.Name == name && !c.Dropped {
			return int16(i + 1), c
		}
	}
	return 0, nil
}

// IsIdentitySequenceOf reports whether r is the sequence of an identity column of table.
func (r *Relation) IsIdentitySequenceOf(table *Relation) bool {
	return r.Owned != nil && table != nil && r.Owned.Sub > 0 && int(r.Owned.Sub) <= len(table.Columns) &&
		table.Columns[r.Owned.Sub-1].Identity != 0 && table.Columns[r.Owned.Sub-1].Sequence == r.OID
}

// SharedIdentity returns the identity column of the nearest ancestor from which a partition's column n takes its values, or nil.
// A column with a default or an identity of its own shares none.
func (r *Relation) SharedIdentity(n int16, relation func(types.OID) *Relation) *Column {
	for c := &r.Columns[n-1]; r.Bound != nil && c.NotNull && c.Identity == 0 && c.Default == ""; {
		if r = relation(r.Parents[0]); r == nil {
			break
		}
		if _, c = r.Column(c.Name); c == nil || c.Identity != 0 {
			return c
		}
	}
	return nil
}

// Original returns the stored descriptor from which r was cloned, or nil.
func (r *Relation) Original() *Relation {
	if r.original == nil || r.original.OID != r.OID {
		return nil
	}
	return r.original
}

// MarkStored marks a clone as stored, so that later clones have it as their Original.
func (r *Relation) MarkStored() {
	if r.original != nil { // avoids writing to a descriptor that others may be reading
		r.original = nil
	}
}

// Clone returns a copy whose slices may be changed.
func (r *Relation) Clone() *Relation {
	c := *r
	c.Left, c.original = 0, cmp.Or(r.original, r)
	c.Columns = slices.Clone(r.Columns)
	c.Checks = slices.Clone(r.Checks)
	c.Uniques = slices.Clone(r.Uniques)
	c.ForeignKeys = slices.Clone(r.ForeignKeys)
	c.Indexes = slices.Clone(r.Indexes)
	c.Triggers = slices.Clone(r.Triggers)
	c.References = slices.Clone(r.References)
	c.Parents = slices.Clone(r.Parents)
	c.Children = slices.Clone(r.Children)
	c.Options = slices.Clone(r.Options)
	c.Grants = slices.Clone(r.Grants)
	c.Rules = slices.Clone(r.Rules)
	c.Policies = slices.Clone(r.Policies)
	c.Depends = slices.Clone(r.Depends)
	c.KeyTriggers = slices.Clone(r.KeyTriggers)
	if r.Index != nil {
		x := *r.Index
		x.Keys = slices.Clone(x.Keys)
		c.Index = &x
	}
	if r.View != nil {
		c.View = new(*r.View)
	}
	if r.Sequence != nil {
		c.Sequence = new(*r.Sequence)
	}
	if r.Owned != nil {
		c.Owned = new(*r.Owned)
	}
	return &c
}

// IsTable reports whether r is a table or a foreign table.
func (r *Relation) IsTable() bool { return r.Kind == Table || r.Kind == ForeignTable }

// HasRows reports whether r stores rows: it is a table or a materialized view.
func (r *Relation) HasRows() bool { return r.Kind == Table || r.Kind == MatView }

// HasStorage reports whether r has a storage for rows, index entries or a sequence's state. That of a foreign table stays
// empty.
func (r *Relation) HasStorage() bool {
	switch r.Kind {
	case Table, ForeignTable, Index, SequenceKind, MatView, StateKind:
		return true
	}
	return false
}

// LiveColumnCount returns the number of columns that are not dropped.
func (r *Relation) LiveColumnCount() int {
	n := 0
	for i := range r.Columns {
		if !r.Columns[i].Dropped {
			n++
		}
	}
	return n
}

// ConstraintNames returns the names of a table's constraints. Of NOT NULL constraints, only the recorded ones count.
func (r *Relation) ConstraintNames() iter.Seq[string] {
	return func(yield func(string) bool) {
		for i := range r.Columns {
			if c := &r.Columns[i]; c.NotNullDef.OID != 0 && !yield(c.NotNullName) {
				return
			}
		}
		for i := range r.Checks {
			if !yield(r.Checks[i].Name) {
				return
			}
		}
		for i := range r.Uniques {
			if !yield(r.Uniques[i].Name) {
				return
			}
		}
		for i := range r.ForeignKeys {
			if !yield(r.ForeignKeys[i].Name) {
				return
			}
		}
	}
}
