package fragment

import (
	"slices"

	"datapunk/catalog/desc"
	"datapunk/internal/sliceutil"
	"datapunk/sql/expr"
	"datapunk/sql/function"
	"datapunk/sql/logical"
	"datapunk/types"
)

// aggregate splits an aggregate call in two. It adds a partial aggregate to the fragment, which each node runs on its
// part of the data, and returns the expression that combines the partial results in the final query. It returns nil if
// the call cannot be split.
func (s *Split) aggregate(a *expr.Aggregate) expr.Expr {
	if len(a.Order)+len(a.Direct) > 0 || a.Func.OID >= desc.FirstUser {
		return nil
	}
	if a.Distinct {
		return s.countDistinct(a)
	}
	s.Fragment.Aggregates = true
	switch name, numeric := a.Func.Name, types.Builtin(types.OIDNumeric); {
	case slices.Contains([]string{"min", "max", "bool_and", "bool_or", "every"}, name):
		return &expr.Aggregate{Typing: a.Typing, Func: a.Func, Args: []expr.Expr{s.column(a)}}
	case name == "count", name == "sum" && a.T == types.Int8:
		total := s.call("int8", s.sum(a))
		if name == "count" { // a fragment that groups for count(DISTINCT) returns no row for an empty input
			total = &expr.Coalesce{Typing: a.Typing, Args: []expr.Expr{total, expr.NewConst(types.Int8, int64(0))}}
		}
		return total
	case name == "sum" && a.T == numeric:
		return s.sum(a)
	case name == "avg" && a.T == numeric: // without rows the sum is null, so there is no division by zero
		part := func(f *function.Func) *expr.Aggregate {
			return &expr.Aggregate{Typing: expr.Of(f.Return), Func: f, Args: a.Args[:len(f.Args)],
				Star: len(f.Args) == 0, Filter: a.Filter}
		}
		counts, all := s.functions.Named("count"), s.neverNull(a.Args[0]) // one count(*) serves all NOT NULL columns
		count := slices.IndexFunc(counts, func(f *function.Func) bool { return (len(f.Args) == 0) == all })
		return s.call("numeric_div", s.sum(part(s.builtin("sum", a.Func.Args...))), s.sum(part(counts[count])))
	}
	return s.floatAggregate(a)
}

// neverNull reports whether e is a column that is not null in any row that the fragment aggregates.
func (s *Split) neverNull(e expr.Expr) bool {
	c, ok := e.(*expr.Column)
	return ok && slices.ContainsFunc(preservedTables(s.Fragment), func(t *logical.TableRef) bool {
		return slices.ContainsFunc(t.Cols, func(col logical.Col) bool {
			return col.ID == c.ID && col.Number > 0 && t.Relation.Columns[col.Number-1].NotNull
		})
	})
}

// countDistinct splits count(DISTINCT x) by adding x to the fragment's GROUP BY. Each fragment then sends each value
// once per group, and the final query counts the distinct values among them.
func (s *Split) countDistinct(a *expr.Aggregate) expr.Expr {
	if a.Func.Name != "count" || a.Filter != nil || len(a.Args) != 1 || expr.Is[*expr.Const](a.Args[0]) {
		return nil
	}
	if !slices.ContainsFunc(s.Fragment.GroupBy, func(key expr.Expr) bool { return expr.Equal(key, a.Args[0]) }) {
		s.Fragment.GroupBy = append(s.Fragment.GroupBy, a.Args[0])
	}
	counted := *a
	counted.Args = []expr.Expr{s.column(a.Args[0])}
	return &counted
}

// sum adds a, an aggregate with a bigint or numeric result, to the fragment. It returns the expression by which the
// final query adds up the results of all fragments, as a numeric.
func (s *Split) sum(a *expr.Aggregate) expr.Expr {
	f := s.builtin("sum", a.T)
	return &expr.Aggregate{Typing: expr.Of(f.Return), Func: f, Args: []expr.Expr{s.column(a)}}
}

func (s *Split) call(name string, args ...expr.Expr) expr.Expr {
	of := sliceutil.Map(args, expr.Expr.Type)
	f := s.builtin(name, of...)
	return &expr.Call{Typing: expr.Of(f.Return), Func: f, Args: args}
}

// builtin returns the built-in function with a name and argument types.
func (s *Split) builtin(name string, args ...*types.Type) *function.Func {
	all := s.functions.Named(name)
	return all[slices.IndexFunc(all, func(f *function.Func) bool { return slices.Equal(f.Args, args) })]
}
