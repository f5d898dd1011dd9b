package session

import (
	"cmp"
	"strings"
	"time"

	pg "github.com/pganalyze/pg_query_go/v6"

	"datapunk/ext"
	"datapunk/sql/parser"
	"datapunk/types"
	"datapunk/types/datetime"
)

// hooks are the statement and planner hooks that a session's settings turn on.
type hooks struct {
	kinds    ext.StatementKinds // that any of them wants
	list     []hook
	planners []*ext.PlannerHook
	auditor  ext.Auditor
}

type hook struct {
	kinds ext.StatementKinds
	done  func(ext.Host, ext.Statement)
}

func (s *Session) wantedHooks() (h hooks) {
	for _, e := range ext.All() {
		if e.NeedsLoad && !s.libraryLoaded(e.Name) {
			continue
		}
		if e.Planner != nil && s.engine.Host != nil && e.Planner.Wants(s.Setting) {
			h.planners = append(h.planners, e.Planner)
		}
		if e.Audit != nil && s.engine.Host != nil && h.auditor == nil {
			h.auditor = e.Audit(s.Setting)
		}
		if e.Statements == nil || s.engine.Host == nil {
			continue
		}
		if kinds := e.Statements.Wants(s.Setting); kinds != 0 {
			h.kinds, h.list = h.kinds|kinds, append(h.list, hook{kinds, e.Statements.Done})
		}
	}
	return h
}

// observed runs a client's statement and reports it to the hooks. node is nil for a query that was not parsed.
func (s *Session) observed(sql string, node *pg.Node, run func() (string, error)) (string, error) {
	if a := s.auditor(); a != nil {
		defer s.auditStatement(a, sql, node == nil)()
	}
	if s.current().hooks.kinds == 0 || node.GetDeallocateStmt() != nil {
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
		hooks.report(s, kind, sql, user, began, rowsOf(tag))
	}
	return tag, nil
}

// observeNested reports a query that a routine has run to its end.
func (x *execution) observeNested(p *Prepared) {
	s, rows := x.session, x.rows
	if hooks := s.current().hooks; hooks.kinds&ext.NestedQueries != 0 && p.statement != nil {
		if writes(x.plan.Command) {
			rows = x.env.Changed
		}
		hooks.report(s, ext.NestedQueries, cmp.Or(p.statement.Text, p.sql), s.user.OID, x.began, rows)
	}
}

func (h hooks) report(s *Session, kind ext.StatementKinds, sql string, user types.OID, began datetime.Timestamp, rows int64) {
	took := time.Duration(max(s.engine.Now()-began, 0)) * time.Microsecond
	for _, hook := range h.list {
		if hook.kinds&kind != 0 {
			hook.done(s.engine.Host, ext.Statement{DatabaseName: s.database.Name, Kind: kind, Text: sql, User: user, Database: s.database.OID, Duration: took, Rows: rows})
		}
	}
}

// rowsOf returns the row count of a command tag. It is called for every statement.
func rowsOf(tag string) (rows int64) {
	if strings.HasPrefix(tag, "MOVE") {
		return 0
	}
	for i, scale := len(tag)-1, int64(1); i >= 0 && '0' <= tag[i] && tag[i] <= '9'; i, scale = i-1, scale*10 {
		rows += int64(tag[i]-'0') * scale
	}
	return rows
}
