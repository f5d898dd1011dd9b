package bind

import (
	"slices"
	"strings"

	pg "github.com/pganalyze/pg_query_go/v6"

	"datapunk/catalog/desc"
	"datapunk/catalog/token"
	"datapunk/internal/pgerr"
	"datapunk/internal/sliceutil"
	"datapunk/kv"
	"datapunk/sql/expr"
	"datapunk/sql/logical"
	"datapunk/types"
)

// A view whose rows are those of one table is automatically updatable (PostgreSQL manual, CREATE VIEW, "Updatable Views"). The
// statement changes the base table, and references to the view's columns are replaced by their expressions.

// through is a view that a statement writes to.
type through struct {
	view   *desc.Relation
	need   *logical.Need // the privilege check on the view
	verb   string        // of the statement
	merges bool          // the statement is MERGE, and verb one of its actions
	levels []level
	// shape is the table with the names and defaults that the view gives its columns.
	shape *desc.Relation
	old   *face // the existing rows
	fresh *face // the new rows
}

// level is one relation in the chain from the view to its base table, including both.
type level struct {
	rel     *desc.Relation
	as      types.OID     // the role whose privileges on it are checked
	numbers []int16       // rel's column number for each view column, or 0 if it is not a column of rel
	need    *logical.Need // of the first binding
}

// face is one binding of a view's columns and conditions over its table.
type face struct {
	table   *logical.TableRef
	view    *logical.SubqueryRef // the source of the rows, if the base relation is a view with INSTEAD OF triggers or rules
	columns []expr.Expr
	where   []logical.CheckExpr // of the innermost view first
}

// writeThrough prepares a change to a view's base table.
func (b *Binder) writeThrough(q *query, view *desc.Relation, verb string, privilege desc.Privilege) (*through, error) {
	v := &through{view: view, verb: verb, need: b.need(view, privilege)}
	q.need = v.need
	var err error
	if v.old, err = b.face(q, v, verb); err != nil {
		return nil, err
	}
	for _, l := range v.levels {
		b.useFamily(l.rel, true, kv.RowExclusive)
		if l.need != v.need {
			l.need.Privilege, l.need.View = privilege, false // and not SELECT, unless the statement reads something
		}
	}
	base := v.levels[len(v.levels)-1]
	v.shape = base.rel.Clone()
	v.shape.OID, v.shape.Name = view.OID, view.Name
	for i := range v.shape.Columns {
		v.shape.Columns[i].Name = "" // so that no name resolves to it
	}
	for i, n := range base.numbers {
		if n > 0 {
			c := &v.shape.Columns[n-1]
			if c.Name == "" {
				c.Name = view.Columns[i].Name
			}
			if view.Columns[i].Default != "" {
				c.Default = view.Columns[i].Default
			}
		}
	}
	if b.through == nil {
		b.through = map[*desc.Relation]*through{}
	}
	b.through[v.shape], q.through = v, v
	return v, nil
}

// as binds with the privileges of another role.
func (b *Binder) as(role types.OID, fn func()) {
	user := b.User
	b.User = role
	fn()
	b.User = user
}

// face binds the view down to its base table, with new column IDs.
func (b *Binder) face(q *query, v *through, verb string) (*face, error) {
	before := len(b.needs.list)
	query, err := b.ViewQuery(v.view)
	if err != nil {
		return nil, err
	}
	if v.old != nil { // it was bound before, and its privilege checks are already recorded
		b.needs.list = b.needs.list[:before]
	}
	f := &face{}
	numbers := make([]int16, len(v.view.Columns))
	for i := range numbers {
		numbers[i] = int16(i + 1)
	}
	levels := v.levels
	v.levels = nil
	if f.columns, err = b.behind(f, v, level{v.view, b.User, numbers, v.need}, query, verb); err != nil {
		return nil, err
	}
	if v.old != nil {
		v.levels = levels
	}
	for _, c := range f.table.Cols {
		b.home.set(c.ID, q)
	}
	q.volatile = q.volatile || query.Volatile
	return f, nil
}

// behind descends from a view's query to its base table, and returns the view's columns as expressions over that.
func (b *Binder) behind(f *face, v *through, l level, query *logical.Query, verb string) ([]expr.Expr, error) {
	if len(b.masksOf(l.rel)) > 0 {
		return nil, maskedWrite(l.rel)
	}
	if len(query.From) == 1 && b.needs.masked[query.From[0]] != nil {
		return nil, maskedWrite(b.needs.masked[query.From[0]])
	}
	if why := NotUpdatable(query, verb != "delete from"); why != "" {
		return nil, unwritable(l.rel, verb, why)
	}
	v.levels = append(v.levels, l)
	next := level{as: l.rel.Owner, numbers: make([]int16, len(l.numbers))}
	if invoked(l.rel) {
		next.as = b.caller
	}
	visible := VisibleTargets(query)
	trace := func(cols []logical.Col) {
		for i, n := range l.numbers {
			if n == 0 {
				continue
			}
			if c, ok := visible[n-1].Expr.(*expr.Column); ok {
				if k := slices.IndexFunc(cols, func(col logical.Col) bool { return col.ID == c.ID }); k >= 0 {
					next.numbers[i] = max(cols[k].Number, 0)
				}
			}
		}
	}
	put := func(e expr.Expr) expr.Expr { return e }
	switch item := query.From[0].(type) {
	case *logical.TableRef:
		next.rel, f.table, item.Target, next.need = item.Relation, item, true, b.ofRelation.of(item.Cols[0].ID).need
		trace(item.Cols)
		b.needs.unhidden(next.need)
		v.levels = append(v.levels, next)
	case *logical.SubqueryRef:
		next.rel, next.need = item.View, b.ofRelation.of(item.Cols[0].ID).need
		trace(item.Cols)
		if b.insteadOf(item.View, v.verb) || b.ruledBehind(item.View, v.verb) {
			f.table, f.view = &logical.TableRef{Relation: item.View, Alias: item.Alias, Cols: item.Cols}, item
			v.levels = append(v.levels, next)
			break
		}
		inner, err := b.behind(f, v, next, item.Query, verb)
		if err != nil {
			return nil, err
		}
		put = func(e expr.Expr) expr.Expr { return over(e, item.Cols, inner) }
	}
	out := sliceutil.Map(visible, func(t logical.Target) expr.Expr { return put(t.Expr) })
	f.where = append(f.where, logical.CheckExpr{View: l.rel, Expr: put(query.Where)})
	return out, nil
}

// shareSystemColumns lets the view's columns over the new row read the system columns of the statement's table.
// A new row has none of its own.
func (v *through) shareSystemColumns() {
	var own []logical.Col
	var shared []expr.Expr
	for i, c := range v.fresh.table.Cols {
		if c.Number < 0 {
			own, shared = append(own, c), append(shared, logical.ColumnExpr(v.old.table.Cols[i]))
		}
	}
	for i, e := range v.fresh.columns {
		v.fresh.columns[i] = over(e, own, shared)
	}
}

// over substitutes values for the references to cols in e.
func over(e expr.Expr, cols []logical.Col, values []expr.Expr) expr.Expr {
	return expr.Rewrite(e, func(e expr.Expr) expr.Expr {
		switch x := e.(type) {
		case *expr.Column:
			if i := slices.IndexFunc(cols, func(c logical.Col) bool { return c.ID == x.ID }); i >= 0 {
				return values[i]
			}
		case *expr.Subquery:
			return correlated(x, cols, values)
		}
		return e
	})
}

// correlated substitutes expressions for a subquery's outer references, by making it read them from a one-row subquery:
//
//	EXISTS (SELECT … WHERE x = outer.c)
//	EXISTS (SELECT … FROM (SELECT value) outer(c), LATERAL (SELECT … WHERE x = outer.c))
func correlated(x *expr.Subquery, cols []logical.Col, values []expr.Expr) expr.Expr {
	row, outer := &logical.SubqueryRef{Query: &logical.Query{}, Alias: "outer", Lateral: true}, []expr.ColumnID{}
	add := func(list ...expr.ColumnID) {
		outer = sliceutil.AppendUnique(outer, list...)
	}
	for _, id := range x.Outer {
		i := slices.IndexFunc(cols, func(c logical.Col) bool { return c.ID == id })
		if i < 0 {
			add(id)
			continue
		}
		row.Cols = append(row.Cols, cols[i])
		row.Query.Targets = append(row.Query.Targets, logical.Target{ID: id, Name: cols[i].Name, Expr: values[i]})
		expr.Walk(values[i], func(e expr.Expr) bool {
			switch e := e.(type) {
			case *expr.Column:
				add(e.ID)
			case *expr.Subquery:
				add(e.Outer...)
			}
			return true
		})
	}
	if len(row.Cols) == 0 {
		return x
	}
	row.Query.Outer = outer
	inner := sourceRef(x.Query.(*logical.Query))
	around := &logical.Query{From: []logical.FromItem{row, inner}, Outer: outer, Volatile: inner.Query.Volatile}
	for _, c := range inner.Cols {
		around.Targets = append(around.Targets, logical.Target{ID: c.ID, Name: c.Name, Expr: logical.ColumnExpr(c)})
	}
	y := *x
	y.Query, y.Outer = around, outer
	return &y
}

// NotUpdatable returns the reason why a view of this query is not automatically updatable, or "". With columns it also requires an
// updatable column, which DELETE does not need.
func NotUpdatable(q *logical.Query, columns bool) string {
	what := ""
	windows := slices.ContainsFunc(q.Targets, func(t logical.Target) bool { return hasWindow(t.Expr) })
	switch {
	case q.Distinct:
		what = "containing DISTINCT"
	case len(q.GroupBy) > 0 || len(q.Sets) > 0:
		what = "containing GROUP BY"
	case q.Having != nil:
		what = "containing HAVING"
	case q.SetOp != nil:
		what = "containing UNION, INTERSECT, or EXCEPT"
	case len(q.CTEs) > 0:
		what = "containing WITH"
	case q.Limit != nil || q.Offset != nil:
		what = "containing LIMIT or OFFSET"
	case q.Aggregates:
		what = "that return aggregate functions"
	case windows:
		what = "that return window functions"
	case q.SetReturning:
		what = "that return set-returning functions"
	case !single(q):
		what = "that do not select from a single table or view"
	case sampled(q.From[0]):
		what = "containing TABLESAMPLE"
	case columns && !slices.ContainsFunc(q.Targets, func(t logical.Target) bool { return !t.Junk && isColumn(q, t.Expr) }):
		what = "that have no updatable columns"
	default:
		return ""
	}
	return "Views " + what + " are not automatically updatable."
}

// single reports whether a query reads exactly one table or view.
func single(q *logical.Query) bool {
	if len(q.From) != 1 {
		return false
	}
	switch item := q.From[0].(type) {
	case *logical.TableRef:
		return item.Relation.IsTable()
	case *logical.SubqueryRef:
		return item.View != nil
	}
	return false
}

func sampled(item logical.FromItem) bool {
	t, ok := item.(*logical.TableRef)
	return ok && t.Sample != nil
}

func hasWindow(e expr.Expr) bool {
	return expr.Contains(e, expr.Is[*expr.Window])
}

// isColumn reports whether an expression is a column of the query's only FROM item.
func isColumn(q *logical.Query, e expr.Expr) bool {
	c, ok := e.(*expr.Column)
	if !ok {
		return false
	}
	var cols []logical.Col
	switch item := q.From[0].(type) {
	case *logical.TableRef:
		cols = item.Cols
	case *logical.SubqueryRef:
		cols = item.Cols
	}
	return slices.ContainsFunc(cols, func(col logical.Col) bool { return col.ID == c.ID && col.Number > 0 })
}

// unwritable returns the error for a write to a view that is not updatable.
func unwritable(view *desc.Relation, verb, why string) error {
	doing := map[string][2]string{"insert into": {"inserting into", "INSERT"}, "update": {"updating", "UPDATE"}, "delete from": {"deleting from", "DELETE"}}[verb]
	return pgerr.Newf(pgerr.ObjectNotInPrerequisiteState, "cannot %s view \"%s\"", verb, view.Name).WithDetail("%s", why).
		WithHint("To enable %s the view, provide an INSTEAD OF %s trigger or an unconditional ON %s DO INSTEAD rule.", doing[0], doing[1], doing[1])
}

// column returns the base table's column for a view's column, or 0. If the view has a column twice, the shape takes the name by
// which the statement assigns it.
func (v *through) column(name string) (int16, *desc.Column) {
	i, _ := v.view.Column(name)
	if i == 0 {
		return 0, nil
	}
	n := v.levels[len(v.levels)-1].numbers[i-1]
	if n == 0 {
		return 0, nil
	}
	v.shape.Columns[n-1].Name = name
	return n, &v.shape.Columns[n-1]
}

// assignedTwice returns the error for two view columns that assign to the same base column.
func (v *through) assignedTwice(number int16) error {
	return assignedTwice(v.levels[len(v.levels)-1].rel.Columns[number-1].Name)
}

// fixedDefault returns an error if a new row would get a default for a view column that is not a base column, or is a generated
// one.
func (v *through) fixedDefault() error {
	for i, n := range v.levels[len(v.levels)-1].numbers {
		if c := &v.view.Columns[i]; n == 0 && c.Default != "" {
			return v.fixedColumn(c.Name, "insert into")
		} else if c.Default != "" && v.shape.Columns[n-1].Generated {
			return errInsertGenerated(&v.shape.Columns[n-1])
		}
	}
	return nil
}

// fixedColumn returns the error for an assignment to a view column that is not a base column, or nil if there is no such
// column.
func (v *through) fixedColumn(name, verb string) error {
	i, _ := v.view.Column(name)
	if i == 0 {
		return nil
	}
	if v.merges {
		verb = "merge into"
	}
	why := "are not columns of their base relation"
	if c, ok := v.old.columns[i-1].(*expr.Column); ok && slices.ContainsFunc(v.old.table.Cols, func(col logical.Col) bool { return col.ID == c.ID && col.Number < 0 }) {
		why = "refer to system columns"
	}
	return pgerr.Newf(pgerr.FeatureNotSupported, "cannot %s column \"%s\" of view \"%s\"", verb, name, v.view.Name).
		WithDetail("View columns that %s are not updatable.", why)
}

// source returns a FROM item with the view's columns over one of its bindings.
func (b *Binder) viewSource(q *query, v *through, f *face, n *pg.RangeVar) *source {
	src := &source{name: v.view.Name, schema: v.view.Schema, item: &logical.SubqueryRef{View: v.view}, visible: true, named: true, reach: true, exprs: map[expr.ColumnID]expr.Expr{}}
	var aliases []string
	if n != nil && n.Alias != nil {
		src.name, src.schema, aliases = n.Alias.Aliasname, 0, Names(n.Alias.Colnames)
	}
	for i := range v.view.Columns {
		c := &v.view.Columns[i]
		col := logical.Col{ID: b.newColumn(q), Name: c.Name, Type: b.Catalog.Type(c.Type), Mod: c.Mod, Collation: c.Collation, Number: int16(i + 1)}
		if i < len(aliases) {
			col.Name = aliases[i]
		}
		if b.stored {
			col.Name = token.ColumnName(int16(i + 1))
		}
		src.cols, src.exprs[col.ID] = append(src.cols, col), f.columns[i]
	}
	b.mentioned(v.view, src.cols, v.need)
	return src
}

// among adds the view's conditions to those of a statement. A security barrier evaluates the view's first.
func (f *face) among(list []expr.Expr) []expr.Expr {
	for _, w := range slices.Backward(f.where) {
		if own := expr.Conjuncts(w.Expr); set(w.View, "security_barrier") {
			list = append(own[:len(own):len(own)], list...)
		} else {
			list = append(list, own...)
		}
	}
	return list
}

// checks returns the conditions that new rows must satisfy: those of views WITH CHECK OPTION, and of all views under a CASCADED
// one.
func (v *through) checks() []logical.CheckExpr {
	var list []logical.CheckExpr
	cascaded := false
	for _, w := range slices.Backward(v.fresh.where) {
		option := option(w.View, "check_option")
		if (cascaded || option != "") && w.Expr != nil {
			list = append(list, w)
		}
		cascaded = cascaded || option == "cascaded"
	}
	slices.Reverse(list)
	return list
}

// option returns a storage parameter of a relation.
func option(r *desc.Relation, name string) string {
	for _, o := range r.Options {
		if key, value, _ := strings.Cut(o, "="); key == name {
			return value
		}
	}
	return ""
}

// invoked reports whether a view has security_invoker.
func invoked(view *desc.Relation) bool { return set(view, "security_invoker") }

// set reports whether a storage parameter is on.
func set(r *desc.Relation, name string) bool {
	switch strings.ToLower(option(r, name)) {
	case "true", "on", "yes", "1":
		return true
	}
	return false
}

// Statements that change a relation, as bits of PostgreSQL's CmdType.
const (
	updates = 1 << 2
	inserts = 1 << 3
	deletes = 1 << 4
	changes = updates | inserts | deletes
)

// Updatable returns the commands that can write to a view (pg_relation_is_updatable). If columns are given, a command must be
// able to set one of them. The view's triggers count if triggers is set. other answers for the base relations that are not
// views.
func (b *Binder) Updatable(view *desc.Relation, columns []int16, triggers bool, other func(*desc.Relation) (int32, error)) (int32, error) {
	events := int32(0)
	for _, r := range view.Rules {
		if r.Instead && r.Cond == "" {
			events |= 1 << (r.Event - '0') & changes
		}
	}
	for verb, event := range map[string]int32{"update": updates, "insert into": inserts, "delete from": deletes} {
		if triggers && b.insteadOf(view, verb) {
			events |= event
		}
	}
	query, err := b.ViewQuery(view)
	if err != nil || NotUpdatable(query, false) != "" { // one that reads itself fails only when it is read
		return events, nil
	}
	able := int32(deletes)
	var behind []int16 // the corresponding columns of the base relation
	var cols []logical.Col
	next := func(of int32, err error) (int32, error) { return events | able&of, err }
	table, _ := query.From[0].(*logical.TableRef)
	inner, _ := query.From[0].(*logical.SubqueryRef)
	if table != nil {
		cols = table.Cols
	} else {
		cols = inner.Cols
	}
	for i, t := range VisibleTargets(query) {
		c, ok := t.Expr.(*expr.Column)
		if !ok || len(columns) > 0 && !slices.Contains(columns, int16(i+1)) {
			continue
		}
		if k := slices.IndexFunc(cols, func(col logical.Col) bool { return col.ID == c.ID && col.Number > 0 }); k >= 0 {
			able, behind = changes, append(behind, cols[k].Number)
		}
	}
	if table != nil {
		return next(other(table.Relation))
	}
	if len(behind) == 0 {
		behind = []int16{0} // none
	}
	return next(b.Updatable(inner.View, behind, triggers, other))
}
