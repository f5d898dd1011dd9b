package maintenance

import (
	"context"
	"math/bits"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/executor/ddl"
	"datapunk/executor/table"
	"datapunk/ext"
	"datapunk/kv"
	"datapunk/types"
	"datapunk/types/kernel"
	"datapunk/types/safesql"
	"datapunk/types/vector"
)

// Verdict is the result of comparing a materialized view with its query.
type Verdict uint8

// The verdicts.
const (
	// Incomparable is for a view that is not populated, a continuous aggregate, or an incremental view that may differ for a good reason.
	Incomparable Verdict = iota
	Equal
	Differs
)

// CompareView compares the rows of a materialized view with the result of its query, in a transaction of its own.
func (m Runner) CompareView(ctx context.Context, oid types.OID) (verdict Verdict, err error) {
	const attempts = 3
	for range attempts { // DDL between the snapshot and the query's locks can explain a difference
		before := m.node.Catalog.Version()
		if verdict, err = m.compareView(ctx, oid); verdict != Differs || m.node.Catalog.Version() == before {
			break
		}
	}
	return verdict, err
}

func (m Runner) compareView(ctx context.Context, oid types.OID) (verdict Verdict, err error) {
	m.beginSnapshot()
	defer m.env.Rollback()
	if err := m.env.Incremental.LockRelation(oid, kv.AccessShare); err != nil {
		return verdict, err
	}
	snapshot, err := m.env.Catalog()
	if err != nil {
		return verdict, err
	}
	view := snapshot.Relation(oid)
	if view == nil || view.View.Empty || view.Windowed() {
		return Incomparable, nil
	}
	compare := func() error {
		stored, computed := digest{view: view}, digest{view: view}
		query := safesql.Format("SELECT * FROM %s", ext.RelationName(snapshot, view)).String()
		if err := m.env.ExecAsOwner(ctx, view, query, oid, computed.addBatch); err != nil {
			return err
		} else if err := m.addStoredRows(ctx, snapshot, &stored); err != nil {
			return err
		}
		if verdict = Equal; stored.rows != computed.rows || stored.sum != computed.sum {
			verdict = Differs
		}
		return nil
	}
	if view.Maintenance() == desc.Manual {
		err = compare()
	} else {
		err = m.env.Incremental.IfComparable(snapshot, view, compare)
	}
	return verdict, err
}

// digest summarizes the rows of a view in any order. Values that are equal count the same, such as 1.0 and 1.00.
type digest struct {
	view      *desc.Relation
	rows, sum uint64
}

func (d *digest) addBatch(b *vector.Batch) error {
	d.add(b.Cols, b.Selection(nil))
	return nil
}

func (d *digest) add(cols []*vector.Vector, sel []int32) {
	if len(sel) == 0 {
		return
	}
	size := 0
	for _, i := range sel {
		size = max(size, int(i)+1)
	}
	hashes := make([]uint64, size)
	for k, c := range d.view.Columns {
		kernel.Hash(cols[k], sel, hashes, false, c.Collation)
	}
	for _, i := range sel {
		high, low := bits.Mul64(hashes[i], hashes[i]^0x9e3779b97f4a7c15) // not linear, so that errors do not cancel out
		d.sum += high ^ low
	}
	d.rows += uint64(len(sel))
}

// addStoredRows reads the rows themselves, without the view's indexes, segments and masks.
func (m Runner) addStoredRows(ctx context.Context, snapshot catalog.Snapshot, d *digest) error {
	t, err := table.Open(d.view, snapshot)
	if err != nil {
		return err
	}
	view, err := m.env.Txn.View(ctx)
	if err != nil {
		return err
	}
	defer view.Close()
	cols, numbers := t.Row()
	return eachDecoded(ctx, m.env.Txn, view, t, numbers, cols, func(rows [][]byte) { d.add(cols, vector.Sequence(nil, len(rows))) })
}

// eachDecoded decodes some columns of all rows into cols, and calls fn after each batch.
func eachDecoded(ctx context.Context, txn kv.Txn, view kv.View, t *table.Table, numbers []int16, cols []*vector.Vector, fn func(rows [][]byte)) error {
	scan, batch := view.Scan(t.Storage().Span(), kv.ScanOptions{}), kv.Batch{Expansion: t.Expansion(numbers)}
	defer scan.Close()
	for rows := [][]byte(nil); ; rows = rows[:0] {
		if err := scan.Next(ctx, &batch, vector.Size); err != nil || batch.Len() == 0 {
			return err
		}
		for i := range batch.Len() {
			rows = append(rows, batch.Value(i))
		}
		for _, v := range cols {
			v.Init(v.Type, len(rows))
		}
		if err := t.DecodeRows(txn, rows, vector.Sequence(nil, len(rows)), numbers, cols); err != nil {
			return err
		}
		fn(rows)
	}
}

// CompareViewUnattended is CompareView as a statement of a background session. It gives way to users.
func (m Runner) CompareViewUnattended(ctx context.Context, view *desc.Relation) (verdict Verdict, err error) {
	err = m.env.RunUpkeep(ctx, "scrubber: comparing materialized view "+view.Name, func(ctx context.Context) (err error) {
		verdict, err = m.CompareView(ctx, view.OID)
		return err
	})
	return verdict, err
}

// RefreshView is REFRESH MATERIALIZED VIEW. It leaves its transaction open.
func (m Runner) RefreshView(ctx context.Context, oid types.OID) error {
	return m.InNewTxn(ctx, func(x *ddl.Executor) error {
		if r := x.Writer.Snapshot().Relation(oid); r != nil {
			return x.RefreshView(x.Context, x.Writer.Snapshot().Schema(r.Schema).Name, r.Name)
		}
		return nil
	})
}
