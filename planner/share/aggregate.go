package share

import (
	"slices"

	"datapunk/catalog/desc"
	"datapunk/sql/expr"
	"datapunk/sql/function"
	"datapunk/sql/logical"
	"datapunk/types"
)

// aggregate gives the share its part of an aggregate, and returns what puts the parts together, or nil if nothing can.
func (s *Split) aggregate(a *expr.Aggregate) expr.Expr {
	if len(a.Order)+len(a.Direct) > 0 || a.Func.OID >= desc.FirstUser {
		return nil
	}
	if a.Distinct {
		return s.different(a)
	}
	s.Share.Aggregates = true
	switch name, numeric := a.Func.Name, types.Builtin(types.OIDNumeric); {
	case slices.Contains([]string{"min", "max", "bool_and", "bool_or", "every"}, name):
		return &expr.Aggregate{Typing: a.Typing, Func: a.Func, Args: []expr.Expr{s.column(a)}}
	case name == "count", name == "sum" && a.T == types.Int8:
		total := s.call("int8", s.sum(a))
		if name == "count" { // shares that are grouped by different values give no row for none
			total = &expr.Coalesce{Typing: a.Typing, Args: []expr.Expr{total, expr.NewConst(types.Int8, int64(0))}}
		}
		return total
	case name == "sum" && a.T == numeric:
		return s.sum(a)
	case name == "avg" && a.T == numeric: // without rows the sum is null, and nothing is divided
		part := func(f *function.Func) *expr.Aggregate {
			return &expr.Aggregate{Typing: expr.Of(f.Return), Func: f, Args: a.Args[:len(f.Args)], Star: len(f.Args) == 0, Filter: a.Filter}
		}
		counts, all := s.functions.Named("count"), s.neverNull(a.Args[0]) // one count of the rows serves many columns
		count := slices.IndexFunc(counts, func(f *function.Func) bool { return (len(f.Args) == 0) == all })
		return s.call("numeric_div", s.sum(part(s.builtin("sum", a.Func.Args...))), s.sum(part(counts[count])))
	}
	return s.floatAggregate(a)
}

// neverNull tells a column that has a value in each row that the share groups.
func (s *Split) neverNull(e expr.Expr) bool {
	c, ok := e.(*expr.Column)
	return ok && slices.ContainsFunc(preserved(s.Share), func(t *logical.TableRef) bool {
		return slices.ContainsFunc(t.Cols, func(col logical.Col) bool {
			return col.ID == c.ID && col.Number > 0 && t.Relation.Columns[col.Number-1].NotNull
		})
	})
}

// different lets the share group by what count(DISTINCT) counts too. Each value then travels once for a group and a range.
func (s *Split) different(a *expr.Aggregate) expr.Expr {
	if a.Func.Name != "count" || a.Filter != nil || len(a.Args) != 1 || isConst(a.Args[0]) {
		return nil
	}
	if !slices.ContainsFunc(s.Share.GroupBy, func(key expr.Expr) bool { return expr.Equal(key, a.Args[0]) }) {
		s.Share.GroupBy = append(s.Share.GroupBy, a.Args[0])
	}
	counted := *a
	counted.Args = []expr.Expr{s.column(a.Args[0])}
	return &counted
}

// sum adds up what the shares give for an aggregate of bigint or numeric. It is numeric.
func (s *Split) sum(a *expr.Aggregate) expr.Expr {
	f := s.builtin("sum", a.T)
	return &expr.Aggregate{Typing: expr.Of(f.Return), Func: f, Args: []expr.Expr{s.column(a)}}
}

func (s *Split) call(name string, args ...expr.Expr) expr.Expr {
	var of []*types.Type
	for _, a := range args {
		of = append(of, a.Type())
	}
	f := s.builtin(name, of...)
	return &expr.Call{Typing: expr.Of(f.Return), Func: f, Args: args}
}

// builtin finds a function that PostgreSQL has.
func (s *Split) builtin(name string, args ...*types.Type) *function.Func {
	all := s.functions.Named(name)
	return all[slices.IndexFunc(all, func(f *function.Func) bool { return slices.Equal(f.Args, args) })]
}
