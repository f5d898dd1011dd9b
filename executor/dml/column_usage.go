package dml

import (
	"errors"
	"slices"

	"datapunk/executor/table"
	"datapunk/internal/pgerr"
	"datapunk/sql/expr"
	"datapunk/types/rowcodec"
	"datapunk/types/vector"
)

// columnUsage lists the columns of an old row whose out-of-line (TOAST-like) values an UPDATE or DELETE must fetch, for
// example to check a constraint or maintain an index. To save I/O, the scan returns empty placeholders for the large
// values that the query itself does not read (plan.Scan.Deferred). A placeholder that is not replaced is equal in the
// old and the new row, so putRow keeps the pointer to the value without ever fetching it.
type columnUsage struct {
	all       bool
	unread    bool // the input lacks one of the columns
	columns   []int16
	unchanged []int16 // the generated columns whose inputs are not assigned
}

var allColumns = &columnUsage{all: true}

// fetchDeferred fetches the out-of-line values that the scan has skipped, for the columns that u lists. It follows the
// pointers in the encoded row stored, and replaces the empty placeholders in cols.
func (w *tableWriter) fetchDeferred(u *columnUsage, stored []byte, cols []*vector.Vector) error {
	for n := range w.Table.Pointers(stored) {
		if v := cols[n-1]; v.Null(0) || len(v.Bytes(0)) > 0 || !u.all && !slices.Contains(u.columns, n) {
			continue
		}
		cols[n-1] = vector.New(w.Table.Types[n-1], 1)
		if err := w.Table.Decode(w.env.Txn, stored, []int16{n}, cols[n-1:n], 0); err != nil {
			return err
		}
	}
	return nil
}

// fetchRest fetches all remaining large values into both versions of an updated row, for an error message or a move to
// another partition.
func (w *tableWriter) fetchRest(stored []byte, old, fresh []*vector.Vector) error {
	before := slices.Clone(old)
	if err := w.fetchDeferred(allColumns, stored, old); err != nil {
		return err
	}
	for k, v := range old {
		if v != before[k] {
			fresh[k].Set(0, v, 0)
		}
	}
	return nil
}

// usageOf returns the columns whose out-of-line values must be fetched in order to change the encoded row stored, which
// belongs to w's table.
func (c *Modify) usageOf(w *target, stored []byte) *columnUsage {
	if !rowcodec.HasPointers(stored) || !w.allows(omitLargeValues) || !c.inputHasRow(w) {
		return allColumns
	}
	return c.cachedUsage(w)
}

func (c *Modify) cachedUsage(w *target) *columnUsage {
	if w.usage == nil {
		w.usage = c.analyzeUsage(w)
	}
	return w.usage
}

// inputSuffices reports whether the input has all columns that the stages of a target read from an old row. w must have the
// named table's column layout.
func (c *Modify) inputSuffices(w *target) bool {
	return !c.narrow || w.allows(omitLargeValues) && !c.cachedUsage(w).unread
}

// analyzeUsage collects the columns that RETURNING, constraints, policies, partition keys and indexes read. w must have
// the named table's column layout.
func (c *Modify) analyzeUsage(w *target) *columnUsage {
	u := &columnUsage{columns: c.writer.named.columnsIn(c.writer.returning.list...)}
	use := func(columns []int16) { u.columns = append(u.columns, columns...) }
	changed := slices.Clone(c.change.Columns)
	changes := func(n int16) bool { return slices.Contains(changed, n) }
	if c.update {
		for _, g := range w.change.Generated {
			if inputs := w.columnsIn(g.Expr); changes(g.Column) || slices.ContainsFunc(inputs, changes) {
				changed = append(changed, g.Column)
				use(inputs)
			} else {
				u.unchanged = append(u.unchanged, g.Column)
			}
		}
		use(changed)
		for _, k := range w.change.Checks {
			use(w.columnsIn(k.Expr))
		}
		for _, g := range c.change.Updated {
			use(c.writer.named.columnsIn(g.Expr))
		}
		for _, k := range w.foreignKeys {
			use(k.def.Columns)
		}
		for r := w.Table.Desc; r.Bound != nil; {
			r = w.catalog.Relation(r.Parents[0])
			for _, k := range r.Partition.Keys {
				if k.Column == 0 {
					return allColumns
				}
				n, _ := w.Table.Desc.Column(r.Columns[k.Column-1].Name)
				use([]int16{n})
			}
		}
	}
	rekeyed := !c.update || slices.ContainsFunc(w.Table.Key, func(k table.KeyColumn) bool { return changes(k.Number) })
	for _, x := range w.Table.Indexes {
		// Unique indexes also cover the columns that foreign keys refer to.
		if inputs := w.indexInputs(x); rekeyed || x.Desc.Index.Unique || x.Desc.Index.Unready || slices.ContainsFunc(inputs, changes) {
			use(inputs)
		}
	}
	unread := func(n int16) bool { return int(n) <= len(c.old) && c.old[n-1] < 0 }
	u.unread = c.narrow && (slices.ContainsFunc(u.columns, unread) ||
		slices.ContainsFunc(w.Table.Key, func(k table.KeyColumn) bool { return unread(k.Number) }))
	return u
}

// columnsIn returns the numbers of the table's columns that expressions mention.
func (w *tableWriter) columnsIn(list ...expr.Expr) (columns []int16) {
	ids := map[expr.ColumnID]bool{}
	for _, e := range list {
		if e != nil {
			expr.Columns(e, ids)
		}
	}
	for id := range ids {
		if place, ok := w.layout[id]; ok {
			columns = append(columns, int16(place+1))
		}
	}
	return columns
}

// indexInputs returns the columns that the entries of an index depend on.
func (w *tableWriter) indexInputs(x *table.Index) []int16 {
	columns := slices.Clone(x.Include)
	for _, k := range x.Keys {
		if k.Number > 0 {
			columns = append(columns, k.Number)
		}
	}
	if e := w.exprs[x.Desc.OID]; e != nil {
		columns = append(columns, e.inputs...)
	}
	return columns
}

// showsRow reports whether an error has "Failing row contains" as its detail.
func showsRow(err error) bool {
	e, ok := errors.AsType[*pgerr.Error](err)
	return ok && (e.Code == pgerr.CheckViolation || e.Code == pgerr.NotNullViolation)
}

// withoutDetail removes the detail of an error for which showsRow holds, since it shows columns that were not read.
func withoutDetail(err error) error {
	e := *pgerr.Of(err)
	e.Detail = ""
	return &e
}
