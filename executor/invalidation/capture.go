package invalidation

import (
	"math"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/catalog/partition"
	"datapunk/executor/dml"
	"datapunk/internal/pgerr"
	"datapunk/kv"
	"datapunk/sql/stmtenv"
	"datapunk/types/vector"
)

// logsOf returns the invalidation logs of the continuous aggregates over a table, or over a table of which it is a
// partition.
func logsOf(c catalog.Snapshot, table *desc.Relation) (logs []*desc.Relation) {
	for _, log := range catalog.InvalidationLogs(c) {
		if partition.Descends(c, table, log.Dataflow.Feeds[0].Table) {
			logs = append(logs, log)
		}
	}
	return logs
}

func appendTo(env *stmtenv.Env, log *desc.Relation, deleted bool, ranges ...partition.Range) error {
	if err := env.LockRelation(log.OID, kv.AccessShare); err != nil { // keeps the log from being dropped
		return err
	}
	c, err := env.Catalog()
	if err != nil || c.Relation(log.OID) == nil {
		return err
	}
	return Log{env.Context(), env.Txn, c.Relation(log.OID)}.append(env.Now(), deleted, ranges...)
}

// computed reports whether only the result of a query decides which rows a relation has.
func computed(r *desc.Relation) bool { return r.Kind == desc.MatView && !r.Windowed() }

// All marks the whole time range that a table or partition covers as deleted, in the invalidation log of each
// continuous aggregate over it. It does nothing for a partitioned table, which has no rows of its own.
func All(env *stmtenv.Env, c catalog.Snapshot, table *desc.Relation) error {
	if table.Partition != nil {
		return nil
	}
	for _, log := range logsOf(c, table) {
		if err := appendTo(env, log, !computed(table), partition.RangeWithin(c, table, log.Dataflow.Feeds[0].Table)); err != nil {
			return err
		}
	}
	for _, log := range JoinedLogs(c, table) {
		if err := appendTo(env, log, false, partition.AllKeys); err != nil {
			return err
		}
	}
	return nil
}

// noKeys is the empty range that every other one widens.
var noKeys = partition.Range{First: math.MaxInt64, Last: math.MinInt64}

func span(a, b partition.Range) partition.Range {
	return partition.Range{First: min(a.First, b.First), Last: max(a.Last, b.Last)}
}

// tracker returns the times that the change of a row affects. Its parameters are those of dml.Capture's Add.
type tracker func(before, after []*vector.Vector, i int) partition.Range

func timeOf(row []*vector.Vector, column int16, i int) partition.Range {
	if row == nil || row[column-1].Null(i) {
		return noKeys
	}
	key := partition.Integer(row[column-1], i)
	return partition.Range{First: key, Last: key}
}

// capture is a dml.Capture that spans the times of the rows that a statement changes in one table, and reports them in Flush.
// Captures form a chain, so each call is also forwarded to next.
type capture struct {
	next    dml.Capture // or nil
	track   tracker
	report  func(partition.Range) error
	changed partition.Range
	// deletions, if not nil, reports the times of deleted rows, which changed then lacks. They are not spanned, since the buckets
	// between them would stop following commits. Coarsening closes the narrowest gaps, so those within a bucket go first.
	deletions func(partition.Ranges) error
	deleted   partition.Ranges
	moving    bool
}

func newCapture(next dml.Capture, track tracker, report func(partition.Range) error) *capture {
	return &capture{next: next, track: track, report: report, changed: noKeys}
}

// Capture returns a dml.Capture that records a statement's changes to a table in the invalidation logs of the
// continuous aggregates over it, and then passes them on to next. next may be nil, and is returned as it is if there
// are no such aggregates. With refreshing the table is an aggregate whose rows are being replaced, which is no deletion.
func Capture(env *stmtenv.Env, table *desc.Relation, refreshing bool, next dml.Capture) (dml.Capture, error) {
	c, err := env.Catalog()
	if err != nil {
		return nil, err
	}
	add := func(log *desc.Relation, track tracker, deletes bool) {
		added := newCapture(next, track, func(r partition.Range) error { return appendTo(env, log, false, r) })
		if next = added; deletes {
			added.deletions = func(r partition.Ranges) error { return appendTo(env, log, true, r...) }
		}
	}
	for _, log := range logsOf(c, table) {
		feed := log.Dataflow.Feeds[0]
		column, _ := table.Column(c.Relation(feed.Table).Columns[feed.Columns[0]-1].Name)
		add(log, func(before, after []*vector.Vector, i int) partition.Range {
			return span(timeOf(before, column, i), timeOf(after, column, i))
		}, !refreshing && !computed(table))
	}
	for _, j := range joinsWith(c, table) {
		add(j.log, j.tracker(table), false)
	}
	return next, nil
}

// CaptureEdits is Capture for a user's changes to the rows of an aggregate. It reports the span of the buckets whose rows a statement
// has replaced or deleted, and that of the buckets which have new rows.
func CaptureEdits(aggregate *desc.Relation, next dml.Capture, report func(buckets partition.Range, added bool) error) dml.Capture {
	column, null := aggregate.BucketColumn(), false
	next = newCapture(next, func(_, after []*vector.Vector, i int) partition.Range {
		if null = after != nil && after[column-1].Null(i); null {
			return partition.AllKeys // which makes this the last row that is tracked
		}
		return timeOf(after, column, i)
	}, func(r partition.Range) error {
		if null {
			return pgerr.Newf(pgerr.NotNullViolation, "the bucket of a row of continuous aggregate \"%s\" cannot be null", aggregate.Name)
		}
		return report(r, true)
	})
	return newCapture(next, func(before, _ []*vector.Vector, i int) partition.Range { return timeOf(before, column, i) },
		func(r partition.Range) error { return report(r, false) })
}

func (c *capture) Lock() error {
	if c.next == nil {
		return nil
	}
	return c.next.Lock()
}

func (c *capture) Fork() dml.Capture {
	fork := newCapture(nil, c.track, c.report)
	if fork.deletions = c.deletions; c.next != nil {
		fork.next = c.next.Fork()
	}
	return fork
}

// Moving implements dml.MoveCapture.
func (c *capture) Moving() {
	c.moving = true
	if next, ok := c.next.(dml.MoveCapture); ok {
		next.Moving()
	}
}

func (c *capture) Add(before, after []*vector.Vector, i int) error {
	if after == nil && c.deletions != nil && !c.moving {
		if c.deleted = append(c.deleted, c.track(before, nil, i)); len(c.deleted) >= 8*MaxRanges {
			c.deleted = c.deleted.Union().Coarsen(MaxRanges)
		}
	} else if c.changed != partition.AllKeys {
		c.changed = span(c.changed, c.track(before, after, i))
	}
	if c.moving = false; c.next == nil {
		return nil
	}
	return c.next.Add(before, after, i)
}

func (c *capture) Flush() error {
	if deleted := c.deleted.Union().Coarsen(MaxRanges); deleted != nil {
		c.deleted = nil
		if err := c.deletions(deleted); err != nil {
			return err
		}
	}
	if changed := c.changed; changed != noKeys {
		c.changed = noKeys
		if err := c.report(changed); err != nil {
			return err
		}
	}
	if c.next == nil {
		return nil
	}
	return c.next.Flush()
}
