package maintenance

import (
	"context"
	"errors"
	"slices"
	"strings"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/executor/distribution"
	"datapunk/executor/table"
	"datapunk/executor/verify"
	"datapunk/index/column"
	"datapunk/internal/pgerr"
	"datapunk/internal/sliceutil"
	"datapunk/kv"
	"datapunk/kv/txn"
	"datapunk/types"
	"datapunk/types/format"
)

// ErrGone says that a copy cannot be compared because it has been dropped or replaced.
var ErrGone = errors.New("it was dropped or replaced meanwhile")

// Transient reports whether an error may pass without a change of the data: a conflict, a cancel, or a lack of resources or of a leader.
func Transient(err error) bool {
	e, ok := errors.AsType[*pgerr.Error](err)
	if !ok {
		return !errors.Is(err, kv.ErrCorrupt)
	}
	return e.Code == pgerr.LockNotAvailable || slices.Contains([]string{"08", "25", "40", "53", "57", "58"}, string(e.Code[:2]))
}

// ColumnNames returns "column a" or "columns a, b".
func ColumnNames(r *desc.Relation, numbers []int16) string {
	names := sliceutil.Map(slices.Sorted(slices.Values(numbers)), func(n int16) string { return format.QuoteIdent(r.Columns[n-1].Name) })
	if len(names) == 1 {
		return "column " + names[0]
	}
	return "columns " + strings.Join(names, ", ")
}

// inTableSnapshot calls fn in a transaction whose snapshot and catalog agree about a table's indexes. Indexes are built, rebuilt and
// compressed without a lock against readers, so it tries again if a descriptor has changed while the snapshot was taken.
func (m Runner) inTableSnapshot(ctx context.Context, r *desc.Relation, wait kv.Wait, fn func(*verify.Checker, *desc.Relation, kv.View) error) error {
	attempt := func() (done bool, _ error) {
		m.beginSnapshot()
		defer m.env.Rollback()
		if err := m.env.Txn.LockRelation(ctx, m.env.LockID(r), kv.AccessShare, wait); err != nil {
			return true, err
		}
		w, err := m.env.CatalogWriter()
		if err != nil {
			return true, err
		}
		before := tableAndIndexes(w.Snapshot(), r.OID)
		if before == nil {
			return true, ErrGone
		}
		view, err := m.env.Txn.View(ctx)
		if err != nil {
			return true, err
		}
		defer view.Close()
		if err := w.Refresh(); err != nil || !slices.Equal(before, tableAndIndexes(w.Snapshot(), r.OID)) {
			return err != nil, err
		}
		return true, fn(m.env.DDL(ctx, w).Checker(), before[0], view)
	}
	for {
		if done, err := attempt(); done {
			return err
		}
	}
}

// beginSnapshot begins a transaction at REPEATABLE READ.
func (m Runner) beginSnapshot() {
	m.env.Begin()
	o := m.env.Txn.Options()
	o.Isolation = kv.RepeatableRead
	m.env.Txn.SetOptions(o)
}

func tableAndIndexes(snapshot catalog.Snapshot, oid types.OID) (list []*desc.Relation) {
	if r := snapshot.Relation(oid); r != nil {
		list = append(list, r)
		for _, index := range r.Indexes {
			list = append(list, snapshot.Relation(index))
		}
	}
	return list
}

// CompareIndex takes the next step of comparing an index with its table, over about so many rows. It gives way to users.
func (m Runner) CompareIndex(ctx context.Context, r, index *desc.Relation, pass *verify.IndexPass, rows int) (err error) {
	gone := false
	err = m.env.RunUpkeep(ctx, "scrubber: comparing index "+index.Name, func(ctx context.Context) error {
		err := m.inTableSnapshot(ctx, r, kv.Wait{Timeout: writerTimeout}, func(x *verify.Checker, r *desc.Relation, view kv.View) error {
			now := x.Writer.Snapshot().Relation(index.OID)
			if now == nil || now.Storage != index.Storage || now.Index.Invalid || !slices.Contains(r.Indexes, now.OID) {
				return ErrGone
			}
			return x.Step(view, r, now, pass, rows)
		})
		gone = errors.Is(err, ErrGone)
		return err
	})
	if gone {
		return ErrGone
	}
	return err
}

// Segments identifies the column segments that this node has of a table in the store of one Raft group.
type Segments struct {
	Group           kv.GroupID
	Database, Table types.OID
	Rows            kv.StorageID
	// Newest is what they were when they were listed.
	Newest *column.Table
}

// SegmentsOf lists those of a table.
func (e *Node) SegmentsOf(ctx context.Context, database types.OID, r *desc.Relation) (list []Segments) {
	add := func(group kv.GroupID, tables *column.Tables) {
		if t := tables.Newest(kv.StorageID(r.Storage)); t != nil && !e.foreignRows(group, r) {
			list = append(list, Segments{group, database, r.OID, kv.StorageID(r.Storage), t})
		}
	}
	if !distribution.Placed(e.DB, r) {
		add(kv.MetaGroup, &e.Segments)
	} else if e.EachReplica != nil {
		e.EachReplica(ctx, func(_ context.Context, group kv.GroupID, store *txn.DB) { add(group, column.TablesOf(store.Decoder())) })
	}
	return list
}

// foreignRows reports whether a group's store may have rows of a table that it does not own. No query reads its segments then.
func (e *Node) foreignRows(group kv.GroupID, r *desc.Relation) bool {
	m := distribution.MapOf(e.DB)
	rule := m.Rule(kv.StorageID(r.Storage))
	return rule != nil && (slices.Contains(m.Colocation(rule.Colocation).Stale, group) || !slices.Contains(m.Colocation(rule.Colocation).Groups(), group))
}

// inStore calls fn with this node's store of a group, and its segments.
func (e *Node) inStore(ctx context.Context, group kv.GroupID, fn func(context.Context, kv.DB, *column.Tables) error) error {
	if e.EachReplica == nil {
		return fn(ctx, e.DB, &e.Segments)
	}
	err := ErrGone
	e.EachReplica(ctx, func(ctx context.Context, id kv.GroupID, store *txn.DB) {
		if id == group {
			err = fn(ctx, store, column.TablesOf(store.Decoder()))
		}
	})
	return err
}

// readTable calls fn with a view of a store, and a descriptor that is at least as new. It takes no lock.
func (e *Node) readTable(ctx context.Context, db kv.DB, database, oid types.OID, fn func(kv.Txn, kv.View, *table.Table) error) error {
	txn, end := kv.Begin(db, kv.TxnOptions{ReadOnly: true})
	defer end()
	view, err := txn.View(ctx)
	if err != nil {
		return err
	}
	defer view.Close()
	snapshot, err := e.Catalog.Latest(database)
	if err != nil || snapshot.Relation(oid) == nil {
		return ErrGone
	}
	t, err := table.Open(snapshot.Relation(oid), snapshot)
	if err != nil {
		return err
	}
	return fn(txn, view, t)
}

// CompareSegment compares one of s.Newest with the rows, if the table's present segments still include it.
func (e *Node) CompareSegment(ctx context.Context, s Segments, segment int) (d *verify.Difference, err error) {
	wanted := &s.Newest.Segments[segment]
	err = e.inStore(ctx, s.Group, func(ctx context.Context, db kv.DB, tables *column.Tables) error {
		return e.readTable(ctx, db, s.Database, s.Table, func(txn kv.Txn, view kv.View, t *table.Table) (err error) {
			now := tables.Of(s.Rows, view.Snapshot())
			if now == nil || t.Storage() != s.Rows || e.foreignRows(s.Group, t.Desc) {
				return ErrGone
			}
			at := slices.IndexFunc(now.Segments, func(x column.Segment) bool { return x.Storage == wanted.Storage && x.Number == wanted.Number })
			if at < 0 {
				return ErrGone
			}
			if d, err = verify.Segment(ctx, txn, view, t, now, at); d != nil && e.foreignRows(s.Group, t.Desc) {
				d, err = nil, ErrGone
			}
			return err
		})
	})
	return d, err
}

// CompareSegments compares all of s.Newest with the rows. The result has the first row that differs, and all columns that do.
func (e *Node) CompareSegments(ctx context.Context, s Segments) (all *verify.Difference, _ error) {
	before := 0
	for i := range s.Newest.Segments {
		d, err := e.CompareSegment(ctx, s, i)
		if err != nil && !errors.Is(err, ErrGone) {
			return nil, err
		} else if d != nil && all == nil {
			all = &verify.Difference{Row: before + d.Row, Columns: d.Columns}
		} else if d != nil {
			all.Columns = slices.Compact(slices.Sorted(slices.Values(append(all.Columns, d.Columns...))))
		}
		before += s.Newest.Segments[i].Rows
	}
	return all, nil
}
