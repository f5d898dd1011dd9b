package session

import (
	"cmp"
	"strings"

	pg "github.com/pganalyze/pg_query_go/v6"

	"datapunk/ext"
	"datapunk/server/tracer"
	"datapunk/sql/parser"
	"datapunk/sql/stmt"
	"datapunk/types/datetime"
)

// A statement's trace starts with its first message. It stays open until an error, Sync or the next statement, so that it includes
// an implicit commit.

// traceHook is the hook that a session's settings enable. options is nil if there is none.
type traceHook struct {
	*ext.TraceHook
	options *ext.TraceOptions
}

// traceState is the trace of a session's current statement.
type traceState struct {
	*tracer.Trace // nil unless the statement is sampled
	hook          traceHook
	statement     *tracer.Statement
	pending       string // the text of a statement between Parse or Bind and Execute, sampled or not
}

func (s *Session) wantedTraceHook() traceHook {
	for _, e := range ext.All() {
		if e.Traces != nil && s.engine.Host != nil && (s.kind == clientBackend || s.kind == backgroundWorker) {
			if options := e.Traces.Options(s.Setting); options != nil {
				return traceHook{e.Traces, options}
			}
		}
	}
	return traceHook{}
}

func (s *Session) tracingEnabled() bool { return s.current().trace.options != nil }

// beginTrace ends the previous statement's trace, and starts one if this statement is sampled.
func (s *Session) beginTrace(parent ext.Traceparent, start datetime.Timestamp) {
	s.endTrace(nil)
	hook := s.current().trace
	if parent = cmp.Or(parent, hook.options.Parent); !tracer.Sampled(hook.options, parent, s.log.sampler) {
		return
	}
	s.log.trace = traceState{Trace: tracer.New(parent, start, s.engine.Now, s.log.sampler, s.Waits()), hook: hook,
		statement: &tracer.Statement{End: start, Database: s.database.Name, User: s.user.Name, Application: s.current().application,
			PID: s.pid, Client: s.backend.Status().Client}}
}

// describe names the traced statement. Only queries may keep their literals: other statements can contain passwords.
func (t *traceState) describe(sql string, node *pg.Node) {
	if t.Trace != nil {
		t.statement.Text, t.statement.Operation = sql, stmt.LogTag(node)
		t.statement.Literals = t.hook.options.Literals && parser.IsQuery(node)
	}
}

// traceSimple starts the trace of a statement of a simple query. The first includes the parsing of the whole text. st is nil if that
// failed. shared is the traceparent for statements without their own.
func (s *Session) traceSimple(st *parser.Statement, first bool, shared ext.Traceparent) {
	if !s.tracingEnabled() {
		s.endTrace(nil)
		return
	}
	if st != nil {
		shared = cmp.Or(tracer.ParentOf(st.Text), shared)
	}
	if now := s.engine.Now(); first {
		s.beginTrace(shared, s.stmtTime)
		s.log.trace.Add("parse", s.stmtTime, now)
	} else {
		s.beginTrace(shared, now)
	}
	if st != nil {
		s.log.trace.describe(st.Text, st.Node)
	}
}

// commentedParent returns the traceparent in a comment, if tracing is enabled.
func (s *Session) commentedParent(sql string) ext.Traceparent {
	if !s.tracingEnabled() {
		return ext.Traceparent{}
	}
	return tracer.ParentOf(sql)
}

// traceExtended starts or continues the trace of a statement of the extended protocol. The comment of a statement that has been
// executed before is stale, so the setting overrides it.
func (s *Session) traceExtended(sql string, executed bool) {
	switch {
	case !s.tracingEnabled():
		s.endTrace(nil)
		return
	case s.log.trace.pending == sql:
	case executed && s.current().trace.options.Parent.Valid():
		s.beginTrace(ext.Traceparent{}, s.stmtTime)
	default:
		s.beginTrace(tracer.ParentOf(sql), s.stmtTime)
	}
	s.log.trace.pending = sql
}

// tracePrepared is traceExtended for Bind and Execute.
func (s *Session) tracePrepared(p *Prepared) {
	if (s.log.trace.Trace != nil || s.tracingEnabled()) && p.statement != nil {
		s.traceExtended(p.sql, p.executed)
		s.log.trace.describe(p.statement.Text, p.statement.Node)
	}
}

// traceResult records that the statement has run.
func (s *Session) traceResult(tag string) {
	t := &s.log.trace
	if t.pending = ""; t.Trace != nil {
		t.statement.Tag, t.statement.End = tag, s.engine.Now()
	}
}

// endTrace exports the open trace, if any, and returns err, which is the statement's.
func (s *Session) endTrace(err error) error {
	if s.log.trace.Trace != nil {
		s.exportTrace(err)
	}
	s.log.trace.pending = ""
	return err
}

func (s *Session) exportTrace(err error) {
	t := &s.log.trace
	if err != nil {
		t.statement.End = s.engine.Now()
	} else if t.pending != "" {
		t.statement.Operation = "PREPARE"
	}
	for _, x := range s.active {
		x.profile.detach()
	}
	t.hook.Export(s.engine.Context, s.engine.Host, t.Finish(t.statement, err))
	*t = traceState{}
}

// startSpan starts a span of the current statement, or returns nil.
func (s *Session) startSpan(name string) *tracer.Span {
	switch t := s.log.trace.Trace; {
	case t == nil:
		return nil
	case s.calls.Inside() || s.calls.Depth() > 0:
		return t.StartRepeated(name)
	default:
		return t.Start(name)
	}
}

// maskTraceComment blanks out the comment with a traceparent, so that texts which differ only there share a prepared statement.
// Offsets stay the same.
func maskTraceComment(sql string) string {
	start, end := tracer.Comment(sql)
	if end == 0 {
		return sql
	}
	return sql[:start] + strings.Repeat("\x00", end-start) + sql[end:]
}

// setText gives a shared statement the text of its latest Parse message.
func (p *Prepared) setText(sql string) {
	if p.executed = false; p.sql != sql {
		start, end := tracer.Comment(sql)
		p.sql, p.statement.Text = sql, strings.Replace(p.statement.Text, p.sql[start:end], sql[start:end], 1)
	}
}
