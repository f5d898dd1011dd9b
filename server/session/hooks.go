package session

import (
	"cmp"
	"time"

	pg "github.com/pganalyze/pg_query_go/v6"

	"datapunk/ext"
	"datapunk/server/hooks"
	"datapunk/server/result"
	"datapunk/sql/parser"
	"datapunk/types"
	"datapunk/types/datetime"
)

// observed runs a client's statement and reports it to the hooks. node is nil for a query that was not parsed.
func (s *Session) observed(sql string, node *pg.Node, run func() (string, error)) (string, error) {
	if a := s.auditor(); a != nil {
		defer s.auditStatement(a, sql, node == nil)()
	}
	if s.current().hooks.Kinds == 0 || node.GetDeallocateStmt() != nil {
		return s.admitted(node, run)
	}
	hooks, kind := s.current().hooks, ext.Queries
	if n := node.GetExecuteStmt(); n != nil {
		if p := s.statements[n.Name]; p != nil && p.statement != nil {
			sql = cmp.Or(p.statement.Text, p.sql)
		}
	} else if node != nil && node.GetSelectStmt() == nil && !parser.IsQuery(node) {
		kind = ext.Utilities
	}
	user, began := s.user.OID, s.engine.Now()
	tag, err := s.admitted(node, run)
	if err != nil {
		return tag, err
	}
	if n := node.GetPrepareStmt(); n != nil {
		s.statements[n.Name].statement.Text = sql // for its executions
	} else {
		s.report(hooks, kind, sql, user, began, result.Count(tag))
	}
	return tag, nil
}

// observeNested reports a query that a routine has run to its end.
func (x *execution) observeNested(p *Prepared) {
	s, rows := x.session, x.rows
	if hooks := s.current().hooks; hooks.Kinds&ext.NestedQueries != 0 && p.statement != nil {
		if writes(x.plan.Command) {
			rows = x.env.Changed
		}
		s.report(hooks, ext.NestedQueries, cmp.Or(p.statement.Text, p.sql), s.user.OID, x.began, rows)
	}
}

func (s *Session) report(h hooks.Set, kind ext.StatementKinds, sql string, user types.OID, began datetime.Timestamp, rows int64) {
	took := time.Duration(max(s.engine.Now()-began, 0)) * time.Microsecond
	h.Report(s.engine.Host, ext.Statement{DatabaseName: s.database.Name, Kind: kind, Text: sql, User: user, Database: s.database.OID, Duration: took, Rows: rows})
}
