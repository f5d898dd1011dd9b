package mysqlschema

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"github.com/pingcap/tidb/pkg/parser/ast"

	"datapunk/ingest/mysqllex"
	"datapunk/internal/textutil"
)

// CreateView records a CREATE VIEW. It replaces an earlier one, with which a dump reserves the name.
func (s *Schema) CreateView(database string, statement mysqllex.Tokens) {
	_, rest := statement.Object()
	name, _ := rest.Name(database)
	s.relation(name)
	s.views[name] = statement
}

// translatedView is the result of Schema.view.
type translatedView struct {
	sql    string // empty if it is omitted
	fields []field
}

func (s *Schema) translateViews() (steps []Step) {
	s.translated = map[mysqllex.Name]*translatedView{}
	for name := range s.views {
		if sql := s.view(name).sql; sql != "" {
			steps = append(steps, Step{Views, "view " + name.Table, sql})
		}
	}
	slices.SortFunc(steps, func(a, b Step) int { return strings.Compare(a.Object, b.Object) })
	return steps
}

// view translates a view once. Those that use it need the types of its columns.
func (s *Schema) view(name mysqllex.Name) *translatedView {
	if known := s.translated[name]; known != nil {
		return known
	}
	out, statement, object, check := &translatedView{}, s.views[name], "view "+name.Table, ""
	s.translated[name] = out
	_, rest := statement.Object()
	if i := rest.Find("CHECK"); i > 2 {
		check = " WITH " + textutil.When(rest.Is(i-1, "LOCAL"), "LOCAL ") + "CHECK OPTION"
		rest = rest[:i-2+rest[i-2:].Find("WITH")]
	}
	node, _ := s.parse("CREATE VIEW " + rest.String())
	view, ok := node.(*ast.CreateViewStmt)
	if !ok {
		s.report.Omitted(object, unknownSyntax)
		return out
	}
	x := &translator{schema: s, database: name.Database}
	query, fields := x.query(view.Select)
	for i := range min(len(view.Cols), len(fields)) {
		fields[i].name = view.Cols[i].O
	}
	if out.fields = fields; x.finish(object) {
		columns := textutil.Join(view.Cols, ", ", func(c ast.CIStr) string { return columnName(c.O) })
		out.sql = "CREATE VIEW " + s.relation(name) + textutil.When(columns != "", " ("+columns+")") +
			textutil.When(statement.Is(statement.Find("SECURITY")+1, "INVOKER"), " WITH (security_invoker)") + " AS " + query + check
	}
	return out
}

func (x *translator) query(node ast.Node) (sql string, _ []field) {
	defer func(scope, result []field) { x.scope, x.result = scope, result }(x.scope, x.result)
	x.scope, x.result = slices.Clone(x.scope), nil
	var order *ast.OrderByClause
	var limit *ast.Limit
	switch q := node.(type) {
	case *ast.SelectStmt:
		if order, limit = q.OrderBy, q.Limit; q.With == nil && q.Kind == ast.SelectStmtKindSelect && (q.GroupBy == nil || !q.GroupBy.Rollup) {
			sql = x.selection(q)
		}
	case *ast.SetOprStmt:
		if order, limit = q.OrderBy, q.Limit; q.With == nil {
			sql, x.result = x.query(q.SelectList)
		}
	case *ast.SetOprSelectList:
		if order, limit = q.OrderBy, q.Limit; q.With == nil {
			sql = textutil.Join(q.Selects, " ", x.operand)
		}
	}
	if sql == "" {
		return x.refuse("WITH, ROLLUP or VALUES"), nil
	}
	x.enter("", x.result)
	return sql + x.orderBy(order) + x.limit(limit), x.result
}

// operand translates a side of a set operation, and merges its types into the result.
func (x *translator) operand(node ast.Node) string {
	var operator *ast.SetOprType
	switch q := node.(type) {
	case *ast.SelectStmt:
		operator = q.AfterSetOperator
	case *ast.SetOprSelectList:
		operator = q.AfterSetOperator
	}
	sql, fields := x.query(node)
	if operator == nil {
		x.result = fields
		return "(" + sql + ")"
	}
	for i := range min(len(fields), len(x.result)) {
		if x.result[i].term = x.common([]term{x.result[i].term, fields[i].term}); *operator != ast.UnionAll {
			x.compare(equality, x.result[i].term)
		}
	}
	return operator.String() + " (" + sql + ")"
}

func (x *translator) selection(q *ast.SelectStmt) (sql string) {
	outer := len(x.scope)
	if q.From != nil {
		sql = " FROM " + x.source(q.From.TableRefs)
	}
	if q.Where != nil {
		sql += " WHERE " + x.condition(q.Where)
	}
	list := textutil.Join(q.Fields.Fields, ", ", func(f *ast.SelectField) string { return x.output(f, x.scope[outer:]) })
	x.scope = slices.Insert(x.scope, outer, x.result...) // for grouping, columns hide aliases
	if q.GroupBy != nil {
		sql += " GROUP BY " + textutil.Join(q.GroupBy.Items, ", ", func(item *ast.ByItem) string { return x.sortKey(equality, item.Expr) })
	}
	if q.Having != nil {
		sql += " HAVING " + x.condition(q.Having.Expr)
	}
	for i := 0; q.Distinct && i < len(x.result); i++ {
		x.compare(equality, x.result[i].term)
	}
	return "SELECT " + textutil.When(q.Distinct, "DISTINCT ") + list + sql
}

// output translates an item of a select list, and adds it to the result.
func (x *translator) output(f *ast.SelectField, from []field) string {
	if f.WildCard != nil {
		x.result = append(x.result, slices.DeleteFunc(slices.Clone(from), func(c field) bool { return !c.belongsTo(f.WildCard.Table) })...)
		return textutil.When(f.WildCard.Table.O != "", identifier(f.WildCard.Table.O)+".") + "*"
	}
	out := field{name: f.AsName.O, term: x.term(f.Expr)}
	if c, ok := unparen(f.Expr).(*ast.ColumnNameExpr); ok {
		out.name = cmp.Or(out.name, c.Name.Name.O)
	} else {
		out.term = shown(out.term)
	}
	out.rounded = out.digits > out.scale
	x.result = append(x.result, out)
	return out.sql + textutil.When(f.AsName.O != "", " AS "+columnName(f.AsName.O))
}

// sortKey translates an item of GROUP BY or ORDER BY, which has to be written as in the select list.
func (x *translator) sortKey(how comparison, e ast.ExprNode) string {
	if p, ok := e.(*ast.PositionExpr); ok && p.N >= 1 && p.N <= len(x.result) {
		x.compare(how, x.result[p.N-1].term)
		return strconv.Itoa(p.N)
	}
	t := x.compare(how, x.term(e))[0]
	if _, named := unparen(e).(*ast.ColumnNameExpr); named {
		return t.sql
	}
	return shown(t).sql
}

func (x *translator) source(node ast.ResultSetNode) string {
	switch n := node.(type) {
	case *ast.Join:
		return x.join(n)
	case *ast.TableSource:
		if table, ok := n.Source.(*ast.TableName); ok && len(table.PartitionNames) == 0 {
			alias := cmp.Or(n.AsName.O, table.Name.O)
			x.enter(alias, x.schema.fields(mysqllex.Name{Database: cmp.Or(table.Schema.O, x.database), Table: table.Name.O}))
			return x.schema.reference(x.database, table) + " AS " + identifier(alias)
		} else if !ok && len(n.ColumnNames) == 0 {
			sql, fields := x.query(n.Source)
			x.enter(n.AsName.O, fields)
			return textutil.When(n.Lateral, "LATERAL ") + "(" + sql + ") AS " + identifier(n.AsName.O)
		}
	}
	return x.refuseNode(node)
}

func (x *translator) join(j *ast.Join) string {
	if j.Right == nil {
		return x.source(j.Left)
	}
	sql := x.source(j.Left) + textutil.When(j.NaturalJoin, " NATURAL") + textutil.When(j.Tp == ast.LeftJoin, " LEFT") + textutil.When(j.Tp == ast.RightJoin, " RIGHT") +
		" JOIN " + x.source(j.Right)
	switch {
	case j.On != nil:
		sql += " ON " + x.condition(j.On.Expr)
	case len(j.Using) > 0:
		sql += " USING (" + textutil.Join(j.Using, ", ", func(c *ast.ColumnName) string { return columnName(c.Name.O) }) + ")"
	case !j.NaturalJoin:
		sql += " ON true"
	}
	return "(" + sql + ")"
}

func (x *translator) orderBy(order *ast.OrderByClause) string {
	if order == nil {
		return ""
	}
	return " ORDER BY " + textutil.Join(order.Items, ", ", func(item *ast.ByItem) string {
		return x.sortKey(ordering, item.Expr) + cmp.Or(textutil.When(item.Desc, " DESC NULLS LAST"), " NULLS FIRST")
	})
}

func (x *translator) limit(l *ast.Limit) string {
	if l == nil {
		return ""
	} else if l.Offset == nil {
		return " LIMIT " + x.value(l.Count)
	}
	return " LIMIT " + x.value(l.Count) + " OFFSET " + x.value(l.Offset)
}
