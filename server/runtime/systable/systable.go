// Package systable computes the rows of system catalogs, sequences and system functions, as far as the current role may see them.
package systable

import (
	"cmp"
	"slices"

	pg "github.com/pganalyze/pg_query_go/v6"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/catalog/mask"
	"datapunk/catalog/system"
	"datapunk/executor/op"
	"datapunk/ext"
	"datapunk/ext/object"
	"datapunk/server/command/eventtrigger"
	"datapunk/server/extension/extscript"
	"datapunk/server/monitor/stats"
	"datapunk/server/monitor/tablestats"
	"datapunk/server/replication"
	"datapunk/server/replication/subscriber"
	"datapunk/server/runtime/call"
	"datapunk/server/runtime/lo"
	"datapunk/server/runtime/partitions"
	"datapunk/server/runtime/sequence"
	"datapunk/server/settings/guc"
	"datapunk/sql/stmtenv"
	"datapunk/types"
	"datapunk/types/vector"
)

// Env extends the statement environment with this package's other dependencies on the session.
type Env struct {
	*stmtenv.Env
	Calls            *call.Stack
	TableStats       *tablestats.Node
	LargeObjects     *lo.Descriptors
	Sequences        *sequence.Cache
	ExtensionSession ext.Session
	Backend          *stats.Backend
	Settings         *guc.Values
	Scripts          *extscript.Installer
	Events           *eventtrigger.State
	Replication      *replication.Backend

	// ListedCatalog returns the version of the catalog that the system tables show, given the statement's.
	ListedCatalog func(catalog.Snapshot) catalog.Snapshot
	Subscribers   func() *subscriber.Workers
	Backends      func() []*stats.Backend
	// Dump returns what is known of the session's pg_dump, and the client's query.
	Dump func() (_ *partitions.Dump, query string)
	// OwnCatalogOnly reports whether datapunk.catalog_visibility is own.
	OwnCatalogOnly func() bool
	// HighestRow returns the highest row number that a storage has allocated.
	HighestRow func(storage uint32) (uint64, error)
	MaskPolicy func(snapshot catalog.Snapshot) mask.Policy
	// MainDenies reports whether the present main database denies the current role a column of a branch or of the past.
	MainDenies func(snapshot catalog.Snapshot, relation types.OID, column int16) bool
}

// Tables gives scans the relations that are computed: the catalog's own tables, and
// the one row of a sequence (scan.Provider).
type Tables struct {
	env      *Env
	snapshot catalog.Snapshot
	query    *Query // nil during planning
}

// Query is the state of a running query that decides which rows it sees.
type Query struct {
	Env *op.Env
	// Catalog, if not nil, is shown instead of the statement's: CREATE TABLE AS does not see its own table.
	Catalog catalog.Snapshot
	// Statement is set until a scan of the catalog has derived listsUserObjects from it.
	Statement        *pg.Node
	listsUserObjects bool
	dumpChecked      bool
	notNullChecked   bool // likewise, since the query of columns also reads their defaults
	carried          []object.Label
}

// New returns the computed relations of a catalog. query is nil during planning.
func New(env *Env, snapshot catalog.Snapshot, query *Query) Tables {
	return Tables{env, snapshot, query}
}

// Estimate reports whether a relation is computed, and about how many rows it has.
func (t Tables) Estimate(rel *desc.Relation) (float64, bool) {
	switch {
	case rel.Kind == desc.SequenceKind:
		return 1, true
	case rel.OID < desc.FirstUser && rel.Kind == desc.Table:
		if said := tablestats.Override(t.snapshot, rel.OID); said != nil {
			return float64(said.Rows), true
		}
		return t.env.System.Estimate(t.snapshot, rel.OID), true
	}
	return 0, false
}

// listed returns the version of the catalog that the system tables show.
func (t Tables) listed() catalog.Snapshot {
	if t.query != nil && t.query.Catalog != nil {
		return t.query.Catalog
	}
	return t.env.ListedCatalog(t.snapshot)
}

// Rows returns a whole table.
func (t Tables) Rows(rel *desc.Relation, numbers []int16, env *op.Env) (*vector.Batch, error) {
	if rel.Kind == desc.SequenceKind {
		return t.sequence(rel)
	}
	switch t.snapshot = t.listed(); {
	case lo.IsCatalog(rel):
		return t.env.LargeObjects.CatalogRows(env.Env.Context, rel.OID)
	case rel.OID == desc.ClassSubscribedTable:
		return t.env.System.Collect(rel.OID, func(r *system.Rows) error {
			system.SubscribedTables(r, t.snapshot, t.env.Subscribers().Begun)
			return nil
		})
	}
	if err := cmp.Or(t.checkDump(rel, numbers), t.checkConcealed(rel, numbers)); err != nil {
		return nil, err
	}
	batch := t.env.System.Rows(t.snapshot, rel)
	if t.dumpsLabels(rel) {
		batch = t.withSeparatedMasks(rel, batch)
	}
	if t.carries(rel) {
		var err error
		if batch, err = t.withCarried(rel, batch); err != nil {
			return nil, err
		}
	}
	for _, f := range t.filters(rel) {
		all := batch
		batch = all.Like()
		batch.AppendRows(all.Cols, f.apply(all, vector.Sequence(nil, all.N)))
	}
	if column := t.optionsColumn(rel, numbers); column != 0 {
		batch = t.showOrganization(batch, vector.Sequence(nil, batch.N), column)
	}
	batch = showFrozenXID(rel, numbers, batch, env)
	return t.env.TableStats.FillSizeColumns(t.snapshot, rel, numbers, batch, nil, t.env.HighestRow)
}

// Find looks rows up.
func (t Tables) Find(rel *desc.Relation, numbers, columns []int16, keys []*vector.Vector, env *op.Env) (*vector.Batch, []int32, error) {
	if lo.IsCatalog(rel) || rel.OID == desc.ClassSubscribedTable || t.dumpsLabels(rel) || t.carries(rel) {
		batch, err := t.Rows(rel, numbers, env)
		if err != nil {
			return nil, nil, err
		}
		return batch, vector.Sequence(nil, batch.N), nil
	}
	t.snapshot = t.listed()
	if err := cmp.Or(t.checkDump(rel, numbers), t.checkConcealed(rel, slices.Concat(numbers, columns))); err != nil {
		return nil, nil, err
	}
	if tablestats.HasSizeColumns(rel, numbers) {
		numbers = append(slices.Clone(numbers), 1, tablestats.RelPages, tablestats.RelTuples)
	}
	options := t.optionsColumn(rel, numbers)
	if options != 0 {
		numbers = append(slices.Clone(numbers), 1)
	}
	filters := t.filters(rel)
	for _, f := range filters {
		numbers = slices.Concat(numbers, f.columns)
	}
	batch, rows := t.env.System.Find(t.snapshot, rel, numbers, columns, keys)
	for _, f := range filters {
		rows = f.apply(batch, rows)
	}
	if options != 0 && len(rows) > 0 {
		batch = t.showOrganization(batch, rows, options)
	}
	batch = showFrozenXID(rel, numbers, batch, env)
	batch, err := t.env.TableStats.FillSizeColumns(t.snapshot, rel, numbers, batch, rows, t.env.HighestRow)
	return batch, rows, err
}

// sequence is a sequence's state.
func (t Tables) sequence(rel *desc.Relation) (*vector.Batch, error) {
	last, called, ahead, err := t.env.Sequences.Read(rel)
	if err != nil {
		return nil, err
	}
	return &vector.Batch{N: 1, Cols: []*vector.Vector{vector.Value(types.Int8, last), vector.Value(types.Int8, ahead), vector.Value(types.BoolType, called)}}, nil
}
