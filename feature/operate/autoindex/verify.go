package autoindex

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/ext"
	"datapunk/internal/pgerr"
	"datapunk/types"
)

const (
	// minCalls is how often a statement must run before an index is built for it, and afterwards before its times are compared.
	minCalls = 5
	// ignoredAfter is how often each statement that an index was built for may run without using it.
	ignoredAfter = 20
	// minSaving is the part of the measured time that an index must save.
	minSaving = 0.1
	// maxTrial is how long a verdict waits for the statements that an index was built for.
	maxTrial = 24 * time.Hour
)

// watch is what a node has seen of an automatic index since it has built it or become the primary.
type watch struct {
	since, lastUsed time.Time
	scans           int64
	targets         map[*statement]int64 // that it was built for, with their calls until then
	untimed         bool                 // it also serves a foreign key, whose lookups are not timed
}

func newWatch(now time.Time, l *leaf) *watch {
	w := &watch{since: now, lastUsed: now, targets: map[*statement]int64{}}
	for _, q := range l.usedBy {
		if st := q.statement; st != nil {
			st.mu.Lock()
			w.targets[st] = st.calls
			st.mu.Unlock()
		} else {
			w.untimed = true
		}
	}
	return w
}

// targetsRan reports whether each statement that the index was built for has run so often since.
func (w *watch) targetsRan(calls int64) bool {
	for st, before := range w.targets {
		st.mu.Lock()
		ran := st.calls - before
		st.mu.Unlock()
		if ran < calls {
			return false
		}
	}
	return len(w.targets) > 0
}

// effect sums the times, in µs, of the executions that used an index, and of as many without it.
type effect struct {
	planned                   bool // some plan has the index
	calls                     float64
	meanBefore, meanAfter     float64
	medianBefore, medianAfter float64
}

// add compares a statement's latest plan, if that has the index, to the one before it without. A statement that has moved on to a
// better index does not count against this one.
func (f *effect) add(st *statement, index types.OID) {
	var with, without *variant
	for _, v := range st.variants {
		uses := slices.Contains(v.indexes, index)
		switch f.planned = f.planned || uses; {
		case v.calls < minCalls:
		case uses:
			with = v
		default:
			with, without = nil, v
		}
	}
	if with != nil && without != nil {
		calls := float64(with.calls)
		f.calls += calls
		f.meanBefore, f.meanAfter = f.meanBefore+calls*without.mean(), f.meanAfter+calls*with.mean()
		f.medianBefore, f.medianAfter = f.medianBefore+calls*without.median(), f.medianAfter+calls*with.median()
	}
}

// helped accepts either measure: medians ignore a stall, and means show a gain for rare values. A gain of the mean must be large,
// since the first executions were cold.
func (f *effect) helped() bool {
	return f.medianAfter < (1-minSaving)*f.medianBefore || f.meanAfter < f.meanBefore/2
}

func (f *effect) String() string {
	return fmt.Sprintf("%.0f executions took %.3f ms each, against %.3f ms without it", f.calls, f.medianAfter/f.calls/1000, f.medianBefore/f.calls/1000)
}

func (r *round) reviewAll() (err error) {
	for _, e := range r.entries {
		if e.state != retired {
			err = errors.Join(err, r.review(e))
		}
	}
	return err
}

// review moves an entry to its next state. If the table is busy, that is left to the next round.
func (r *round) review(stored *entry) error {
	e := *stored
	err := r.do(func(s ext.Session, c catalog.Snapshot) error {
		switch index := e.owned(c); {
		case index == nil && e.state == building && e.named(c) == nil:
			e.state = retired
			return e.save(s)
		case index == nil:
			e.fail(r.host.Now())
			return e.enter(s, retired, "released", "a user has dropped or changed it")
		case index.Index.Invalid:
			if e.retryAt.IsZero() { // a crash, which the build may have caused
				e.failures++
			}
			return r.drop(s, c, &e, index, "its build did not finish")
		case e.state == building:
			return e.enter(s, verifying, "created", "its build finished after an interruption")
		default:
			return r.verify(s, c, &e, index)
		}
	})
	if err == nil {
		*stored = e
	} else if lockFailed(err) {
		return nil
	}
	return err
}

func (r *round) verify(s ext.Session, c catalog.Snapshot, e *entry, index *desc.Relation) error {
	now, w := r.host.Now(), r.db.watched[e.oid]
	if w == nil {
		w = newWatch(now, &leaf{})
		r.db.watched[e.oid] = w
	}
	if e.scans != w.scans || e.uncounted || s.Setting("track_counts") != "on" {
		w.scans, w.lastUsed = e.scans, now
	}
	var f effect
	r.eachStatement(r.name.OID, func(st *statement) { f.add(st, e.oid) })
	overdue, reason := now.Sub(w.since) > maxTrial, ""
	switch idle := now.Sub(w.lastUsed); {
	case idle > time.Duration(number(r.host, unusedSetting))*time.Second:
		reason = "unused for " + idle.Round(time.Second).String()
	case e.state == kept:
		return nil
	case r.freeBudget() < 0:
		reason = "over " + budgetSetting
	case f.helped():
		return e.enter(s, kept, "kept", f.String())
	case e.scans > 0 && (w.untimed || f.calls == 0 && (overdue || len(w.targets) == 0)):
		return e.enter(s, kept, "kept", "in use, with no times to compare")
	case f.calls > 0 && (overdue || w.targetsRan(2*minCalls)):
		reason = "did not help: " + f.String()
	case !f.planned && !w.untimed && e.scans == 0 && w.targetsRan(ignoredAfter):
		reason = "not used by the statements that it was built for"
	default:
		return nil
	}
	e.fail(now)
	return r.drop(s, c, e, index, reason)
}

// drop is not concurrent, so that it commits with the entry, and rolls back if a user's DDL has come between.
func (r *round) drop(s ext.Session, c catalog.Snapshot, e *entry, index *desc.Relation, reason string) error {
	if _, err := s.Run(ext.Query{SQL: "DROP INDEX " + ext.QualifiedName(c, index)}); err != nil {
		return err
	}
	// Another session still sees the index, and the locks now keep it as it is.
	err := ext.WithSession(r.ctx, r.host, login(r.name.Name), func(other ext.Session) error {
		committed, committedErr := other.Catalog()
		own, ownErr := s.Catalog()
		if err := errors.Join(committedErr, ownErr); err != nil {
			return err
		}
		if x := e.owned(committed); x == nil || x.Index.Invalid != index.Index.Invalid || own.Relation(x.OID) != nil {
			return pgerr.New(pgerr.LockNotAvailable, "the index has changed meanwhile")
		}
		return nil
	})
	if err != nil {
		return err
	}
	s.OnCommit(func() { r.dropped.Add(1) })
	return e.enter(s, retired, "dropped", reason)
}
