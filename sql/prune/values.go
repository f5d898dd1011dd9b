package prune

import (
	"slices"

	"datapunk/catalog/desc"
	"datapunk/catalog/partition"
	"datapunk/catalog/system"
	"datapunk/sql/expr"
	"datapunk/types"
	"datapunk/types/array"
	"datapunk/types/collate"
	"datapunk/types/datetime"
	"datapunk/types/fit"
	"datapunk/types/keycodec"
	"datapunk/types/vector"
)

// key is a column of a partition key.
type key struct {
	expr.Expr
	def    *desc.PartitionKey
	column keycodec.Column
	family types.OID
}

// is reports whether an expression is the key, whatever its type is called.
func (k *key) is(e expr.Expr) bool {
	for {
		if c, ok := e.(*expr.Cast); ok && c.Method == expr.Relabel {
			e = c.Arg
			continue
		}
		break
	}
	return expr.Equal(e, k.Expr)
}

// flag reports whether a condition is a boolean key, or the contrary of it.
func (k *key) flag(c expr.Expr) (is, not bool) {
	if c.Type().Root() != types.BoolType {
		return false, false
	}
	if k.is(c) {
		return true, false
	}
	contrary, ok := k.Expr.(*expr.Not)
	if ok && expr.Equal(contrary.Arg, c) {
		return true, true
	}
	n, ok := c.(*expr.Not)
	return ok && k.is(n.Arg), true
}

// look derives from conditions the possible values of one table's key columns.
type look struct {
	*search
	around []held
	within int // conditions that are being looked at, each within the next
	err    error
}

// impossible reports whether the conditions contradict what is known about all rows of the table.
func (l *look) impossible(conds []expr.Expr) bool {
	return slices.ContainsFunc(l.around, func(h held) bool { return len(h.values.And(l.all(conds, h.key))) == 0 })
}

// all are the values that a key has where conditions are true.
func (l *look) all(conds []expr.Expr, k key) partition.Spans {
	out := partition.Whole()
	for _, c := range conds {
		out = out.And(l.one(c, k))
	}
	return out
}

func (l *look) one(c expr.Expr, k key) partition.Spans {
	switch n := c.(type) {
	case *expr.Const:
		if n.Value.Null(0) || !vector.Of[bool](n.Value)[n.Value.Index(0)] {
			return nil
		}
	case *expr.And:
		return l.all(n.Args, k)
	case *expr.Or:
		out := partition.Spans{}
		l.within++
		for _, a := range n.Args {
			if l.within > 1 || !l.impossible(expr.Conjuncts(a)) {
				out = out.Or(l.one(a, k))
			}
		}
		l.within--
		return out
	case *expr.IsNull:
		if k.is(n.Arg) && !n.Row {
			return map[bool]partition.Spans{true: partition.Present(), false: partition.Null()}[n.Not]
		}
	case *expr.BoolTest:
		if is, not := k.flag(n.Arg); is {
			return truth(n, not, k)
		}
	case *expr.Call:
		return l.comparison(n, k)
	case *expr.AnyAll:
		return l.list(n, k)
	case *expr.RowCompare: // by its first column, which may also be equal
		return l.comparison(n.Calls[0], k).Or(l.comparison(n.Equal(0), k))
	}
	if is, not := k.flag(c); is {
		return flag(!not, k)
	}
	return partition.Whole()
}

// flag returns the set with one value of a boolean key.
func flag(value bool, k key) partition.Spans {
	v := vector.Value(types.BoolType, value)
	return partition.Point(keycodec.Append(nil, k.column, v, 0), v)
}

// truth returns the values that satisfy a boolean test of a key, or of its negation.
func truth(n *expr.BoolTest, contrary bool, k key) partition.Spans {
	out := partition.Null()
	if n.Want != expr.Unknown {
		out = flag((n.Want == expr.True) != contrary, k)
	}
	if !n.Not {
		return out
	}
	if n.Want == expr.Unknown {
		return partition.Present()
	}
	return flag((n.Want == expr.True) == contrary, k).Or(partition.Null())
}

// The strategies of a btree operator family, and that of an equality's negator.
const (
	less = 1 + iota
	notGreater
	equal
	notLess
	greater
	differs
)

// strategy returns the B-tree strategy of a comparison with the key on its left, or 0 if it does not follow the key's order.
func (l *look) strategy(n *expr.Call, k key) int {
	o := system.OrderingOf(n.Operator)
	if l.env != nil && l.env.Functions != nil && o.Strategy == 0 {
		if op := l.env.Functions.Operator(n.Operator); op != nil && op.Negator != 0 {
			if o = system.OrderingOf(op.Negator); o.Strategy == equal {
				o.Strategy = differs
			} else {
				o.Strategy = 0
			}
		}
	}
	if t := k.column.Type; o.Family != k.family || !keycodec.KeepsEquality(t) || o.Strategy != equal && !keycodec.KeepsOrder(t) {
		return 0
	}
	c, own := n.InputCollation(), k.def.Collation
	if c == 0 || c == own || collate.Bytewise(uint32(c)) && collate.Bytewise(uint32(own)) {
		return o.Strategy
	}
	// Under another collation only equality is usable, and only if equal texts have equal bytes.
	if o.Strategy == equal && !collate.Loose(uint32(c)) || o.Strategy == differs && !collate.Loose(uint32(c)) && !collate.Loose(uint32(own)) {
		return o.Strategy
	}
	return 0
}

// comparison returns the key values that satisfy key op value, or value op key. Null satisfies neither.
func (l *look) comparison(n *expr.Call, k key) partition.Spans {
	if len(n.Args) != 2 || n.Operator == 0 || n.Func.Classes != nil {
		return partition.Whole()
	}
	value, s := n.Args[1], l.strategy(n, k)
	switch {
	case s == 0:
		return partition.Whole()
	case k.is(n.Args[0]):
	case k.is(n.Args[1]):
		if value = n.Args[0]; s < equal || s == notLess || s == greater {
			s = less + greater - s
		}
	default:
		return partition.Whole()
	}
	v := l.value(value)
	if v == nil {
		return partition.Present()
	}
	return l.values(s, v, k)
}

// value returns the value with which a key is compared, or nil if it is unknown.
func (l *look) value(e expr.Expr) *vector.Vector {
	if l.err != nil || mentions(e, l.Own) {
		return nil
	}
	v, known, err := l.search.values(e)
	if l.err = err; !known || err != nil {
		return nil
	}
	return v
}

// mentions reports whether an expression, or a subquery in it, names one of some columns.
func mentions(e expr.Expr, own map[expr.ColumnID]bool) bool {
	set := map[expr.ColumnID]bool{}
	expr.Columns(e, set)
	for id := range set {
		if own[id] {
			return true
		}
	}
	return false
}

// list returns the key values that satisfy key op ANY (array), or key op ALL (array).
func (l *look) list(n *expr.AnyAll, k key) partition.Spans {
	s := l.strategy(n.Call, k)
	if s == 0 || len(n.Call.Args) != 2 || !k.is(n.Call.Args[0]) {
		return partition.Whole()
	}
	v := l.value(n.Array)
	if v == nil {
		return partition.Whole() // ALL of no element is true for null too
	}
	if v.Null(0) {
		return nil
	}
	a, err := array.Decode(v.Bytes(v.Index(0)), v.Type.Root().Elem)
	if err != nil {
		l.err = err
		return nil
	}
	out := partition.Spans{}
	if n.All {
		out = partition.Whole()
	}
	for i := range a.N {
		if one := l.values(s, vector.NewConst(a.Elems, i), k); n.All {
			out = out.And(one)
		} else {
			out = out.Or(one)
		}
	}
	return out
}

// values returns the key values that compare with v according to a strategy.
func (l *look) values(s int, v *vector.Vector, k key) partition.Spans {
	if v.Null(0) {
		return nil
	}
	var zone *datetime.Zone
	if l.env != nil && l.env.Format != nil && l.env.Format.Datetime != nil {
		zone = l.env.Format.Datetime.Zone
	}
	like := v.Type.Root() != k.column.Type.Root() && (v.Type.Root() == types.Timestamptz || k.column.Type.Root() == types.Timestamptz)
	low, first := edge(v, k, zone, true, s == greater && !like)
	high, last := edge(v, k, zone, false, s != less || like)
	out := partition.Present()
	from, to := out[0].From, out[0].To
	switch s {
	case equal:
		if like {
			return partition.Spans{{From: low, To: high}}.And(out)
		}
		if fitted, where := fit.To(v, k.column.Type, zone, true); where == fit.Within {
			return partition.Point(low, fitted)
		}
		return nil
	case differs:
		if like || first != fit.Within {
			return out
		}
		return partition.Spans{{From: from, To: low}, {From: high, To: to}}
	case less, notGreater:
		if last == fit.TooSmall {
			return nil
		}
		return partition.Spans{{From: from, To: high}}.And(out)
	}
	if first == fit.TooLarge {
		return nil
	}
	return partition.Spans{{From: low, To: to}}.And(out)
}

// edge returns the encoded lower (low) or upper bound for a comparison with v. The bound is just before v or, if behind is set,
// just after it.
func edge(v *vector.Vector, k key, zone *datetime.Zone, low, behind bool) ([]byte, fit.Where) {
	present := partition.Present()[0]
	v, where := fit.To(v, k.column.Type, zone, low)
	switch where {
	case fit.TooSmall:
		return present.From, where
	case fit.TooLarge:
		return present.To, where
	}
	form := keycodec.Append(nil, k.column, v, 0)
	if where == fit.Above || where == fit.Within && behind {
		return keycodec.Successor(form), where
	}
	return form, where
}
