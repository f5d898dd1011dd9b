package tracer

import (
	"cmp"
	"math/rand/v2"
	"strings"

	pg "github.com/pganalyze/pg_query_go/v6"

	"datapunk/ext"
	"datapunk/internal/setting"
	"datapunk/server/monitor/stats"
	"datapunk/sql/parser"
	"datapunk/sql/stmt"
	"datapunk/sql/stmtenv"
	"datapunk/types/datetime"
)

// Env extends the statement environment with this package's other dependencies on the session.
type Env struct {
	*stmtenv.Env
	Backend *stats.Backend
	Host    ext.Host
	// Sampler is a generator that setseed does not affect.
	Sampler *rand.Rand

	TraceHook func() Hook
	// DetachProfiles ends the spans of the executions that outlive the statement.
	DetachProfiles func()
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
func WantedHook(s setting.Source) Hook {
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
func (t *State) beginTrace(env *Env, parent ext.Traceparent, start datetime.Timestamp) {
	t.End(env, nil)
	hook := env.TraceHook()
	if parent = cmp.Or(parent, hook.Enabled.Parent); !Sampled(hook.Enabled, parent, env.Sampler) {
		return
	}
	*t = State{Trace: New(parent, start, env.Now, env.Sampler, &env.Backend.Waits), hook: hook,
		statement: &Statement{End: start, Database: env.Database.Name, User: env.User.Name, Application: setting.ApplicationName.In(env),
			PID: env.PID, Client: env.Backend.Status().Client}}
}

// Describe names the traced statement. Only queries may keep their literals: other statements can contain passwords.
func (t *State) Describe(sql string, node *pg.Node) {
	if t.Trace != nil {
		t.statement.Text, t.statement.Operation = sql, stmt.LogTag(node)
		t.statement.Literals = t.hook.Enabled.Literals && parser.IsQuery(node)
	}
}

// Simple starts the trace of a statement of a simple query.
func (t *State) Simple(env *Env, st *parser.Statement, first bool, shared ext.Traceparent) {
	if st != nil {
		shared = cmp.Or(ParentOf(st.Text), shared)
	}
	if now := env.Now(); first {
		t.beginTrace(env, shared, env.StatementTime)
		t.Add("parse", env.StatementTime, now)
	} else {
		t.beginTrace(env, shared, now)
	}
	if st != nil {
		t.Describe(st.Text, st.Node)
	}
}

// Extended starts or continues the trace of a statement of the extended protocol.
func (t *State) Extended(env *Env, sql string, executed bool) {
	switch {
	case t.pending == sql:
	case executed && env.TraceHook().Enabled.Parent.Valid():
		t.beginTrace(env, ext.Traceparent{}, env.StatementTime)
	default:
		t.beginTrace(env, ParentOf(sql), env.StatementTime)
	}
	t.pending = sql
}

// Result records that the statement has run.
func (t *State) Result(env *Env, tag string) {
	if t.pending = ""; t.Trace != nil {
		t.statement.Tag, t.statement.End = tag, env.Now()
	}
}

// End exports the open trace, if any. err is the statement's.
func (t *State) End(env *Env, err error) {
	if t.Trace != nil {
		t.exportTrace(env, err)
	}
	t.pending = ""
}

func (t *State) exportTrace(env *Env, err error) {
	if err != nil {
		t.statement.End = env.Now()
	} else if t.pending != "" {
		t.statement.Operation = "PREPARE"
	}
	env.DetachProfiles()
	t.hook.Export(env.NodeContext, env.Host, t.Finish(t.statement, err))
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
