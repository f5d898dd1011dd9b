package bind

import (
	"slices"
	"strings"

	pg "github.com/pganalyze/pg_query_go/v6"

	"datapunk/catalog/desc"
	"datapunk/internal/maputil"
	"datapunk/internal/sliceutil"
	"datapunk/internal/stack"
	"datapunk/sql/expr"
	"datapunk/sql/logical"
)

// definition is the parse tree of a WITH query, with its scope.
type definition struct {
	node   *pg.CommonTableExpr
	at     scope
	copies int // made so far
}

func (b *Binder) noteDefinition(cte *logical.CTE, at scope, n *pg.CommonTableExpr) {
	maputil.Put(&b.definitions, cte, &definition{node: n, at: at})
}

const (
	// maxCopiedLevels bounds the nested queries that are bound again for each reader of a cheap WITH query.
	maxCopiedLevels = 8
	// A join may turn out to be selective, so that repeating it loses. These limits bound that loss.
	maxCopiedTables, maxJoinCopies = 3, 2
)

// worthCopying reports whether another reader should get its own copy of a query that returns all rows of a stored table, or of an
// equijoin of a few. Reading those again costs no more than storing the rows, and each reader can use their indexes, column segments
// and statistics, and filter them by its own joins.
func (d *definition) worthCopying(q *logical.Query) (worth, isJoin bool) {
	var r unfilteredRead
	if !r.query(q, maxCopiedLevels) {
		return false, false
	} else if r.tables == 1 {
		return r.conditions == 0, false
	}
	return r.equalities >= r.tables-1 && d.copies < maxJoinCopies, true
}

// unfilteredRead counts the parts of a query. Its methods report false if that does more than join tables and compute cheap expressions.
type unfilteredRead struct{ tables, conditions, equalities int }

func (r *unfilteredRead) query(q *logical.Query, levels int) bool {
	if levels == 0 || q.Command != logical.Select || q.Grouped || q.Distinct || q.SetReturning || q.SetOp != nil ||
		q.Limit != nil || q.Offset != nil || len(q.On)+len(q.OrderBy)+len(q.Windows)+len(q.CTEs)+len(q.Outer) > 0 || !q.Effects().Pure() ||
		slices.ContainsFunc(q.Targets, func(t logical.Target) bool { return isExpensive(t.Expr) }) {
		return false
	}
	return len(q.From) > 0 && r.joinsBy(q.Where) && sliceutil.All(q.From, func(f logical.FromItem) bool { return r.item(f, levels) })
}

func (r *unfilteredRead) item(item logical.FromItem, levels int) bool {
	switch f := item.(type) {
	case *logical.TableRef:
		r.tables++
		return r.tables <= maxCopiedTables && f.Sample == nil && len(f.Secure) == 0 && f.Relation.OID >= desc.FirstUser &&
			(f.Relation.Kind == desc.Table || f.Relation.Kind == desc.MatView)
	case *logical.Join:
		return r.joinsBy(f.On) && r.item(f.Left, levels) && r.item(f.Right, levels)
	case *logical.SubqueryRef:
		return r.query(f.Query, levels-1)
	case *logical.CTERef:
		return f.CTE.Inlined() && r.query(f.CTE.Query, levels-1)
	}
	return false
}

// joinsBy accepts a condition, which may be nil, whose conjuncts each apply a built-in operator to two columns.
func (r *unfilteredRead) joinsBy(cond expr.Expr) bool {
	isColumn := func(e expr.Expr) bool {
		if cast, ok := e.(*expr.Cast); ok && cast.Method == expr.Relabel {
			e = cast.Arg
		}
		_, ok := e.(*expr.Column)
		return ok
	}
	for _, e := range expr.Conjuncts(cond) {
		c, ok := e.(*expr.Call)
		if !ok || c.Operator == 0 || !c.Func.IsBuiltin() || len(c.Args) != 2 || !sliceutil.All(c.Args, isColumn) {
			return false
		}
		if r.conditions++; strings.HasSuffix(c.Func.Source, "eq") {
			r.equalities++
		}
	}
	return true
}

// isExpensive reports whether an expression has a subquery, a user's function, or more than a few calls.
func isExpensive(e expr.Expr) bool {
	const few = 3
	calls := 0
	expr.Walk(e, func(e expr.Expr) bool {
		if _, ok := e.(*expr.Call); ok {
			calls++
		}
		return calls <= few
	})
	return calls > few || logical.Observable(e)
}

// ownCopy binds a WITH query again for each reader but the first, if it is NOT MATERIALIZED, part of such a query, or cheap to
// repeat. The planner derives facts by column ID, and those of one reader need not hold for another.
func (b *Binder) ownCopy(c *logical.CTE) (*logical.CTE, error) {
	d := b.definitions[c]
	if d == nil || !b.Inline || !c.Inlined() {
		return c, nil
	}
	if c.Materialized == 0 {
		worth, isJoin := d.worthCopying(c.Query)
		if b.copying == 0 && (b.KeepCTEs || !worth) {
			return c, nil
		}
		c.Barrier = c.Barrier || isJoin && b.copying == 0
	}
	if err := stack.Check(); err != nil {
		return nil, err
	}
	d.copies++
	at := d.at
	b.copying++
	b.needs.begin()
	own, err := b.plainCTE(&at, d.node)
	if b.copying--; err != nil {
		return nil, err
	}
	b.needs.end(own)
	own.Materialized, own.Barrier = c.Materialized, c.Barrier
	at.q.out.CTEs = append(at.q.out.CTEs, own)
	return own, nil
}
