// Package profile measures executions for auto_explain, traces and the observers of plans.
package profile

import (
	"cmp"
	"context"
	"errors"
	"math/rand/v2"
	"slices"
	"time"

	"datapunk/catalog"
	"datapunk/executor/op"
	"datapunk/ext"
	"datapunk/internal/compat"
	"datapunk/internal/meter"
	"datapunk/internal/pgerr"
	"datapunk/internal/setting"
	"datapunk/planner/explain"
	"datapunk/planner/plan"
	"datapunk/server/command/explaincmd"
	"datapunk/server/monitor/tracer"
	"datapunk/server/runtime/call"
	"datapunk/server/session/message"
	"datapunk/server/settings/guc"
	"datapunk/sql/introspect"
	"datapunk/sql/stmtenv"
	"datapunk/types/datetime"
	"datapunk/types/vector"
)

// Env extends the statement environment with this package's other dependencies on the session.
type Env struct {
	*stmtenv.Env
	Calls    *call.Stack
	Settings *guc.Values
	// Sampler is a generator that setseed does not affect.
	Sampler *rand.Rand

	// StartSpan starts a span of the current statement, or returns nil.
	StartSpan func(name string) *tracer.Span
	// NoticeWithStatement sends a notice that contains its statement, so the log does not repeat that.
	NoticeWithStatement func(e *pgerr.Error)
}

// Profile measures one execution for auto_explain, the statement's trace and the plan's observers.
type Profile struct {
	sql      string
	auto     *explaincmd.Auto // nil: the plan is not logged
	span     *tracer.Span
	measures explaincmd.Instrumentation // Now is nil unless the operators are instrumented
	sampled  bool                       // by auto_explain.sample_rate; nested queries inherit it
	elapsed  datetime.Timestamp
	meter    *meter.Meter // nil unless the plan has observers
	workFrom int64        // the meter's reading at the start

	ran, running, failed, cancelled bool
}

// AutoExplain returns the settings of auto_explain if it is loaded and enabled, or nil.
func AutoExplain(env *Env) *explaincmd.Auto {
	if ext.Find(explaincmd.AutoExplain) == nil {
		return nil
	}
	auto := explaincmd.ReadAuto(env.Setting)
	if auto == nil || !env.Loaded(explaincmd.AutoExplain) {
		return nil
	}
	if _, set := env.Settings.Lookup("auto_explain.log_parameter_max_length"); !set && !compat.AutoExplainParameters.In(env.Format().Level) {
		auto.ParameterLength = 0
	}
	return auto
}

// Instrumented reports whether operators are measured. p may be nil.
func (p *Profile) Instrumented() bool { return p != nil && p.measures.Now != nil }

// Wrap adds the profile's instrumentation around inner, which may be nil.
func (p *Profile) Wrap(inner Wrapper) Wrapper {
	switch {
	case !p.Instrumented():
		return inner
	case inner == nil:
		return p.measures.Wrap
	}
	return func(n plan.Node, o op.Operator) op.Operator { return p.measures.Wrap(n, inner(n, o)) }
}

// Resume starts the clock, and returns the function that stops it.
func (p *Profile) Resume(env *Env) (pause func(error)) {
	if p.span == nil {
		if p.span = env.StartSpan("execute"); env.Calls.Inside() {
			p.span.SetQuery(p.sql, !setting.StandardConformingStrings.In(env))
		}
	}
	start := env.Now()
	p.ran, p.running = true, true
	p.span.Enter()
	return func(err error) {
		p.span.Leave()
		p.cancelled = err != nil && (errors.Is(err, context.Canceled) || errors.Is(err, context.DeadlineExceeded) || pgerr.Is(err, pgerr.QueryCanceled))
		p.running, p.failed, p.elapsed = false, p.failed || err != nil, p.elapsed+env.Now()-start
	}
}

// Detach ends the span of an execution that outlives its statement. Its operators cannot be read while workers may be running.
func (p *Profile) Detach() {
	if p != nil {
		p.span.End()
		p.span = nil
	}
}

// Wrapper puts another operator around that of a plan node.
type Wrapper = func(plan.Node, op.Operator) op.Operator

// Options say who observes an execution, besides the observers of its plan.
type Options struct {
	Auto   *explaincmd.Auto // nil unless auto_explain is enabled
	Outer  *Profile         // of the running query that this one is nested in, or nil
	Nested bool             // it is run by a trigger, or by the server itself
	Traced bool
	// Meter returns the session's meter, and starts it if necessary.
	Meter func() *meter.Meter
}

// New returns the profile of an execution that is about to be built.
func New(env *Env, sql string, of *plan.Plan, o Options) *Profile {
	p := &Profile{sql: sql}
	if of.Observers != nil {
		p.meter = o.Meter()
		p.workFrom = p.work()
	}
	if o.Auto != nil {
		if o.Outer != nil {
			p.sampled = o.Outer.sampled
		} else {
			p.sampled = env.Sampler.Float64() < o.Auto.SampleRate
		}
		if p.sampled && (o.Auto.Nested || o.Outer == nil && !o.Nested) {
			p.auto = o.Auto
		}
	}
	if o.Traced || p.auto != nil && p.auto.Analyze {
		p.measures.Now, p.measures.Timing = env.Now, o.Traced || p.auto.Timing
		if p.auto != nil && (p.auto.Buffers || p.auto.WAL) {
			p.measures.Meter = o.Meter()
		}
	} else if slices.ContainsFunc(of.Observers, plan.Observer.CountsRows) {
		p.measures.Now = env.Now
	}
	return p
}

// work reads the meter in the unit of plan.Execution.Work.
func (p *Profile) work() int64 {
	u := p.meter.Read().Usage()
	return u.Hit + u.Read + u.TempRead + u.TempWritten + u.Written + u.WALRecords
}

// Running reports whether the clock runs. p may be nil.
func (p *Profile) Running() bool { return p != nil && p.running }

// Ran reports whether the execution was started. p may be nil.
func (p *Profile) Ran() bool { return p != nil && p.ran }

// Outcome describes an execution whose operators are closed.
type Outcome struct {
	Plan      *plan.Plan
	Catalog   catalog.Snapshot
	Params    []*vector.Vector
	Triggers  *explaincmd.Triggers // or nil
	Cached    bool                 // the result cache has answered
	Ended     bool                 // all rows were read
	Satisfied bool                 // its caller wanted no more
	Aborted   bool                 // the transaction has failed
	// Message is the text of the client's message. Lifted says that Params are its literals, and Variables that they are a routine's.
	Message           string
	Lifted, Variables bool
	Annotator         Annotator // or nil
}

// Annotator is the root operator of a plan that may have run elsewhere.
type Annotator interface {
	Annotate(*explain.Node, time.Duration)
}

// Finish reports an execution to all who observe it. replan says that one of them wants the cached plan discarded.
func (p *Profile) Finish(env *Env, x *Outcome) (replan bool) {
	actual := p.measures.Actual()
	if x.Plan.Observers != nil && !x.Cached {
		replan = p.notifyObservers(x, actual)
	}
	if p.span != nil {
		p.span.End()
		p.span.AddOperators(explain.Tree(x.Plan, introspect.New(env.Env).Names(x.Catalog), explain.Options{Analyze: true}, actual), p.measures.Periods(actual))
	}
	if p.auto != nil && !p.failed && !x.Aborted {
		outcome := *x
		x.Triggers.WhenDone(func(late datetime.Timestamp) {
			if took := time.Duration(p.elapsed+late) * time.Microsecond; took >= p.auto.MinDuration {
				p.logPlan(env, &outcome, took, actual)
			}
		})
	}
	return replan
}

// logPlan sends the message of auto_explain.
func (p *Profile) logPlan(env *Env, x *Outcome, took time.Duration, actual map[plan.Node]*explain.Actual) {
	auto := p.auto
	if !auto.Analyze {
		actual = nil
	}
	var settings [][2]string
	if auto.Settings {
		settings = env.Settings.ForExplain()
	}
	sql, parameters := cmp.Or(p.sql, x.Message), ""
	if x.Lifted { // the plan is shared between texts, and its parameters are this one's literals
		sql = x.Message
	} else if !x.Variables {
		parameters = message.Parameters(env.Format(), x.Params, auto.ParameterLength)
	}
	tree := explain.Tree(x.Plan, introspect.New(env.Env).Names(x.Catalog), auto.Options.Options, actual)
	if x.Annotator != nil {
		x.Annotator.Annotate(tree, took)
	}
	_ = message.Send(env.NoticeWithStatement, pgerr.New(pgerr.SuccessfulCompletion, auto.Message(took, sql, parameters, tree, settings, x.Triggers)), auto.Level) // never an error
}

func (p *Profile) notifyObservers(x *Outcome, actual map[plan.Node]*explain.Actual) (replan bool) {
	e := plan.Execution{Params: x.Params, Duration: time.Duration(p.elapsed) * time.Microsecond, Work: p.work() - p.workFrom,
		Complete: !p.failed && (x.Ended || x.Satisfied), Cancelled: p.cancelled}
	if actual != nil && x.Ended {
		e.Actual = make(map[plan.Node]plan.Actual, len(actual))
		for n, a := range actual {
			e.Actual[n] = plan.Actual{Loops: a.Loops, Rows: a.Rows}
		}
	}
	for _, o := range x.Plan.Observers {
		replan = o.Executed(&e) || replan
	}
	return replan
}
