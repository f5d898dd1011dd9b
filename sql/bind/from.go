package bind

import (
	"slices"

	"datapunk/catalog/desc"
	"datapunk/catalog/token"
	"datapunk/internal/pgerr"
	"datapunk/kv"
	"datapunk/sql/expr"
	"datapunk/sql/function"
	"datapunk/sql/logical"
	"datapunk/sql/parser"
	"datapunk/types"
	"datapunk/types/vector"

	pg "github.com/pganalyze/pg_query_go/v6"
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
		item.lateral, item.reach = false, true
	}
	return nil
}

// checkNames refuses an alias that is there already.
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
		return nil, pgerr.Unsupported("JSON_TABLE")
	}
	return nil, pgerr.Internal("unknown FROM item %T", node.Node)
}

func (b *Binder) rangeVar(s *scope, n *pg.RangeVar) (logical.FromItem, error) {
	// A WITH query goes before a table.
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
		return b.transitionRef(s, f, n)
	}
	rel, err := b.Relation(n)
	if err != nil {
		if call := b.ownView(n); call != nil {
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
	if rel.Kind == desc.ViewKind || rel.OID == b.Expands && b.viewDepth == 0 {
		return b.viewRef(s, rel, n)
	}
	switch rel.Kind {
	case desc.Index:
		return nil, b.errorf(n.Location, pgerr.WrongObjectType, "\"%s\" is an index", rel.Name)
	case desc.CompositeRel:
		return nil, b.errorf(n.Location, pgerr.WrongObjectType, "\"%s\" is a composite type", rel.Name)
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
	return t, nil
}

// scopeName is how other parts of the query name a relation in FROM.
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
	t := &logical.TableRef{Relation: rel, Alias: rel.Name, Only: n != nil && !n.Inh}
	var aliases []string
	if n != nil && n.Alias != nil {
		t.Alias, t.Aliased = n.Alias.Aliasname, true
		aliases = names(n.Alias.Colnames)
	}
	numbered := b.numberedAliases(aliases)
	if numbered != nil {
		aliases = nil
	}
	if b.stored && token.IsUnnamed(t.Alias) {
		t.Alias, t.Aliased = rel.Name, false
	}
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
		} else if b.stored { // the table of a change
			name = token.ColumnName(int16(i + 1))
		}
		live++
		t.Cols = append(t.Cols, logical.Col{ID: b.newColumn(q), Name: name, Type: b.Catalog.Type(c.Type), Mod: c.Mod,
			Collation: c.Collation, Number: int16(i + 1), Aliased: aliased})
		if t.Cols[len(t.Cols)-1].Type == nil {
			return nil, pgerr.Internal("column %s.%s has unknown type %d", rel.Name, c.Name, c.Type)
		}
	}
	if len(aliases) > live {
		return nil, b.errorf(n.Location, pgerr.InvalidColumnReference, "table \"%s\" has %d columns available but %d columns specified", t.Alias, live, len(aliases))
	}
	for _, c := range systemColumns {
		c.ID = b.newColumn(q)
		t.Cols = append(t.Cols, c)
	}
	return t, nil
}

// storedName is what a stored query calls a column, and whether the query or the table gave it that name.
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
		if byNumber == nil {
			byNumber = map[int16]storedName{}
		}
		byNumber[number] = storedName{name, byQuery}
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

// SystemColumn tells the name of a system column.
func SystemColumn(name string) bool {
	return slices.ContainsFunc(systemColumns, func(c logical.Col) bool { return c.Name == name })
}

// viewRef binds a view's query in its place.
func (b *Binder) viewRef(s *scope, rel *desc.Relation, n *pg.RangeVar) (logical.FromItem, error) {
	b.use(rel.OID, kv.AccessShare)
	need := b.need(rel, desc.Select)
	need.View = true
	query, err := b.viewQuery(rel)
	if err != nil {
		return nil, err
	}
	ref := &logical.SubqueryRef{Query: query, Alias: rel.Name, View: rel, Barrier: set(rel, "security_barrier")}
	var aliases []string
	if n.Alias != nil {
		ref.Alias, aliases, ref.Aliased = n.Alias.Aliasname, names(n.Alias.Colnames), true
	}
	if b.stored && token.IsUnnamed(ref.Alias) {
		ref.Alias, ref.Aliased = rel.Name, false
	}
	numbered := b.numberedAliases(aliases)
	visible := visibleTargets(query)
	for i, t := range visible {
		name, aliased := rel.Columns[i].Name, false
		if numbered != nil {
			name, aliased = numbered[int16(i+1)].name, numbered[int16(i+1)].aliased
		} else if b.stored { // that of a change
			name = token.ColumnName(int16(i + 1))
		} else if i < len(aliases) {
			name, aliased = aliases[i], true
		}
		id := t.ID
		b.home[id] = s.q
		b.ofRelation[id] = relationColumn{rel, int16(i + 1), need}
		ref.Cols = append(ref.Cols, logical.Col{ID: id, Name: name, Type: t.Expr.Type(), Mod: t.Expr.Mod(), Collation: t.Expr.Collation(), Number: int16(i + 1), Aliased: aliased})
	}
	src := &source{name: scopeName(n, ref.Alias), schema: rel.Schema, cols: ref.Cols, item: ref, visible: true, named: true, reach: true}
	if n.Alias != nil {
		src.schema = 0
	}
	s.items = append(s.items, src)
	return ref, nil
}

// View binds the query of a view to be shown. Of the views that it reads the columns are enough.
func (b *Binder) View(rel *desc.Relation) (*logical.Query, error) {
	b.outline = true
	return b.openView(rel)
}

// outlineOf stands for the query of a view.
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

// maxViewDepth bounds views over views.
const maxViewDepth = 500

// viewQuery binds the stored query of a view, as its owner or, with security_invoker, whoever runs the
// statement, even if another view reads this one.
func (b *Binder) viewQuery(rel *desc.Relation) (*logical.Query, error) {
	if b.outline {
		return b.outlineOf(rel), nil
	}
	return b.openView(rel)
}

func (b *Binder) openView(rel *desc.Relation) (*logical.Query, error) {
	switch {
	case slices.Contains(b.views, rel.OID):
		return nil, pgerr.Newf(pgerr.InvalidObjectDefinition, "infinite recursion detected in rules for relation \"%s\"", rel.Name)
	case b.viewDepth >= maxViewDepth:
		return nil, pgerr.TooDeep()
	}
	inner := *b
	inner.views = append(slices.Clip(b.views), rel.OID)
	inner.stored = rel.OID >= desc.FirstUser
	if inner.User = rel.Owner; invoked(rel) {
		inner.User = b.caller
	}
	inner.viewDepth++
	inner.sql = rel.View.Query
	if !inner.stored {
		inner.SearchPath = []types.OID{types.PgCatalog}
		if rel.Schema != types.PgCatalog {
			inner.SearchPath = append(inner.SearchPath, rel.Schema)
		}
	}
	inner.params, inner.Infer, inner.Routine, inner.Variables = nil, false, nil, nil
	statement, err := parseStored(rel.View.Query)
	if err != nil {
		return nil, err
	}
	query, err := inner.statement(statement, nil)
	b.nextID, b.useList = inner.nextID, inner.useList
	return query, err
}

func (b *Binder) rangeSubselect(s *scope, n *pg.RangeSubselect) (logical.FromItem, error) {
	if n.Alias == nil && !b.stored && b.viewDepth == 0 {
		return nil, b.unnamed(n)
	}
	inner := b.lateralScope(s, n.Lateral)
	query, err := b.statement(n.Subquery, inner)
	if err != nil {
		return nil, err
	}
	ref := &logical.SubqueryRef{Query: query, Lateral: n.Lateral}
	var aliases []string
	if n.Alias != nil {
		ref.Alias, aliases, ref.Aliased = n.Alias.Aliasname, names(n.Alias.Colnames), true
		ref.ColAlias = len(aliases) > 0
	}
	visible := visibleTargets(query)
	if len(aliases) > len(visible) {
		return nil, pgerr.Newf(pgerr.InvalidColumnReference, "table \"%s\" has %d columns available but %d columns specified", ref.Alias, len(visible), len(aliases))
	}
	for i, t := range visible {
		name := t.Name
		if i < len(aliases) {
			name = aliases[i]
		}
		b.home[t.ID] = s.q
		b.noteRecord(t.ID, t.Expr)
		b.show(t.ID, t)
		ref.Cols = append(ref.Cols, logical.Col{ID: t.ID, Name: name, Type: t.Expr.Type(), Mod: t.Expr.Mod(), Collation: t.Expr.Collation(), Number: int16(i + 1)})
	}
	s.items = append(s.items, &source{name: ref.Alias, cols: ref.Cols, item: ref, visible: true, named: ref.Alias != "", reach: true})
	return ref, nil
}

// lateralScope is what an item of FROM may refer to: with LATERAL the items to
// its left, else only what is around the query (and nothing it cannot reach).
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

// isTarget tells the table that an UPDATE or DELETE changes: its FROM cannot see it.
func isTarget(item *source) bool { return item.rel != nil && item.rel.Target }

func (b *Binder) rangeFunction(s *scope, n *pg.RangeFunction) (logical.FromItem, error) {
	ref := &logical.FunctionRef{Ordinality: n.Ordinality, Lateral: n.Lateral, RowsFrom: n.IsRowsfrom}
	// Functions in FROM are lateral whether or not it is written.
	saved := s.q.clause
	var aliases []string
	if n.Alias != nil {
		ref.Alias, ref.Aliased = n.Alias.Aliasname, true
		aliases = names(n.Alias.Colnames)
	}
	var cols []logical.Col
	functions := n.Functions
	functions = spreadUnnest(functions)
	named := b.functionAliases(aliases)
	if named != nil {
		aliases = nil
	}
	for i, f := range functions {
		items := f.GetList().Items
		s.q.clause = inFunctionFrom
		before := s.q.sets
		var coldefs []*pg.Node
		if len(items) > 1 && items[1] != nil && items[1].GetList() != nil {
			coldefs = items[1].GetList().Items
		}
		if len(n.Coldeflist) > 0 {
			coldefs = n.Coldeflist
		}
		e, err := b.functionFrom(b.lateralScope(s, true), items[0], coldefs)
		s.q.sets = before
		s.q.clause = saved
		if err != nil {
			return nil, err
		}
		name := b.columnName(items[0])
		if ref.Alias == "" {
			ref.Alias = name
		}
		these, defined, err := b.functionColumns(s, e, name, ref, coldefs, items[0])
		if err != nil {
			return nil, err
		}
		named.give(i, &logical.FunctionCall{Expr: e, Columns: len(these)}, these)
		if call, ok := e.(*expr.Call); ok && len(functions) == 1 && !n.Ordinality && !n.IsRowsfrom {
			if q := b.inlinedSet(s, call, these); q != nil {
				return b.inPlace(s, q, ref, call.T, these, aliases)
			}
		}
		ref.Calls = append(ref.Calls, logical.FunctionCall{Expr: e, Columns: len(these), Defined: defined})
		cols = append(cols, these...)
	}
	if n.Ordinality {
		last := []logical.Col{{Name: "ordinality", Type: types.Int8, Mod: -1}}
		named.give(len(functions), &logical.FunctionCall{Expr: expr.NullConst(types.Int8), Columns: 1}, last)
		cols = append(cols, last...)
	}
	if len(aliases) > len(cols) {
		return nil, pgerr.Newf(pgerr.InvalidColumnReference, "table \"%s\" has %d columns available but %d columns specified", ref.Alias, len(cols), len(aliases))
	}
	for i := range cols {
		if i < len(aliases) {
			cols[i].Name = aliases[i]
		}
		cols[i].ID = b.newColumn(s.q)
		cols[i].Number = int16(i + 1)
	}
	ref.Cols = cols
	s.items = append(s.items, &source{name: ref.Alias, cols: cols, item: ref, visible: true, named: true, reach: true})
	return ref, nil
}

// functionNames are the column aliases of functions in a stored query, by call and number
// (logical.FunctionCall.Numbers).
type functionNames map[token.Place]string

// functionAliases reads them. It is nil if there are none.
func (b *Binder) functionAliases(aliases []string) functionNames {
	if !b.stored {
		return nil
	}
	return token.ReadPlaces(aliases)
}

// give names the columns of a call. Those that came later to the relation whose rows it returns cannot be
// named.
func (f functionNames) give(call int, of *logical.FunctionCall, cols []logical.Col) {
	if f == nil {
		return
	}
	for k, number := range of.Numbers() {
		name, there := f[token.Place{Item: call, Number: number}]
		if cols[k].Hidden = !there; there {
			cols[k].Name = name
		}
	}
}

// inPlace is a function in FROM as the subquery that its body is.
func (b *Binder) inPlace(s *scope, q *logical.Query, f *logical.FunctionRef, row *types.Type, cols []logical.Col, aliases []string) (logical.FromItem, error) {
	if len(aliases) > len(cols) {
		return nil, pgerr.Newf(pgerr.InvalidColumnReference, "table \"%s\" has %d columns available but %d columns specified", f.Alias, len(cols), len(aliases))
	}
	ref := &logical.SubqueryRef{Query: q, Alias: f.Alias, Aliased: f.Aliased, Lateral: true}
	if row.Kind == types.Composite {
		ref.Row = row
	}
	for i, t := range visibleTargets(q) {
		c := cols[i]
		if i < len(aliases) {
			c.Name = aliases[i]
		}
		b.home[t.ID] = s.q
		c.ID, c.Number, c.Mod, c.Collation = t.ID, int16(i+1), t.Expr.Mod(), t.Expr.Collation()
		ref.Cols = append(ref.Cols, c)
	}
	s.items = append(s.items, &source{name: ref.Alias, cols: ref.Cols, item: ref, visible: true, named: true, reach: true})
	return ref, nil
}

// spreadUnnest makes unnest(a, b) what it stands for: ROWS FROM (unnest(a), unnest(b)).
func spreadUnnest(functions []*pg.Node) []*pg.Node {
	var out []*pg.Node
	for _, f := range functions {
		items := f.GetList().Items
		call := items[0].GetFuncCall()
		if call == nil || len(call.Args) < 2 || len(call.Funcname) != 1 || names(call.Funcname)[0] != "unnest" || call.FuncVariadic || len(call.AggOrder) > 0 ||
			call.AggFilter != nil || call.AggDistinct || call.AggStar || call.Over != nil {
			out = append(out, f)
			continue
		}
		for _, a := range call.Args {
			one := &pg.FuncCall{Funcname: call.Funcname, Args: []*pg.Node{a}, Funcformat: call.Funcformat, Location: call.Location}
			list := &pg.List{Items: append([]*pg.Node{{Node: &pg.Node_FuncCall{FuncCall: one}}}, items[1:]...)}
			out = append(out, &pg.Node{Node: &pg.Node_List{List: list}})
		}
	}
	return out
}

// functionColumns says which columns a function in FROM gives.
func (b *Binder) functionColumns(s *scope, e expr.Expr, name string, ref *logical.FunctionRef, coldefs []*pg.Node, node *pg.Node) ([]logical.Col, bool, error) {
	if f, ok := e.(*expr.FileRows); ok {
		var cols []logical.Col
		for _, c := range f.Columns {
			cols = append(cols, logical.Col{Name: c.Name, Type: c.Type, Mod: c.Mod, Collation: c.Type.Collation})
		}
		ref.RowsFrom = ref.RowsFrom && !b.stored // which has it for the names alone
		return cols, false, nil
	}
	t := e.Type()
	if len(coldefs) > 0 {
		text := ""
		if call, ok := e.(*expr.Call); t.Undomained().Kind == types.Composite {
			text = "a column definition list is redundant for a function returning a named composite type"
		} else if t != types.Record {
			text = "a column definition list is only allowed for functions returning \"record\""
		} else if ok && len(call.Func.Results()) > 0 {
			text = "a column definition list is redundant for a function with OUT parameters"
		}
		if text != "" {
			return nil, false, b.errorf(coldefs[0].GetColumnDef().Location, pgerr.SyntaxError, "%s", text)
		}
		var cols []logical.Col
		for _, d := range coldefs {
			c := d.GetColumnDef()
			ct, mod, err := b.TypeName(c.TypeName)
			if err != nil {
				return nil, false, err
			}
			cols = append(cols, logical.Col{Name: c.Colname, Type: ct, Mod: mod, Collation: ct.Collation})
		}
		if call, ok := e.(*expr.Call); ok {
			for _, c := range cols {
				call.Columns = append(call.Columns, types.Field{Name: c.Name, Type: c.Type, Mod: c.Mod})
			}
		}
		return cols, true, nil
	}
	if call, ok := e.(*expr.Call); ok {
		if out := b.recordColumns(call); len(out) > 1 || (len(out) == 1 && t == types.Record) {
			return out, false, nil
		} else if len(out) == 1 && !ref.Aliased {
			return []logical.Col{{Name: out[0].Name, Type: t, Mod: e.Mod(), Collation: e.Collation()}}, false, nil
		} else if len(out) == 1 {
			return []logical.Col{{Name: out[0].Name, Type: t, Mod: e.Mod(), Collation: e.Collation()}}, false, nil
		}
	}
	if t.Undomained().Kind == types.Composite {
		var cols []logical.Col
		for _, f := range t.Undomained().Fields {
			cols = append(cols, logical.Col{Name: f.Name, Type: f.Type, Mod: f.Mod, Collation: f.Collation()})
		}
		return cols, false, nil
	}
	if t == types.Record {
		return nil, false, b.errorf(location(node), pgerr.SyntaxError, "a column definition list is required for functions returning \"record\"")
	}
	if ref.Aliased && !ref.RowsFrom {
		name = ref.Alias
	}
	return []logical.Col{{Name: name, Type: t, Mod: e.Mod(), Collation: e.Collation()}}, false, nil
}

// outColumns lists the OUT and TABLE parameters of a function.
func outColumns(fn *function.Func) []logical.Col {
	var out []logical.Col
	for _, r := range fn.Results() {
		out = append(out, logical.Col{Name: r.Name, Type: r.Type, Mod: -1})
	}
	return out
}

// aliased tells whether an item of FROM ends with an alias.
func aliased(n *pg.Node) bool {
	if j := n.GetJoinExpr(); j != nil {
		return j.Alias != nil || aliased(j.Rarg)
	}
	return n.GetRangeVar().GetAlias() != nil || n.GetRangeSubselect().GetAlias() != nil || n.GetRangeFunction().GetAlias() != nil
}

func (b *Binder) join(s *scope, n *pg.JoinExpr) (logical.FromItem, error) {
	j := &logical.Join{}
	switch n.Jointype {
	case pg.JoinType_JOIN_LEFT:
		j.Kind = logical.Left
	case pg.JoinType_JOIN_RIGHT:
		j.Kind = logical.Right
	case pg.JoinType_JOIN_FULL:
		j.Kind = logical.Full
	}
	first := len(s.items)
	var err error
	if j.Left, err = b.fromItem(s, n.Larg); err != nil {
		return nil, err
	}
	middle := len(s.items)
	if s.items[middle-1].name == "asof" && !b.stored && b.viewDepth == 0 && aliased(n.Larg) {
		if at := parser.AsOfJoin(b.sql); at >= 0 {
			return nil, b.errorf(int32(at), pgerr.FeatureNotSupported, "ASOF JOIN is not supported").
				WithDetail("The word would be taken for an alias. If it is meant as one, write AS before it.").WithHint("%s", parser.AsOfHint)
		}
	}
	// LATERAL on the right of RIGHT and FULL JOIN cannot see the left.
	if j.Kind == logical.Right || j.Kind == logical.Full {
		for _, item := range s.items[first:] {
			item.reach, item.barred, item.outer = false, true, true
		}
	}
	if j.Right, err = b.fromItem(s, n.Rarg); err != nil {
		return nil, err
	}
	for _, item := range s.items[first:middle] {
		item.reach, item.barred, item.outer = true, false, false
	}
	left, right := s.items[first:middle:middle], s.items[middle:]
	if err := b.checkNames(s, middle); err != nil {
		return nil, err
	}
	leftCols, rightCols := visibleCols(left), visibleCols(right)
	using := names(n.UsingClause)
	if n.IsNatural {
		j.Natural = true
		for _, l := range leftCols {
			for _, r := range rightCols {
				if l.col.Name == r.col.Name {
					using = append(using, l.col.Name)
					break
				}
			}
		}
	}
	var conditions []expr.Expr
	merged := &source{visible: true, reach: true, exprs: map[expr.ColumnID]expr.Expr{}}
	mergedNames := map[string]bool{}
	for _, name := range using {
		if mergedNames[name] {
			return nil, pgerr.Newf(pgerr.DuplicateColumn, "column name \"%s\" appears more than once in USING clause", name)
		}
		mergedNames[name] = true
		l, err := usingColumn(leftCols, name, "left")
		if err != nil {
			return nil, err
		}
		r, err := usingColumn(rightCols, name, "right")
		if err != nil {
			return nil, err
		}
		le, re := b.columnExpr(s, s, l.from, l.col), b.columnExpr(s, s, r.from, r.col)
		call, err := b.operate(s.q, "=", nil, le, re, -1)
		if err != nil {
			return nil, err
		}
		conditions = append(conditions, call)
		pair := []expr.Expr{le, re}
		t, err := b.toCommon(pair, "JOIN/USING", nil)
		if err != nil {
			return nil, err
		}
		mod := commonMod([]expr.Expr{le, re}, t)
		for i, e := range pair {
			if e.Mod() != mod {
				pair[i] = retyped(e, mod)
			}
		}
		var value expr.Expr
		switch j.Kind {
		case logical.Right:
			value = pair[1]
		case logical.Full:
			value = &expr.Coalesce{Typing: expr.Typing{T: t, M: mod, C: pair[0].Collation()}, Args: pair}
		default:
			value = pair[0]
			if _, plain := pair[1].(*expr.Column); plain && j.Kind == logical.Inner { // rather one that needs no cast
				if _, plain := value.(*expr.Column); !plain {
					value = pair[1]
				}
			}
		}
		id := b.newColumn(s.q)
		j.Merged = append(j.Merged, logical.MergedCol{ID: id, Expr: value})
		col := logical.Col{ID: id, Name: name, Type: t, Mod: value.Mod(), Collation: value.Collation()}
		merged.cols = append(merged.cols, col)
		merged.exprs[id] = value
	}
	j.Using = using
	quals := n.Quals
	if b.stored && quals.GetAConst() != nil { // ON TRUE stands for no condition; one that was written is a cast
		quals = nil
	}
	j.Cross = quals == nil && !n.IsNatural && len(n.UsingClause) == 0 && j.Kind == logical.Inner
	if quals != nil {
		saved := s.q.clause
		s.q.clause = inJoin
		// Only the two sides (and outer queries) may be mentioned.
		inner := &scope{parent: s.parent, q: s.q, ctes: s.ctes, hidden: s.hidden}
		for i, item := range s.items {
			copied := *item
			copied.reach = i >= first
			inner.items = append(inner.items, &copied)
		}
		on, err := b.expr(inner, quals)
		s.q.clause = saved
		if err != nil {
			return nil, err
		}
		if on, err = b.toBool(on, "JOIN/ON", location(quals)); err != nil {
			return nil, err
		}
		conditions = append(conditions, on)
	}
	j.On = expr.Conjoin(conditions)
	for i, item := range s.items[first:] {
		if j.Kind == logical.Full || j.Kind == logical.Right && first+i < middle || j.Kind == logical.Left && first+i >= middle {
			item.maybe = true
		}
	}
	if len(using) > 0 {
		// The merged columns come first; the sides keep theirs under their names only.
		rest := &source{visible: true, reach: true, exprs: map[expr.ColumnID]expr.Expr{}}
		for _, side := range [][]sideCol{leftCols, rightCols} {
			for _, c := range side {
				if !mergedNames[c.col.Name] {
					rest.cols = append(rest.cols, *c.col)
					if e, ok := c.from.exprs[c.col.ID]; ok {
						rest.exprs[c.col.ID] = e
					}
				}
			}
		}
		for _, item := range s.items[first:] {
			item.visible = false
		}
		merged.cols = append(merged.cols, rest.cols...)
		for id, e := range rest.exprs {
			merged.exprs[id] = e
		}
		merged.item = j
		j.Cols = merged.cols
		s.items = append(s.items, merged)
		if n.JoinUsingAlias != nil {
			name := n.JoinUsingAlias.Aliasname
			j.UsingAlias = name
			if given, ok := token.ReadUsingAlias(name); ok && b.stored { // it may have had none
				j.UsingAlias = given
			}
			s.items = append(s.items, &source{name: name, cols: merged.cols[:len(using)], exprs: merged.exprs, item: j, named: true, reach: true})
		}
	}
	if n.Alias != nil {
		j.Alias = n.Alias.Aliasname
		all := &source{name: j.Alias, visible: true, named: true, reach: true, item: j, exprs: map[expr.ColumnID]expr.Expr{}}
		for _, c := range visibleCols(s.items[first:]) {
			all.cols = append(all.cols, *c.col)
			if e, ok := c.from.exprs[c.col.ID]; ok {
				all.exprs[c.col.ID] = e
			}
		}
		aliases := names(n.Alias.Colnames)
		name, storedAlias := token.ReadJoinAlias(j.Alias)
		if storedAlias = storedAlias && b.stored; storedAlias { // it hides nothing
			j.Alias, all.name, all.named = name, "", false
			nameByPlace(j, all.cols, aliases)
			aliases = nil
		}
		if len(aliases) > len(all.cols) {
			return nil, pgerr.Newf(pgerr.InvalidColumnReference, "join expression \"%s\" has %d columns available but %d columns specified", j.Alias, len(all.cols), len(aliases))
		}
		for i, name := range aliases {
			all.cols[i].Name, all.cols[i].Aliased = name, true
		}
		if j.Cols = all.cols; storedAlias {
			for _, item := range s.items[first:] {
				item.visible = false
			}
			s.items = append(s.items, all)
			return j, nil
		}
		for _, item := range s.items[first:] {
			if _, ok := item.item.(*logical.Join); !ok {
				s.hidden = append(s.hidden, item.name)
			}
		}
		s.items = append(s.items[:first:first], all) // the alias hides what is within
	}
	return j, nil
}

// nameByPlace names columns of a join by the aliases of a stored query (logical.Join.Place).
func nameByPlace(j *logical.Join, cols []logical.Col, aliases []string) {
	byPlace := token.ReadPlaces(aliases)
	for i := range cols {
		item, number := j.Place(cols[i].ID)
		if name, ok := byPlace[token.Place{Item: item, Number: number}]; ok {
			cols[i].Name, cols[i].Aliased = name, true
		}
	}
}

type sideCol struct {
	from *source
	col  *logical.Col
}

func visibleCols(items []*source) []sideCol {
	var out []sideCol
	for _, item := range items {
		if !item.visible {
			continue
		}
		for i := range item.cols {
			if !item.cols[i].Hidden {
				out = append(out, sideCol{item, &item.cols[i]})
			}
		}
	}
	return out
}

func usingColumn(cols []sideCol, name, side string) (sideCol, error) {
	found := -1
	for i, c := range cols {
		if c.col.Name == name {
			if found >= 0 {
				return sideCol{}, pgerr.Newf(pgerr.AmbiguousColumn, "common column name \"%s\" appears more than once in %s table", name, side)
			}
			found = i
		}
	}
	if found < 0 {
		return sideCol{}, pgerr.Newf(pgerr.UndefinedColumn, "column \"%s\" specified in USING clause does not exist in %s table", name, side)
	}
	return cols[found], nil
}

// Relation finds a relation by a possibly qualified name.
func (b *Binder) Relation(n *pg.RangeVar) (*desc.Relation, error) {
	if b.stored {
		if oid, ok := token.Relation.Read(n.Relname); ok {
			if r := b.Catalog.Relation(oid); r != nil {
				return r, nil
			}
			return nil, pgerr.Internal("stored query reads relation %d, which is gone", oid)
		}
	}
	if r, err := b.findRelation(n); r != nil || err != nil {
		return r, b.at(err, n.Location)
	}
	name := n.Relname
	if n.Schemaname != "" {
		name = n.Schemaname + "." + name
	}
	return nil, b.errorf(n.Location, pgerr.UndefinedTable, "relation \"%s\" does not exist", name)
}

// Named is Relation for a command that is no query: it misses a schema before the relation, and
// its errors have no place.
func (b *Binder) Named(n *pg.RangeVar) (*desc.Relation, error) {
	rel, err := b.Relation(n)
	if err == nil {
		return rel, nil
	}
	if n.Schemaname != "" {
		if _, err := b.schema(n.Schemaname, -1); err != nil {
			return nil, err
		}
	}
	pgerr.Of(err).Position = 0
	return nil, err
}

// findRelation finds a relation, nil if there is none.
func (b *Binder) findRelation(n *pg.RangeVar) (*desc.Relation, error) {
	if n.Catalogname != "" && n.Catalogname != b.Database {
		return nil, pgerr.Newf(pgerr.FeatureNotSupported, "cross-database references are not implemented: \"%s.%s.%s\"", n.Catalogname, n.Schemaname, n.Relname)
	}
	if n.Schemaname != "" {
		schema := b.findSchema(n.Schemaname)
		if schema == 0 {
			return nil, nil
		}
		r := b.Catalog.RelationNamed(schema, n.Relname)
		if r != nil && r.OID == b.Fills {
			return r, nil
		}
		return r, b.lookIn(schema)
	}
	for _, schema := range b.SearchPath {
		if r := b.Catalog.RelationNamed(schema, n.Relname); r != nil {
			return r, nil
		}
	}
	return nil, nil
}
