package timescaledb

import (
	"math"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/catalog/partition"
	"datapunk/executor/invalidation"
	"datapunk/ext"
	"datapunk/ext/engine"
	"datapunk/internal/pgerr"
	"datapunk/kv"
	"datapunk/sql/bind"
	"datapunk/types"
	"datapunk/types/datetime"
	"datapunk/types/safesql"
	"datapunk/types/vector"
)

// refresher has locked an aggregate and drained its log. Its ranges consist of whole buckets.
type refresher struct {
	*aggregate
	s     ext.Session
	c     catalog.Snapshot
	log   invalidation.Log
	state invalidation.State
	// inserted counts the rows that it has computed.
	inserted int64
}

var allTimes = partition.Ranges{partition.AllKeys}

func now(s ext.Session) datetime.Timestamp { return datetime.TimestampOf(s.Host().Now()) }

// withRefresher calls fn, and saves the state.
func withRefresher(s ext.Session, view types.OID, fn func(*refresher) error) error {
	return withSettledRefresher(s, view, false, fn)
}

// withSettledRefresher is withRefresher for a caller that has the result of outwaitWriters.
func withSettledRefresher(s ext.Session, view types.OID, settled bool, fn func(*refresher) error) error {
	c, err := s.Catalog()
	if err != nil {
		return err
	}
	gone := pgerr.New(pgerr.TRSerializationFailure, "the continuous aggregate was changed concurrently")
	log := catalog.InvalidationLog(c, view)
	if log == nil {
		return gone
	}
	for i, oid := range []types.OID{log.Dataflow.Feeds[0].Table, view, log.OID} {
		if err := maintainer(s).LockRelation(oid, []kv.Mode{kv.AccessShare, kv.RowExclusive, kv.ExclusiveMode}[i]); err != nil {
			return err
		}
	}
	r := &refresher{s: s}
	if r.c, err = s.Catalog(); err != nil {
		return err
	} else if r.c.Relation(log.OID) == nil {
		return gone
	}
	r.log = logOf(s, r.c, r.c.Relation(view))
	if r.aggregate, err = aggregateOf(s, r.c, r.c.Relation(view)); err != nil {
		return err
	} else if err := r.drain(settled); err != nil {
		return err
	} else if err := fn(r); err != nil {
		return err
	}
	if r.state.Due == nil {
		r.state.Since, r.state.Error = 0, ""
	}
	defer s.Store().NextCommand()
	return r.log.Save(r.state)
}

func logOf(s ext.Session, c catalog.Snapshot, view *desc.Relation) invalidation.Log {
	return invalidation.Log{Context: s.Context(), Txn: s.Store(), Relation: catalog.InvalidationLog(c, view.OID)}
}

// drain folds the queue into the state. It ends the watch of a new log if no writer is left that may not know the log.
func (r *refresher) drain(settled bool) error {
	state, queue, err := r.log.Drain()
	if r.state = state; err != nil {
		return err
	}
	if state.Watch != (invalidation.Watch{}) {
		if !settled {
			if settled, err = outwaitWriters(r.s, r.view.OID, kv.Wait{Timeout: 1}); err != nil {
				return err
			}
		}
		var unlogged partition.Ranges
		if unlogged, r.state.Watch, err = r.advanceWatch(r.s, r.log, state.Watch); err != nil {
			return err
		}
		if queue.Ranges = queue.Ranges.Union(unlogged...); settled {
			r.state.Watch = invalidation.Watch{}
		}
	}
	r.fold(r.s, &r.state, queue)
	return nil
}

// validate removes buckets from the sets that wait for work.
func (r *refresher) validate(buckets partition.Ranges) {
	r.state.Invalid, r.state.Due, r.state.Held = r.state.Invalid.Minus(buckets), r.state.Due.Minus(buckets), r.state.Held.Minus(buckets)
	r.state.Deleted = r.state.Deleted.Minus(buckets)
}

// window returns the literals of some buckets' bounds in a type.
func window(s ext.Session, t *types.Type, buckets partition.Range) (w bind.TimeWindow) {
	if buckets.First != math.MinInt64 {
		w.From = keyText(s, t, buckets.First)
	}
	if buckets.Last != math.MaxInt64 {
		w.To = keyText(s, t, buckets.Last+1)
	}
	return w
}

func (a *aggregate) bucketName() safesql.SQL { return safesql.Ident(a.view.Columns[a.bucket-1].Name) }

// within returns the condition that a stored row belongs to some buckets.
func (a *aggregate) within(s ext.Session, buckets partition.Range) safesql.SQL {
	w, condition := window(s, a.grid.t, buckets), safesql.Text("true")
	if w.From != "" {
		condition = safesql.Format("%s >= %s", a.bucketName(), safesql.Literal(w.From))
	}
	if w.To != "" {
		condition = safesql.Format("%s AND %s < %s", condition, a.bucketName(), safesql.Literal(w.To))
	}
	return condition
}

// compute runs a statement in which the view's name stands for its query over some buckets.
func (r *refresher) compute(buckets partition.Range, q ext.Query) (rows int64, _ error) {
	return maintainer(r.s).Materialize(r.view, new(window(r.s, r.c.Type(r.source.Columns[r.time-1].Type), buckets)), q)
}

// columnList names all columns of the view, including a hidden one.
func (a *aggregate) columnList() (list safesql.SQL) {
	for i, c := range a.view.Columns {
		if i == 0 {
			list = safesql.Ident(c.Name)
		} else {
			list = safesql.Format("%s, %s", list, safesql.Ident(c.Name))
		}
	}
	return list
}

// remove deletes stored buckets, and returns the number of their rows.
func (r *refresher) remove(buckets partition.Range) (int64, error) {
	if err := r.log.BeginRewrite(r.view.Name); err != nil {
		return 0, err
	}
	sql := safesql.Format("DELETE FROM %s WHERE %s", ext.RelationName(r.c, r.view), r.within(r.s, buckets))
	return maintainer(r.s).Materialize(r.view, nil, ext.Query{SQL: sql.String()})
}

// recompute replaces buckets by the result of the query, and returns the number of rows that they had.
func (r *refresher) recompute(list partition.Ranges) (replaced int64, err error) {
	name := ext.RelationName(r.c, r.view)
	for _, buckets := range list {
		removed, err := r.remove(buckets)
		if err != nil {
			return 0, err
		}
		inserted, err := r.compute(buckets, ext.Query{SQL: safesql.Format("INSERT INTO %s (%s) SELECT * FROM %s", name, r.columnList(), name).String()})
		if err != nil {
			return 0, err
		}
		replaced, r.inserted, r.state.Refreshed = replaced+removed, r.inserted+inserted, now(r.s)
	}
	r.validate(list)
	return replaced, nil
}

// recomputeAll spares only the buckets that have lost chunks.
func (r *refresher) recomputeAll() error {
	r.state.Covered = allTimes
	_, err := r.recompute(allTimes.Minus(r.outward(r.dropped())))
	return err
}

// withRows returns those of some buckets for which the query has a result.
func (r *refresher) withRows(list partition.Ranges) (partition.Ranges, error) {
	return r.findBuckets(list, r.compute)
}

// stored returns those of some buckets that have stored rows.
func (r *refresher) stored(list partition.Ranges) (partition.Ranges, error) {
	return r.findBuckets(list, func(_ partition.Range, q ext.Query) (int64, error) {
		return maintainer(r.s).Materialize(r.view, nil, q)
	})
}

func (r *refresher) findBuckets(list partition.Ranges, query func(partition.Range, ext.Query) (int64, error)) (found partition.Ranges, err error) {
	for i := 0; i < len(list) && err == nil; i++ {
		sql := safesql.Format("SELECT DISTINCT %s FROM %s WHERE %s", r.bucketName(), ext.RelationName(r.c, r.view), r.within(r.s, list[i]))
		_, err = query(list[i], ext.Query{SQL: sql.String(), Batches: func(b *vector.Batch) error {
			for k := range b.Rows() {
				key := partition.Integer(b.Cols[0], b.Row(k))
				found = append(found, partition.Range{First: key, Last: key})
			}
			return nil
		}})
	}
	return r.outward(found).Intersect(list), err
}

// refresh recomputes the invalid buckets of a window, or with force all. Without force, a bucket that has lost source rows is kept
// unless it has changed and the source has rows for it.
func (r *refresher) refresh(window partition.Ranges, force bool) (err error) {
	work := window
	if !force {
		work = window.Intersect(r.state.Invalid)
	}
	lost := work.Intersect(r.outward(r.dropped()))
	if _, err := r.recompute(work.Minus(lost)); err != nil {
		return err
	}
	if !force {
		if lost, err = r.withRows(lost); err != nil {
			return err
		}
	}
	r.validate(window)
	if r.state.Covered = r.state.Covered.Union(window...); lost == nil {
		return nil
	}
	replaced, err := r.recompute(lost)
	if err != nil {
		return err
	} else if replaced > 0 {
		warn(r.s, pgerr.Newf(pgerr.Warning, "the refreshed buckets of \"%s\" no longer count the rows of dropped chunks", r.view.Name))
	}
	return r.forgetDropped(r.s, lost)
}

// setPopulated removes all rows of a view, and makes it readable or not.
func setPopulated(s ext.Session, view *desc.Relation, populated bool) error {
	x, err := engine.SessionOf(s).DDL()
	if err != nil {
		return err
	}
	indexes, err := x.Refresh(view.OID, !populated, false)
	if err != nil {
		return err
	}
	s.Store().NextCommand()
	if err := x.BuildViewIndexes(view.OID, indexes); err != nil {
		return err
	}
	return withRefresher(s, view.OID, func(r *refresher) error {
		r.state = invalidation.State{Invalid: allTimes, Watch: r.state.Watch}
		return nil
	})
}
