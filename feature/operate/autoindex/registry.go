package autoindex

import (
	"time"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/ext"
	"datapunk/ext/engine"
	"datapunk/feature/internal/extsql"
	"datapunk/types"
	"datapunk/types/safesql"
)

// The states of an automatic index.
const (
	building  = "building"
	verifying = "verifying"
	kept      = "kept"
	retired   = "retired" // gone, or the user's; the row delays the next attempt
)

const (
	maxLogRows = 1000
	// A failed index is tried again after firstRetry, then after four times as long, and after maxFailures no more.
	firstRetry  = 24 * time.Hour
	maxFailures = 3
)

// entry is a row of datapunk_auto_index.indexes. It is committed before its index is started.
type entry struct {
	table, oid                   types.OID
	definition, name, ddl, state string
	estimated, failures          int64
	retryAt                      time.Time
	// These are read from the index.
	bytes, scans int64
	inserted     int64 // the cumulative count of its table
	// uncounted is set if a node has not reported its scans, and remote if most scans were on other nodes.
	uncounted, remote bool
}

// readEntries returns all entries, or that of an index unless only is 0.
func readEntries(s ext.Session, only types.OID) (list []*entry, _ error) {
	rows, err := s.System(`SELECT relid, indexrelid, definition, name, ddl, state, estimated_bytes, failures, retry_at,
		pg_relation_size(indexrelid), pg_stat_get_numscans(indexrelid), pg_stat_get_tuples_inserted(relid) FROM datapunk_auto_index.indexes
		WHERE $1::oid IN (0, indexrelid)`, only)
	for _, r := range rows {
		e := new(entry)
		var ddl string
		var retryAt any // a text if it is infinite
		if err := r.Scan(&e.table, &e.oid, &e.definition, &e.name, &ddl, &e.state, &e.estimated, &e.failures, &retryAt, &e.bytes, &e.scans, &e.inserted); err != nil {
			return nil, err
		}
		e.ddl = safesql.Unchecked(ddl).String()
		e.retryAt, _ = retryAt.(time.Time)
		list = append(list, e)
	}
	return list, err
}

// countRemoteScans replaces this node's counts by those of the cluster.
func countRemoteScans(s ext.Session, list []*entry) {
	if len(list) == 0 {
		return
	}
	usage, err := engine.MonitorOf(s.Host()).IndexUsage(s.Context(), s.Database().OID)
	for _, e := range list {
		e.remote = usage.Nodes > 1 && usage.Scans[e.oid] > 2*e.scans
		e.scans, e.uncounted = max(e.scans, usage.Scans[e.oid]), err != nil
	}
}

func (e *entry) save(s ext.Session) error {
	return extsql.Exec(s, `INSERT INTO datapunk_auto_index.indexes VALUES ($1, $2, $3, $4, $5, $6, $7, $8, to_timestamp($9))
		ON CONFLICT (relid, definition) DO UPDATE SET (name, indexrelid, ddl, state, estimated_bytes, failures, retry_at) = ($3, $4, $5, $6, $7, $8, excluded.retry_at)`,
		e.table, e.definition, e.name, e.oid, e.ddl, e.state, e.estimated, e.failures, e.retryAt.Unix())
}

// enter saves the entry in a new state, and logs why.
func (e *entry) enter(s ext.Session, state, action, reason string) error {
	e.state = state
	if err := e.save(s); err != nil {
		return err
	}
	if err := actionLog.Keep(s, maxLogRows-1); err != nil {
		return err
	}
	return extsql.Exec(s, `INSERT INTO datapunk_auto_index.log (action, relation, index, ddl, reason)
			VALUES ($1, $2::oid::regclass::text, $3, $4, $5)`, action, e.table, e.name, e.ddl, reason)
}

// fail counts a failure and delays the next attempt.
func (e *entry) fail(now time.Time) {
	e.retryAt, e.failures = now.Add(firstRetry<<(2*e.failures)), e.failures+1
}

func (e *entry) mayRetry(now time.Time) bool {
	return e.state == retired && e.failures < maxFailures && !now.Before(e.retryAt)
}

// space is what the index takes of the budget. The size of a new one lacks what has not been flushed.
func (e *entry) space() int64 {
	if e.state == retired {
		return 0
	}
	return max(e.bytes, e.estimated)
}

// named returns the index on the entry's table that has its name, or nil.
func (e *entry) named(c catalog.Snapshot) *desc.Relation {
	if table := c.Relation(e.table); table != nil {
		if x := c.RelationNamed(table.Schema, e.name); x != nil && x.Index != nil && x.Index.Table == e.table {
			return x
		}
	}
	return nil
}

// owned returns the entry's index, unless a user has dropped, renamed, replaced, altered or attached it. If a crash kept the OID from
// being recorded, the random name suffices only for an unfinished index.
func (e *entry) owned(c catalog.Snapshot) *desc.Relation {
	x := e.named(c)
	if x == nil || e.state == retired || x.OID != e.oid && !(e.oid == 0 && x.Index.Invalid) || len(x.Options) > 0 || x.Index.Parent != 0 || x.Index.Clustered {
		return nil
	}
	return x
}

var actionLog = ext.History{Table: "datapunk_auto_index.log", Order: "id"}
