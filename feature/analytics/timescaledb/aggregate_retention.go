package timescaledb

import (
	"slices"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/catalog/partition"
	"datapunk/catalog/privilege"
	"datapunk/ext"
	"datapunk/types/safesql"
	"datapunk/types/vector"
)

// storedWithin returns the range from the first to the last stored bucket that lies entirely within some times, or nil.
func (a *aggregate) storedWithin(s ext.Session, c catalog.Snapshot, times partition.Range) (stored partition.Ranges, err error) {
	buckets := a.inward(times)
	if buckets == nil || a.view.View.Empty {
		return nil, nil
	}
	sql := safesql.Format("SELECT min(%s), max(%s) FROM %s WHERE %s", a.bucketName(), a.bucketName(), ext.RelationName(c, a.view), a.within(s, buckets[0]))
	_, err = maintainer(s).Materialize(a.view, nil, ext.Query{SQL: sql.String(), Batches: func(b *vector.Batch) error {
		if i := b.Row(0); !b.Cols[0].Null(i) {
			stored = a.outward(partition.Ranges{{First: partition.Integer(b.Cols[0], i), Last: partition.Integer(b.Cols[1], i)}}).Intersect(buckets)
		}
		return nil
	}})
	return stored, err
}

// showBuckets is show_chunks for an aggregate, which is its own only chunk.
func showBuckets(s ext.Session, c catalog.Snapshot, x selection) ([]ext.Row, error) {
	if x.bounded {
		if err := privilege.Relation(x.table).Allows(c, s.User().OID, desc.Select); err != nil {
			return nil, err
		}
		a, err := aggregateOf(s, c, x.table)
		if err != nil {
			return nil, err
		} else if stored, err := a.storedWithin(s, c, x.keys); stored == nil || err != nil {
			return nil, err
		}
	}
	return []ext.Row{{ext.QualifiedName(c, x.table)}}, nil
}

// dropBuckets is drop_chunks for an aggregate. The aggregates over it keep their buckets, as they do for a hypertable.
func dropBuckets(s ext.Session, c catalog.Snapshot, x selection) ([]ext.Row, error) {
	view := x.table
	if err := privilege.Relation(view).Owned(c, s.User().OID); err != nil {
		return nil, err
	} else if _, _, err := maintainable(s, view.OID); err != nil {
		return nil, err
	} else if err := ext.CheckMigrated(c, extension); err != nil {
		return nil, err
	}
	if err := makeWindowed(s, view.OID); err != nil {
		return nil, err
	}
	var stored partition.Ranges
	err := withRefresher(s, view.OID, func(r *refresher) (err error) {
		if err = r.follow(); err == nil {
			stored, err = r.storedWithin(s, r.c, x.keys)
		}
		return err
	})
	if stored == nil || err != nil {
		return nil, err
	}
	for _, state := range catalog.DataflowStates(c) {
		d := state.Dataflow
		if c.Relation(d.View).KeepsDropped() && slices.ContainsFunc(d.Feeds, func(f desc.Feed) bool { return f.Table == view.OID }) {
			if err := makeWindowed(s, d.View); err != nil {
				return nil, err
			}
		}
	}
	return []ext.Row{{ext.QualifiedName(c, view)}}, withRefresher(s, view.OID, func(r *refresher) error {
		if err := followAll(s, r.c, r.view); err != nil {
			return err
		} else if _, err := r.remove(stored[0]); err != nil {
			return err
		}
		for _, upper := range aggregatesOver(s, r.c, r.view) {
			if err := upper.keepDespite(s, r.c, stored[0]); err != nil {
				return err
			}
		}
		return r.forgetDropped(s, stored)
	})
}

// keepDespite discards what the removal of some buckets of its source has queued for an aggregate. followAll has drained and locked its log.
func (a *aggregate) keepDespite(s ext.Session, c catalog.Snapshot, removed partition.Range) error {
	if !a.view.Windowed() || !a.view.KeepsDropped() {
		return nil
	} else if _, _, err := logOf(s, c, a.view).Drain(); err != nil {
		return err
	}
	return a.addDropped(s, removed)
}

// followAll applies what is due to the aggregates over a source, before that loses rows.
func followAll(s ext.Session, c catalog.Snapshot, source *desc.Relation) error {
	for _, a := range aggregatesOver(s, c, source) {
		if a.view.Windowed() {
			if err := withRefresher(s, a.view.OID, (*refresher).follow); err != nil {
				return err
			}
		}
	}
	return nil
}
