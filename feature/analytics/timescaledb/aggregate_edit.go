package timescaledb

import (
	"cmp"
	"errors"

	"datapunk/catalog/desc"
	"datapunk/catalog/partition"
	"datapunk/executor/invalidation"
	"datapunk/ext"
	"datapunk/types"
)

// bucketsEdited(view, first, last, added) follows a user's INSERT, UPDATE or DELETE of an aggregate's rows. New buckets in times
// without chunks cannot be computed again, so they count as those of dropped chunks.
func bucketsEdited(s ext.Session, args ext.Row) (any, error) {
	view, c, err := aggregateByOID(s, types.OID(args.Int(0)))
	if err != nil || !view.KeepsDropped() {
		return nil, err
	}
	a, err := aggregateOf(s, c, view)
	if err != nil {
		return nil, err
	}
	buckets := a.outward(partition.Ranges{{First: args.Int(1), Last: args.Int(2)}})
	if !args.Bool(3) {
		return nil, a.checkNotHeld(s, a.outward(a.dropped()).Intersect(buckets))
	}
	return nil, a.addDropped(s, buckets.Minus(a.outward(a.rawTimes(s, c))).Minus(a.dropped())...)
}

var errAllowed = errors.New("timescaledb: no hold objects")

// checkNotHeld fails if a legal hold keeps some buckets of dropped chunks. Holds guard the parameter, so it changes that on trial.
func (a *aggregate) checkNotHeld(s ext.Session, buckets partition.Ranges) error {
	if installed, err := ext.Installed(s, "datapunk_compliance"); !installed || buckets == nil {
		return err
	}
	err := s.Try(func() error { return cmp.Or(a.forgetDropped(s, buckets), errAllowed) })
	if errors.Is(err, errAllowed) {
		return nil
	}
	return err
}

// followTruncate makes all of a truncated aggregate invalid, as in TimescaleDB.
func followTruncate(s ext.Session, view *desc.Relation) error {
	return withRefresher(s, view.OID, func(r *refresher) error {
		r.state = invalidation.State{Invalid: allTimes, Watch: r.state.Watch}
		if view.FollowsCommits() {
			r.state.Covered, r.state.Due = allTimes, allTimes
		}
		return r.forgetDropped(s, allTimes)
	})
}
