package commit

import (
	"datapunk/kv"
	"datapunk/kv/store"
	"datapunk/kv/stream"
)

// This file lets the stores of several Raft groups share the timestamps of one oracle (decision 057).
//
// In a two-phase commit, a store that does not decide the outcome (a secondary) learns the commit timestamp after later
// commits may have been applied. Such a command is backdated: its row versions get the decided timestamp, while the
// command itself gets the next one in order, which the log, the visible timestamp and the write counters use.

// FollowOracle makes the store take its time from another store's timestamp oracle instead of the wall clock. Its
// timestamps then advance only by commits and by Advance.
func (p *sequencer) FollowOracle() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.mu.ignoresClock = true
}

// Allot allocates n consecutive timestamps on behalf of the cluster's timestamp oracle, and returns the first. None is
// below least or the wall clock. The allocation is not durable; see CloseTimestamp.
func (p *sequencer) Allot(least kv.Timestamp, n int) kv.Timestamp {
	p.mu.Lock()
	defer p.mu.Unlock()
	first := p.Oracle.Next(max(least, p.Oracle.Now()), n)
	p.Oracle.Applied(p.Oracle.Last(), false)
	return first
}

// Advance moves the store's clock forward to a timestamp, so that it can be read as a snapshot: later commits get
// greater ones, except two-phase commits that another store has already dated. The change is not durable.
func (p *sequencer) Advance(to kv.Timestamp) {
	if p.Oracle.NewestApplied() >= to {
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.Oracle.Last() < to {
		p.Oracle.Next(to, 1)
	}
	p.Oracle.Applied(p.Oracle.Last(), false)
}

// LastTimestamp returns the greatest timestamp in use, provisional ones included.
func (p *sequencer) LastTimestamp() kv.Timestamp {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.Oracle.Last()
}

// CloseTimestamp replicates the newest timestamp in an empty record, so that followers and later leaders know that the
// store has reached it. It returns the timestamp once a majority has acknowledged.
func (p *sequencer) CloseTimestamp() (kv.Timestamp, error) {
	at := p.Oracle.NewestApplied()
	if p.Tenure() == nil {
		return at, nil
	}
	if err := p.applyMeta(stream.Record{Kind: stream.Commit}, nil); err != nil {
		return 0, err
	}
	return at, p.awaitAll()
}

// LastCommit returns the timestamp of the last commit, and a commit stream position at or after its end. The empty
// records of CloseTimestamp do not count as commits.
func (p *sequencer) LastCommit() (kv.Timestamp, kv.Position) {
	p.mu.Lock()
	defer p.mu.Unlock()
	return max(p.mu.lastCommit, p.openedAt), max(p.mu.lastCommitEnd, p.openedEnd)
}

// Exact reports whether a snapshot sees the same commits here as on other replicas. This fails for snapshots older than
// a commit that got a later timestamp here than elsewhere.
func (p *sequencer) Exact(snapshot kv.Timestamp) bool {
	return uint64(snapshot) >= p.exactFrom.Load()
}

// noteInexact records that a commit got the timestamp at here but another one on other replicas, so that Exact is false
// for older snapshots. The caller holds the commit mutex.
func (p *sequencer) noteInexact(at kv.Timestamp) {
	p.exactFrom.Store(max(p.exactFrom.Load(), uint64(at)))
}

// undoBackdated adds the removal of a command's versions to its undo record. A rollback of unreplicated commits finds
// versions by their timestamps, and would miss these, which are dated earlier than the command.
func (c *Command) undoBackdated() {
	var key []byte
	for i := range c.Installs {
		key = store.AppendVersion(key[:0], c.Installs[i].Key, c.Backdated, store.Committed)
		c.Undo = appendUndo(c.Undo, key, nil)
	}
}
