package bind

import (
	"slices"

	"datapunk/catalog/desc"
	"datapunk/internal/maputil"
	"datapunk/sql/expr"
	"datapunk/sql/logical"
)

// needs collects a statement's privilege checks, one for each reference to a relation. All binders of the statement share it.
type needs struct {
	list   []*logical.Need
	with   []withQuery
	places map[*logical.CTE]int // in with
	open   []int                // the stack of entries of with that are being bound
	// policies has the checks that a table's policies add, by the table's reference.
	policies map[*logical.Need][]*logical.Need
	// masked maps the subqueries that compute masks to their relations.
	masked map[logical.FromItem]*desc.Relation
	// query is set if the statement is a query, whose checks are made when it runs.
	query bool
	// level is set if a call's result depends on the compatibility level.
	level bool
}

// withQuery records the checks of a read-only WITH query. They are skipped if nothing reads it.
type withQuery struct {
	cte      *logical.CTE
	from, to int // in the list
	by       int // the index in with of its last reader, or -1
}

// begin records that a WITH query is being bound, until end is called.
func (n *needs) begin() {
	n.open = append(n.open, len(n.with))
	n.with = append(n.with, withQuery{from: len(n.list), by: -1})
}

func (n *needs) end(cte *logical.CTE) {
	last := len(n.open) - 1
	w := &n.with[n.open[last]]
	maputil.Put(&n.places, cte, n.open[last])
	n.open = n.open[:last]
	w.cte, w.to = cte, len(n.list)
}

// read records a reference to a WITH query.
func (n *needs) read(cte *logical.CTE) {
	if i, ok := n.places[cte]; ok && len(n.open) > 0 {
		n.with[i].by = n.open[len(n.open)-1]
	}
}

// unread reports whether a WITH query never runs. One with a single reference runs only if its reader does.
func (n *needs) unread(w *withQuery) bool {
	c := w.cte
	if c == nil || c.Changes || c.References == 0 {
		return c != nil && !c.Changes
	}
	part := c.References == 1 && !c.Recursive && c.Materialized <= 0 && !c.Query.Volatile
	return part && w.by >= 0 && n.unread(&n.with[w.by])
}

// ofUnread marks, by index in the list, the checks of WITH queries that never run. It returns nil if there are none.
func (n *needs) ofUnread() (list []bool) {
	for i := range n.with {
		w := &n.with[i]
		if !n.unread(w) {
			continue
		}
		if list == nil {
			list = make([]bool, len(n.list))
		}
		for at := w.from; at < min(w.to, len(list)); at++ {
			list[at] = true
		}
	}
	return list
}

// need records a reference to a relation, with the privileges that it needs regardless of columns.
func (ac *accessTracker) need(rel *desc.Relation, privilege desc.Privilege) *logical.Need {
	n := &logical.Need{Relation: rel.OID, Level: rel.Level, As: ac.User, Privilege: privilege, Inner: ac.viewDepth > 0}
	if rel.OID != ac.Fills {
		ac.needs.list = append(ac.needs.list, n)
	}
	return n
}

// mentioned associates columns with the privilege check of their table reference.
func (ct *columnTable) mentioned(rel *desc.Relation, cols []logical.Col, need *logical.Need) {
	for _, c := range cols {
		ct.ofRelation.set(c.ID, relationColumn{rel, c.Number, need})
	}
}

// needOrigin records that the statement reads a column, if it belongs to a relation.
func (ct *columnTable) needOrigin(id expr.ColumnID) {
	if o := ct.ofRelation.of(id); o.need != nil {
		needColumn(o.need, o.number, desc.Select)
	}
}

// hidden attributes the checks from index since on to a table's policies.
func (n *needs) hidden(table *logical.Need, since int) {
	if since == len(n.list) {
		return
	}
	maputil.Put(&n.policies, table, n.list[since:len(n.list):len(n.list)])
}

// unhidden undoes hidden for a table that is written rather than read, to which other policies apply.
func (n *needs) unhidden(table *logical.Need) {
	for _, n := range n.policies[table] {
		n.Privilege = 0
	}
}

// needColumn records that a privilege is needed on a column.
func needColumn(n *logical.Need, column int16, privilege desc.Privilege) {
	n.Privilege |= privilege
	if i := slices.IndexFunc(n.Columns, func(c logical.ColumnNeed) bool { return c.Column == column }); i >= 0 {
		n.Columns[i].Privilege |= privilege
		return
	}
	n.Columns = append(n.Columns, logical.ColumnNeed{Column: column, Privilege: privilege})
}

// needWritten records a privilege on a column of the query's target table, and of the views above it.
func needWritten(q *query, column int16, privilege desc.Privilege) {
	v := q.through
	if v == nil {
		needColumn(q.need, column, privilege)
		return
	}
	i, _ := v.view.Column(v.shape.Columns[column-1].Name)
	if i == 0 {
		return
	}
	for _, l := range v.levels {
		needColumn(l.need, l.numbers[i-1], privilege)
	}
}

// needTarget adds a privilege to the check on the query's target.
func (q *query) needTarget(privilege desc.Privilege) {
	q.need.Privilege |= privilege
	if v := q.through; v != nil {
		for _, l := range v.levels {
			l.need.Privilege |= privilege
		}
	}
}

// needLocked adds the UPDATE privilege that locking a FROM item's rows requires.
func (ct *columnTable) needLocked(cols []logical.Col) {
	if len(cols) > 0 && ct.ofRelation.of(cols[0].ID).need != nil {
		ct.ofRelation.of(cols[0].ID).need.Privilege |= desc.Update
	}
}

// Needed returns the privilege checks of a statement that is not a query.
func (ac *accessTracker) Needed() []*logical.Need { return ac.needed() }

// needed returns the statement's checks in PostgreSQL's order: views that are read, the statement's own relations, those in
// subqueries and views, and functions.
func (ac *accessTracker) needed() []*logical.Need {
	var views, outer, inner, functions []*logical.Need
	unread := ac.needs.ofUnread()
	for i, n := range ac.needs.list {
		if n.Privilege == 0 || i < len(unread) && unread[i] {
			continue
		}
		switch {
		case n.Function != 0:
			functions = append(functions, n)
		case n.View:
			views = append(views, n)
		case n.Inner:
			inner = append(inner, n)
		default:
			outer = append(outer, n)
		}
	}
	return slices.Concat(views, outer, inner, functions)
}

// Behind returns the checks for the relations that a view reads at any depth, each with its role.
func (b *Binder) Behind(view *desc.Relation) ([]*logical.Need, error) {
	if _, err := b.ViewQuery(view); err != nil {
		return nil, err
	}
	return b.needed(), nil
}
