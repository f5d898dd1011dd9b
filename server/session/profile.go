package session

import (
	"slices"

	"datapunk/ext/engine"
	"datapunk/internal/meter"
	"datapunk/planner/plan"
	"datapunk/server/monitor/profile"
)

// newProfile returns the profile for an execution that is about to be built, or nil if nothing observes it.
func (s *Session) newProfile(sql string, of *plan.Plan) *profile.Profile {
	auto := s.current().autoExplain
	if auto == nil && s.log.trace.Trace == nil && !observed(of) {
		return nil
	}
	// s.newest marks the server's own queries, such as checks of foreign keys.
	o := profile.Options{Auto: auto, Meter: s.meter, Nested: s.calls.Triggers() > 0 || s.newest, Traced: s.log.trace.Trace != nil && !(s.calls.Inside() && s.log.trace.Full())}
	if outer := slices.IndexFunc(s.active, func(x *execution) bool { return x.profile.Running() }); outer >= 0 {
		o.Outer = s.active[outer].profile
	}
	return profile.New(&s.envs.profile, sql, of, o)
}

// observed reports whether an observer of a plan wants its next execution.
func observed(p *plan.Plan) bool {
	if len(p.Observers) == 1 {
		sampling, ok := p.Observers[0].(engine.SamplingObserver)
		return !ok || !sampling.Skip()
	}
	return len(p.Observers) > 0
}

// endProfile closes the operators of a profiled execution and reports it.
func (x *execution) endProfile() {
	p, s := x.profile, x.session
	if x.profile = nil; !p.Ran() {
		return
	}
	cached := x.result.access.Hit()
	x.shut()
	outcome := profile.Outcome{Plan: x.plan, Catalog: x.catalog, Params: x.env.Params, Cached: cached, Ended: x.ended, Satisfied: x.stopped && x.env.RunsToCompletion,
		Triggers: x.triggers, Aborted: s.failed, Message: s.log.sql, Lifted: s.log.phase == byWord && !s.calls.Inside(), Variables: x.of != nil && x.of.variables != nil}
	outcome.Annotator, _ = x.root.(profile.Annotator)
	if p.Finish(&s.envs.profile, &outcome) && x.of != nil && x.of.cached != nil && x.of.cached.plan == x.plan {
		x.of.cached.left = 0
	}
}

// HidesStatement reports whether the message that is being logged contains its statement already.
func (s *Session) HidesStatement() bool { return s.log.hideStatement }

// meter returns the session's meter, which counts from the first call on.
func (s *Session) meter() *meter.Meter {
	if s.files.Work.Load() == nil {
		s.files.Work.Store(new(meter.Meter))
		if source, ok := s.env.Locker.(meter.Source); ok {
			source.SetMeter(s.files.Work.Load())
		}
	}
	return s.files.Work.Load()
}

// detachProfiles implements tracer.Env.DetachProfiles.
func (s *Session) detachProfiles() {
	for _, x := range s.active {
		x.profile.Detach()
	}
}
