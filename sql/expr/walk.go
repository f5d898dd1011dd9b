package expr

import (
	"slices"

	"datapunk/internal/stack"
	"datapunk/sql/function"
)

// Children calls fn on each direct operand of e. Subqueries' plans are not
// entered; their tests are.
func Children(e Expr, fn func(Expr)) {
	Map(e, func(child Expr) Expr {
		fn(child)
		return child
	})
}

// Walk calls fn on e and everything below it, parents first; fn returns false
// to leave a node's operands out.
func Walk(e Expr, fn func(Expr) bool) {
	if e == nil || !fn(e) {
		return
	}
	stack.Poll()
	switch n := e.(type) { // fast path for the most common nodes
	case *Column, *Const, *Param:
	case *Call:
		for _, a := range n.Args {
			Walk(a, fn)
		}
	case *Cast:
		Walk(n.Arg, fn)
	default:
		Children(e, func(child Expr) { Walk(child, fn) })
	}
}

// HasMoreNodes reports whether e has more than most nodes. A shared subtree counts at each occurrence.
func HasMoreNodes(e Expr, most int) bool {
	Walk(e, func(Expr) bool {
		most--
		return most >= 0
	})
	return most < 0
}

// Contains reports whether e or a node below it satisfies match. It does not look into subqueries.
func Contains(e Expr, match func(Expr) bool) (found bool) {
	Walk(e, func(e Expr) bool {
		found = found || match(e)
		return !found
	})
	return found
}

// Every reports whether e and all nodes below it satisfy test. It does not look into subqueries.
func Every(e Expr, test func(Expr) bool) bool {
	return !Contains(e, func(e Expr) bool { return !test(e) })
}

// Is reports whether e is a node of type T.
func Is[T Expr](e Expr) bool {
	_, is := e.(T)
	return is
}

// HasSubquery reports whether a subquery is in e.
func HasSubquery(e Expr) bool { return Contains(e, Is[*Subquery]) }

// Calls reports whether evaluating e calls a function that satisfies fn. That includes the comparisons in ANY, NULLIF, IS
// DISTINCT FROM, GREATEST and row comparisons. It does not look into subqueries.
func Calls(e Expr, fn func(*function.Func) bool) bool {
	return Contains(e, func(e Expr) bool { return NodeCalls(e, fn) })
}

// NodeCalls is like Calls for a single node, without its operands.
func NodeCalls(e Expr, fn func(*function.Func) bool) bool {
	switch n := e.(type) {
	case *Call:
		return fn(n.Func)
	case *AnyAll:
		return fn(n.Call.Func)
	case *NullIf:
		return fn(n.Call.Func)
	case *Distinct:
		return fn(n.Call.Func)
	case *MinMax:
		return fn(n.Less)
	case *JSON:
		return fn(n.standIn())
	case *JSONTable:
		return fn(stableJSON)
	case *RowCompare:
		is := func(c *Call) bool { return fn(c.Func) }
		return slices.ContainsFunc(n.Calls, is) || slices.ContainsFunc(n.Equals, is)
	}
	return false
}

// Map returns e with each direct operand replaced by the result of fn. If nothing changes, it returns e itself.
func Map(e Expr, fn func(Expr) Expr) Expr {
	stack.Poll()
	switch n := e.(type) {
	case *Call:
		if args, changed := mapList(n.Args, fn); changed {
			c := *n
			c.Args = args
			return &c
		}
	case *Cast:
		arg := fn(n.Arg)
		if arg != n.Arg {
			c := *n
			c.Arg = arg
			return &c
		}
	case *And:
		if args, changed := mapList(n.Args, fn); changed {
			return &And{n.Typing, args}
		}
	case *Or:
		if args, changed := mapList(n.Args, fn); changed {
			return &Or{n.Typing, args}
		}
	case *Not:
		if arg := fn(n.Arg); arg != n.Arg {
			return &Not{n.Typing, arg}
		}
	case *IsNull:
		if arg := fn(n.Arg); arg != n.Arg {
			c := *n
			c.Arg = arg
			return &c
		}
	case *BoolTest:
		if arg := fn(n.Arg); arg != n.Arg {
			c := *n
			c.Arg = arg
			return &c
		}
	case *Case:
		c := *n
		var changed bool
		if n.Arg != nil {
			c.Arg = fn(n.Arg)
		}
		c.Whens, changed = mapWhens(n.Whens, fn)
		if c.Else = fn(n.Else); changed || c.Arg != n.Arg || c.Else != n.Else {
			return kept(c)
		}
	case *Coalesce:
		if args, changed := mapList(n.Args, fn); changed {
			return &Coalesce{n.Typing, args}
		}
	case *MinMax:
		if args, changed := mapList(n.Args, fn); changed {
			c := *n
			c.Args = args
			return &c
		}
	case *NullIf:
		if call := mapCall(n.Call, fn); call != n.Call {
			return &NullIf{n.Typing, call}
		}
	case *Distinct:
		if call := mapCall(n.Call, fn); call != n.Call {
			return &Distinct{n.Typing, call, n.Not}
		}
	case *AnyAll:
		call, array := mapCall(n.Call, fn), fn(n.Array)
		if call != n.Call || array != n.Array {
			return &AnyAll{n.Typing, call, n.All, array}
		}
	case *Array:
		if elems, changed := mapList(n.Elems, fn); changed {
			return &Array{n.Typing, elems, n.Nested}
		}
	case *Subscript:
		c := *n
		var l, u bool
		c.Arg = fn(n.Arg)
		c.Lower, l = mapList(n.Lower, fn)
		c.Upper, u = mapList(n.Upper, fn)
		if n.Assign != nil {
			c.Assign = fn(n.Assign)
		}
		if l || u || c.Arg != n.Arg || c.Assign != n.Assign {
			return kept(c)
		}
	case *Row:
		fields, changed := mapList(n.Fields, fn)
		of := n.Of
		if of != nil {
			of = fn(of)
		}
		if changed || of != n.Of {
			c := *n
			c.Fields, c.Of = fields, of
			return &c
		}
	case *Field:
		if arg := fn(n.Arg); arg != n.Arg {
			c := *n
			c.Arg = arg
			return &c
		}
	case *RowCompare:
		c := *n
		changed := false
		c.Calls = make([]*Call, len(n.Calls))
		for i := range n.Calls {
			c.Calls[i] = mapCall(n.Calls[i], fn)
			changed = changed || c.Calls[i] != n.Calls[i]
		}
		if changed {
			return &c
		}
	case *Subquery:
		if tests, changed := mapList(n.Tests, fn); changed {
			c := *n
			c.Tests = tests
			return &c
		}
	case *Aggregate:
		c := *n
		var a, d, o bool
		c.Args, a = mapList(n.Args, fn)
		c.Direct, d = mapList(n.Direct, fn)
		c.Order, o = mapOrder(n.Order, fn)
		if n.Filter != nil {
			c.Filter = fn(n.Filter)
		}
		if a || d || o || c.Filter != n.Filter {
			return kept(c)
		}
	case *Window:
		c := *n
		var a bool
		c.Args, a = mapList(n.Args, fn)
		if n.Filter != nil {
			c.Filter = fn(n.Filter)
		}
		if a || c.Filter != n.Filter {
			return kept(c)
		}
	case *JSON:
		return n.mapOperands(fn)
	case *JSONTable:
		return n.mapOperands(fn)
	case *XML:
		if args, changed := mapList(n.Args, fn); changed {
			c := *n
			c.Args = args
			return &c
		}
	case *XMLTable:
		c := *n
		var changed bool
		c.Document, c.Path = fn(n.Document), fn(n.Path)
		c.Spaces, changed = mapList(n.Spaces, fn)
		changed = changed || c.Document != n.Document || c.Path != n.Path
		c.Columns = slices.Clone(n.Columns)
		for i := range c.Columns {
			for _, part := range []*Expr{&c.Columns[i].Path, &c.Columns[i].Default} {
				if *part != nil {
					before := *part
					*part = fn(before)
					changed = changed || *part != before
				}
			}
		}
		if changed {
			return &c
		}
	case *FileRows:
		if args, changed := mapList(n.Args, fn); changed {
			c := *n
			c.Args = args
			return &c
		}
	case *Grouping:
		if args, changed := mapList(n.Args, fn); changed {
			return &Grouping{n.Typing, args, n.Position}
		}
	}
	return e
}

// Rewrite replaces nodes bottom-up: fn receives each node after its operands have been rewritten.
func Rewrite(e Expr, fn func(Expr) Expr) Expr {
	if e == nil {
		return nil
	}
	return fn(Map(e, func(child Expr) Expr { return Rewrite(child, fn) }))
}

// RewriteDown replaces nodes top-down. If fn returns a node, that replaces the whole subtree. If it returns nil, the operands
// are visited.
func RewriteDown(e Expr, fn func(Expr) Expr) Expr {
	if e == nil {
		return nil
	}
	if r := fn(e); r != nil {
		return r
	}
	return Map(e, func(child Expr) Expr { return RewriteDown(child, fn) })
}

func mapList(list []Expr, fn func(Expr) Expr) ([]Expr, bool) {
	var out []Expr
	for i, e := range list {
		if e == nil {
			continue
		}
		if r := fn(e); r != e {
			if out == nil {
				out = append([]Expr(nil), list...)
			}
			out[i] = r
		}
	}
	if out == nil {
		return list, false
	}
	return out, true
}

func mapWhens(list []When, fn func(Expr) Expr) (out []When, changed bool) {
	out = list
	for i, w := range list {
		if r := (When{fn(w.Cond), fn(w.Result)}); r != w {
			if !changed {
				out, changed = slices.Clone(list), true
			}
			out[i] = r
		}
	}
	return out, changed
}

// kept copies a modified node to the heap. Taking the address of the caller's variable would make that escape even when nothing
// changes, so every walk would allocate.
func kept[T any](node T) *T { return &node }

func mapCall(c *Call, fn func(Expr) Expr) *Call {
	args, changed := mapList(c.Args, fn)
	if !changed {
		return c
	}
	d := *c
	d.Args = args
	return &d
}

func mapOrder(list []Order, fn func(Expr) Expr) ([]Order, bool) {
	var out []Order
	for i, o := range list {
		if r := fn(o.Expr); r != o.Expr {
			if out == nil {
				out = append([]Order(nil), list...)
			}
			out[i].Expr = r
		}
	}
	if out == nil {
		return list, false
	}
	return out, true
}

// Mentions reports whether e, including its subqueries, references a column that satisfies fn.
func Mentions(e Expr, fn func(ColumnID) bool) bool {
	found := false
	Walk(e, func(e Expr) bool {
		switch e := e.(type) {
		case *Column:
			found = found || fn(e.ID)
		case *Subquery:
			found = found || slices.ContainsFunc(e.Outer, fn)
		}
		return !found
	})
	return found
}

// Columns adds the columns that e mentions to set, outer references of
// subqueries included.
func Columns(e Expr, set map[ColumnID]bool) {
	Walk(e, func(e Expr) bool {
		switch e := e.(type) {
		case *Column:
			set[e.ID] = true
		case *Subquery:
			for _, id := range e.Outer {
				set[id] = true
			}
		}
		return true
	})
}

// HasParam reports whether a parameter is in e. Subqueries are not looked into.
func HasParam(e Expr) bool { return Contains(e, Is[*Param]) }

// ImplicitCastArg returns the argument of an implicit cast, and nil for any other expression.
func ImplicitCastArg(e Expr) Expr {
	switch n := e.(type) {
	case *Cast:
		if n.Form == Implied {
			return n.Arg
		}
	case *Call:
		if n.Form == Implied && n.Operator == 0 && len(n.Args) > 0 {
			return n.Args[0]
		}
	}
	return nil
}

// StripImplicitCasts strips the implicit casts around an expression.
func StripImplicitCasts(e Expr) Expr {
	for ImplicitCastArg(e) != nil {
		e = ImplicitCastArg(e)
	}
	return e
}

// StripRelabel removes the casts around e that only relabel its type.
func StripRelabel(e Expr) Expr {
	if cast, ok := e.(*Cast); ok && cast.Method == Relabel {
		return StripRelabel(cast.Arg)
	}
	return e
}
