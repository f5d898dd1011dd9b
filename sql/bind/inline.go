package bind

import (
	"maps"
	"slices"

	pg "github.com/pganalyze/pg_query_go/v6"

	"datapunk/catalog/desc"
	"datapunk/catalog/privilege"
	"datapunk/internal/stack"
	"datapunk/sql/expr"
	"datapunk/sql/function"
	"datapunk/sql/logical"
	"datapunk/sql/routine"
	"datapunk/types"
	"datapunk/types/collate"
)

// A SQL function whose body is a single SELECT is inlined where that affects only speed: as an expression for a scalar
// function, and as a subquery for one in FROM. This corresponds to PostgreSQL's inline_function and
// inline_set_returning_function.

// inlinable reports whether f is a SQL function that runs with its caller's role and settings, and may be inlined here.
func (b *Binder) inlinable(f *function.Func) bool {
	return b.Inline && (b.inlineBuiltins || f.OID >= desc.FirstUser) &&
		f.Language == routine.SQL && f.Kind == function.Scalar && !f.Definer && f.Config == nil && !slices.Contains(b.inlining, f) &&
		(b.Origin.TrustsRoutine(b.Catalog, f) || !privilege.Superuser(b.Catalog, b.caller)) && stack.Check() == nil
}

// mostInlined limits the nodes of an inlined call. Nested bodies could otherwise be deeper than the parser allows any text to
// be.
const mostInlined = 20_000

// inlined returns the expression that replaces a call, or nil.
func (b *Binder) inlined(s *scope, c *expr.Call) expr.Expr {
	f := c.Func
	if !b.inlinable(f) || f.ReturnsSet || c.T == types.Record {
		return nil
	}
	// Inlining determines how often an argument is evaluated, so it cannot be disabled where that is observable.
	if b.KeepCalls && !b.inlineBuiltins && !slices.ContainsFunc(c.Args, func(a expr.Expr) bool { return !logical.EffectsOf(a).Restrictable() }) {
		return nil
	}
	r := &Routine{Func: f, Return: c.T, Last: true}
	before := b.expansion.bytes
	q := b.bodyOf(s, r, c, bareSelect)
	b.expansion.bytes = before // only an expression remains, of at most mostInlined nodes
	if q == nil || len(q.Targets) != 1 || q.From != nil || q.Aggregates || q.SetReturning || q.Windows != nil {
		return nil
	}
	e := q.Targets[0].Expr
	if expr.HasMoreNodes(e, mostInlined) || e.Type() != c.T || expr.HasSubquery(e) || !steadyAs(e, f.Volatility, r.values...) || f.Strict && !strict(e, r.values) {
		return nil
	}
	for i, a := range c.Args {
		if f.Strict && r.uses[i] == 0 || r.uses[i] > 1 && (!steadyAs(a, function.Stable) || expr.HasSubquery(a)) {
			return nil
		}
	}
	if CollationOf(c) == 0 {
		return e
	}
	if e = standsFor(e, c.C); e != nil && b.isExplicitCollation(e) != b.isExplicitCollation(c) {
		return nil
	}
	return e
}

// standsFor returns e with another collation, or nil if that would change how it compares.
func standsFor(e expr.Expr, collation types.OID) expr.Expr {
	own := CollationOf(e)
	if own == 0 || own == collation {
		return e
	}
	typing := expr.Typing{T: e.Type(), M: e.Mod(), C: collation}
	if c, ok := e.(*expr.Const); ok {
		return &expr.Const{Typing: typing, Value: c.Value}
	}
	if own == types.NoCollation || collation == types.NoCollation || !collate.Bytewise(uint32(own)) || !collate.Bytewise(uint32(collation)) {
		return nil
	}
	return &expr.Cast{Typing: typing, Arg: e, Method: expr.Relabel, Form: expr.Implied}
}

// inlinedSet returns the subquery that replaces a call in FROM, or nil.
func (b *Binder) inlinedSet(s *scope, c *expr.Call, cols []logical.Col) *logical.Query {
	f := c.Func
	if !b.inlinable(f) || !f.ReturnsSet || f.Strict || f.Volatility == function.Volatile || f.Return == types.VoidType {
		return nil
	}
	if slices.ContainsFunc(c.Args, func(a expr.Expr) bool { return !steadyAs(a, function.Stable) || expr.HasSubquery(a) }) {
		return nil
	}
	r := RoutineFor(&function.Call{Func: f, Return: c.T, Columns: c.Columns})
	r.Last = true
	q := b.bodyOf(s, r, c, func(n *pg.SelectStmt) bool { return n.LockingClause == nil })
	if q == nil || b.KeepCalls && q.Effects().Pure() { // otherwise inlining decides for which rows effects occur
		return nil
	}
	list := VisibleTargets(q)
	if len(list) != len(cols) {
		return nil
	}
	for i, t := range list {
		if t.Expr.Type() != cols[i].Type {
			return nil
		}
		own, declared := CollationOf(t.Expr), b.OwnCollation(cols[i].Collation)
		if own == 0 || own == declared {
			continue
		}
		if q.Command != logical.Select || q.Distinct || q.On != nil || q.OrderBy != nil || q.SetOp != nil { // these need the body's collation
			return nil
		}
		q.Targets[i].Expr = &expr.Cast{Typing: expr.Typing{T: cols[i].Type, M: t.Expr.Mod(), C: declared}, Arg: t.Expr, Method: expr.Relabel, Form: expr.AsSQL}
	}
	return q
}

// bodyOf binds a body that is a single SELECT, with the arguments substituted for the parameters. It returns nil if the body is
// anything else, fails fit, or does not bind; the call then reports any error when it runs.
func (b *Binder) bodyOf(s *scope, r *Routine, c *expr.Call, fit func(*pg.SelectStmt) bool) *logical.Query {
	list, err := Body(r.Func, b.Backslashes)
	if err != nil || len(list) != 1 {
		return nil
	}
	n := list[0].Node.GetSelectStmt()
	if n == nil || n.IntoClause != nil || !fit(n) {
		return nil
	}
	r.values, r.uses = make([]expr.Expr, len(c.Args)), make([]int, len(c.Args))
	for i, a := range c.Args {
		collation := c.C
		if !b.takesCallCollation(r.Func) {
			if b.isExplicitCollation(a) { // it would override the collations of the body
				return nil
			}
			collation = b.OwnCollation(a.Type().Collation)
		}
		if r.values[i] = standsFor(a, collation); r.values[i] == nil {
			return nil
		}
		r.Args = append(r.Args, a.Type())
	}
	inner := b.fork()
	inner.Routine, inner.stored, inner.sql = r, r.Func.Body != nil, r.Func.Source
	inner.inlining = append(b.inlining[:len(b.inlining):len(b.inlining)], r.Func)
	inner.Variables, inner.Origin = nil, b.Origin.Inside(b.Catalog, r.Func)
	inner.viewDepth++
	before := len(b.needs.list)
	q, err := inner.statement(list[0].Node, &scope{q: s.q})
	if err == nil {
		q, err = inner.returned(q)
	}
	b.nextID, b.noted = inner.nextID, inner.noted
	if err != nil {
		b.needs.list = b.needs.list[:before]
		maps.DeleteFunc(b.uses, func(_ types.OID, i int) bool { return i >= len(b.useList) })
		return nil
	}
	b.useList = inner.useList
	return q
}

// bareSelect reports whether a SELECT has one expression and no clauses.
func bareSelect(n *pg.SelectStmt) bool {
	return len(n.TargetList) == 1 && n.FromClause == nil && n.WhereClause == nil && n.GroupClause == nil && n.HavingClause == nil && n.WindowClause == nil &&
		n.ValuesLists == nil && n.SortClause == nil && n.LimitCount == nil && n.LimitOffset == nil && n.DistinctClause == nil && n.WithClause == nil && n.Larg == nil && n.LockingClause == nil
}

// steadyAs reports whether an expression is no more volatile than v. It skips the subexpressions in but.
func steadyAs(e expr.Expr, v function.Volatility, but ...expr.Expr) bool {
	ok := true
	expr.Walk(e, func(e expr.Expr) bool {
		if slices.Contains(but, e) {
			return false
		}
		ok = ok && !expr.NodeCalls(e, func(f *function.Func) bool {
			return f.Volatility == function.Volatile && v != function.Volatile || f.Volatility == function.Stable && v == function.Immutable
		})
		return ok
	})
	return ok
}

// strict reports whether an expression is null whenever one of args in it is null.
func strict(e expr.Expr, args []expr.Expr) bool {
	switch n := e.(type) {
	case *expr.Const:
		return true
	case *expr.Call:
		return slices.Contains(args, e) || n.Func.Strict && !slices.ContainsFunc(n.Args, func(a expr.Expr) bool { return !strict(a, args) })
	case *expr.Cast:
		return slices.Contains(args, e) || strict(n.Arg, args)
	}
	return slices.Contains(args, e)
}
