package statements

import (
	"context"
	"strconv"
	"time"

	"datapunk/ext"
	"datapunk/internal/statfile"
	"datapunk/types"
)

// saved is a copy of a table. It is stored by the names of its fields.
type saved struct {
	Entries   []savedEntry
	Evictions int64
	Reset     time.Time
}

type savedEntry struct {
	User, Database                 types.OID
	ID                             int64
	TopLevel                       bool
	Text                           string
	Calls, Rows                    int64
	Total, Min, Max, Mean, Squares float64
	Since, MinMaxSince             time.Time
	Planning                       timing
	Usage                          ext.StorageUsage
}

func (t *table) snapshot() saved {
	t.mu.Lock()
	defer t.mu.Unlock()
	s := saved{Evictions: t.mu.evictions, Reset: t.mu.reset}
	for k, e := range t.mu.entries {
		x := e.execution
		s.Entries = append(s.Entries, savedEntry{k.user, k.database, k.id, k.topLevel,
			e.text, x.Count, e.rows, x.Total, x.Min, x.Max, x.Mean, x.Squares, e.since, e.minMaxSince, e.planning, e.usage})
	}
	return s
}

func (t *table) restore(s *saved) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.mu.evictions, t.mu.reset = s.Evictions, s.Reset
	for _, e := range s.Entries {
		k := key{e.User, e.Database, e.ID, e.TopLevel}
		t.mu.entries[k] = &entry{e.Text, e.Rows, e.Planning, timing{e.Calls, e.Total, e.Min, e.Max, e.Mean, e.Squares}, e.Usage, e.Since, e.MinMaxSince}
	}
	for len(t.mu.entries) > t.capacity {
		t.evict()
	}
}

// state is a node's table, which pg_stat_statements.save keeps across a clean restart.
type state struct{ *table }

func (s *state) path() string { return statfile.Path(s.host.Setting("data_directory"), name+".stat") }
func (s *state) saves() bool  { return s.host.Setting(name+".save") == "on" }

func start(h ext.Host) (any, error) {
	capacity, err := strconv.Atoi(h.Setting(name + ".max"))
	if err != nil {
		return nil, err
	}
	s := &state{newTable(capacity, h.Now())}
	s.host = h
	if old, err := statfile.Take[saved](s.path()); err != nil {
		h.Logf("%v", err)
	} else if old != nil && s.saves() {
		s.restore(old)
	}
	return s, nil
}

// preload reads the saved file at start-up instead of in the first statement.
func preload(_ context.Context, h ext.Host) {
	if preloaded(h.Setting) {
		_, _ = h.State(name) // its users get the error
	}
}

// Close saves the table.
func (s *state) Close() error {
	if !s.saves() {
		return nil
	}
	return statfile.Save(s.path(), s.snapshot())
}
