package bind

import (
	"slices"

	pg "github.com/pganalyze/pg_query_go/v6"

	"datapunk/catalog/desc"
	"datapunk/catalog/token"
	"datapunk/internal/maputil"
	"datapunk/internal/pgerr"
	"datapunk/internal/stack"
	"datapunk/kv"
	"datapunk/sql/expr"
	"datapunk/sql/logical"
	"datapunk/types"
	"datapunk/types/vector"
)

// fromClause binds the items of FROM and puts their names into scope.
func (b *Binder) fromClause(s *scope, nodes []*pg.Node) error {
	s.q.clause = inFrom
	for _, n := range nodes {
		before := len(s.items)
		item, err := b.fromItem(s, n)
		if err != nil {
			return err
		}
		if err := b.checkNames(s, before); err != nil {
			return err
		}
		s.q.out.From = append(s.q.out.From, item)
	}
	for _, item := range s.items {
		item.reach = true
	}
	return nil
}

// checkNames refuses a duplicate alias.
func (b *Binder) checkNames(s *scope, before int) error {
	for i := before; i < len(s.items); i++ {
		for k := range i {
			x, y := s.items[i], s.items[k]
			if x.named && y.named && x.name != "" && x.name == y.name &&
				(x.schema == y.schema || x.rel == nil || y.rel == nil || x.rel.Aliased || y.rel.Aliased) {
				return pgerr.Newf(pgerr.DuplicateAlias, "table name \"%s\" specified more than once", x.name)
			}
		}
	}
	return nil
}

func (b *Binder) fromItem(s *scope, node *pg.Node) (logical.FromItem, error) {
	switch n := node.Node.(type) {
	case *pg.Node_RangeVar:
		return b.rangeVar(s, n.RangeVar)
	case *pg.Node_RangeSubselect:
		return b.rangeSubselect(s, n.RangeSubselect)
	case *pg.Node_RangeFunction:
		return b.rangeFunction(s, n.RangeFunction)
	case *pg.Node_JoinExpr:
		return b.join(s, n.JoinExpr)
	case *pg.Node_RangeTableSample:
		return b.tableSample(s, n.RangeTableSample)
	case *pg.Node_RangeTableFunc:
		return b.xmlTable(s, n.RangeTableFunc)
	case *pg.Node_JsonTable:
		return b.jsonTable(s, n.JsonTable)
	}
	return nil, pgerr.Internal("unknown FROM item %T", node.Node)
}

func (b *Binder) rangeVar(s *scope, n *pg.RangeVar) (logical.FromItem, error) {
	// A WITH query takes precedence over a table.
	if n.Schemaname == "" && !b.stored {
		for i := len(s.ctes) - 1; i >= 0; i-- {
			if c := s.ctes[i]; c.Name == n.Relname {
				return b.cteRef(s, c, n)
			}
		}
	} else if b.stored && n.Schemaname == "" {
		if _, isToken := token.Relation.Read(n.Relname); !isToken {
			for i := len(s.ctes) - 1; i >= 0; i-- {
				if c := s.ctes[i]; c.Name == n.Relname {
					return b.cteRef(s, c, n)
				}
			}
		}
	}
	if f := b.Transitions[n.Relname]; f != nil && n.Schemaname == "" && !b.stored && b.viewDepth == 0 {
		if b.VersionsOf != 0 {
			return b.versionsRef(s, f, n)
		}
		return b.transitionRef(s, f, n)
	}
	rel, err := b.fromRelation(n)
	if err != nil {
		if call := b.tableAsFunction(n); call != nil {
			return b.rangeFunction(s, call)
		}
		for level := s; level != nil; level = level.parent {
			if e, ok := err.(*pgerr.Error); ok && n.Schemaname == "" && level.later[n.Relname] {
				return nil, e.WithDetail("There is a WITH item named \"%s\", but it cannot be referenced from this part of the query.", n.Relname).
					WithHint("Use WITH RECURSIVE, or re-order the WITH items to remove forward references.")
			}
		}
		return nil, err
	}
	if rel.Kind == desc.ViewKind || rel.OID == b.Expands && b.viewDepth == 0 || n.Inh && b.readsRealTime(rel) {
		return b.viewRef(s, rel, n)
	}
	switch rel.Kind {
	case desc.Index:
		return nil, b.Errorf(n.Location, pgerr.WrongObjectType, "\"%s\" is an index", rel.Name)
	case desc.CompositeRel:
		return nil, b.Errorf(n.Location, pgerr.WrongObjectType, "\"%s\" is a composite type", rel.Name)
	}
	b.useFamily(rel, n.Inh, kv.AccessShare)
	need := b.need(rel, desc.Select)
	need.Inner = need.Inner || s.q.depth > 0
	t, err := b.tableRef(s.q, rel, n)
	if err == nil {
		b.mentioned(rel, t.Cols, need)
		before := len(b.needs.list)
		err = b.secure(s.q, t, "r")
		b.needs.hidden(need, before)
	}
	if err != nil {
		return nil, err
	}
	src := &source{name: scopeName(n, t.Alias), schema: rel.Schema, cols: t.Cols, rel: t, item: t, visible: true, named: true, reach: true}
	if t.Aliased {
		src.schema = 0
	}
	s.items = append(s.items, src)
	err = b.applyMasks(s.q, rel, src, need)
	return src.item, err
}

// scopeName returns the name by which the query refers to a relation in FROM.
func scopeName(n *pg.RangeVar, name string) string {
	if n.Alias != nil {
		return n.Alias.Aliasname
	}
	return name
}

// tableRef makes the reference to a base table with its columns.
func (b *Binder) tableRef(q *query, rel *desc.Relation, n *pg.RangeVar) (*logical.TableRef, error) {
	if rel.Persistence == desc.Temp && rel.Schema != b.TempSchema && b.Inline {
		return nil, pgerr.New(pgerr.FeatureNotSupported, "cannot access temporary tables of other sessions")
	}
	t := &logical.TableRef{Relation: rel, Alias: rel.Name, Only: n != nil && !n.Inh, User: b.User}
	var aliases []string
	if n != nil && n.Alias != nil {
		t.Alias, t.Aliased = n.Alias.Aliasname, true
		aliases = Names(n.Alias.Colnames)
	}
	numbered := b.numberedAliases(aliases)
	if numbered != nil {
		aliases = nil
	}
	if b.stored && token.IsUnnamed(t.Alias) {
		t.Alias, t.Aliased = rel.Name, false
	}
	t.Cols = make([]logical.Col, 0, len(rel.Columns)+len(systemColumns))
	live := 0
	for i := range rel.Columns {
		c := &rel.Columns[i]
		if c.Dropped {
			continue
		}
		name, aliased := c.Name, live < len(aliases)
		if aliased {
			name = aliases[live]
		}
		if numbered != nil {
			name, aliased = numbered[int16(i+1)].name, numbered[int16(i+1)].aliased
		} else if b.stored { // the target of a data-modifying statement
			name = token.ColumnName(int16(i + 1))
		}
		live++
		t.Cols = append(t.Cols, logical.Col{ID: b.newColumn(q), Name: name, Type: b.Catalog.Type(c.Type), Mod: c.Mod,
			Collation: c.Collation, Number: int16(i + 1), Aliased: aliased, Shadow: c.Shadow})
		if t.Cols[len(t.Cols)-1].Type == nil {
			return nil, pgerr.Internal("column %s.%s has unknown type %d", rel.Name, c.Name, c.Type)
		}
	}
	if len(aliases) > live {
		return nil, b.Errorf(n.Location, pgerr.InvalidColumnReference, "table \"%s\" has %d columns available but %d columns specified", t.Alias, live, len(aliases))
	}
	for _, c := range systemColumns {
		c.ID = b.newColumn(q)
		t.Cols = append(t.Cols, c)
	}
	return t, nil
}

// storedName returns a column's name in a stored query, and whether it came from an alias rather than from the table.
type storedName struct {
	name    string
	aliased bool
}

// numberedAliases reads the column aliases of a stored query.
func (b *Binder) numberedAliases(aliases []string) map[int16]storedName {
	if !b.stored {
		return nil
	}
	var byNumber map[int16]storedName
	for _, a := range aliases {
		number, name, byQuery, ok := token.ReadColumnAlias(a)
		if !ok {
			return nil
		}
		maputil.Put(&byNumber, number, storedName{name, byQuery})
	}
	return byNumber
}

// systemColumns are every table's hidden columns (manual, 5.5).
var systemColumns = []logical.Col{
	{Name: "tableoid", Type: types.Oid, Mod: -1, Number: -6, Hidden: true},
	{Name: "cmax", Type: types.Cid, Mod: -1, Number: -5, Hidden: true},
	{Name: "xmax", Type: types.Xid, Mod: -1, Number: -4, Hidden: true},
	{Name: "cmin", Type: types.Cid, Mod: -1, Number: -3, Hidden: true},
	{Name: "xmin", Type: types.Xid, Mod: -1, Number: -2, Hidden: true},
	{Name: "ctid", Type: types.Tid, Mod: -1, Number: -1, Hidden: true},
}

// SystemColumn reports whether a name is that of a system column.
func SystemColumn(name string) bool {
	return slices.ContainsFunc(systemColumns, func(c logical.Col) bool { return c.Name == name })
}

// viewRef expands a reference to a view into its query.
func (b *Binder) viewRef(s *scope, rel *desc.Relation, n *pg.RangeVar) (logical.FromItem, error) {
	b.UseRelation(rel.OID, kv.AccessShare)
	need := b.need(rel, desc.Select)
	need.View = true
	query, err := b.ViewQuery(rel)
	if err != nil {
		return nil, err
	}
	ref := &logical.SubqueryRef{Query: query, Alias: rel.Name, View: rel, Barrier: set(rel, "security_barrier") || b.hidesRows(rel)}
	var aliases []string
	if n.Alias != nil {
		ref.Alias, aliases, ref.Aliased = n.Alias.Aliasname, Names(n.Alias.Colnames), true
	}
	if b.stored && token.IsUnnamed(ref.Alias) {
		ref.Alias, ref.Aliased = rel.Name, false
	}
	numbered := b.numberedAliases(aliases)
	visible := VisibleTargets(query)
	for i, t := range visible {
		name, aliased := rel.Columns[i].Name, false
		if numbered != nil {
			name, aliased = numbered[int16(i+1)].name, numbered[int16(i+1)].aliased
		} else if b.stored { // the target of a data-modifying statement
			name = token.ColumnName(int16(i + 1))
		} else if i < len(aliases) {
			name, aliased = aliases[i], true
		}
		id := t.ID
		b.home.set(id, s.q)
		b.ofRelation.set(id, relationColumn{rel, int16(i + 1), need})
		ref.Cols = append(ref.Cols, logical.Col{ID: id, Name: name, Type: t.Expr.Type(), Mod: t.Expr.Mod(), Collation: t.Expr.Collation(), Number: int16(i + 1), Aliased: aliased,
			Shadow: rel.Columns[i].Shadow && rel.OID != b.Expands})
	}
	src := &source{name: scopeName(n, ref.Alias), schema: rel.Schema, cols: ref.Cols, item: ref, visible: true, named: true, reach: true}
	if n.Alias != nil {
		src.schema = 0
	}
	s.items = append(s.items, src)
	err = b.applyMasks(s.q, rel, src, need)
	return src.item, err
}

// View binds the query of a view for printing. The views that it reads are not expanded.
func (b *Binder) View(rel *desc.Relation) (*logical.Query, error) {
	b.outline = true
	return b.openView(rel)
}

// outlineOf returns a placeholder query with the columns of a view.
func (b *Binder) outlineOf(rel *desc.Relation) *logical.Query {
	q := &query{out: &logical.Query{}, outer: map[expr.ColumnID]bool{}}
	for i := range rel.Columns {
		c := &rel.Columns[i]
		t := b.Catalog.Type(c.Type)
		value := &expr.Const{Typing: expr.Typing{T: t, M: c.Mod, C: c.Collation}, Value: vector.NullConst(t)}
		q.out.Targets = append(q.out.Targets, logical.Target{ID: b.newColumn(q), Name: c.Name, Expr: value})
	}
	return q.out
}

// maxViewDepth limits the nesting of views.
const maxViewDepth = 500

// deeper fails if another stored definition would exceed the limit on nesting.
func (rp *reporter) deeper() error {
	if rp.viewDepth >= maxViewDepth {
		return pgerr.TooDeep()
	}
	return stack.Check()
}

// ViewQuery binds a view's stored query as its owner. With security_invoker it binds it as the current user, even if another
// view reads this one.
func (b *Binder) ViewQuery(rel *desc.Relation) (*logical.Query, error) {
	if b.outline {
		return b.outlineOf(rel), nil
	}
	if rel.BucketColumn() > 0 {
		return b.openAggregate(rel)
	}
	return b.openView(rel)
}

func (b *Binder) openView(rel *desc.Relation) (*logical.Query, error) {
	statement, err := parseStored(rel.View.Query)
	if err != nil {
		return nil, err
	}
	return b.openViewAs(rel, statement)
}

// openViewAs binds a statement in stored form as the query of a view.
func (b *Binder) openViewAs(rel *desc.Relation, statement *pg.Node) (*logical.Query, error) {
	if slices.Contains(b.views, rel.OID) {
		return nil, pgerr.Newf(pgerr.InvalidObjectDefinition, "infinite recursion detected in rules for relation \"%s\"", rel.Name)
	}
	if err := b.deeper(); err != nil {
		return nil, err
	}
	inner := b.fork()
	inner.views = append(slices.Clip(b.views), rel.OID)
	inner.stored = rel.OID >= desc.FirstUser
	if inner.User = rel.Owner; invoked(rel) {
		inner.User = b.caller
	}
	inner.viewDepth++
	inner.sql = rel.View.Query
	if level := rel.View.FixedLevel; level != nil {
		inner.fixedLevel, inner.Origin.Routine = level, nil
	}
	if !inner.stored {
		inner.Catalog = b.Catalog.At(rel.Level)
		inner.SearchPath = []types.OID{types.PgCatalog}
		if rel.Schema != types.PgCatalog {
			inner.SearchPath = append(inner.SearchPath, rel.Schema)
		}
	}
	inner.params, inner.Infer, inner.Routine, inner.Variables = nil, false, nil, nil
	query, err := inner.statement(statement, nil)
	b.nextID, b.useList = inner.nextID, inner.useList
	return query, err
}

func (b *Binder) rangeSubselect(s *scope, n *pg.RangeSubselect) (logical.FromItem, error) {
	inner := b.lateralScope(s, n.Lateral)
	query, err := b.statement(n.Subquery, inner)
	if err != nil {
		return nil, err
	}
	ref := &logical.SubqueryRef{Query: query, Lateral: n.Lateral}
	var aliases []string
	if n.Alias != nil {
		ref.Alias, aliases, ref.Aliased = n.Alias.Aliasname, Names(n.Alias.Colnames), true
		ref.ColAlias = len(aliases) > 0
	}
	visible := VisibleTargets(query)
	if len(aliases) > len(visible) {
		return nil, pgerr.Newf(pgerr.InvalidColumnReference, "table \"%s\" has %d columns available but %d columns specified", ref.Alias, len(visible), len(aliases))
	}
	for i, t := range visible {
		name := t.Name
		if i < len(aliases) {
			name = aliases[i]
		}
		b.home.set(t.ID, s.q)
		b.noteRecord(t.ID, t.Expr)
		b.show(t.ID, t)
		ref.Cols = append(ref.Cols, logical.Col{ID: t.ID, Name: name, Type: t.Expr.Type(), Mod: t.Expr.Mod(), Collation: t.Expr.Collation(), Number: int16(i + 1)})
	}
	s.items = append(s.items, &source{name: ref.Alias, cols: ref.Cols, item: ref, visible: true, named: ref.Alias != "", reach: true})
	if n.Alias == nil { // for deparsing only: the query cannot refer to this name
		ref.Alias = "unnamed_subquery"
	}
	return ref, nil
}

// lateralScope returns the scope of a FROM item. With LATERAL it has the items to the left, and otherwise only the enclosing
// queries.
func (b *Binder) lateralScope(s *scope, lateral bool) *scope {
	if lateral && !slices.ContainsFunc(s.items, isTarget) {
		return s
	}
	hidden := &scope{parent: s.parent, q: s.q, ctes: s.ctes, hidden: s.hidden}
	for _, item := range s.items {
		copied := *item
		copied.reach = lateral && item.reach && !isTarget(item)
		copied.barred = lateral && (item.barred || isTarget(item))
		hidden.items = append(hidden.items, &copied)
	}
	return hidden
}

// isTarget reports whether an item is the target of UPDATE or DELETE, which their FROM items cannot reference.
func isTarget(item *source) bool { return item.rel != nil && item.rel.Target }

// Relation finds a relation by a possibly qualified name.
func (ns *namespace) Relation(n *pg.RangeVar) (*desc.Relation, error) {
	if ns.stored {
		if oid, ok := token.Relation.Read(n.Relname); ok {
			if r := ns.storedRelation(n, oid); r != nil {
				return r, nil
			}
			return nil, pgerr.Internal("stored query reads relation %d, which is gone", oid)
		}
	}
	if r, err := ns.FindRelation(n); r != nil && r.Kind == desc.StateKind {
		return nil, ns.Errorf(n.Location, pgerr.WrongObjectType, "\"%s\" is the state of a materialized view", r.Name)
	} else if r != nil || err != nil {
		return r, ns.At(err, n.Location)
	}
	name := n.Relname
	if n.Schemaname != "" {
		name = n.Schemaname + "." + name
	}
	return nil, ns.Errorf(n.Location, pgerr.UndefinedTable, "relation \"%s\" does not exist", name)
}

// Named is like Relation for a utility command. It reports a missing schema before a missing relation, and its errors have no
// position.
func (ns *namespace) Named(n *pg.RangeVar) (*desc.Relation, error) {
	rel, err := ns.Relation(n)
	if err == nil {
		return rel, nil
	}
	if n.Schemaname != "" {
		if _, err := ns.LookupSchema(n.Schemaname, -1); err != nil {
			return nil, err
		}
	}
	pgerr.Of(err).Position = 0
	return nil, err
}

// FindRelation returns the relation of a name, or nil.
func (ns *namespace) FindRelation(n *pg.RangeVar) (*desc.Relation, error) {
	if n.Catalogname != "" && n.Catalogname != ns.Database {
		return nil, pgerr.Newf(pgerr.FeatureNotSupported, "cross-database references are not implemented: \"%s.%s.%s\"", n.Catalogname, n.Schemaname, n.Relname)
	}
	if n.Schemaname != "" {
		schema := ns.FindSchema(n.Schemaname)
		if schema == 0 {
			return nil, nil
		}
		r := ns.Catalog.RelationNamed(schema, n.Relname)
		if r != nil && r.OID == ns.Fills {
			return r, nil
		}
		return r, ns.CheckSchemaUsage(schema)
	}
	for _, schema := range ns.SearchPath {
		if r := ns.Catalog.RelationNamed(schema, n.Relname); r != nil {
			return ns.unshadowRelation(r), nil
		}
	}
	return nil, nil
}
