package session

import (
	"slices"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/catalog/system"
	"datapunk/executor/op"
	"datapunk/server/lo"
	"datapunk/server/tablestats"
	"datapunk/types"
	"datapunk/types/vector"
)

// tables gives scans the relations that are computed: the catalog's own tables, and
// the one row of a sequence (scan.Provider).
type tables struct {
	s        *Session
	snapshot catalog.Snapshot
	query    *execution // nil during planning
}

// rows tells these relations, and about how many rows they have.
func (t tables) rows(rel *desc.Relation) (float64, bool) {
	switch {
	case rel.Kind == desc.SequenceKind:
		return 1, true
	case rel.OID < desc.FirstUser && rel.Kind == desc.Table:
		if said := tablestats.Override(t.snapshot, rel.OID); said != nil {
			return float64(said.Rows), true
		}
		return t.s.engine.System.Estimate(t.snapshot, rel.OID), true
	}
	return 0, false
}

// Rows gives a whole table.
func (t tables) Rows(rel *desc.Relation, numbers []int16, env *op.Env) (*vector.Batch, error) {
	switch {
	case rel.Kind == desc.SequenceKind:
		return t.sequence(rel)
	case lo.IsCatalog(rel):
		return t.s.largeObjects.CatalogRows(env.Env.Context, rel.OID)
	case rel.OID == desc.ClassSubscribedTable:
		return t.s.engine.System.Collect(rel.OID, func(r *system.Rows) error {
			system.SubscribedTables(r, t.snapshot, t.s.engine.Replication.Subscribers.Begun)
			return nil
		})
	}
	batch := t.s.engine.System.Rows(t.snapshot, rel)
	for _, f := range t.filters(rel) {
		all := batch
		batch = all.Like()
		batch.AppendRows(all.Cols, f.apply(all, vector.Sequence(nil, all.N)))
	}
	return t.s.engine.tables.FillSizeColumns(t.snapshot, rel, numbers, batch, nil, t.highestRow)
}

// Find looks rows up.
func (t tables) Find(rel *desc.Relation, numbers, columns []int16, keys []*vector.Vector, env *op.Env) (*vector.Batch, []int32, error) {
	if lo.IsCatalog(rel) || rel.OID == desc.ClassSubscribedTable {
		batch, err := t.Rows(rel, numbers, env)
		if err != nil {
			return nil, nil, err
		}
		return batch, vector.Sequence(nil, batch.N), nil
	}
	if tablestats.HasSizeColumns(rel, numbers) {
		numbers = append(slices.Clone(numbers), 1, tablestats.RelPages, tablestats.RelTuples)
	}
	filters := t.filters(rel)
	for _, f := range filters {
		numbers = slices.Concat(numbers, f.columns)
	}
	batch, rows := t.s.engine.System.Find(t.snapshot, rel, numbers, columns, keys)
	for _, f := range filters {
		rows = f.apply(batch, rows)
	}
	batch, err := t.s.engine.tables.FillSizeColumns(t.snapshot, rel, numbers, batch, rows, t.highestRow)
	return batch, rows, err
}

func (t tables) highestRow(storage uint32) (uint64, error) {
	return t.s.engine.rows.Highest(t.s.txn, storage)
}

// sequence is a sequence's state.
func (t tables) sequence(rel *desc.Relation) (*vector.Batch, error) {
	last, called, ahead, err := t.s.sequences.Read(rel)
	if err != nil {
		return nil, err
	}
	return &vector.Batch{N: 1, Cols: []*vector.Vector{vector.Value(types.Int8, last), vector.Value(types.Int8, ahead), vector.Value(types.BoolType, called)}}, nil
}
