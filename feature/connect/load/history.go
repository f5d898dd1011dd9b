package load

import (
	"slices"
	"sync"
	"time"

	"datapunk/catalog/derived"
	"datapunk/catalog/privilege"
	"datapunk/catalog/system"
	"datapunk/ext"
	"datapunk/internal/pgerr"
	"datapunk/types"
)

const name = "datapunk_load"

func init() {
	ext.Register(ext.Extension{Name: name, Views: []ext.View{historyView}, DDL: followTargets,
		LabelProviders: []ext.LabelProvider{{Name: derived.ErrorsProvider, Check: checkTargets}},
		Start:          func(ext.Host) (any, error) { return &state{}, nil },
		Copy:           &ext.CopyHook{Options: []string{"error_table", "validate_only"}, Load: loadCopy, Done: recordCopy}})
}

// maxHistory is the number of loads that a node remembers.
const maxHistory = 1000

// state is what a node knows of its loads.
type state struct {
	active sync.Map // activeLoad → true

	mu      sync.Mutex
	lastRun int64
	history []entry
}

type entry struct {
	database, role types.OID
	row            ext.Row
}

type activeLoad struct {
	pid    int32
	target types.OID
}

func stateOf(s ext.Session) *state {
	node, _ := s.Host().State(name) // Start cannot fail
	return node.(*state)
}

// nextRunID returns the time in microseconds, made unique, so that identifiers ascend across restarts without being stored.
func (n *state) nextRunID(now time.Time) int64 {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.lastRun = max(n.lastRun+1, now.UnixMicro())
	return n.lastRun
}

func (n *state) enter(s ext.Session, target types.OID) (leave func()) {
	key := activeLoad{s.Env().Activity.PID(), target}
	n.active.Store(key, true)
	return func() { n.active.Delete(key) }
}

// Recording reports whether the session is within a load into a table that records failed rows with their lines.
func Recording(s ext.Session, target types.OID) bool {
	_, active := stateOf(s).active.Load(activeLoad{s.Env().Activity.PID(), target})
	return active
}

// Record adds the load to datapunk.copy_history. It runs no statement.
func (l *Loader) Record(source string, err error) {
	status, code, message, rows := "loaded", "", "", l.Rows
	if err != nil {
		e := pgerr.Of(err)
		status, code, message, rows = "failed", string(e.Code), Printable(e.Message[:min(len(e.Message), 1000)]), 0
	} else if l.dryRun {
		status = "validated"
	}
	row := ext.Row{l.RunID, l.Started, l.s.Host().Now().Sub(l.Started), l.s.User().Name, l.Target.OID, Printable(source), ext.NullIf(l.Pipeline, ""),
		status, rows, l.Rejected, ext.NullIf(code, ""), ext.NullIf(message, "")}
	if row = append(row, nil, nil, nil); err == nil {
		copy(row[errorColumn+1:], ext.Row{l.Read, l.Loaded, l.Filtered})
	}
	n := l.node
	n.mu.Lock()
	defer n.mu.Unlock()
	n.history = append(n.history[max(len(n.history)+1-maxHistory, 0):], entry{l.s.Database().OID, l.s.User().OID, row})
}

// errorColumn is the index of the column "error" of historyView.
const errorColumn = 11

var historyView = ext.View{OID: 15100, Name: "copy_history", Grantee: ext.Public, Rows: historyRows,
	Comment: "This node's last 1,000 COPY FROM statements, ingest requests and pipeline batches since it started, in the current database. " +
		"Those of other roles need pg_read_all_stats.",
	Columns: []ext.Column{
		{Name: "run_id", Type: types.Int8, Comment: "As in the error table."},
		{Name: "started", Type: types.Timestamptz, Comment: "When it began."},
		{Name: "duration", Type: types.IntervalType, Comment: "How long it took."},
		{Name: "username", Type: types.Text, Comment: "The role that ran it."},
		{Name: "target", Type: ext.Regclass, Comment: "The table."},
		{Name: "source", Type: types.Text, Comment: "The file, URL or relation, or stdin, program or request."},
		{Name: "pipeline", Type: types.Text, Comment: "The pipeline, if any."},
		{Name: "status", Type: types.Text, Comment: "loaded, validated or failed. A later rollback does not change it."},
		{Name: "rows", Type: types.Int8, Comment: "The rows written."},
		{Name: "rejected", Type: types.Int8, Comment: "The rows skipped."},
		{Name: "sqlstate", Type: types.Text, Comment: "Of the failure."},
		{Name: "error", Type: types.Text, Comment: "Its message."},
		{Name: "records_read", Type: types.Int8, Comment: "The sum of records_loaded, rejected and records_filtered. Null if it failed."},
		{Name: "records_loaded", Type: types.Int8, Comment: "Records that took effect."},
		{Name: "records_filtered", Type: types.Int8, Comment: "Records dropped by a transform, WHERE or a trigger."},
	}}

func historyRows(s ext.Session, _ func(string) bool) (rows []ext.Row, err error) {
	snapshot, err := s.Catalog()
	if err != nil {
		return nil, err
	}
	n, user := stateOf(s), s.User().OID
	n.mu.Lock()
	history := slices.Clone(n.history)
	n.mu.Unlock()
	for _, e := range history {
		own := privilege.Inherits(snapshot, user, e.role)
		if e.database != s.Database().OID || !own && !privilege.Inherits(snapshot, user, system.ReadAllStats) {
			continue
		}
		row := slices.Clone(e.row)
		if !own {
			row[errorColumn] = nil // a message may quote data
		}
		rows = append(rows, row)
	}
	return rows, nil
}
