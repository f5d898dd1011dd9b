package timescaledb

import (
	"slices"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/catalog/partition"
	"datapunk/catalog/privilege"
	"datapunk/executor/ddl"
	"datapunk/executor/invalidation"
	"datapunk/ext"
	"datapunk/ext/engine"
	"datapunk/internal/pgerr"
	"datapunk/types"
)

// followAggregates keeps the logs and dropped ranges of aggregates in step with a statement.
func followAggregates(s ext.Session, c *ext.DDLCommand) (err error) {
	if c.Tag == "RESET BRANCH" { // it brings back the logs and parameters with the chunks
		return nil
	}
	for _, id := range c.Changed {
		if id.Class != desc.ClassRelation {
			continue
		} else if err := followJoined(s, c, id.OID); err != nil {
			return err
		}
		switch before, after := c.Before.Relation(id.OID), c.After.Relation(id.OID); {
		case after != nil && after.Kind == desc.MatView:
			err = followView(s, c.Tag, before, after)
		case before == nil:
		case before.Windowed():
			s.OnCommit(s.Host().Jobs().Reload)
			if before.View.Empty && c.After.Find(desc.Lookup{Class: desc.ClassExtension, Name: extension}) != nil {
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

// followView follows a statement that has created or changed a materialized view. before is nil for a new one.
func followView(s ext.Session, tag string, before, view *desc.Relation) error {
	if isAggregate(view) && (!view.Windowed() || before != nil && (before.Owner != view.Owner || before.Name != view.Name)) {
		s.OnCommit(s.Host().Jobs().Reload)
	}
	switch {
	case before == nil || !slices.Equal(before.Options, view.Options):
		return followParameters(s, before, view)
	case !view.Windowed():
	case tag == "TRUNCATE TABLE":
		return followTruncate(s, view)
	case before.Columns[len(before.Columns)-1].Shadow && !view.Columns[len(view.Columns)-1].Shadow:
		return pgerr.Unsupported("renaming the hidden bucket column of a continuous aggregate")
	}
	return nil
}

// followJoined invalidates the aggregates that follow a joined relation, if a statement has replaced its rows or its query.
func followJoined(s ext.Session, c *ext.DDLCommand, oid types.OID) error {
	before, after := c.Before.Relation(oid), c.After.Relation(oid)
	if before == nil || after == nil ||
		before.Storage == after.Storage && slices.Equal(before.Children, after.Children) && (before.View == nil || before.View.Query == after.View.Query) {
		return nil
	}
	for _, log := range invalidation.JoinedLogs(c.After, after) {
		if err := logOf(s, c.After, c.After.Relation(log.Dataflow.View)).Append(now(s), partition.AllKeys); err != nil {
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
					} else if view.FollowsCommits() && r.end(times.Last) > times.Last && r.isOpen(r.end(times.Last)) {
						warn(s, pgerr.Newf(pgerr.Warning, "the newest bucket of \"%s\" has lost chunk \"%s\", and no longer follows commits", view.Name, chunk.Name).
							WithHint("Keep chunks for longer than the width of a bucket, or use an incremental view with %s.", desc.KeepDroppedParameter))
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

// isOpen reports whether no chunk begins after a time.
func (r *refresher) isOpen(last int64) bool {
	times := r.rawTimes(r.s, r.c)
	return times == nil || times[len(times)-1].Last <= last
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
	if zone := partition.Parameter(view.Options, desc.TimeZoneParameter); zone != "" {
		if _, err := s.System("SELECT now() AT TIME ZONE $1", zone); err != nil {
			return err
		}
	}
	switch {
	case !view.Windowed() && a.hidden:
		return pgerr.Unsupported("an incremental view with a hidden bucket column")
	case !view.Windowed():
		return nil
	case catalog.InvalidationLog(c, view.OID) == nil:
		return a.createLog(s, x)
	case view.FollowsCommits() && !before.FollowsCommits():
		return withRefresher(s, view.OID, func(r *refresher) error {
			r.state.Covered, r.state.Due = allTimes, r.state.Invalid
			return nil
		})
	}
	return nil
}

// createLog gives a new aggregate its log, in which all buckets are invalid, and its hidden column.
func (a *aggregate) createLog(s ext.Session, x *ddl.Executor) error {
	c, view := x.Writer.Snapshot(), a.view
	if !view.View.Empty { // a restore grants privileges later
		if err := privilege.Relation(a.source).Allows(c, view.Owner, desc.Trigger); err != nil {
			return err
		}
	}
	addsColumn := int(a.bucket) > len(view.Columns)
	if _, column := view.Column(desc.HiddenBucketColumn); column != nil && !column.Shadow {
		return pgerr.Newf(pgerr.DuplicateColumn, "column name \"%s\" is reserved for the bucket of a continuous aggregate", desc.HiddenBucketColumn)
	} else if addsColumn {
		if err := x.AddBucketColumn(view.OID, a.grid.t.OID); err != nil {
			return err
		}
	}
	if err := x.CreateInvalidationLog(view.OID, desc.Feed{Table: a.source.OID, Columns: []int16{a.time}}); err != nil {
		return err
	}
	s.OnCommit(s.Host().Jobs().Reload)
	// The buckets now stand for what an incremental view has saved of dropped chunks.
	if _, err := ext.SystemIfInstalled(s, "datapunk_retained", "DELETE FROM datapunk_retained.contributions WHERE view = $1", ext.QualifiedName(c, view)); err != nil {
		return err
	}
	refill := addsColumn && !view.View.Empty // its rows lack their buckets
	if refill {
		if err := setPopulated(s, view, true); err != nil {
			return err
		}
	}
	return withRefresher(s, view.OID, func(r *refresher) (err error) {
		r.state = invalidation.State{Invalid: allTimes.Minus(r.outward(r.dropped()))}
		committed, _ := x.Writer.Since(0)
		if slices.ContainsFunc(r.log.Inputs(r.c), func(t *desc.Relation) bool { return committed.Relation(t.OID) != nil }) { // others can write to it
			if _, r.state.Watch, err = r.advanceWatch(s, r.log, invalidation.Watch{}); err != nil {
				return err
			}
		}
		if refill {
			return r.recomputeAll()
		} else if !view.View.Empty {
			r.state.Covered, r.state.Due = allTimes, r.state.Invalid
		}
		return nil
	})
}
