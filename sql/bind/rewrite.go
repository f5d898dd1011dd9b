package bind

import (
	"cmp"
	"slices"

	pg "github.com/pganalyze/pg_query_go/v6"

	"datapunk/catalog/desc"
	"datapunk/catalog/token"
	"datapunk/internal/pgerr"
	"datapunk/internal/sliceutil"
	"datapunk/sql/deparse"
	"datapunk/sql/expr"
	"datapunk/sql/logical"
	"datapunk/sql/parser"
	"datapunk/types"
	"datapunk/types/vector"
)

// A statement that changes a relation with rules is rewritten to several (PostgreSQL manual, 41.4): the original, unless an
// INSTEAD rule replaces it, and the rules' actions. Each action reads the same rows as the original: the original's FROM and
// WHERE are added to it, and OLD and NEW are replaced by their expressions. So, as in PostgreSQL, the original's expressions
// may be evaluated several times, and volatile ones may give different results.

// rewriting is the state of applying rules to a statement, and recursively to their actions.
type rewriting struct {
	*Binder
	active []occasion // the relations and events whose rules are being applied
}

// occasion identifies a command on a relation.
type occasion struct {
	relation types.OID
	event    byte
}

// origin says where a resulting statement comes from.
type origin uint8

const (
	original origin = iota
	insteadAlways
	insteadIf
	besides
)

// product is a statement that results from rewriting.
type product struct {
	*logical.Query
	from origin
}

// maker binds a statement. If asIs is set, it does not expand a target view.
type maker func(asIs bool) (*logical.Query, error)

// commandOf returns a statement's target relation and command.
func commandOf(node *pg.Node) (*pg.RangeVar, logical.Command) {
	switch n := node.Node.(type) {
	case *pg.Node_InsertStmt:
		return n.InsertStmt.Relation, logical.Insert
	case *pg.Node_UpdateStmt:
		return n.UpdateStmt.Relation, logical.Update
	case *pg.Node_DeleteStmt:
		return n.DeleteStmt.Relation, logical.Delete
	}
	return nil, logical.Select
}

// events are the letters of pg_rewrite.ev_type.
var events = map[logical.Command]byte{logical.Update: '2', logical.Insert: '3', logical.Delete: '4'}

// rulesOf returns the rules that fire for a command on a relation, in order.
func (b *Binder) rulesOf(rel *desc.Relation, event byte) []*desc.Rule {
	var list []*desc.Rule
	for i := range rel.Rules {
		r := &rel.Rules[i]
		if r.Event == event && (r.Enabled == 'A' || r.Enabled == 'R' && b.Replica || (r.Enabled == 'O' || r.Enabled == 0) && !b.Replica) {
			list = append(list, r)
		}
	}
	slices.SortFunc(list, func(a, b *desc.Rule) int { return cmp.Compare(a.Name, b.Name) })
	return list
}

// ruledView reports whether a view has INSTEAD rules for a command.
func (b *Binder) ruledView(rel *desc.Relation, verb string) bool {
	event := map[string]byte{"insert into": '3', "update": '2', "delete from": '4'}[verb]
	return slices.ContainsFunc(b.rulesOf(rel, event), func(r *desc.Rule) bool { return r.Instead })
}

// ruledBehind reports whether a view under the statement's target view has rules that have not been applied yet.
func (b *Binder) ruledBehind(rel *desc.Relation, verb string) bool {
	event := map[string]byte{"insert into": '3', "update": '2', "delete from": '4'}[verb]
	return !slices.Contains(b.passed, rel.OID) && len(b.rulesOf(rel, event)) > 0
}

// noConflict refuses ON CONFLICT on a table with INSERT or UPDATE rules.
func (b *Binder) noConflict(rel *desc.Relation) error {
	if slices.ContainsFunc(rel.Rules, func(r desc.Rule) bool { return r.Event == '2' }) ||
		slices.ContainsFunc(b.rulesOf(rel, '3'), func(r *desc.Rule) bool { return len(r.Actions) > 0 }) {
		return pgerr.New(pgerr.FeatureNotSupported, "INSERT with ON CONFLICT clause cannot be used with table that has INSERT or UPDATE rules")
	}
	return nil
}

// rewritten binds a statement on a relation with rules, and returns nil if there are none. It also returns nil for a statement
// that will not run now, since the rules at the time of execution apply.
func (b *Binder) rewritten(node *pg.Node, parent *scope) (*logical.Query, error) {
	if !b.Inline {
		return nil, nil
	}
	name, command := commandOf(node)
	rel, err := b.Relation(name)
	view := err == nil && rel.Kind == desc.ViewKind && rel.OID >= desc.FirstUser
	if err != nil || len(rel.Rules) == 0 && !view {
		return nil, nil // binding the statement reports the error
	}
	if set := node.GetUpdateStmt().GetTargetList(); !view && len(set) == 1 && set[0].GetResTarget().GetName() == desc.ShadowState && b.isMigrating(rel) {
		return nil, nil // the backfill of a migration
	}
	if node.GetInsertStmt().GetOnConflictClause() != nil {
		if err := b.noConflict(rel); err != nil {
			return nil, err
		}
	}
	if len(b.rulesOf(rel, events[command])) == 0 {
		if !view {
			return nil, nil
		}
		q, err := b.change(node, parent)
		if err != nil || !b.passesTo(rel, command, q) {
			return q, err
		}
	}
	w := &rewriting{Binder: b}
	list, err := w.apply(rel, command, original, func(asIs bool) (*logical.Query, error) {
		before := b.asIs
		b.asIs = asIs
		defer func() { b.asIs = before }()
		return b.change(node, parent)
	})
	if err != nil {
		return nil, err
	}
	switch {
	case parent != nil:
		return alone(list, "data-modifying statements in WITH")
	case b.copied:
		return alone(list, "COPY")
	}
	// The tag and rows come from the original statement, or else from the last INSTEAD action with the same command.
	main := slices.IndexFunc(list, func(p product) bool { return p.from == original })
	for i, p := range list {
		if main < 0 || list[main].from != original {
			if p.Command == command && (p.from == insteadAlways || p.from == insteadIf) {
				main = i
			}
		}
	}
	queries := make([]*logical.Query, len(list))
	for i, p := range list {
		if queries[i] = p.Query; i != main && p.Change != nil {
			p.Change.Returning = nil
		}
	}
	if main < 0 {
		q := b.newQuery(nil)
		q.out.Where, q.out.Ruled, q.out.Before = expr.NewConst(types.BoolType, false), command, queries
		return q.out, nil
	}
	q := queries[main]
	q.Before, q.After = queries[:main], queries[main+1:]
	return q, nil
}

// alone returns the result of rewriting a statement that must remain a single one, because it is in WITH or COPY.
func alone(list []product, place string) (*logical.Query, error) {
	refuse := func(what string) (*logical.Query, error) {
		return nil, pgerr.Newf(pgerr.FeatureNotSupported, "%s rules are not supported for %s", what, place)
	}
	if len(list) == 0 {
		return refuse("DO INSTEAD NOTHING")
	}
	if len(list) == 1 {
		return list[0].Query, nil
	}
	for _, p := range list {
		switch p.from {
		case insteadIf:
			return refuse("conditional DO INSTEAD")
		case besides:
			return refuse("DO ALSO")
		}
	}
	return refuse("multi-statement DO INSTEAD")
}

// apply returns the statements into which rules rewrite one.
func (w *rewriting) apply(rel *desc.Relation, command logical.Command, from origin, bind maker) ([]product, error) {
	at := occasion{rel.OID, events[command]}
	rules := w.rulesOf(rel, at.event)
	view := rel.Kind == desc.ViewKind
	if len(rules) == 0 {
		return w.beyond(rel, command, from, bind)
	}
	q, err := bind(view)
	if err != nil {
		return nil, err
	}
	if _, of := q.Where.(*expr.CurrentOf); of {
		return nil, pgerr.Unsupported("WHERE CURRENT OF on a relation with rules")
	}
	if q.Change.Conflict != nil { // of a rule
		if err := w.noConflict(rel); err != nil {
			return nil, err
		}
	}
	m := w.meet(rel, q)
	m.generate()
	var list []product
	var passed []expr.Expr // the conditions for rows that no INSTEAD rule handles
	replaced, answered := false, false
	for _, rule := range rules {
		cond, err := m.condition(w.Binder, rule)
		if err != nil {
			return nil, err
		}
		kind := besides
		switch {
		case rule.Instead && cond == nil:
			replaced, kind = true, insteadAlways
		case rule.Instead:
			passed, kind = append(passed, &expr.BoolTest{Typing: expr.Bool(), Arg: cond, Not: true}), insteadIf
		}
		if len(rule.Actions) > 0 && slices.Contains(w.active, at) {
			return nil, pgerr.Newf(pgerr.InvalidObjectDefinition, "infinite recursion detected in rules for relation \"%s\"", rel.Name)
		}
		w.active = append(w.active, at)
		for _, a := range rule.Actions {
			made, answers, err := w.act(m, &a, cond, kind)
			if err != nil {
				return nil, err
			}
			if answers && answered {
				return nil, pgerr.New(pgerr.FeatureNotSupported, "cannot have RETURNING lists in multiple rules")
			}
			answered = answered || answers
			list = append(list, made...)
		}
		w.active = w.active[:len(w.active)-1]
	}
	if len(q.Change.Returning) > 0 && !answered && (replaced || len(passed) > 0) {
		word := map[logical.Command]string{logical.Insert: "INSERT", logical.Update: "UPDATE", logical.Delete: "DELETE"}[command]
		return nil, pgerr.Newf(pgerr.FeatureNotSupported, "cannot perform %s RETURNING on relation \"%s\"", word, rel.Name).
			WithHint("You need an unconditional ON %s DO INSTEAD rule with a RETURNING clause.", word)
	}
	with := len(q.CTEs) > 0
	if !replaced {
		own := []product{{q, from}}
		verb := map[logical.Command]string{logical.Insert: "insert into", logical.Update: "update", logical.Delete: "delete from"}[command]
		switch {
		case !view || w.insteadOf(rel, verb):
			m.restrict(passed)
		case len(passed) > 0:
			return nil, unwritable(rel, verb, "Views with conditional DO INSTEAD rules are not automatically updatable.")
		default:
			if own, err = w.beyond(rel, command, from, bind); err != nil {
				return nil, err
			}
		}
		if command == logical.Insert {
			list = append(own, list...)
		} else {
			list = append(list, own...)
		}
	}
	if with && len(list) > 1 {
		return nil, pgerr.New(pgerr.FeatureNotSupported, "WITH cannot be used in a query that is rewritten by rules into multiple queries")
	}
	return list, nil
}

// passesTo reports whether a statement on a view actually changes another relation that has rules.
func (b *Binder) passesTo(rel *desc.Relation, command logical.Command, q *logical.Query) bool {
	return q.Change != nil && q.Change.Table.Relation.OID != rel.OID && len(b.rulesOf(q.Change.Table.Relation, events[command])) > 0
}

// beyond binds a statement to which its relation's rules do not apply, or have been applied. If the relation is a view, it
// applies the rules of the underlying relation.
func (w *rewriting) beyond(rel *desc.Relation, command logical.Command, from origin, bind maker) ([]product, error) {
	q, err := bind(false)
	if err != nil || !w.passesTo(rel, command, q) {
		return []product{{q, from}}, err
	}
	behind := q.Change.Table.Relation
	return w.apply(behind, command, from, func(asIs bool) (*logical.Query, error) {
		if behind.Kind == desc.ViewKind && !asIs {
			w.passed = append(w.passed, behind.OID)
			defer func() { w.passed = w.passed[:len(w.passed)-1] }()
		}
		return bind(false)
	})
}

// act binds a rule's action for the rows of the original statement, and applies rules to it in turn. answers reports that its
// RETURNING list provides the original's.
func (w *rewriting) act(m *meeting, a *desc.RuleAction, cond expr.Expr, kind origin) (list []product, answers bool, err error) {
	if a.Notify != nil {
		q, err := w.notification(a.Notify)
		return []product{{q, kind}}, false, err
	}
	node, err := parseStored(a.Query)
	if err != nil {
		return nil, false, err
	}
	bind := func(asIs bool) (*logical.Query, error) {
		inner := w.ruling(m.rel, a.Query)
		inner.asIs, inner.acts = asIs, true
		q, err := inner.change(node, m.scope(inner))
		w.nextID, w.useList = inner.nextID, inner.useList
		if err != nil {
			return nil, err
		}
		answers = q.Change != nil && len(q.Change.Returning) > 0 && len(m.query.Change.Returning) > 0
		if err := m.answer(w.Binder, q, answers); err != nil {
			return nil, err
		}
		return q, m.join(q, a.Rows, cond)
	}
	name, command := commandOf(node)
	if name == nil {
		q, err := bind(false)
		return []product{{q, kind}}, false, err
	}
	oid, _ := token.Relation.Read(name.Relname)
	list, err = w.apply(w.storedRelation(name, oid), command, kind, bind)
	return list, answers, err
}

// notification binds NOTIFY as a query whose row is discarded.
func (b *Binder) notification(n *desc.Notification) (*logical.Query, error) {
	e, err := b.systemExpr("pg_notify(" + deparse.Literal(n.Channel) + ", " + deparse.Literal(n.Payload) + ")")
	if err != nil {
		return nil, err
	}
	q := b.newQuery(nil)
	q.out.Targets, q.out.Silent, q.out.Volatile = []logical.Target{{ID: b.newColumn(q), Name: "pg_notify", Expr: e}}, true, true
	return q.out, nil
}

// ruling returns a binder for the text of a relation's rule, with the privileges of the relation's owner.
func (b *Binder) ruling(rel *desc.Relation, text string) *Binder {
	inner := b.fork()
	inner.stored, inner.User, inner.sql = true, rel.Owner, text
	inner.Internal = false // also if the action of a foreign key has fired the rule
	inner.viewDepth++
	inner.params, inner.Infer, inner.Routine, inner.Variables = nil, false, nil, nil
	return inner
}

// meeting is the original statement, prepared for applying its relation's rules.
type meeting struct {
	rel   *desc.Relation
	query *logical.Query
	from  []logical.FromItem // the first item provides the old rows, if there are any
	old   []logical.Col      // the columns of the old rows
	where expr.Expr
	fresh map[int16]expr.Expr // values of NEW
}

// meet prepares a statement for rules.
func (b *Binder) meet(rel *desc.Relation, q *logical.Query) *meeting {
	m := &meeting{rel: rel, query: q, where: q.Where, fresh: map[int16]expr.Expr{}}
	if q.Command == logical.Insert {
		for i := range rel.Columns {
			t := b.Catalog.Type(rel.Columns[i].Type)
			m.fresh[int16(i+1)] = &expr.Const{Typing: expr.Typing{T: t, M: rel.Columns[i].Mod, C: rel.Columns[i].Collation}, Value: vector.NullConst(t)}
		}
		var cols []logical.Col
		var values []expr.Expr
		switch src := q.Change.Source; {
		case src == nil:
		case len(src.Rows) == 1:
			for i, t := range src.Targets {
				cols, values = append(cols, logical.Col{ID: t.ID}), append(values, src.Rows[0][i])
			}
		default:
			m.from = []logical.FromItem{sourceRef(src)}
		}
		for _, a := range q.Change.Full {
			m.fresh[a.Column] = expr.Rewrite(a.Expr, func(e expr.Expr) expr.Expr {
				if c, ok := e.(*expr.Column); ok {
					if i := slices.IndexFunc(cols, func(col logical.Col) bool { return col.ID == c.ID }); i >= 0 {
						return values[i]
					}
				}
				return e
			})
		}
		return m
	}
	m.from, m.old = slices.Clone(q.From), q.Change.Table.Cols
	if t, ok := m.from[0].(*logical.TableRef); ok {
		read := *t
		read.Target = false
		m.from[0] = &read
	}
	if q.Command == logical.Update {
		for _, c := range m.old {
			m.fresh[c.Number] = logical.ColumnExpr(c)
		}
		for i, n := range q.Change.Columns {
			m.fresh[n] = q.Change.Values[i]
		}
	}
	return m
}

// generate gives the generated columns of NEW the values that follow from its other columns.
func (m *meeting) generate() {
	if len(m.fresh) == 0 || len(m.query.Change.Generated) == 0 {
		return
	}
	row := sliceutil.Map(m.query.Change.NewRow, func(c logical.Col) expr.Expr { return m.fresh[c.Number] })
	for _, g := range m.query.Change.Generated {
		m.fresh[g.Column] = over(g.Expr, m.query.Change.NewRow, row)
	}
}

// sourceRef returns a FROM item for the source of INSERT, with the same column IDs.
func sourceRef(q *logical.Query) *logical.SubqueryRef {
	ref := &logical.SubqueryRef{Query: q, Alias: "*SELECT*", Lateral: len(q.Outer) > 0}
	for i, t := range VisibleTargets(q) {
		ref.Cols = append(ref.Cols, logical.Col{ID: t.ID, Name: t.Name, Type: t.Expr.Type(), Mod: t.Expr.Mod(), Collation: t.Expr.Collation(), Number: int16(i + 1)})
	}
	return ref
}

// scope returns the scope in which a rule sees OLD and NEW.
func (m *meeting) scope(b *Binder) *scope {
	s := &scope{q: b.newQuery(nil)}
	item := &logical.SubqueryRef{View: m.rel, Row: b.Catalog.Type(m.rel.RowType)}
	old := &source{name: "old", item: item, named: true, reach: true, exprs: map[expr.ColumnID]expr.Expr{}}
	fresh := &source{name: "new", item: item, named: true, reach: true, exprs: map[expr.ColumnID]expr.Expr{}}
	offer := func(src *source, c logical.Col, value expr.Expr) {
		if c.Number > 0 {
			c.Name = token.ColumnName(c.Number)
		}
		c.ID = b.newColumn(s.q)
		src.cols, src.exprs[c.ID] = append(src.cols, c), value
	}
	for _, c := range m.old {
		offer(old, c, logical.ColumnExpr(c))
	}
	for i := range m.rel.Columns {
		c, number := &m.rel.Columns[i], int16(i+1)
		if e := m.fresh[number]; e != nil && !c.Dropped {
			offer(fresh, logical.Col{Type: e.Type(), Mod: e.Mod(), Collation: e.Collation(), Number: number}, e)
		}
	}
	s.items = []*source{old, fresh}
	return s
}

// condition binds a rule's WHERE condition. It returns nil if there is none.
func (m *meeting) condition(b *Binder, rule *desc.Rule) (expr.Expr, error) {
	if rule.Cond == "" {
		return nil, nil
	}
	node, err := parser.StoredExpr(rule.Cond)
	if err != nil {
		return nil, err
	}
	inner := b.ruling(m.rel, rule.Cond)
	e, err := inner.where(m.scope(inner), node)
	b.nextID, b.useList = inner.nextID, inner.useList
	return e, err
}

// join combines a rule action with the rows of the original statement. If rows is set, the action runs for each old row even if
// it does not reference OLD.
func (m *meeting) join(q *logical.Query, rows bool, cond expr.Expr) error {
	if r := reading(q); r != q && r.Rows == nil && slices.ContainsFunc(m.query.CTEs, func(c *logical.CTE) bool { return c.Changes }) {
		return pgerr.New(pgerr.FeatureNotSupported, "INSERT...SELECT rule actions are not supported for queries having data-modifying statements in WITH")
	}
	q.CTEs = append(slices.Clone(m.query.CTEs), q.CTEs...)
	from, where := m.from, append(slices.Clone(expr.Conjuncts(cond)), expr.Conjuncts(m.where)...)
	if len(m.old) > 0 && !rows && !slices.ContainsFunc(where, m.reads) {
		from = from[1:]
	}
	if len(from) == 0 && len(where) == 0 {
		q.Outer, reading(q).Outer = nil, nil
		return nil
	}
	if reading(q).SetOp != nil {
		return pgerr.New(pgerr.FeatureNotSupported, "conditional UNION/INTERSECT/EXCEPT statements are not implemented")
	}
	s := q
	switch q.Command {
	case logical.Insert:
		s = selected(q.Change.Source)
		q.Change.Source = s
	case logical.Values:
		*q = *selected(new(*q))
	case logical.Update, logical.Delete:
		s.From, from = append(slices.Clone(s.From), from...), nil
	}
	q.Outer, s.Outer = nil, nil
	s.From = append(slices.Clone(from), s.From...)
	s.Where = expr.Conjoin(append(slices.Clone(expr.Conjuncts(s.Where)), where...))
	return nil
}

// reads reports whether an expression references the old rows.
func (m *meeting) reads(e expr.Expr) bool {
	return expr.Contains(e, func(e expr.Expr) bool {
		switch x := e.(type) {
		case *expr.Column:
			return named([]expr.ColumnID{x.ID}, m.old)
		case *expr.Subquery:
			return named(x.Outer, m.old)
		}
		return false
	})
}

// selected converts the source of INSERT to a SELECT, to which FROM and WHERE can be added.
func selected(q *logical.Query) *logical.Query {
	switch {
	case q == nil:
		return &logical.Query{}
	case len(q.Rows) == 0:
		return q
	}
	s := &logical.Query{Volatile: q.Volatile, SetReturning: q.SetReturning, CTEs: q.CTEs}
	if len(q.Rows) > 1 {
		ref := sourceRef(q)
		ref.Lateral, s.From = true, []logical.FromItem{ref}
	}
	for i, t := range q.Targets {
		if len(q.Rows) == 1 {
			t.Expr = q.Rows[0][i]
		}
		s.Targets = append(s.Targets, t)
	}
	return s
}

// restrict adds conditions to the rows that a statement affects.
func (m *meeting) restrict(conds []expr.Expr) {
	q := m.query
	switch {
	case len(conds) == 0:
	case q.Command != logical.Insert:
		q.Where = expr.Conjoin(append(slices.Clone(expr.Conjuncts(q.Where)), conds...))
	case len(m.from) == 0:
		s := selected(q.Change.Source)
		s.Where, q.Change.Source = expr.Conjoin(conds), s
	default:
		s := &logical.Query{From: m.from, Where: expr.Conjoin(conds)}
		for _, c := range m.from[0].(*logical.SubqueryRef).Cols {
			s.Targets = append(s.Targets, logical.Target{ID: c.ID, Name: c.Name, Expr: logical.ColumnExpr(c)})
		}
		q.Change.Source = s
	}
}

// answer makes a statement's RETURNING list read the values that a rule action's RETURNING list provides for its columns.
func (m *meeting) answer(b *Binder, q *logical.Query, answers bool) error {
	if q.Change == nil {
		return nil
	}
	given := q.Change.Returning
	q.Change.Returning = nil
	if !answers {
		return nil
	}
	cols, values := b.ruleVersions(m.query.Change, q.Change, given)
	for _, list := range [][]logical.Col{m.query.Change.NewRow, m.query.Change.Table.Cols} {
		for _, c := range list {
			if c.Number > 0 {
				cols, values = append(cols, c), append(values, given[c.Number-1].Expr)
			}
		}
	}
	for _, t := range m.query.Change.Returning {
		t.Expr = over(t.Expr, cols, values)
		q.Change.Returning = append(q.Change.Returning, t)
	}
	return nil
}
