package stats

import (
	"datapunk/executor/tally"
	"datapunk/internal/statfile"
	"datapunk/kv"
	"datapunk/server/backup"
	"datapunk/server/monitor/tablestats"
	"datapunk/types/datetime"
)

const fileName = "cumulative.stat"

// skippedAtStart is how far a restart may advance the commit stream without a commit.
const skippedAtStart = 1 << 20

// saved is what survives a clean restart.
type saved struct {
	Since     datetime.Timestamp
	Tally     tally.Snapshot
	Store     kv.Metrics
	Archive   backup.Counts
	Baselines map[string]reading
	Rows      []tablestats.Delta
	Position  kv.Position // of the commit stream, at which Rows hold
}

// Save writes the cumulative statistics to a data directory. All sessions have ended.
func (e *Node) Save(data string) error {
	e.Collect()
	s := saved{Since: e.Start, Tally: e.Tally.Snapshot(), Store: e.storeCounters(), Baselines: map[string]reading{}, Rows: e.Tables.Rows.Snapshot()}
	s.Archive = e.Archive.Counts()
	s.Position, _ = e.DB.Stream().Ends()
	for target, r := range e.baseline.byTarget.Range {
		s.Baselines[target.(string)] = r.(reading)
	}
	return statfile.Save(statfile.Path(data, fileName), s)
}

// Load continues from what Save wrote. It is called before the first session.
func (e *Node) Load(data string) error {
	s, err := statfile.Take[saved](statfile.Path(data, fileName))
	if s == nil {
		return err
	}
	e.Start, e.earlier = s.Since, s.Store
	e.Archive.SetCounts(s.Archive)
	e.Tally.Restore(s.Tally)
	for target, r := range s.Baselines {
		e.baseline.byTarget.Store(target, r)
	}
	// The row counts are outdated if an older version has run meanwhile, or a member has got a copy from its leader.
	if position, _ := e.DB.Stream().Ends(); position >= s.Position && position-s.Position <= skippedAtStart {
		e.Tables.Rows.Restore(s.Rows)
	}
	return nil
}

// storeCounters returns the store's counters. Those of the WAL and of flushes include earlier starts.
func (e *Node) storeCounters() kv.Metrics {
	m, old := e.DB.Metrics(), e.earlier
	m.Commits += old.Commits
	m.Syncs += old.Syncs
	m.LogBytes += old.LogBytes
	m.Flushes.Due += old.Flushes.Due
	m.Flushes.Asked += old.Flushes.Asked
	m.Flushes.Bytes += old.Flushes.Bytes
	m.Flushes.Write += old.Flushes.Write
	m.Flushes.Sync += old.Flushes.Sync
	return m
}
