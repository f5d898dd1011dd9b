package tracer

import (
	"cmp"
	"context"
	"math/rand/v2"
	"strings"

	pg "github.com/pganalyze/pg_query_go/v6"

	"datapunk/catalog/desc"
	"datapunk/ext"
	"datapunk/internal/knob"
	"datapunk/server/stats"
	"datapunk/sql/parser"
	"datapunk/sql/stmt"
	"datapunk/types/datetime"
)

// Session is what this package needs of a session.
type Session interface {
	PID() int32
	User() *desc.Role
	Database() *desc.Database
	Setting(name string) string
	Now() datetime.Timestamp
	StatementTime() datetime.Timestamp
	Backend() *stats.Backend
	Host() ext.Host
	NodeContext() context.Context
	TraceHook() Hook
	// Sampler returns a generator that setseed does not affect.
	Sampler() *rand.Rand
	// DetachProfiles ends the spans of the executions that outlive the statement.
	DetachProfiles()
}

// A statement's trace starts with its first message. It stays open until an error, Sync or the next statement, so that it includes
// an implicit commit.

// Hook is the hook that a session's settings enable. Enabled is nil if there is none.
type Hook struct {
	*ext.TraceHook
	Enabled *ext.TraceOptions
}

// State is the trace of a session's current statement.
type State struct {
	*Trace    // nil unless the statement is sampled
	hook      Hook
	statement *Statement
	pending   string // the text of a statement between Parse or Bind and Execute, sampled or not
}

// WantedHook returns the hook that the settings enable.
func WantedHook(s knob.Source) Hook {
	for _, e := range ext.All() {
		if e.Traces != nil {
			if options := e.Traces.Options(s.Setting); options != nil {
				return Hook{e.Traces, options}
			}
		}
	}
	return Hook{}
}

// beginTrace ends the previous statement's trace, and starts one if this statement is sampled.
func (t *State) beginTrace(s Session, parent ext.Traceparent, start datetime.Timestamp) {
	t.End(s, nil)
	hook := s.TraceHook()
	if parent = cmp.Or(parent, hook.Enabled.Parent); !Sampled(hook.Enabled, parent, s.Sampler()) {
		return
	}
	*t = State{Trace: New(parent, start, s.Now, s.Sampler(), &s.Backend().Waits), hook: hook,
		statement: &Statement{End: start, Database: s.Database().Name, User: s.User().Name, Application: knob.ApplicationName.In(s),
			PID: s.PID(), Client: s.Backend().Status().Client}}
}

// Describe names the traced statement. Only queries may keep their literals: other statements can contain passwords.
func (t *State) Describe(sql string, node *pg.Node) {
	if t.Trace != nil {
		t.statement.Text, t.statement.Operation = sql, stmt.LogTag(node)
		t.statement.Literals = t.hook.Enabled.Literals && parser.IsQuery(node)
	}
}

// Simple starts the trace of a statement of a simple query.
func (t *State) Simple(s Session, st *parser.Statement, first bool, shared ext.Traceparent) {
	if st != nil {
		shared = cmp.Or(ParentOf(st.Text), shared)
	}
	if now := s.Now(); first {
		t.beginTrace(s, shared, s.StatementTime())
		t.Add("parse", s.StatementTime(), now)
	} else {
		t.beginTrace(s, shared, now)
	}
	if st != nil {
		t.Describe(st.Text, st.Node)
	}
}

// Extended starts or continues the trace of a statement of the extended protocol.
func (t *State) Extended(s Session, sql string, executed bool) {
	switch {
	case t.pending == sql:
	case executed && s.TraceHook().Enabled.Parent.Valid():
		t.beginTrace(s, ext.Traceparent{}, s.StatementTime())
	default:
		t.beginTrace(s, ParentOf(sql), s.StatementTime())
	}
	t.pending = sql
}

// Result records that the statement has run.
func (t *State) Result(s Session, tag string) {
	if t.pending = ""; t.Trace != nil {
		t.statement.Tag, t.statement.End = tag, s.Now()
	}
}

// End exports the open trace, if any. err is the statement's.
func (t *State) End(s Session, err error) {
	if t.Trace != nil {
		t.exportTrace(s, err)
	}
	t.pending = ""
}

func (t *State) exportTrace(s Session, err error) {
	if err != nil {
		t.statement.End = s.Now()
	} else if t.pending != "" {
		t.statement.Operation = "PREPARE"
	}
	s.DetachProfiles()
	t.hook.Export(s.NodeContext(), s.Host(), t.Finish(t.statement, err))
	*t = State{}
}

// MaskComment blanks out the comment with a traceparent, so that texts which differ only there share a prepared statement.
// Offsets stay the same.
func MaskComment(sql string) string {
	start, end := Comment(sql)
	if end == 0 {
		return sql
	}
	return sql[:start] + strings.Repeat("\x00", end-start) + sql[end:]
}
