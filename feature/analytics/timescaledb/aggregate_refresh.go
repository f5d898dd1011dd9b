package timescaledb

import (
	"encoding/json"
	"math"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/catalog/partition"
	"datapunk/catalog/privilege"
	"datapunk/catalog/release"
	"datapunk/ext"
	"datapunk/internal/pgerr"
	"datapunk/sql/function"
	"datapunk/types"
	"datapunk/types/vector"
)

// warnOfWindow warns if the configuration of a refresh policy has a start, for a view that follows every commit regardless.
func warnOfWindow(s ext.Session, config string) {
	var settings map[string]any
	if json.Unmarshal([]byte(config), &settings) != nil || settings["start_offset"] == nil {
		return
	}
	warn(s, pgerr.New(pgerr.Warning, "start_offset does not protect older buckets: DELETE, UPDATE and TRUNCATE change the continuous aggregate at any age").
		WithHint("To remove old rows and keep their buckets, use drop_chunks or add_retention_policy."))
}

// maintainable returns an aggregate that the current role may refresh.
func maintainable(s ext.Session, oid types.OID) (*desc.Relation, catalog.Snapshot, error) {
	view, c, err := aggregateByOID(s, oid)
	if err != nil {
		return nil, nil, err
	} else if s.Setting("transaction_read_only") == "on" {
		return nil, nil, pgerr.New(pgerr.ReadOnlySqlTransaction, "cannot refresh a continuous aggregate in a read-only transaction")
	}
	return view, c, privilege.MayMaintain(c, s.User().OID, view)
}

// refuseWindow refuses a window for an incremental view, which would follow a DELETE outside it. An upgraded database accepts it.
func refuseWindow(s ext.Session, c catalog.Snapshot, view *desc.Relation) error {
	if isUpgraded(s) || release.In(s) == release.V03 {
		return nil
	}
	_, err := aggregateOf(s, c, view)
	return err
}

// hasBuckets reports whether a view is a continuous aggregate, or can be converted for the sake of a window.
func hasBuckets(s ext.Session, c catalog.Snapshot, view *desc.Relation) bool {
	if view.BucketColumn() > 0 {
		return true
	}
	_, err := aggregateOf(s, c, view)
	return err == nil && isAggregate(view) && migrations(c) >= oneKindMigration && (!isUpgraded(s) || awaitsConversion(s, c, view))
}

// refreshAggregate is refresh_continuous_aggregate(view, start, end, force).
func refreshAggregate(call *function.Call, args []*vector.Vector, i int, _ *vector.Vector) error {
	s, err := ext.SessionOf(call.Env)
	if err != nil {
		return err
	} else if args[0].Null(i) {
		return invalid("invalid continuous aggregate")
	}
	view, c, err := maintainable(s, types.OID(partition.Integer(args[0], i)))
	if err != nil {
		return err
	}
	force := ext.RowOf(call.Env.Format, args[3:4], i).Bool(0)
	bounded := !args[1].Null(i) || !args[2].Null(i)
	if view.BucketColumn() == 0 && !(bounded && hasBuckets(s, c, view)) { // applying all changes covers any window
		if !args[1].Null(i) {
			if err := refuseWindow(s, c, view); err != nil {
				return err
			}
		}
		return catchUp(s, c, view, force)
	}
	a, err := aggregateOf(s, c, view)
	if err != nil {
		return err
	}
	times := partition.AllKeys
	if !args[1].Null(i) {
		times.First, err = cutoff(s, args[1], a.grid.t)
		if a.grid.t == types.Date && afterMidnight(s.Env(), args[1]) {
			times.First++
		}
	}
	if !args[2].Null(i) && err == nil {
		times.Last, err = cutoff(s, args[2], a.grid.t)
		times.Last = max(times.Last, math.MinInt64+1) - 1
	}
	buckets := a.inward(times)
	switch {
	case err != nil:
		return err
	case times.First > times.Last:
		return invalid("invalid refresh window").WithHint("The start of the window must be before the end.")
	case buckets == nil && isUpgraded(s) && (view.Follow().All() || !view.Windowed()): // release 0.4 accepted it
	case buckets == nil:
		return invalid("refresh window too small").WithDetail("The refresh window must cover at least one bucket of data.").
			WithHint("Align the refresh window with the bucket time zone or use at least two buckets.")
	}
	if bounded {
		err = manage(s, view.OID, false)
	} else {
		err = makeWindowed(s, view.OID)
	}
	if err != nil {
		return err
	}
	return refreshWindow(s, view.OID, buckets, force, true)
}

// refreshWindow refreshes some buckets. An aggregate that follows every commit also applies those outside them.
func refreshWindow(s ext.Session, oid types.OID, buckets partition.Ranges, force, verbose bool) error {
	view, _, err := aggregateByOID(s, oid)
	if err == nil && view.View.Empty {
		_, err = populate(s, view)
	}
	if err != nil {
		return err
	}
	return withRefresher(s, oid, func(r *refresher) error {
		if verbose && !force && buckets.Intersect(r.state.Invalid) == nil {
			notice(s, "continuous aggregate \"%s\" is already up-to-date", view.Name)
		}
		if err := r.refresh(buckets, force); err != nil || !view.Follow().All() {
			return err
		}
		return r.follow()
	})
}

// refreshView is REFRESH MATERIALIZED VIEW for an aggregate: refresh_view(view, WITH NO DATA, CONCURRENTLY).
func refreshView(s ext.Session, args ext.Row) (any, error) {
	view, _, err := maintainable(s, types.OID(args.Int(0)))
	switch empty, concurrently := args.Bool(1), args.Bool(2); {
	case err != nil:
		return nil, err
	case !view.Windowed():
		return nil, invalid("continuous aggregate \"%s\" has no invalidation log", view.Name)
	case empty && view.HasDroppedRanges():
		return nil, wouldLoseBuckets(view)
	case empty:
		return nil, setPopulated(s, view, false)
	case concurrently:
		return nil, refreshWindow(s, view.OID, allTimes, false, false)
	case view.View.Empty:
		if restored, err := populate(s, view); restored || err != nil {
			return nil, err
		}
	}
	return nil, withRefresher(s, view.OID, (*refresher).recomputeAll)
}

func wouldLoseBuckets(view *desc.Relation) error {
	return pgerr.Newf(pgerr.ObjectNotInPrerequisiteState, "continuous aggregate \"%s\" would lose the buckets of dropped chunks", view.Name).
		WithHint("Reset its parameter %s first.", desc.KeepDroppedParameter)
}

// policyWindow returns the buckets between two offsets, which are null at an open end.
func policyWindow(s ext.Session, c catalog.Snapshot, a *aggregate, start, end any) (times partition.Range, err error) {
	times = partition.AllKeys
	if offset, ok := start.(string); ok {
		times.First, err = keyAtAge(s, c, a.view, offset)
	}
	if offset, ok := end.(string); ok && err == nil {
		times.Last, err = keyAtAge(s, c, a.view, offset)
		times.Last = max(times.Last, math.MinInt64+1) - 1
	}
	return times, err
}

// beginRefreshPolicy(view, start_offset, end_offset) validates a new policy, and stops the aggregate from following every commit.
func beginRefreshPolicy(s ext.Session, args ext.Row) (any, error) {
	view, c, err := maintainable(s, types.OID(args.Int(0)))
	if err != nil {
		return nil, err
	} else if !hasBuckets(s, c, view) {
		if args[1] != nil {
			return nil, refuseWindow(s, c, view)
		}
		return nil, nil
	}
	a, err := aggregateOf(s, c, view)
	if err != nil {
		return nil, err
	}
	times, err := policyWindow(s, c, a, args[1], args[2])
	if err != nil {
		return nil, err
	}
	// A window of two buckets has a whole one at any time. Days and months vary in length, so the shortest count.
	width := float64(a.grid.width) + float64(a.grid.months)*28*day/float64(a.grid.unit())
	if a.grid.months == 0 && a.grid.width*a.grid.unit() >= day && isTime(a.grid.t) {
		width *= 23.0 / 24
	}
	if args[1] != nil && args[2] != nil && view.Follow() != desc.FollowAlways && times.First > a.grid.least && float64(times.Last)-float64(times.First)+1 < 2*width {
		return nil, invalid("policy refresh window too small").WithDetail("The start and end offsets must cover at least two buckets.")
	}
	return nil, manage(s, view.OID, true)
}

// runRefreshPolicy has the arguments of beginRefreshPolicy.
func runRefreshPolicy(s ext.Session, args ext.Row) (any, error) {
	view, c, err := maintainable(s, types.OID(args.Int(0)))
	if err != nil {
		return nil, err
	} else if !hasBuckets(s, c, view) {
		return nil, catchUp(s, c, view, false)
	} else if err := manage(s, view.OID, true); err != nil { // a merge may have brought the policy alone
		return nil, err
	}
	a, err := aggregateOf(s, c, view)
	if err != nil {
		return nil, err
	}
	times, err := policyWindow(s, c, a, args[1], args[2])
	if err != nil {
		return nil, err
	}
	return nil, refreshWindow(s, view.OID, a.inward(times), false, false)
}
