package timescaledb

import (
	"fmt"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/catalog/privilege"
	"datapunk/executor/invalidation"
	"datapunk/ext"
	"datapunk/internal/pgerr"
	"datapunk/types/safesql"
)

func setParameters(s ext.Session, c catalog.Snapshot, r *desc.Relation, options ...string) error {
	return run(s, safesql.Format("ALTER TABLE %s SET (%s)", ext.RelationName(c, r), safesql.Options(options)).String())
}

func onOff(name string, on bool) string {
	if on {
		return name + "=on"
	}
	return name + "=off"
}

// aggregateOptions are those of CREATE MATERIALIZED VIEW.
type aggregateOptions struct{ withData, realTime, groupIndexes bool }

const needsTrigger = "Grant its owner TRIGGER on that table, and refresh it with force."

// createAggregate turns a new, unpopulated materialized view into a continuous aggregate, and returns the number of its rows.
func createAggregate(s ext.Session, c catalog.Snapshot, view *desc.Relation, o aggregateOptions) (rows int64, _ error) {
	a, err := aggregateOf(s, c, view)
	switch {
	case err != nil && !pgerr.Is(err, pgerr.FeatureNotSupported):
		return 0, err
	case err != nil:
		return createIncremental(s, c, view, o, err)
	}
	if err := privilege.Relation(a.source).Allows(c, view.Owner, desc.Trigger); err != nil {
		return 0, err
	}
	options := []string{onOff(desc.KeepDroppedParameter, true), fmt.Sprint(desc.BucketColumnParameter, "=", a.bucket), onOff(desc.FollowParameter, o.withData)}
	if zone := s.Setting("TimeZone"); zone != "UTC" {
		options = append(options, desc.TimeZoneParameter+"="+zone)
	}
	if o.realTime {
		options = append(options, onOff(desc.RealTimeParameter, true))
	}
	if err := setParameters(s, c, view, options...); err != nil {
		return 0, err
	} else if err := setPopulated(s, view, true); err != nil {
		return 0, err
	}
	err = withRefresher(s, view.OID, func(r *refresher) error {
		if o.withData {
			if err := r.recomputeAll(); err != nil {
				return err
			}
		}
		if table := invalidation.Unfollowed(r.c, view.OID); table != nil {
			warn(s, pgerr.Newf(pgerr.Warning, "continuous aggregate \"%s\" does not follow changes of \"%s\"", view.Name, table.Name).WithHint(needsTrigger))
		}
		rows = r.inserted
		return r.createIndexes(s, r.c, o.groupIndexes)
	})
	return rows, err
}

// createIndexes creates the index on the bucket, which refreshes and the watermark use, and perhaps one for each other group column.
func (a *aggregate) createIndexes(s ext.Session, c catalog.Snapshot, groups bool) error {
	table := ext.RelationName(c, a.view)
	if err := run(s, safesql.Format("CREATE INDEX ON %s (%s DESC)", table, a.bucketName()).String()); err != nil {
		return err
	}
	for i := 0; i < len(a.groups) && groups; i++ {
		create := safesql.Format("CREATE INDEX ON %s (%s, %s DESC)", table, safesql.Ident(a.view.Columns[a.groups[i]-1].Name), a.bucketName())
		if err := s.Try(func() error { return run(s, create.String()) }); err != nil && !pgerr.Is(err, pgerr.UndefinedObject) { // the type has no order
			return err
		}
	}
	return nil
}

// setRealTime applies materialized_only. An incremental view without a bucket column has no watermark, and changes in the writing transaction.
func setRealTime(s ext.Session, c catalog.Snapshot, view *desc.Relation, on bool) error {
	switch {
	case view.BucketColumn() > 0:
		return setParameters(s, c, view, onOff(desc.RealTimeParameter, on))
	case on:
		return setParameters(s, c, view, desc.IncrementalParameter+"=on")
	}
	return setParameters(s, c, view, desc.IncrementalParameter+"=deferred")
}
