package object

import (
	"cmp"
	"sync"

	"datapunk/ext"
)

// The states of datapunk.objects.
const (
	Paused  = "paused"
	Failing = "failing"
	Idle    = "idle" // it has no schedule, or has finished
	active  = "active"
	stalled = "stalled"
)

// StateIf returns an ext.ObjectWork.State that reports one state.
func StateIf(state string, holds func(ext.Record) bool) func(ext.Session, ext.Record) (string, error) {
	return func(_ ext.Session, r ext.Record) (string, error) {
		if holds(r) {
			return state, nil
		}
		return "", nil
	}
}

// Unscheduled is an ext.ObjectWork.State for objects that have no job while their column "schedule" is null.
var Unscheduled = StateIf(Idle, func(r ext.Record) bool { return r["schedule"] == "" })

// StoredState is an ext.ObjectWork.State for a root with the column "paused", and perhaps a count of consecutive "failures".
func StoredState(_ ext.Session, r ext.Record) (string, error) {
	switch {
	case r["paused"] == "t":
		return Paused, nil
	case cmp.Or(r["failures"], "0") != "0":
		return Failing, nil
	}
	return "", nil
}

func ownState(s ext.Session, w *ext.ObjectWork, r ext.Record) (string, error) {
	if w.State == nil {
		return "", nil
	}
	return w.State(s, r)
}

// states finds the states of objects. It reads what they share only once, and only if it is needed.
type states struct {
	s     ext.Session
	jobs  func() (map[ext.JobKey]ext.JobStatus, error)
	kinds map[*Kind]*kindState
}

type kindState struct {
	paused       map[int64]bool
	installation string
}

func newStates(src Source) *states {
	s := src.Session
	return &states{s: s, kinds: map[*Kind]*kindState{}, jobs: sync.OnceValues(func() (map[ext.JobKey]ext.JobStatus, error) {
		list, err := s.Host().Jobs().Status(s.Context(), false)
		jobs := make(map[ext.JobKey]ext.JobStatus, len(list))
		for _, j := range list {
			jobs[j.Key] = j
		}
		return jobs, err
	})}
}

// of returns "" for an object that does nothing in the background.
func (st *states) of(o *Object) (state string, err error) {
	k := o.Kind
	if k.Work == nil {
		return "", nil
	}
	shared := st.kinds[k]
	if shared == nil {
		shared = &kindState{}
		if st.kinds[k] = shared; k.Work.Switch == nil {
			shared.paused, err = k.pausedJobs(st.s)
		} else if k.Installation != "" {
			shared.installation, err = ext.Installation(st.s, k.Extension)
		}
	}
	if isCopy := shared.installation != "" && o.Row[k.Installation] != shared.installation; err != nil || isCopy || shared.paused[o.jobKey().ID] {
		return Paused, err
	} else if state, err = ownState(st.s, k.Work, o.Row); state != "" || err != nil || k.Work.Job == "" {
		return cmp.Or(state, active), err
	}
	jobs, err := st.jobs()
	switch j := jobs[o.jobKey()]; {
	case j.Suspended || j.Stalled:
		return stalled, err
	case j.Last.Outcome == "failed":
		return Failing, err
	}
	return active, err
}
