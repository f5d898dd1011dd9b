package baseline

import (
	"fmt"
	"math/bits"
	"slices"
	"sync"
	"time"

	"datapunk/planner/plan"
)

const (
	evidence    = 3 // executions on which a decision rests
	window      = 9 // of durations that are kept
	maxVariants = 8
	// An earlier plan stays while it takes at most this share of the regressed plan's time.
	requiredGain = 0.75
	// After a failed attempt, this many executions pass before the next.
	retryAfter = 1000
	// A statement whose plan changed this often in its last 32 executions is parameter-sensitive: its plans do different work.
	sensitiveSwitches = 3
)

// statement is the history of a normalized statement. Exported fields, here and below, are saved by name.
type statement struct {
	Key       key
	Text      string
	LastUsed  time.Time
	Variants  []*variant // the last is the optimizer's latest choice
	Estimates map[string]*estimate

	mu         sync.Mutex
	generation int    // changes when the sessions must plan again
	switches   uint32 // a bit for each recent execution, set if the optimizer's choice had changed
	samples    int    // executions since the last change of plan or estimates
}

// variant is a plan that the optimizer has chosen.
type variant struct {
	Outline   outline
	FirstSeen time.Time
	Own       timings
	// Replacement is the plan that runs instead, if any. Replaced are its times in that role.
	Replacement outline
	Replaced    timings
	RetryAt     int64 // Own.Calls before which no replacement is tried
	Reason      string
}

type timings struct {
	Calls  int64
	Recent []time.Duration // the latest last
	// Finished counts the latest executions in a row that were not cancelled.
	Finished int
}

// add takes the duration of a cancelled execution as a lower bound, which says nothing if it is well below the usual time.
func (t *timings) add(e *plan.Execution) {
	if e.Cancelled && e.Duration < t.median()/2 {
		return
	}
	if len(t.Recent) == window {
		t.Recent = slices.Delete(t.Recent, 0, 1)
	}
	if t.Calls, t.Finished, t.Recent = t.Calls+1, t.Finished+1, append(t.Recent, e.Duration); e.Cancelled {
		t.Finished = 0
	}
}

func (t *timings) median() time.Duration {
	if len(t.Recent) == 0 {
		return 0
	}
	return slices.Sorted(slices.Values(t.Recent))[(len(t.Recent)-1)/2]
}

// floor returns the least of the latest durations, or 0 without enough of them. One wait for a lock or a cold cache does not raise it.
func (t *timings) floor() time.Duration {
	if len(t.Recent) < evidence {
		return 0
	}
	return slices.Min(t.Recent[len(t.Recent)-evidence:])
}

func (st *statement) indexOf(o outline) int {
	return slices.IndexFunc(st.Variants, func(v *variant) bool { return v.Outline == o })
}

// choose notes the optimizer's choice.
func (st *statement) choose(o outline, now time.Time) *variant {
	st.mu.Lock()
	defer st.mu.Unlock()
	v := &variant{Outline: o, FirstSeen: now}
	if i := st.indexOf(o); i >= 0 {
		if v = st.Variants[i]; i == len(st.Variants)-1 {
			return v
		}
		st.Variants = slices.Delete(st.Variants, i, i+1)
	}
	if len(st.Variants) > 0 {
		st.switches, st.samples = st.switches|1, 0
	}
	if st.Variants = append(st.Variants, v); len(st.Variants) > maxVariants {
		st.Variants = slices.Delete(st.Variants, 0, 1)
	}
	return v
}

func (st *statement) replacementOf(o outline) outline {
	st.mu.Lock()
	defer st.mu.Unlock()
	if i := st.indexOf(o); i >= 0 {
		return st.Variants[i].Replacement
	}
	return ""
}

// unreproducible forgets an earlier plan that hints no longer bring back, as when its index was dropped.
func (st *statement) unreproducible(chosen, earlier outline) {
	st.mu.Lock()
	defer st.mu.Unlock()
	st.Variants = slices.DeleteFunc(st.Variants, func(v *variant) bool { return v.Outline == earlier })
	if i := st.indexOf(chosen); i >= 0 {
		st.replace(st.Variants[i], "", "the earlier plan is no longer possible")
	}
}

func (st *statement) replace(v *variant, by outline, reason string, args ...any) {
	v.Replacement, v.Replaced, v.Reason = by, timings{}, fmt.Sprintf(reason, args...)
	st.generation++
}

// record adds an execution, and reports whether that began or ended a replacement. The caller holds mu.
func (st *statement) record(v *variant, replaced bool, e *plan.Execution, p policy) bool {
	st.switches, st.samples = st.switches<<1, st.samples+1
	if replaced {
		v.Replaced.add(e)
		return st.verify(v, e.Duration, p)
	}
	v.Own.add(e)
	slow := v.Own.floor()
	if slow <= p.minTime || v.Own.Calls < v.RetryAt || bits.OnesCount32(st.switches) >= sensitiveSwitches {
		return false
	}
	best := st.fastestBesides(v)
	if best == nil || float64(slow) < p.ratio*float64(best.Own.median()) {
		return false
	}
	st.replace(v, best.Outline, "took %.3f ms or more in %d executions, and an earlier plan took %.3f ms",
		milliseconds(slow), evidence, milliseconds(best.Own.median()))
	return true
}

func (st *statement) fastestBesides(v *variant) (best *variant) {
	for _, other := range st.Variants {
		if other != v && other.Own.Finished >= evidence && other.Replacement == "" && (best == nil || other.Own.median() < best.Own.median()) {
			best = other
		}
	}
	return best
}

// verify ends a replacement that gains nothing, at once if its first execution was much worse.
func (st *statement) verify(v *variant, took time.Duration, p policy) bool {
	own := v.Own.floor()
	harmful := v.Replaced.Calls == 1 && float64(took) > p.ratio*float64(own)
	if !harmful && float64(v.Replaced.floor()) <= requiredGain*float64(own) {
		return false
	}
	v.RetryAt = v.Own.Calls + retryAfter
	st.replace(v, "", "the earlier plan took %.3f ms when it was tried, and this one %.3f ms", milliseconds(took), milliseconds(own))
	return true
}

func milliseconds(d time.Duration) float64 { return float64(d) / float64(time.Millisecond) }
