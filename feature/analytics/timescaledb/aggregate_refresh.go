package timescaledb

import (
	"math"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/catalog/partition"
	"datapunk/catalog/privilege"
	"datapunk/ext"
	"datapunk/internal/pgerr"
	"datapunk/sql/function"
	"datapunk/types"
	"datapunk/types/vector"
)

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

// refuseWindow refuses a window for an incremental view, which would follow the changes outside it.
func refuseWindow(s ext.Session, c catalog.Snapshot, view *desc.Relation) error {
	_, err := aggregateOf(s, c, view)
	if err == nil {
		err = pgerr.Unsupported("refreshing \"%s\" bucket by bucket", view.Name).WithDetail("It is an incremental view of an earlier release.")
	}
	if !pgerr.Is(err, pgerr.FeatureNotSupported) {
		return err
	}
	return new(*pgerr.Of(err)).WithHint("It follows changes at any age. Make the start null, and remove old rows with drop_chunks, which keeps their buckets.")
}

// hasBuckets reports whether a view is a continuous aggregate, or can be converted for the sake of a window.
func hasBuckets(s ext.Session, c catalog.Snapshot, view *desc.Relation) bool {
	if view.BucketColumn() > 0 {
		return true
	}
	a, err := aggregateOf(s, c, view)
	return err == nil && isAggregate(view) && a.convertsWhole(s, c)
}

// refreshAggregate is refresh_continuous_aggregate(view, start, end, force, options).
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
	rest := append(ext.RowOf(call.Env.Format, args[3:], i), nil) // an earlier signature has no options
	o, err := parseBatching(rest.Text(1))
	if err != nil {
		return err
	}
	o.force, o.verbose = rest.Bool(0), true
	bounded := !args[1].Null(i) || !args[2].Null(i)
	if err := ext.CheckMigrated(c, extension); err != nil {
		return err
	}
	if !view.Windowed() && !awaitsConversion(s, c, view) && !(bounded && hasBuckets(s, c, view)) { // applying all changes covers any window
		if !args[1].Null(i) {
			return refuseWindow(s, c, view)
		}
		return catchUp(s, c, view, o.force)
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
	case buckets == nil:
		return invalid("refresh window too small").WithDetail("The refresh window must cover at least one bucket of data.").
			WithHint("Align the refresh window with the bucket time zone or use at least two buckets.")
	}
	if bounded {
		err = manage(s, view.OID)
	} else {
		err = makeWindowed(s, view.OID)
	}
	if err != nil {
		return err
	}
	_, err = refreshWindow(s, view.OID, buckets, o)
	return err
}

// refreshWindow refreshes some buckets, and returns those that the limit on batches has left. An aggregate that follows every commit
// also applies the changes outside them.
func refreshWindow(s ext.Session, oid types.OID, buckets partition.Ranges, o refreshOptions) (rest partition.Ranges, _ error) {
	view, _, err := aggregateByOID(s, oid)
	if err == nil && view.View.Empty {
		_, err = populate(s, view)
	}
	if err != nil {
		return nil, err
	}
	err = withRefresher(s, oid, func(r *refresher) (err error) {
		if buckets, err = r.closeEnd(buckets); err != nil {
			return err
		}
		if o.verbose && !o.force && buckets.Intersect(r.state.Invalid) == nil {
			notice(s, "continuous aggregate \"%s\" is already up-to-date", view.Name)
		}
		for n := int32(0); buckets != nil && (n < o.MaxBatches || o.MaxBatches == 0); n++ {
			batch := r.nextBatch(buckets, o)
			if err := r.refresh(batch, o.force); err != nil {
				return err
			}
			buckets = buckets.Minus(batch)
		}
		if !view.FollowsCommits() {
			return nil
		}
		return r.follow()
	})
	return buckets, err
}

// closeEnd ends an open window over a real-time source with the newest bucket that either aggregate stores, as TimescaleDB does.
// Later ones would raise the watermark above rows whose changes are not logged yet.
func (r *refresher) closeEnd(window partition.Ranges) (partition.Ranges, error) {
	source := r.c.Relation(r.source.OID)
	if window == nil || window[len(window)-1].Last != math.MaxInt64 || !source.RealTime() || r.view.FollowsCommits() {
		return window, nil
	}
	lower, err := aggregateOf(r.s, r.c, source)
	if err != nil {
		return nil, err
	}
	var covered partition.Ranges
	for _, a := range []*aggregate{lower, r.aggregate} {
		stored, err := a.storedWithin(r.s, r.c, partition.AllKeys)
		if err != nil {
			return nil, err
		} else if stored != nil {
			covered = covered.Union(partition.Range{First: math.MinInt64, Last: r.end(a.start(stored[0].Last))})
		}
	}
	return window.Intersect(covered), nil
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
		_, err := refreshWindow(s, view.OID, allTimes, refreshOptions{})
		return nil, err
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
