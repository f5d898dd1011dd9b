package sqlcheck

import (
	"cmp"
	"slices"

	pg "github.com/pganalyze/pg_query_go/v6"

	"datapunk/ext"
	"datapunk/ext/engine"
	"datapunk/internal/pgerr"
	"datapunk/sql/logical"
	"datapunk/sql/parser"
	"datapunk/sql/stmt"
)

// errNoWhere returns the error of pg-safeupdate.
func errNoWhere(command string) *pgerr.Error {
	return pgerr.Newf(pgerr.CardinalityViolation, "%s requires a WHERE clause", command)
}

// queryOf returns the query that a statement is or contains, or nil.
func queryOf(node *pg.Node) *pg.Node {
	if node = stmt.SelectInto(node); parser.IsQuery(node) {
		return node
	}
	return cmp.Or(stmt.InnerQuery(node), node.GetPrepareStmt().GetQuery(), node.GetCopyStmt().GetQuery(), node.GetViewStmt().GetQuery())
}

// executes reports false for EXPLAIN without ANALYZE.
func executes(node *pg.Node) bool {
	explain := node.GetExplainStmt()
	return explain == nil || slices.ContainsFunc(explain.Options, func(option *pg.Node) bool {
		d := option.GetDefElem()
		value := d.Arg.GetString_().GetSval()
		return d.Defname == "analyze" && value != "false" && value != "off" && (d.Arg.GetInteger() == nil || d.Arg.GetInteger().Ival != 0)
	})
}

// unfilteredStatement returns UPDATE or DELETE if a query or one of its WITH queries is that without WHERE, and otherwise "".
func unfilteredStatement(node *pg.Node) (command string) {
	update, remove := node.GetUpdateStmt(), node.GetDeleteStmt()
	switch {
	case update != nil && update.WhereClause == nil:
		return "UPDATE"
	case remove != nil && remove.WhereClause == nil:
		return "DELETE"
	}
	with := cmp.Or(update.GetWithClause(), remove.GetWithClause(), node.GetSelectStmt().GetWithClause(),
		node.GetInsertStmt().GetWithClause(), node.GetMergeStmt().GetWithClause())
	for _, cte := range with.GetCtes() {
		command = cmp.Or(command, unfilteredStatement(cte.GetCommonTableExpr().GetCtequery()))
	}
	return command
}

// unfilteredQuery is unfilteredStatement for a bound query. Views and rules add conditions to that, so with those the text decides.
func unfilteredQuery(s ext.Session, p ext.Planning) string {
	queries, changes := []*logical.Query{p.Query}, false
	for _, cte := range p.Query.CTEs {
		queries = append(queries, cte.Query)
	}
	for _, q := range queries {
		switch {
		case q.Command == logical.Update && q.Where == nil:
			return "UPDATE"
		case q.Command == logical.Delete && q.Where == nil:
			return "DELETE"
		}
		changes = changes || q.Change != nil
	}
	if p.Query.RewrittenByRules() || changes && slices.ContainsFunc(p.Query.Uses, func(u logical.Use) bool {
		r := p.Catalog.Relation(u.Relation)
		return r != nil && (r.View != nil || len(r.Rules) > 0)
	}) {
		if list, err := parser.ParseAt(p.Text, p.Catalog.Level()); err == nil && len(list) == 1 {
			return unfilteredStatement(queryOf(list[0].Node))
		}
		if of, ok := s.(engine.Planner); ok && of.Parsed() != nil { // BEGIN ATOMIC keeps no text
			return unfilteredStatement(queryOf(of.Parsed().Node))
		}
	}
	return ""
}
