package mysqlschema

import (
	"cmp"
	"slices"
	"strings"

	"github.com/pingcap/tidb/pkg/parser/ast"

	"datapunk/ingest/mysqllex"
)

// CreateView records a CREATE VIEW. It replaces an earlier one, with which a dump reserves the name.
func (s *Schema) CreateView(database string, statement mysqllex.Tokens) {
	_, rest := statement.Object()
	name, _ := rest.Name(database)
	s.relation(name)
	s.views[name] = statement
}

func (s *Schema) translateViews() (steps []Step) {
	for name, statement := range s.views {
		object, check := "view "+name.Table, ""
		_, rest := statement.Object()
		if i := rest.Find("CHECK"); i > 2 {
			check = " WITH " + when(rest.Is(i-1, "LOCAL"), "LOCAL ") + "CHECK OPTION"
			rest = rest[:i-2+rest[i-2:].Find("WITH")]
		}
		node, _ := s.parse("CREATE VIEW " + rest.String())
		view, ok := node.(*ast.CreateViewStmt)
		if !ok {
			s.report.Omitted(object, unknownSyntax)
			continue
		}
		x := &translator{schema: s, database: name.Database}
		columns := join(view.Cols, ", ", func(c ast.CIStr) string { return columnName(c.O) })
		sql := "CREATE VIEW " + s.relation(name) + when(columns != "", " ("+columns+")") +
			when(statement.Is(statement.Find("SECURITY")+1, "INVOKER"), " WITH (security_invoker)") + " AS " + x.query(view.Select) + check
		if x.finish(object) {
			steps = append(steps, Step{Views, object, sql})
		}
	}
	slices.SortFunc(steps, func(a, b Step) int { return strings.Compare(a.Object, b.Object) })
	return steps
}

func (x *translator) query(node ast.Node) string {
	switch q := node.(type) {
	case *ast.SelectStmt:
		if q.With == nil && q.Kind == ast.SelectStmtKindSelect && (q.GroupBy == nil || !q.GroupBy.Rollup) {
			return x.selection(q) + x.orderBy(q.OrderBy) + x.limit(q.Limit)
		}
	case *ast.SetOprStmt:
		if q.With == nil {
			return x.query(q.SelectList) + x.orderBy(q.OrderBy) + x.limit(q.Limit)
		}
	case *ast.SetOprSelectList:
		if q.With == nil {
			return join(q.Selects, " ", x.operand) + x.orderBy(q.OrderBy) + x.limit(q.Limit)
		}
	}
	return x.refuse("WITH, ROLLUP or VALUES")
}

func (x *translator) operand(node ast.Node) string {
	var operator *ast.SetOprType
	switch q := node.(type) {
	case *ast.SelectStmt:
		operator = q.AfterSetOperator
	case *ast.SetOprSelectList:
		operator = q.AfterSetOperator
	}
	if operator == nil {
		return "(" + x.query(node) + ")"
	}
	return operator.String() + " (" + x.query(node) + ")"
}

func (x *translator) selection(q *ast.SelectStmt) (sql string) {
	if q.From != nil {
		sql = " FROM " + x.source(q.From.TableRefs)
	}
	if q.Where != nil {
		sql += " WHERE " + x.condition(q.Where)
	}
	if q.GroupBy != nil {
		sql += " GROUP BY " + join(q.GroupBy.Items, ", ", func(item *ast.ByItem) string { return x.compared(item.Expr) })
	}
	if q.Having != nil {
		sql += " HAVING " + x.condition(q.Having.Expr)
	}
	value := x.value
	if q.Distinct {
		value = x.compared
	}
	return "SELECT " + when(q.Distinct, "DISTINCT ") + join(q.Fields.Fields, ", ", func(f *ast.SelectField) string {
		if f.WildCard != nil {
			return when(f.WildCard.Table.O != "", identifier(f.WildCard.Table.O)+".") + "*"
		}
		return value(f.Expr) + when(f.AsName.O != "", " AS "+columnName(f.AsName.O))
	}) + sql
}

func (x *translator) source(node ast.ResultSetNode) string {
	switch n := node.(type) {
	case *ast.Join:
		return x.join(n)
	case *ast.TableSource:
		if table, ok := n.Source.(*ast.TableName); ok && len(table.PartitionNames) == 0 {
			if t := x.schema.Table(mysqllex.Name{Database: cmp.Or(table.Schema.O, x.database), Table: table.Name.O}); t != nil {
				x.tables = append(x.tables, t)
			}
			return x.schema.reference(x.database, table) + " AS " + identifier(cmp.Or(n.AsName.O, table.Name.O))
		} else if !ok && len(n.ColumnNames) == 0 {
			return when(n.Lateral, "LATERAL ") + "(" + x.query(n.Source) + ") AS " + identifier(n.AsName.O)
		}
	}
	return x.refuseNode(node)
}

func (x *translator) join(j *ast.Join) string {
	if j.Right == nil {
		return x.source(j.Left)
	}
	sql := x.source(j.Left) + when(j.NaturalJoin, " NATURAL") + when(j.Tp == ast.LeftJoin, " LEFT") + when(j.Tp == ast.RightJoin, " RIGHT") +
		" JOIN " + x.source(j.Right)
	switch {
	case j.On != nil:
		sql += " ON " + x.condition(j.On.Expr)
	case len(j.Using) > 0:
		sql += " USING (" + join(j.Using, ", ", func(c *ast.ColumnName) string { return columnName(c.Name.O) }) + ")"
	case !j.NaturalJoin:
		sql += " ON true"
	}
	return "(" + sql + ")"
}

func (x *translator) orderBy(order *ast.OrderByClause) string {
	if order == nil {
		return ""
	}
	return " ORDER BY " + join(order.Items, ", ", func(item *ast.ByItem) string {
		return x.compared(item.Expr) + cmp.Or(when(item.Desc, " DESC NULLS LAST"), " NULLS FIRST")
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
