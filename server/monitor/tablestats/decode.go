package tablestats

import (
	"slices"
	"sync"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/catalog/stat"
	"datapunk/planner/estimate"
	"datapunk/types"
	"datapunk/types/array"
	"datapunk/types/vector"
)

// decoder converts stored statistics for the planner. It skips values whose column or expression has changed its type.
type decoder struct {
	catalog catalog.Snapshot
	table   *desc.Relation
	out     *stat.Table
}

func decodeStatistics(snapshot catalog.Snapshot, stored *desc.Statistics) *stat.Table {
	d := &decoder{snapshot, snapshot.Relation(stored.Relation), &stat.Table{Rows: stored.Rows, Bytes: float64(stored.Bytes), Columns: map[int16]*stat.Column{}}}
	if d.table == nil {
		return d.out
	}
	for i := range stored.Columns {
		if k := &stored.Columns[i]; int(k.Column) <= len(d.table.Columns) && !d.table.Columns[k.Column-1].Dropped {
			d.out.Columns[k.Column] = d.column(k, d.table.Columns[k.Column-1].Type, d.table.Columns[k.Column-1].Collation)
		}
	}
	for i := range stored.Computed {
		d.computed(&stored.Computed[i])
	}
	for i := range stored.Extended {
		if x := d.extended(&stored.Extended[i]); x != nil {
			d.out.Extended = append(d.out.Extended, x)
		}
	}
	return d.out
}

func (d *decoder) column(k *desc.ColumnStatistics, oid, collation types.OID) *stat.Column {
	c := &stat.Column{Keyed: new(sync.Map), Collation: collation, NullFraction: k.NullFraction, Width: k.Width, Distinct: k.Distinct, Frequencies: k.Frequencies}
	if k.Correlation != nil {
		c.Correlation = *k.Correlation
	}
	c.Common, c.N = d.values(k.Common, oid)
	c.Bounds, c.B = d.values(k.Bounds, oid)
	c.Elements = d.elements(k, oid)
	return c
}

// elements reads what is known of the elements of a type's arrays, or of the words of documents.
func (d *decoder) elements(k *desc.ColumnStatistics, oid types.OID) *stat.Elements {
	t := d.catalog.Type(oid)
	if k.Elements == nil || t == nil {
		return nil
	}
	elem := types.Text
	if t = t.Root(); t.IsArray() {
		elem = t.Elem
	} else if t != types.Tsvector {
		return nil
	}
	list, n := d.values(k.Elements, elem.OID)
	if n == 0 || len(k.ElementFrequencies) <= n {
		return nil
	}
	e := &stat.Elements{Shares: make(map[string]float64, n), Least: float64(k.ElementFrequencies[n]), Counts: k.ElementCounts}
	for i := range n {
		e.Shares[estimate.ElementKey(list, i)] = float64(k.ElementFrequencies[i])
	}
	return e
}

// values reads an array of a type; nil if it has another one.
func (d *decoder) values(form []byte, oid types.OID) (*vector.Vector, int) {
	t := d.catalog.Type(oid)
	if elem, _, ok := array.Header(form); !ok || t == nil || elem != t.OID {
		return nil, 0
	}
	a, err := array.Decode(form, t)
	if err != nil {
		return nil, 0
	}
	return a.Elems, a.N
}

// computed adds the statistics of an expression. Those of a partial index count only if there are no others.
func (d *decoder) computed(k *desc.ComputedStatistics) {
	text, typ, collation, partial := d.expression(k.Of, k.Column)
	known := slices.ContainsFunc(d.out.Computed, func(e *stat.Expression) bool { return e.Text == text })
	if text == "" || known && partial {
		return
	}
	e := &stat.Expression{Text: text, Number: int16(-1 - len(d.out.Computed)), Column: d.column(&k.ColumnStatistics, typ, collation)}
	d.out.Computed = append(d.out.Computed, e)
}

// expression returns the key of an index or that of a statistics object, if it is there still.
func (d *decoder) expression(of types.OID, number int16) (text string, typ, collation types.OID, partial bool) {
	if x := d.catalog.Relation(of); x != nil && x.Index != nil && int(number) <= len(x.Index.Keys) {
		k := &x.Index.Keys[number-1]
		return k.Expr, k.Type, k.Collation, x.Index.Predicate != ""
	}
	if o, ok := d.catalog.Get(desc.ClassStatisticsObject, of).(*desc.StatisticsObject); ok {
		e := &o.Exprs[-1-number]
		return e.Expr, e.Type, e.Collation, false
	}
	return "", 0, 0, false
}

// extended makes the planner's form of an object's statistics; nil if it is dropped.
func (d *decoder) extended(stored *desc.ExtendedStatistics) *stat.Extended {
	if d.catalog.Get(desc.ClassStatisticsObject, stored.Object) == nil {
		return nil
	}
	// numbers are those of a table's columns, and of expressions among all that are known of it.
	numbers := func(list []int16) []int16 {
		out := slices.Clone(list)
		for i, n := range out {
			if n >= 0 {
				continue
			}
			text, _, _, _ := d.expression(stored.Object, n)
			if at := slices.IndexFunc(d.out.Computed, func(e *stat.Expression) bool { return e.Text == text }); at >= 0 {
				out[i] = d.out.Computed[at].Number
			}
		}
		return out
	}
	x := &stat.Extended{Columns: numbers(stored.Columns)}
	for _, t := range stored.Distinct {
		x.Distinct = append(x.Distinct, stat.Together{Columns: numbers(t.Columns), Value: t.Value})
	}
	for _, t := range stored.Dependencies {
		x.Dependencies = append(x.Dependencies, stat.Together{Columns: numbers(t.Columns), Value: t.Value})
	}
	if stored.Common == nil {
		return x
	}
	for i, c := range stored.Columns {
		var oid types.OID
		if c > 0 {
			oid = d.table.Columns[c-1].Type
		} else {
			_, oid, _, _ = d.expression(stored.Object, c)
		}
		v, n := d.values(stored.Common.Values[i], oid)
		if n == 0 {
			x.Common = nil
			return x
		}
		x.Common = append(x.Common, v)
	}
	x.Frequencies, x.Base = stored.Common.Frequencies, stored.Common.Base
	return x
}
