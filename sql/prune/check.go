package prune

import (
	"slices"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/catalog/partition"
	"datapunk/catalog/system"
	"datapunk/sql/expr"
	"datapunk/sql/function"
	"datapunk/types"
	"datapunk/types/array"
	"datapunk/types/keycodec"
	"datapunk/types/vector"
)

// Excluded implements constraint exclusion. It reports whether no row that CHECK constraints admit can satisfy the conditions,
// by comparing what both say about single columns.
//
// A constraint also admits a row for which it is null. A condition on one column that contains no null constant is null exactly
// where the column is. A constraint that depends on settings, such as a comparison of a date with a timestamptz, may have meant
// something else when the rows were written.
func Excluded(c catalog.Snapshot, env *function.Env, columns []*expr.Column, conds, checks []expr.Expr, values Values) bool {
	x := contrary{look: look{search: &search{Filter: &Filter{Own: map[expr.ColumnID]bool{}}, catalog: c, env: env, values: values}}}
	mentioned := map[expr.ColumnID]bool{}
	checks = reliable(checks)
	for _, check := range checks {
		expr.Columns(check, mentioned)
	}
	for _, col := range columns {
		x.Own[col.ID] = true
	}
	for _, col := range columns {
		if family := system.Ordered(col.T); mentioned[col.ID] && family != 0 {
			k := key{Expr: col, def: &desc.PartitionKey{Collation: col.C}, column: keycodec.Column{Type: col.T, Collation: col.C}, family: family}
			x.wanted = append(x.wanted, held{k, x.all(conds, k)})
		}
	}
	return x.refuted(checks) && x.err == nil
}

// reliable returns the constraints from which something follows.
func reliable(checks []expr.Expr) []expr.Expr {
	return slices.DeleteFunc(slices.Clone(checks), func(check expr.Expr) bool {
		return hasNull(check) || expr.Calls(check, func(f *function.Func) bool { return f.Volatility != function.Immutable })
	})
}

// Admitting returns the direct partitions of a table that could take a row which CHECK constraints admit, as
// partition.Scheme.Possible does. keys is the table's partition key over the columns of the constraints, whose constants
// must have been folded.
func Admitting(c catalog.Snapshot, env *function.Env, table *desc.Relation, keys, checks []expr.Expr) ([]types.OID, error) {
	constants := func(e expr.Expr) (*vector.Vector, bool, error) {
		if k, ok := e.(*expr.Const); ok {
			return k.Value, true, nil
		}
		return nil, false, nil
	}
	filter := &Filter{Keys: map[types.OID][]expr.Expr{table.OID: keys}}
	x := contrary{look: look{search: &search{Filter: filter, catalog: c, env: env, values: constants}}}
	checks = reliable(checks)
	var columns []partition.Spans
	for _, k := range x.keys(table) {
		values := partition.Whole()
		for _, check := range checks {
			values = values.And(x.admitted(check, k))
		}
		columns = append(columns, values)
	}
	if x.err != nil {
		return nil, x.err
	}
	return partition.Of(c, table).Possible(columns)
}

// contrary compares constraints with the values that the conditions allow for each column.
type contrary struct {
	look
	wanted []held
}

// refuted reports whether some constraint must be false wherever the conditions are true.
func (x *contrary) refuted(checks []expr.Expr) bool {
	for _, w := range x.wanted {
		for _, check := range checks {
			w.values = w.values.And(x.admitted(check, w.key))
		}
		if len(w.values) == 0 {
			return true
		}
	}
	return slices.ContainsFunc(checks, func(check expr.Expr) bool {
		or, ok := check.(*expr.Or)
		return ok && !slices.ContainsFunc(or.Args, func(arm expr.Expr) bool { return !x.refuted(expr.Conjuncts(arm)) })
	})
}

// admitted are the values of a column for which a constraint is true or null.
func (x *contrary) admitted(check expr.Expr, k key) partition.Spans {
	switch check.(type) {
	case *expr.IsNull, *expr.BoolTest: // never null
		return x.one(check, k)
	}
	return x.one(check, k).Or(partition.Null())
}

// hasNull reports whether an expression has a null written in it, by itself or in an array.
func hasNull(e expr.Expr) (found bool) {
	expr.Walk(e, func(e expr.Expr) bool {
		k, ok := e.(*expr.Const)
		if !ok || found {
			return !found
		}
		v := k.Value
		switch elem := k.T.Root().Elem; {
		case v.Null(0):
			found = true
		case k.T.Root().IsArray():
			a, err := array.Decode(v.Bytes(v.Index(0)), elem)
			found = err != nil
			for i := 0; i < a.N && !found; i++ {
				found = a.Elems.Null(i)
			}
		}
		return !found
	})
	return found
}
