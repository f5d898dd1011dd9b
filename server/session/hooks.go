package session

import (
	"cmp"
	"time"

	pg "github.com/pganalyze/pg_query_go/v6"

	"datapunk/ext"
	"datapunk/internal/meter"
	"datapunk/server/extension/hooks"
	"datapunk/server/session/result"
	"datapunk/sql/parser"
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
	user, began, before := s.env.User.OID, s.engine.Now(), s.meter().Read()
	tag, err := s.admitted(node, run)
	if s.flushNotices(); err == nil {
		err = s.checks.EndStatement() // AFTER triggers are part of the statement
	}
	if err != nil {
		return tag, err
	}
	if n := node.GetPrepareStmt(); n != nil {
		s.statements[n.Name].statement.Text = sql // for its executions
	} else {
		work := s.meter().Since(before)
		s.report(hooks, ext.Statement{Kind: kind, Text: sql, User: user, Rows: result.Count(tag), Duration: s.since(began),
			Planning: time.Duration(work[meter.PlanNanoseconds]), Usage: work.Usage()})
	}
	return tag, nil
}

// observeNested reports a query that a routine has run to its end.
func (x *execution) observeNested(p *Prepared) {
	s, rows := x.session, x.rows
	if hooks := s.current().hooks; x.metered != nil && p.statement != nil {
		if writes(x.plan.Command) {
			rows = x.env.Changed
		}
		s.report(hooks, ext.Statement{Kind: ext.NestedQueries, Text: cmp.Or(p.statement.Text, p.sql), User: s.env.User.OID, Rows: rows,
			Duration: x.planning + s.since(x.began), Planning: x.planning, Usage: s.meter().Since(*x.metered).Usage()})
	}
}

// timePlanning calls retryUntilStable, and measures the time for the hooks.
func (s *Session) timePlanning(prepare func() (*execution, error)) (*execution, error) {
	if s.current().hooks.Kinds == 0 {
		return retryUntilStable(prepare)
	}
	start := s.engine.Now()
	x, err := retryUntilStable(prepare)
	if err == nil {
		if x.planning = max(s.since(start), 1); !s.calls.Inside() && !s.newest {
			s.meter().Add(meter.PlanNanoseconds, int64(x.planning))
		}
	}
	return x, err
}

func (s *Session) since(start datetime.Timestamp) time.Duration {
	return time.Duration(max(s.engine.Now()-start, 0)) * time.Microsecond
}

func (s *Session) report(h hooks.Set, st ext.Statement) {
	st.Database, st.DatabaseName = s.env.Database.OID, s.env.Database.Name
	h.Report(s.engine.Host, st)
}
