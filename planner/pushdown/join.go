package pushdown

import (
	"cmp"
	"maps"
	"slices"

	"datapunk/internal/textutil"
	"datapunk/planner/plan"
	"datapunk/sql/expr"
	"datapunk/sql/fdw"
	"datapunk/sql/logical"
)

func (t *translator) join(n *plan.Join) *relation {
	left := t.relation(n.Left, nil)
	if t.input(left); t.Refusal != "" {
		return left
	}
	var outer *relation
	lookup, _ := n.Right.(*plan.ForeignScan)
	if n.Rescans() {
		if outer = left; lookup == nil {
			t.Refuse("the inner side is a lateral subquery")
		}
	}
	right := t.relation(n.Right, outer)
	if t.input(right); t.Refusal != "" {
		return left
	}
	kind := n.Kind
	for plain, swapped := range plan.SwappedKind {
		if n.Kind == swapped {
			kind, left, right = plain, right, left
		}
	}
	if kind == logical.Full {
		if t.nullable(left, true); t.Dialect != fdw.PostgreSQL || n.Equals == nil {
			t.Refuse("%s cannot run this full join efficiently", t.Dialect)
		}
	}
	if kind == logical.Left || kind == logical.Full {
		if t.nullable(right, kind == logical.Full) && outer != nil {
			t.Refuse("the inner side is a lateral subquery")
		}
	}
	r := t.combine(left, right)
	on := t.joinConditions(n, kind, r, right)
	r.product = r.product || on == nil && outer == nil && !left.small && !right.small
	if kind == n.Kind && kind != logical.Full && (right.order == nil || n.Method == plan.MergeJoin) {
		r.order = left.order
	} else if left.order != nil || right.order != nil {
		r.unsorted = true
	}
	if on = slices.Concat(on, right.where); left.target || right.target {
		t.joinTarget(r, kind, left, right, on)
	} else {
		r.joinSQL(kind, left, right, on)
	}
	return r
}

// combine returns a relation with the columns of both sides of a join.
func (t *translator) combine(left, right *relation) *relation {
	r := newRelation()
	for _, side := range []*relation{left, right} {
		maps.Copy(r.columns, side.columns)
		maps.Copy(r.computed, side.computed)
		r.unsorted, r.product = r.unsorted || side.unsorted, r.product || side.product
	}
	if len(r.columns) < len(left.columns)+len(right.columns) {
		t.Refuse("an input is shared")
	}
	return r
}

func (r *relation) joinSQL(kind logical.JoinKind, left, right *relation, on []string) {
	r.from, r.where, r.joined = left.from, left.where, left.joined
	if test, ok := map[logical.JoinKind]string{logical.Semi: "EXISTS", logical.Anti: "NOT EXISTS"}[kind]; ok {
		r.where = append(r.where, test+" (SELECT 1 FROM "+right.from+textutil.Clause(" WHERE ", on, " AND ")+")")
		r.columns, r.computed, r.product = left.columns, left.computed, left.product
		return
	}
	if right.joined {
		right.from = "(" + right.from + ")"
	}
	keyword := [...]string{logical.Inner: " JOIN ", logical.Left: " LEFT JOIN ", logical.Full: " FULL JOIN "}[kind]
	r.from, r.joined = left.from+keyword+right.from+cmp.Or(textutil.Clause(" ON ", on, " AND "), " ON 1 = 1"), true
}

// nullable prepares r to be the nullable side of a remote outer join, and reports whether it had to be wrapped in a
// subquery. That is needed for computed columns, which must be evaluated below the join to become null in unmatched
// rows.
func (t *translator) nullable(r *relation, full bool) (nested bool) {
	nested = full && r.where != nil
	for _, id := range slices.Sorted(maps.Keys(r.computed)) {
		e := r.computed[id]
		if _, plain := r.columns.Plain(e); !plain {
			c := &expr.Column{Typing: expr.Typing{T: e.Type(), M: e.Mod(), C: e.Collation()}, ID: t.pass.NewColumn()}
			r.columns[c.ID], r.computed[id], nested = derived(t.Output(e, r.columns), e), c, true
		}
	}
	for id, c := range r.columns {
		c.NotNull, nested = false, nested || c.Opaque == systemColumn
		r.columns[id] = c
	}
	if nested {
		t.nest(r)
	}
	return nested
}

// joinConditions translates a join's keys and other conditions into remote SQL. MySQL and SQLite might compare all
// pairs of rows, so for them it refuses an equi-join unless the server can look rows up by one of the keys. For a join
// other than an inner join, that key must be on the inner side, and for EXISTS it must have an index already.
func (t *translator) joinConditions(n *plan.Join, kind logical.JoinKind, r, inner *relation) (on []string) {
	efficient := t.Dialect == fdw.PostgreSQL || n.Equals == nil
	for i, equal := range n.Equals {
		left, right := t.inline(r, n.LeftKeys[i]), t.inline(r, n.RightKeys[i])
		call := *equal
		call.Args = []expr.Expr{left, right}
		on = append(on, t.Condition(&call, r.columns))
		for _, key := range call.Args {
			c, plain := r.columns.Plain(key)
			efficient = efficient || plain &&
				(c.Indexed || c.Lookup != nil || c.Value == "" && key.Type().Category == 'N') &&
				(kind == logical.Inner || inner.columns.UsedBy(key) && (c.Indexed || kind == logical.Left))
		}
	}
	for _, cond := range n.On {
		on = append(on, t.Condition(t.inline(r, cond), r.columns))
	}
	if !efficient {
		t.Refuse("%s would compare all pairs of rows without an index on a key", t.Dialect)
	}
	return on
}
