package timescaledb

import (
	"cmp"
	"errors"
	"slices"
	"strings"

	"datapunk/catalog/desc"
	"datapunk/catalog/partition"
	"datapunk/catalog/privilege"
	"datapunk/executor/invalidation"
	"datapunk/ext"
	"datapunk/ext/engine"
	"datapunk/internal/pgerr"
	"datapunk/kv"
	"datapunk/types"
)

// An aggregate follows commits in the background, until the user manages its refreshes (desc.FollowParameter).

// manage applies the commits that an aggregate has not followed yet, and stops it from following others.
func manage(s ext.Session, oid types.OID) error {
	if err := makeWindowed(s, oid); err != nil {
		return err
	}
	view, _, err := aggregateByOID(s, oid)
	if err != nil {
		return err
	}
	if followParameter(view) == "off" {
		return nil
	} else if err := withRefresher(s, oid, (*refresher).follow); err != nil {
		return err
	}
	x, err := engine.SessionOf(s).DDL()
	if err != nil {
		return err
	}
	return x.UpdateParameter(oid, desc.FollowParameter, func(string) string { return "off" })
}

func followParameter(view *desc.Relation) string {
	return strings.ToLower(partition.Parameter(view.Options, desc.FollowParameter))
}

// needsFollowParameter reports whether an aggregate has neither "on" nor "off", as those of releases before 0.6 and
// their dumps may. A restore populates a view after it has loaded the policies.
func needsFollowParameter(view *desc.Relation) bool {
	value := followParameter(view)
	return value != "on" && value != "off" && !view.View.Empty
}

// setFollowParameter turns "always" into "on", and no value into "off" if the aggregate has a policy, or else "on".
func setFollowParameter(s ext.Session, oid types.OID) error {
	if err := maintainer(s).LockRelation(oid, kv.AccessExclusive); err != nil {
		return err
	}
	view, c, err := aggregateByOID(s, oid)
	if err != nil || !needsFollowParameter(view) {
		return err
	}
	scheduled, err := hasRefreshPolicy(s, view)
	if err != nil {
		return err
	}
	option := onOff(desc.FollowParameter, view.FollowsCommits() || !scheduled)
	s.OnCommit(func() {
		s.Host().Logf("continuous aggregate %s in database %s now has %s", ext.QualifiedName(c, view), s.Database().Name, option)
	})
	return s.As(view.Owner, func() error { return setParameters(s, c, view, option) })
}

// hasRefreshPolicy ignores the jobs of roles that cannot refresh the aggregate, since any role can add a row to the table of jobs.
func hasRefreshPolicy(s ext.Session, view *desc.Relation) (bool, error) {
	rows, err := s.System("SELECT owner::oid FROM _timescaledb_config.bgw_job WHERE relation = $1::oid::regclass AND proc_name = 'policy_refresh_continuous_aggregate'", view.OID)
	if err != nil {
		return false, err
	}
	c, err := s.Catalog()
	return err == nil && slices.ContainsFunc(rows, func(job ext.Row) bool { return privilege.MayMaintain(c, types.OID(job.Int(0)), view) == nil }), err
}

// fold adds a queue to a state. The changes that the aggregate follows become due, which deletions never do.
func (a *aggregate) fold(s ext.Session, state *invalidation.State, queue invalidation.Queue) {
	changed, deleted := a.outward(queue.Ranges), a.outward(queue.Deleted)
	state.Invalid, state.Deleted = state.Invalid.Union(changed...).Union(deleted...), state.Deleted.Union(deleted...)
	if !a.view.FollowsCommits() {
		state.Due, state.Held = nil, nil
		return
	} else if changed == nil {
		return
	}
	if state.Due == nil {
		state.Since = cmp.Or(queue.Oldest, now(s))
	}
	state.Due = state.Due.Union(changed...)
}

// followNow is follow(view), which a merge calls before it drops chunks.
func followNow(s ext.Session, args ext.Row) (any, error) {
	return nil, withRefresher(s, types.OID(args.Int(0)), (*refresher).follow)
}

// isTransient tells the errors that say nothing about the query.
func isTransient(s ext.Session, err error) bool {
	code := pgerr.Of(err).Code
	return s.Context().Err() != nil || code[:2] == "40" || code[:2] == "57" || code == pgerr.LockNotAvailable
}

// maxBisections bounds the work of separating the buckets that fail from the others.
const maxBisections = 40

// follow recomputes the buckets that are due. It records an error of the query in the state, and bisects the work so that the error
// holds back only its own bucket, which stays due.
func (r *refresher) follow() error {
	if r.state.Error = ""; r.view.View.Empty {
		r.state.Due = nil
	}
	work := []partition.Ranges{r.state.Due}
	for splits := 0; len(work) > 0 && work[0] != nil; {
		buckets, before := work[len(work)-1], r.state
		work = work[:len(work)-1]
		err := r.s.Try(func() error { return r.followBuckets(buckets) })
		if err == nil {
			continue
		} else if !errors.Is(err, errDeleted) && isTransient(r.s, err) {
			return err
		}
		if r.state = before; errors.Is(err, errDeleted) {
			if err := r.log.Save(r.state); err != nil {
				return err
			} else if err := r.drain(false); err != nil || splits >= maxBisections {
				return err
			}
			work, splits = append(work, buckets), splits+1
			continue
		}
		r.state.Error = ext.ErrorText(err)
		if older, newer := r.bisect(buckets); newer != nil && splits < maxBisections && pgerr.Of(err).Code[:2] != "42" {
			work, splits = append(work, older, newer), splits+1
		}
	}
	return nil
}

// bisect divides some buckets in the middle of the times that have rows. newer is nil if they are a single one.
func (r *refresher) bisect(buckets partition.Ranges) (older, newer partition.Ranges) {
	live := r.outward(r.rawTimes(r.s, r.c)).Intersect(buckets)
	if live == nil {
		return buckets, nil
	}
	first, last := live[0].First, live[len(live)-1].Last
	end := r.end(first/2 + last/2)
	if end >= last {
		end = r.end(first)
	}
	if end >= last {
		return buckets, nil
	}
	older = buckets.Intersect(partition.Ranges{{First: partition.AllKeys.First, Last: end}})
	return older, buckets.Minus(older)
}

var errDeleted = errors.New("timescaledb: rows were deleted since the log was drained")

// followBuckets recomputes buckets, but holds back the stored ones that would lose deleted rows or those of dropped chunks.
func (r *refresher) followBuckets(buckets partition.Ranges) error {
	lost := buckets.Intersect(r.outward(r.dropped().Union(r.state.Deleted...)))
	changed, err := r.withRows(lost)
	if err != nil {
		return err
	}
	held, err := r.stored(changed)
	if err != nil {
		return err
	}
	fresh := changed.Minus(held)
	if _, err := r.recompute(buckets.Minus(lost).Union(fresh...)); err != nil {
		return err
	}
	if _, queue, err := r.log.ReadNewest(); err != nil {
		return err
	} else if queue.Deleted.Intersect(buckets.Minus(lost)) != nil {
		return errDeleted
	}
	deleted := r.state.Deleted
	r.validate(lost)
	r.state.Deleted = deleted
	r.state.Invalid, r.state.Held = r.state.Invalid.Union(held...).Union(deleted...), r.state.Held.Union(held...)
	return r.forgetDropped(r.s, fresh)
}
