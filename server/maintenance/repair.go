package maintenance

import (
	"context"

	"datapunk/catalog/desc"
	"datapunk/executor/ddl"
	"datapunk/index/column"
	"datapunk/internal/background"
	"datapunk/kv"
	"datapunk/sql/logical"
	"datapunk/types"
)

// RebuildIndex rebuilds an index from the rows, as REINDEX does. It leaves its transaction open.
func (m Runner) RebuildIndex(ctx context.Context, index types.OID) error {
	return m.InNewTxn(ctx, func(x *ddl.Executor) (err error) {
		if r := x.Writer.Snapshot().Relation(index); r != nil {
			_, err = x.Reindex(r.Index.Table, index)
		}
		return err
	})
}

// RebuildSegments builds all column segments of a table from the rows. It leaves its transaction open.
func (m Runner) RebuildSegments(ctx context.Context, table types.OID) error {
	return m.InNewTxn(ctx, func(x *ddl.Executor) error {
		r := x.Writer.Snapshot().Relation(table)
		if r == nil {
			return nil
		}
		// Dropped first, since new segments would take over those of the old ones in which no row has changed.
		if err := dropAllSegments(ctx, m.node.DB, &m.node.Segments, kv.StorageID(r.Storage), kv.Wait{Timeout: m.env.LockTimeout()}); err != nil {
			return err
		}
		return m.BuildSegments(ctx, r)
	})
}

func dropAllSegments(ctx context.Context, db kv.DB, tables *column.Tables, rows kv.StorageID, wait kv.Wait) error {
	for old := tables.Newest(rows); old != nil; old = tables.Newest(rows) {
		if err := dropSegments(ctx, db, tables, rows, old, wait); err != nil {
			return err
		}
	}
	return nil
}

// Withhold stops the use of segments.
func (e *Node) Withhold(ctx context.Context, s Segments) error {
	return e.inStore(ctx, s.Group, func(_ context.Context, _ kv.DB, tables *column.Tables) error {
		tables.Withhold(s.Rows)
		return nil
	})
}

// Discard drops segments. Autovacuum builds new ones if the table needs them.
func (e *Node) Discard(ctx context.Context, s Segments) error {
	return e.inStore(ctx, s.Group, func(ctx context.Context, db kv.DB, tables *column.Tables) error {
		return dropAllSegments(ctx, db, tables, s.Rows, kv.Wait{})
	})
}

// BuildSegmentsUnattended builds the segments of a table as autovacuum does.
func (m Runner) BuildSegmentsUnattended(ctx context.Context, r *desc.Relation) error {
	return m.env.RunUpkeep(ctx, "scrubber: building column segments of "+r.Name, func(ctx context.Context) error { return m.refreshSegments(ctx, r) })
}

// Unattended runs a repair as a statement of a background session, and commits it.
func (m Runner) Unattended(ctx context.Context, repair func(context.Context) error) error {
	return m.env.RunStatement(ctx, func(ctx context.Context) error {
		defer m.env.Rollback()
		if err := repair(ctx); err != nil {
			return err
		}
		return m.env.Commit(ctx)
	})
}

// ReplaceIndex is for an index that differs from its table. It commits that no plan may use it, and then rebuilds it beside writers,
// unless it belongs to an exclusion constraint. After an error the index stays unused.
func (m Runner) ReplaceIndex(ctx context.Context, index *desc.Relation, rebuild bool) error {
	excludes, replacement := false, types.OID(0)
	err := m.Unattended(ctx, func(ctx context.Context) error {
		return m.InNewTxn(ctx, func(x *ddl.Executor) error {
			if err := x.Writer.Lock(ctx, index.ID()); err != nil {
				return err
			}
			r := x.Writer.Snapshot().Relation(index.OID)
			if rebuild = rebuild && r != nil && r.Storage == index.Storage; r == nil || r.Storage != index.Storage {
				return nil
			}
			r, excludes = r.Clone(), x.Writer.Snapshot().Relation(r.Index.Table).ExclusionConstraint(r.OID) != nil
			r.Index.Unused = true
			return x.Writer.Put(ctx, r)
		})
	})
	if err != nil || !rebuild {
		return err
	} else if excludes { // users who come while it waits for its lock go first
		return m.Unattended(background.Mark(ctx), func(ctx context.Context) error { return m.RebuildIndex(ctx, index.OID) })
	}
	err = m.Unattended(ctx, func(ctx context.Context) (err error) {
		if replacement, err = m.startReindex(ctx, index.OID); err != nil || replacement == 0 {
			return err
		}
		return m.buildIndex(ctx, &Build{Index: replacement, Replaces: index.OID})
	})
	if err != nil && replacement != 0 && ctx.Err() == nil {
		_ = m.Unattended(ctx, func(ctx context.Context) error { return m.dropReplacement(ctx, replacement) }) // else it stays, as after REINDEX
	}
	return err
}

// dropReplacement drops the invalid index that a failed rebuild has left.
func (m Runner) dropReplacement(ctx context.Context, index types.OID) error {
	m.env.Begin()
	w, err := m.env.CatalogWriter()
	if err != nil || w.Snapshot().Relation(index) == nil {
		return err
	}
	return m.DropConcurrently(ctx, w, &logical.Drop{What: "INDEX", Objects: []desc.ID{{Class: desc.ClassRelation, OID: index}}, Concurrently: true})
}
