package timescaledb

import (
	"fmt"
	"math"
	"slices"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/catalog/partition"
	"datapunk/executor/invalidation"
	"datapunk/ext"
	"datapunk/feature/internal/copies"
	"datapunk/internal/pgerr"
	"datapunk/kv"
	"datapunk/types"
	"datapunk/types/safesql"
)

// Earlier releases made continuous aggregates as incremental views with keep_dropped, and their dumps still do. Those are converted.
// A query without time buckets, which TimescaleDB rejects but those releases accepted, yields and remains such a view.

// createIncremental is createAggregate for such a query. cause tells why it has no buckets.
func createIncremental(s ext.Session, c catalog.Snapshot, view *desc.Relation, o aggregateOptions, cause error) (rows int64, err error) {
	mode := "=deferred"
	if o.realTime {
		mode = "=on"
	}
	if err := setParameters(s, c, view, desc.IncrementalParameter+mode, onOff(desc.KeepDroppedParameter, true)); err != nil {
		return 0, err
	} else if err := catchUp(s, c, view, true); err != nil {
		return 0, err
	}
	if cause != nil {
		warn(s, pgerr.Newf(pgerr.Warning, "\"%s\" is an incremental view, which has no refresh windows and refuses deletions", view.Name).
			WithDetail("%s", pgerr.Of(cause).Detail))
	}
	_, err = s.Run(ext.Query{SQL: safesql.Format("SELECT count(*) FROM %s", ext.RelationName(c, view)).String(), Each: func(row ext.Row) error {
		rows = row.Int(0)
		return nil
	}})
	return rows, err
}

// catchUp brings an incremental view up to date, or with rebuild computes it again.
func catchUp(s ext.Session, c catalog.Snapshot, view *desc.Relation, rebuild bool) error {
	if rebuild || view.View.Empty {
		return run(s, safesql.Format("REFRESH MATERIALIZED VIEW %s", ext.RelationName(c, view)).String())
	}
	_, err := s.Run(ext.Query{SQL: "SELECT pg_datapunk.catch_up($1::pg_catalog.oid::pg_catalog.regclass)", Args: []any{view.OID}})
	return err
}

// awaitsConversion reports whether an incremental view was made as a continuous aggregate, and can become one. Release 0.4 recorded
// that in the bucket column. A view without that mark is converted by its first policy or refresh with a window (see hasBuckets).
func awaitsConversion(s ext.Session, c catalog.Snapshot, view *desc.Relation) bool {
	if view.BucketColumn() == 0 || view.Maintenance() == desc.Manual {
		return false
	}
	a, err := aggregateOf(s, c, view)
	return err == nil && !a.hidden && a.convertsWhole(s, c)
}

// convertsWhole reports whether a conversion would keep all rows of an incremental view, and let it complete its newest bucket.
func (a *aggregate) convertsWhole(s ext.Session, c catalog.Snapshot) bool {
	retained, err := copies.Retained(s, c, a.view)
	return err == nil && !(retained && (a.hidden || a.outlivesChunks(s, c)))
}

// outlivesChunks reports whether the chunks span less than a bucket. Only an incremental view can then complete its newest bucket.
func (a *aggregate) outlivesChunks(s ext.Session, c catalog.Snapshot) bool {
	times := a.rawTimes(s, c)
	if times == nil {
		return false
	}
	first, last := times[0].First, times[len(times)-1].Last
	return float64(last)-float64(first) < float64(a.end(last))-float64(a.start(last))
}

// intactTimes estimates where no chunk was dropped: in the chunks that are older than all later ones, and in the rest of the last bucket.
func (a *aggregate) intactTimes(c catalog.Snapshot) (times partition.Ranges) {
	oldest := types.OID(math.MaxUint32)
	for _, oid := range slices.Backward(partition.Of(c, a.source).Ranges()) {
		keys := partition.RangeOf(keyType(a.source), c.Relation(oid).Bound)
		if times == nil {
			keys.Last = a.end(keys.Last)
		}
		if oid < oldest {
			times, oldest = append(times, keys), oid
		}
	}
	return times.Union()
}

// excludeWriters locks the tables of an incremental view against changes.
func excludeWriters(s ext.Session, state *desc.Relation) error {
	for _, feed := range state.Dataflow.Feeds {
		if err := maintainer(s).LockRelation(feed.Table, kv.ShareMode); err != nil {
			return err
		}
		latest, err := s.Catalog()
		if err != nil {
			return err
		} else if latest.Relation(feed.Table) == nil {
			return catalog.ConcurrentUpdateError()
		}
		for _, r := range latest.Relation(feed.Table).InheritanceTree(latest)[1:] {
			if err := maintainer(s).LockRelation(r.OID, kv.ShareMode); err != nil {
				return err
			}
		}
	}
	return nil
}

// makeWindowed converts an incremental view to a continuous aggregate with the same rows, unless it is one. It checks no privilege.
func makeWindowed(s ext.Session, oid types.OID) error {
	view, c, err := aggregateByOID(s, oid)
	if err != nil || view.Windowed() {
		return err
	} else if _, err := aggregateOf(s, c, view); err != nil {
		return err
	} else if err := maintainer(s).LockRelation(oid, kv.AccessExclusive); err != nil {
		return err
	}
	if state := catalog.DataflowState(c, oid); state != nil {
		if err := excludeWriters(s, state); err != nil {
			return err
		}
	}
	if view, c, err = aggregateByOID(s, oid); err != nil || view.Windowed() {
		return err
	}
	a, err := aggregateOf(s, c, view)
	if err != nil {
		return err
	}
	return s.As(view.Owner, func() error { return a.convert(s, c) })
}

func (a *aggregate) convert(s ext.Session, c catalog.Snapshot) error {
	view := a.view
	retained, err := copies.Retained(s, c, view)
	switch {
	case err != nil:
		return err
	case a.hidden && retained:
		return pgerr.Unsupported("converting \"%s\" to a continuous aggregate", view.Name).
			WithDetail("It has rows of dropped chunks, and its query does not select their buckets.")
	}
	current := view.Maintenance() != desc.Manual && (retained || !view.View.Empty)
	if current {
		// A stale view keeps its rows. Only a REFRESH can add what it has saved of the chunks that were dropped since.
		err := s.Try(func() error { return catchUp(s, c, view, false) })
		if err != nil && !isTransient(s, err) && retained {
			err = s.Try(func() error { return catchUp(s, c, view, true) })
		}
		if current = err == nil; !current && (isTransient(s, err) || view.View.Empty) {
			return err
		}
	}
	options, err := a.convertedOptions(s, retained)
	if err != nil {
		return err
	} else if err := run(s, safesql.Format("ALTER TABLE %s RESET (datapunk.incremental), SET (%s)", ext.RelationName(c, view), safesql.Options(options)).String()); err != nil {
		return err
	}
	return withRefresher(s, view.OID, func(r *refresher) error {
		if current && !a.hidden {
			r.state = invalidation.State{Covered: allTimes, Refreshed: now(s)}
		}
		if view.BucketColumn() > 0 {
			return nil
		}
		return r.createIndexes(s, r.c, false)
	})
}

// convertedOptions returns the parameters that keep the behavior of an incremental view. One without a bucket column has not recorded
// which chunks were dropped.
func (a *aggregate) convertedOptions(s ext.Session, retained bool) (options []string, _ error) {
	c, err := s.Catalog()
	if err != nil {
		return nil, err
	} else if a, err = aggregateOf(s, c, c.Relation(a.view.OID)); err != nil {
		return nil, err
	}
	options = []string{fmt.Sprint(desc.BucketColumnParameter, "=", a.bucket)}
	if a.view.Maintenance() == desc.Immediate {
		options = append(options, onOff(desc.RealTimeParameter, true))
	}
	options = append(options, onOff(desc.FollowParameter, true))
	if a.view.BucketColumn() > 0 || a.hidden || !a.view.KeepsDropped() {
		return options, nil
	}
	stored, err := a.storedWithin(s, c, partition.AllKeys)
	intact := a.outward(a.rawTimes(s, c))
	if retained && partition.Automatic(a.source) {
		intact = a.intactTimes(c)
	}
	if dropped := stored.Minus(intact); dropped != nil {
		options = append(options, desc.DroppedRangesParameter+"="+dropped.Coarsen(maxDroppedRanges).String())
	}
	return options, err
}
