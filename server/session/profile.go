package session

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"datapunk/executor/op"
	"datapunk/ext"
	"datapunk/internal/compat"
	"datapunk/internal/pgerr"
	"datapunk/planner/explain"
	"datapunk/planner/plan"
	"datapunk/server/explaincmd"
	"datapunk/server/tracer"
	"datapunk/types/datetime"
)

// profile measures one execution for auto_explain, the statement's trace and the plan's observers.
type profile struct {
	sql      string
	auto     *explaincmd.Auto // nil: the plan is not logged
	span     *tracer.Span
	measures explaincmd.Instrumentation // Now is nil unless the operators are instrumented
	sampled  bool                       // by auto_explain.sample_rate; nested queries inherit it
	elapsed  datetime.Timestamp

	ran, running, failed, cancelled bool
}

// autoExplain returns the settings of auto_explain if it is loaded and enabled, or nil.
func (s *Session) autoExplain() *explaincmd.Auto {
	if ext.Find(explaincmd.AutoExplain) == nil || s.kind != clientBackend {
		return nil
	}
	auto := explaincmd.ReadAuto(s.Setting)
	if auto == nil || !s.libraryLoaded(explaincmd.AutoExplain) {
		return nil
	}
	if _, set := s.vars.Lookup("auto_explain.log_parameter_max_length"); !set && !compat.AutoExplainParameters.In(s.format.Level) {
		auto.ParameterLength = 0
	}
	return auto
}

// newProfile returns the profile for an execution that is about to be built, or nil if nothing observes it.
func (s *Session) newProfile(sql string, of *plan.Plan) *profile {
	auto := s.current().autoExplain
	if auto == nil && s.log.trace.Trace == nil && of.Observers == nil {
		return nil
	}
	p := &profile{sql: sql}
	if auto != nil {
		outer := slices.IndexFunc(s.active, func(x *execution) bool { return x.profile != nil && x.profile.running })
		if outer >= 0 {
			p.sampled = s.active[outer].profile.sampled
		} else {
			p.sampled = s.luck(auto.SampleRate)
		}
		// s.newest marks the server's own queries, such as checks of foreign keys.
		if nested := outer >= 0 || s.calls.Triggers() > 0 || s.newest; p.sampled && (auto.Nested || !nested) {
			p.auto = auto
		}
	}
	traced := s.log.trace.Trace != nil && !(s.calls.Inside() && s.log.trace.Full())
	if traced || p.auto != nil && auto.Analyze {
		p.measures.Now, p.measures.Timing = s.engine.Now, traced || auto.Timing
	} else if slices.ContainsFunc(of.Observers, plan.Observer.CountsRows) {
		p.measures.Now = s.engine.Now
	}
	return p
}

func (p *profile) instrumented() bool { return p != nil && p.measures.Now != nil }

// wrap adds the profile's instrumentation around inner, which may be nil.
func (p *profile) wrap(inner wrapping) wrapping {
	switch {
	case !p.instrumented():
		return inner
	case inner == nil:
		return p.measures.Wrap
	}
	return func(n plan.Node, o op.Operator) op.Operator { return p.measures.Wrap(n, inner(n, o)) }
}

// resume starts the clock, and returns the function that stops it.
func (p *profile) resume(s *Session) (pause func(error)) {
	if p.span == nil {
		if p.span = s.startSpan("execute"); s.calls.Inside() {
			p.span.SetQuery(p.sql, !s.current().conforming)
		}
	}
	start := s.engine.Now()
	p.ran, p.running = true, true
	p.span.Enter()
	return func(err error) {
		p.span.Leave()
		p.cancelled = err != nil && (errors.Is(err, context.Canceled) || errors.Is(err, context.DeadlineExceeded) || pgerr.Is(err, pgerr.QueryCanceled))
		p.running, p.failed, p.elapsed = false, p.failed || err != nil, p.elapsed+s.engine.Now()-start
	}
}

// detach ends the span of an execution that outlives its statement. Its operators cannot be read while workers may be running.
func (p *profile) detach() {
	if p != nil {
		p.span.End()
		p.span = nil
	}
}

// endProfile closes the operators of a profiled execution and reports it.
func (x *execution) endProfile() {
	p, s := x.profile, x.session
	if x.profile = nil; p == nil || !p.ran {
		return
	}
	cached := x.result.access.Hit()
	x.shut()
	actual := p.measures.Actual()
	if x.plan.Observers != nil && !cached {
		x.notifyObservers(p, actual)
	}
	if p.span != nil {
		p.span.End()
		p.span.AddOperators(explain.Tree(x.plan, s.inspect().Names(x.catalog), explain.Options{Analyze: true}, actual), p.measures.Periods(actual))
	}
	if took := time.Duration(p.elapsed) * time.Microsecond; p.auto != nil && took >= p.auto.MinDuration && !p.failed && !s.failed {
		x.logPlan(p, took, actual)
	}
}

// logPlan sends the message of auto_explain.
func (x *execution) logPlan(p *profile, took time.Duration, actual map[plan.Node]*explain.Actual) {
	s, auto := x.session, p.auto
	if !auto.Analyze {
		actual = nil
	}
	var settings [][2]string
	if auto.Settings {
		settings = s.vars.ForExplain()
	}
	sql, parameters := cmp.Or(p.sql, s.log.sql), ""
	if s.log.phase == byWord && !s.calls.Inside() { // the plan is shared between texts, and its parameters are this one's literals
		sql = s.log.sql
	} else if x.of == nil || x.of.variables == nil {
		parameters = s.parametersText(x.env.Params, auto.ParameterLength)
	}
	tree := explain.Tree(x.plan, s.inspect().Names(x.catalog), auto.Options.Options, actual)
	s.log.hideStatement = true
	_ = s.tell(pgerr.New(pgerr.SuccessfulCompletion, auto.Message(took, sql, parameters, tree, settings)), auto.Level) // never an error
	s.log.hideStatement = false
}

// HidesStatement reports whether the message that is being logged contains its statement already.
func (s *Session) HidesStatement() bool { return s.log.hideStatement }
