package scan

import (
	"slices"

	"datapunk/executor/op"
	"datapunk/executor/table"
	"datapunk/executor/tally"
	"datapunk/index"
	"datapunk/kv"
	"datapunk/planner/plan"
	"datapunk/sql/eval"
	"datapunk/sql/expr"
	"datapunk/types/vector"
)

// Lookup reads at most one row of a table, by all columns of a unique key. It does the same as a Table for such a plan, and
// counts the same statistics. But it has no spans, sources or workers to reset for each execution, and allocates nothing.
type Lookup struct {
	env     *op.Env
	key     []byte // a key of the table or of its index
	pending bool   // key is still to be read
	indexed bool   // key is that of a secondary index
	prefix  int    // the length of the storage's prefix in key
	keyCols []table.KeyColumn
	table   *table.Table
	tally   tally.Relation
	rowKey  []byte // the row's key, if indexed
	filter  []*eval.Eval
	sel     [1]int32
	batch   vector.Batch   // without the hidden columns
	wide    *vector.Batch  // with them
	mark    *vector.Vector // or nil
	all     columns

	// These serve an UPDATE or DELETE of the row; see op.KeyLookup.
	keeps, partial bool
	stored         []byte
	needed, rest   columns // both empty unless Narrow was called

	keys keyRange
	node *plan.Scan
}

var _ op.KeyLookup = (*Lookup)(nil)

// IsLookup reports whether a scan has an equality on each column of a unique B-tree, and no duty that only a Table performs.
func IsLookup(n *plan.Scan) bool {
	if !n.Unique || n.Index == nil || n.Index == plan.TIDIndex {
		return false
	}
	def := n.Index.Index
	return def.Method == "btree" && len(n.Keys) == len(def.Keys) && !slices.Contains(n.Keys, nil) && n.Ranges == nil &&
		n.In == nil && n.Rest == nil && n.Low == nil && n.High == nil && n.EntryFilter == nil && n.Bitmap == nil && !n.KeysOnly &&
		(n.Index.OID == n.Table.Primary || !n.IndexOnly || n.RowMark) &&
		n.Paths == nil && n.RuntimeFilters == nil && n.TIDRange == nil && n.TIDs == nil && n.MaxRows == 0 && n.Cursor == ""
}

// NewLookup returns the operator for a scan that satisfies IsLookup, or nil if the index stores its keys in another form.
func NewLookup(env *op.Env, node *plan.Scan, catalog table.Catalog) (*Lookup, error) {
	t, err := table.Open(node.Table, catalog)
	if err != nil {
		return nil, err
	}
	t.Deferred = node.Deferred
	l := &Lookup{env: env, node: node, table: t, tally: env.Tally.Of(node.Index.OID), indexed: node.Index.OID != node.Table.Primary}
	prefix := t.Prefix
	if l.keyCols = t.Key; l.indexed {
		at := slices.IndexFunc(t.Indexes, func(x *table.Index) bool { return x.Desc.OID == node.Index.OID })
		if at < 0 || !t.Indexes[at].Unique || t.Indexes[at].Derives || t.Indexes[at].Desc.Index.BareKeys {
			return nil, nil
		}
		l.keyCols, prefix = t.Indexes[at].Keys, t.Indexes[at].Prefix
	}
	l.key, l.prefix = append(make([]byte, 0, 32), prefix...), len(prefix)
	if l.keys, err = newKeyRange(&node.Range, env); err != nil {
		return nil, err
	}
	if len(node.Filter) > 0 {
		if l.filter, err = op.Compile(node.Filter, plan.Layout(node.Out), env); err != nil {
			return nil, err
		}
	}
	l.wide = env.NewOutput(node.Out)
	l.wide.N, l.batch = 1, vector.Batch{N: 1, Cols: l.wide.Cols[:len(node.Output())]}
	l.all = columns{numbers: node.Numbers, out: l.wide.Cols[:len(node.Numbers)]}
	if node.RowMark {
		l.mark = l.wide.Cols[len(node.Numbers)]
	}
	return l, nil
}

// Open computes the key from the current values of parameters and outer columns.
func (l *Lookup) Open() (err error) {
	l.key, l.pending, err = l.keys.appendKeys(l.key[:l.prefix], l.keyCols)
	return err
}

// Next returns the row, if it exists and passes the conditions.
func (l *Lookup) Next(int) (*vector.Batch, error) {
	if !l.pending {
		return nil, nil
	}
	l.pending = false
	key, row, err := l.read()
	if row == nil {
		return nil, err
	}
	cols := &l.all
	if l.keeps {
		l.stored = append(l.stored[:0], row...)
		if l.partial = l.rest.numbers != nil && l.table.Patchable(row); l.partial {
			cols = &l.needed
			for _, v := range l.rest.out { // an earlier row's null would fail a NOT NULL constraint
				v.Nulls.Clear(0)
			}
		}
	}
	if err := l.decode(row, cols); err != nil {
		return nil, err
	}
	if l.mark != nil {
		l.mark.Init(l.mark.Type, 1)
		l.mark.SetBytes(0, key)
	}
	if l.filter != nil {
		l.sel[0] = 0
		passed, err := eval.Filter(l.filter, l.wide, l.sel[:], l.sel[:0])
		if len(passed) == 0 || err != nil {
			return nil, vector.WithoutRow(err)
		}
	}
	l.batch.N, l.batch.Sel = 1, nil
	return &l.batch, nil
}

// read returns the storage key of the row and its value, which is nil if there is no row.
func (l *Lookup) read() (key, row []byte, err error) {
	l.tally.Now().Scans++
	key = l.key
	row, found, err := l.env.View.Get(l.env.Context, key)
	if !found || err != nil {
		return nil, nil, err
	}
	if l.tally.Now().Read++; l.indexed {
		rest, _, ok := index.RowKeyOf(row)
		if !ok {
			return nil, nil, kv.ErrCorrupt
		}
		l.rowKey = append(append(l.rowKey[:0], l.table.Prefix...), rest...)
		key = l.rowKey
		if row, found, err = l.env.View.Get(l.env.Context, key); !found || err != nil {
			return nil, nil, err
		}
	}
	if l.tally.Now().Fetched++; row == nil {
		return nil, nil, kv.ErrCorrupt
	}
	return key, row, nil
}

func (l *Lookup) decode(row []byte, cols *columns) error {
	for _, v := range cols.out {
		v.Init(v.Type, 1)
	}
	return l.table.Decode(l.env.Txn, row, cols.numbers, cols.out, 0)
}

// Close does nothing.
func (l *Lookup) Close() {}

// Keep implements op.KeyLookup.
func (l *Lookup) Keep() { l.keeps = true }

// Stored implements op.KeyLookup.
func (l *Lookup) Stored() (row []byte, partial bool) { return l.stored, l.partial }

// Narrow implements op.KeyLookup.
func (l *Lookup) Narrow(needed func(id expr.ColumnID, number int16) bool) {
	filtered := map[expr.ColumnID]bool{}
	for _, e := range l.node.Filter {
		expr.Columns(e, filtered)
	}
	l.rest.numbers = []int16{}
	for i, n := range l.node.Numbers {
		part := &l.rest
		if id := l.node.Out[i].ID; n < 0 || filtered[id] || needed(id, n) {
			part = &l.needed
		}
		part.numbers, part.out = append(part.numbers, n), append(part.out, l.wide.Cols[i])
	}
}

// Complete implements op.KeyLookup.
func (l *Lookup) Complete() error {
	l.partial = false
	return l.decode(l.stored, &l.rest)
}
