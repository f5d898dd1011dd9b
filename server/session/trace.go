package session

import (
	"strings"

	"datapunk/ext"
	"datapunk/server/monitor/tracer"
	"datapunk/sql/parser"
)

func (s *Session) tracingEnabled() bool { return s.current().trace.Enabled != nil }

// traceSimple starts the trace of a statement of a simple query. The first includes the parsing of the whole text. st is nil if that
// failed. shared is the traceparent for statements without their own.
func (s *Session) traceSimple(st *parser.Statement, first bool, shared ext.Traceparent) {
	if !s.tracingEnabled() {
		s.endTrace(nil)
		return
	}
	s.log.trace.Simple(&s.envs.tracer, st, first, shared)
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
	if s.tracingEnabled() {
		s.log.trace.Extended(&s.envs.tracer, sql, executed)
	} else {
		s.endTrace(nil)
	}
}

// tracePrepared is traceExtended for Bind and Execute.
func (s *Session) tracePrepared(p *Prepared) {
	if (s.log.trace.Trace != nil || s.tracingEnabled()) && p.statement != nil {
		s.traceExtended(p.sql, p.executed)
		s.log.trace.Describe(p.statement.Text, p.statement.Node)
	}
}

// endTrace exports the open trace, if any, and returns err, which is the statement's.
func (s *Session) endTrace(err error) error {
	s.log.trace.End(&s.envs.tracer, err)
	return err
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

// setText gives a shared statement the text of its latest Parse message.
func (p *Prepared) setText(sql string) {
	if p.executed = false; p.sql != sql {
		start, end := tracer.Comment(sql)
		p.sql, p.statement.Text = sql, strings.Replace(p.statement.Text, p.sql[start:end], sql[start:end], 1)
	}
}
