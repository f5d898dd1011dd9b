package timescaledb

import (
	"slices"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/catalog/partition"
	"datapunk/catalog/privilege"
	"datapunk/executor/invalidation"
	"datapunk/ext"
	"datapunk/ext/engine"
	"datapunk/internal/pgerr"
)

// followAggregates keeps the logs and dropped ranges of aggregates in step with a statement.
func followAggregates(s ext.Session, c *ext.DDLCommand) (err error) {
	if c.Tag == "RESET BRANCH" { // it brings back the logs and parameters with the chunks
		return nil
	}
	for _, id := range c.Changed {
		switch before, after := c.Before.Relation(id.OID), c.After.Relation(id.OID); {
		case id.Class != desc.ClassRelation:
		case after != nil && after.Kind == desc.MatView:
			if before != nil && after.Windowed() && (before.Owner != after.Owner || before.Name != after.Name) {
				s.OnCommit(s.Host().Jobs().Reload)
			}
			if before == nil || !slices.Equal(before.Options, after.Options) {
				err = followParameters(s, before, after)
			}
		case before == nil:
		case before.Windowed():
			s.OnCommit(s.Host().Jobs().Reload)
			if before.View.Empty && c.After.Find(desc.Lookup{Class: desc.ClassExtension, Name: extension}) != nil && checkMigrated(c.After, "") == nil {
				_, err = s.System("DELETE FROM _timescaledb_config.restored_buckets WHERE view = $1", ext.QualifiedName(c.Before, before))
			}
		case before.Bound != nil && (after == nil || after.Bound == nil):
			err = followLeaving(s, c.Before, before)
		case before.Bound == nil && after != nil && after.Bound != nil:
			for _, a := range aggregatesOver(s, c.After, after) {
				if err == nil {
					err = invalidate(s, c.After, a, partition.RangeWithin(c.After, after, a.source.OID))
				}
			}
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func invalidate(s ext.Session, c catalog.Snapshot, a *aggregate, times partition.Range) error {
	if catalog.InvalidationLog(c, a.view.OID) == nil {
		return nil
	}
	return logOf(s, c, a.view).Append(now(s), times)
}

// followLeaving records that a chunk was dropped or detached.
func followLeaving(s ext.Session, before catalog.Snapshot, chunk *desc.Relation) error {
	for _, a := range aggregatesOver(s, before, chunk) {
		c, err := s.Catalog()
		if err != nil {
			return err
		}
		times := partition.RangeWithin(before, chunk, a.source.OID)
		switch view := c.Relation(a.view.OID); {
		case view == nil:
		case !view.KeepsDropped():
			err = invalidate(s, c, a, times)
		default:
			err = a.addDropped(s, times)
			if err == nil && view.Windowed() {
				err = withRefresher(s, view.OID, func(r *refresher) error {
					if r.state.Due.Union(r.state.Held...).Intersect(partition.Ranges{times}) != nil {
						warn(s, pgerr.Newf(pgerr.Warning, "continuous aggregate \"%s\" lacks the latest changes of chunk \"%s\"", view.Name, chunk.Name))
					}
					return nil
				})
			}
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// followParameters validates the parameters of a view, and creates or drops its log. before is nil for a new view.
func followParameters(s ext.Session, before, view *desc.Relation) error {
	if view.BucketColumn() == 0 && (before == nil || before.BucketColumn() == 0) && partition.Parameter(view.Options, desc.RealTimeParameter) == "" {
		return nil
	}
	x, err := engine.SessionOf(s).DDL()
	if err != nil {
		return err
	}
	c := x.Writer.Snapshot()
	if log := catalog.InvalidationLog(c, view.OID); log != nil && !view.Windowed() {
		if before != nil && before.HasDroppedRanges() {
			return wouldLoseBuckets(view)
		} else if err := x.DropInvalidationLog(log); err != nil {
			return err
		}
		s.OnCommit(s.Host().Jobs().Reload)
	}
	if view.BucketColumn() == 0 {
		if partition.Parameter(view.Options, desc.RealTimeParameter) != "" {
			return invalid("parameter \"%s\" needs \"%s\"", desc.RealTimeParameter, desc.BucketColumnParameter)
		}
		return nil
	}
	a, err := aggregateOf(s, c, c.Relation(view.OID))
	switch {
	case err != nil:
		return err
	case a.bucket != view.BucketColumn():
		return invalid("column %d of \"%s\" is not its time bucket", view.BucketColumn(), view.Name)
	case !view.KeepsDropped() && a.dropped() != nil:
		if err := x.UpdateParameter(view.OID, desc.DroppedRangesParameter, func(string) string { return "" }); err != nil {
			return err
		}
	}
	if !view.Windowed() || catalog.InvalidationLog(c, view.OID) != nil {
		return nil
	}
	if !view.View.Empty { // a restore grants privileges later
		if err := privilege.Relation(a.source).Allows(c, view.Owner, desc.Trigger); err != nil {
			return err
		}
	}
	if err := excludeWriters(s, a.source.OID); err != nil {
		return err
	} else if err := x.CreateInvalidationLog(view.OID, desc.Feed{Table: a.source.OID, Columns: []int16{a.time}}); err != nil {
		return err
	}
	s.OnCommit(s.Host().Jobs().Reload)
	// The buckets now stand for what an incremental view has saved of dropped chunks.
	if _, err := ext.SystemIfInstalled(s, "datapunk_retained", "DELETE FROM datapunk_retained.contributions WHERE view = $1", ext.QualifiedName(c, view)); err != nil {
		return err
	}
	return withRefresher(s, view.OID, func(r *refresher) error {
		r.state = invalidation.State{Invalid: allTimes.Minus(r.outward(r.dropped()))}
		if !view.View.Empty {
			r.state.Covered, r.state.Due = allTimes, r.state.Invalid
		}
		return nil
	})
}
