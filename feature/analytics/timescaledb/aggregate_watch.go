package timescaledb

import (
	"time"

	"datapunk/catalog"
	"datapunk/catalog/partition"
	"datapunk/executor/invalidation"
	"datapunk/ext"
	"datapunk/ext/engine"
	"datapunk/kv"
	"datapunk/types"
	"datapunk/types/datetime"
)

// advanceWatch returns the times that may have changed during a watch, which may be none, and a watch that starts now. It leaves out
// the buckets that have lost chunks, since a suspicion is no reason to recompute them from the remaining rows.
func (a *aggregate) advanceWatch(s ext.Session, log invalidation.Log, w invalidation.Watch) (unlogged partition.Ranges, next invalidation.Watch, _ error) {
	rows, err := s.System("SELECT pg_postmaster_start_time()")
	if err != nil {
		return nil, next, err
	}
	snapshot, err := s.Store().Newest(s.Context())
	if err != nil {
		return nil, next, err
	}
	defer snapshot.Close()
	next = invalidation.Watch{Since: snapshot.Snapshot(), Started: datetime.TimestampOf(rows[0][0].(time.Time))}
	c, err := s.Catalog()
	if err != nil {
		return nil, next, err
	} else if next.Storages = log.Storages(c); w == (invalidation.Watch{}) {
		return nil, next, nil
	}
	return log.Unlogged(snapshot, c, w, next.Started).Minus(a.outward(a.dropped())), next, nil
}

// outwaitWriters reports whether the log of an aggregate is committed, and all writers that were open have ended within a limit.
func outwaitWriters(s ext.Session, view types.OID, limit kv.Wait) (bool, error) {
	x, err := engine.SessionOf(s).DDL()
	if err != nil {
		return false, err
	}
	committed, _ := x.Writer.Since(0)
	if catalog.InvalidationLog(committed, view) == nil {
		return false, nil
	}
	return x.OutwaitWriters(logOf(s, committed, committed.Relation(view)).Inputs(committed), limit)
}
