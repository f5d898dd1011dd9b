package shard

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"sync"
	"time"

	"datapunk/cluster/rpc"
	"datapunk/internal/pgerr"
	"datapunk/kv"
	"datapunk/kv/shard/commit"
)

// The meta leader allocates all transaction IDs (decision 081). Each lease renewal gives a follower a block of them,
// which count as in progress until a later renewal reports their outcome. A transaction that shows its ID to the user
// (RevealXID) also commits in the meta group, so that its outcome is known even if its coordinator fails.

const (
	readFate GroupMethod[kv.XID, kv.Fate] = "shard.xid.fate"

	minXIDBlock, maxXIDBlock = 8, 4096
	// xidIdleAfter is the time without writing transactions after which a follower stops requesting blocks of
	// transaction IDs.
	xidIdleAfter = time.Minute
)

// xidReport is sent by a follower to the meta leader, to report the state of the transaction IDs that it has received.
// IDs below Below that are not in Fates were aborted or never used. Want is the size of the next block that it
// requests.
type xidReport struct {
	Below   kv.XID // upper bound of the IDs that the follower has received
	Fates   map[kv.XID]kv.Fate
	Commits map[kv.XID]kv.Timestamp
	Want    int
}

type xidBlock struct {
	IDs   []kv.XID
	Below kv.XID // upper bound of the IDs in this and earlier blocks
}

// xidPool holds the transaction IDs that the meta leader has reserved for this node, and their outcomes until they are
// reported. On the meta leader itself only the committing field is used.
type xidPool struct {
	mu     sync.Mutex
	free   xidBlock
	fates  map[kv.XID]kv.Fate // IDs in use, or with an unreported outcome
	used   int                // IDs used from the current block
	wanted time.Time

	commits map[kv.XID]kv.Timestamp // commit timestamps of the IDs in fates
	// committing has the IDs whose commits are in progress. A waiter adds a channel, which is closed when the commit
	// ends.
	committing map[kv.XID]chan struct{}
}

// take returns the next ID of the block, or 0 if that is used up.
func (p *xidPool) take(now time.Time) (x kv.XID) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.wanted = now; len(p.free.IDs) == 0 {
		return 0
	}
	if p.fates == nil {
		p.fates, p.commits = map[kv.XID]kv.Fate{}, map[kv.XID]kv.Timestamp{}
	}
	x, p.free.IDs = p.free.IDs[0], p.free.IDs[1:]
	p.fates[x] = kv.InProgress
	p.used++
	return x
}

func (p *xidPool) beginCommit(x kv.XID) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.committing == nil {
		p.committing = map[kv.XID]chan struct{}{}
	}
	p.committing[x] = nil
}

// awaitCommits waits for the commits that are in progress.
func (p *xidPool) awaitCommits(ctx context.Context) (err error) {
	var ends []chan struct{}
	p.mu.Lock()
	for x, ended := range p.committing {
		if ended == nil {
			p.committing[x] = make(chan struct{})
		}
		ends = append(ends, p.committing[x])
	}
	p.mu.Unlock()
	for _, ended := range ends {
		err = cmp.Or(err, scheduler{}.Wait(ctx, ended))
	}
	return err
}

// end records the outcome of a transaction ID that take returned, unless it already has one, and wakes awaitCommits. at
// is the commit timestamp, or 0 unless the transaction committed writes.
func (p *xidPool) end(x kv.XID, f kv.Fate, at kv.Timestamp) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.fates[x] == kv.InProgress {
		p.fates[x], p.commits[x] = f, at
	}
	if ended := p.committing[x]; ended != nil {
		close(ended)
	}
	delete(p.committing, x)
}

func (p *xidPool) report(now time.Time) xidReport {
	p.mu.Lock()
	defer p.mu.Unlock()
	r := xidReport{Below: p.free.Below, Fates: map[kv.XID]kv.Fate{}, Commits: maps.Clone(p.commits)}
	maps.Copy(r.Fates, p.fates)
	for _, x := range p.free.IDs { // they may be taken while the report is under way
		r.Fates[x] = kv.InProgress
	}
	if now.Sub(p.wanted) < xidIdleAfter {
		r.Want = min(max(2*p.used, (p.used+len(p.free.IDs))/2, minXIDBlock), maxXIDBlock)
	}
	return r
}

// replace is called after a lease renewal, which carried the report sent and returned block. It forgets the outcomes
// that were reported, and replaces the unused IDs with the new block.
func (p *xidPool) replace(sent xidReport, block xidBlock) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for x, f := range sent.Fates {
		if f != kv.InProgress {
			delete(p.fates, x)
			delete(p.commits, x)
		}
	}
	p.free, p.used = block, 0
}

// reservation records, on the meta leader, to which follower a transaction ID was given, and under which lease token.
type reservation struct{ node, token uint64 }

// exchangeXIDs runs on the meta leader during a lease renewal. It records the outcomes that the follower reports in r,
// and reserves the next block of transaction IDs for it.
func (g *grantor) exchangeXIDs(by reservation, r xidReport) (block xidBlock, err error) {
	store := g.db.store
	for range min(r.Want, maxXIDBlock) {
		block.IDs = append(block.IDs, store.ReserveXID())
	}
	block.Below = store.NextXID()
	g.endReported(by.node, r)
	g.mu.Lock()
	if g.reserved == nil {
		g.reserved = map[kv.XID]reservation{}
	}
	for _, x := range block.IDs {
		g.reserved[x] = by
	}
	g.mu.Unlock()
	if r.Want > 0 { // the next leader must not allocate them again
		err = store.Stream().Flush()
	}
	return block, err
}

func (g *grantor) endReported(node uint64, r xidReport) {
	g.mu.Lock()
	defer g.mu.Unlock()
	for x, holder := range g.reserved {
		f, listed := r.Fates[x]
		if holder.node != node || f == kv.InProgress || x >= r.Below && r.Below != 0 {
			continue
		}
		if !listed && r.Below != 0 { // otherwise the node has restarted, and the outcome is unknown
			f = kv.Aborted
		}
		g.endReserved(x, f, r.Commits[x])
	}
}

func (g *grantor) endReserved(x kv.XID, f kv.Fate, at kv.Timestamp) {
	g.noteOutcome(x, f, at)
	g.db.store.EndXID(x, f)
	delete(g.reserved, x)
}

// expireXIDs ends, with an unknown outcome, the transaction IDs that were reserved under leases that have since been
// lost. Their transactions can no longer begin to commit.
func (g *grantor) expireXIDs() {
	g.mu.Lock()
	defer g.mu.Unlock()
	n := g.db.node
	now := n.now()
	if g.inherited.Load() && !now.Before(g.expiry(allDatabases)) {
		g.history.forget(max(n.clock.passed.Load(), g.db.store.Applied()) + 1)
		g.inherited.Store(false)
	}
	maps.DeleteFunc(g.revoked, func(_ uint64, h holder) bool { return now.After(h.expires) })
	for x, by := range g.reserved {
		if h, known := g.holders[by.node]; known && now.Sub(h.expires) > n.leaderTimeout() {
			delete(g.holders, by.node)
		}
		if g.holders[by.node].token != by.token && len(g.revoked) == 0 {
			g.endReserved(x, kv.Unknown, 0)
		}
	}
}

func (n *Node) handleXIDs() {
	readFate.handle(n, func(ctx context.Context, l *leader, x kv.XID) (kv.Fate, error) {
		return l.db.currentFate(ctx, x), l.confirm(ctx)
	})
	n.handleProgress()
}

// currentFate returns the status of transaction x on the meta leader. If x was reserved for a follower, it first asks
// that node to report its outcomes.
func (db *DB) currentFate(ctx context.Context, x kv.XID) kv.Fate {
	if g := db.grantor.Load(); g != nil {
		g.mu.Lock()
		by, reserved := g.reserved[x]
		g.mu.Unlock()
		if reserved {
			ctx, cancel := context.WithTimeout(pinned(ctx), db.node.failureTimeout())
			defer cancel()
			_, _ = refreshLease.Call(ctx, db.node.RPC, by.node, rpc.None{}) // otherwise the ID stays in progress
		}
	}
	return db.store.Fate(x)
}

// Fate returns the status of a transaction, as for pg_xact_status, whichever node coordinates it.
func (t *Txn) Fate(ctx context.Context, x kv.XID) (kv.Fate, error) {
	if t.remote {
		return readFate.Call(ctx, t.db.node, kv.MetaGroup, x)
	}
	return t.db.currentFate(ctx, x), nil
}

// XID implements kv.Txn. If no ID can be reserved, the transaction fails at its next use.
func (t *Txn) XID() kv.XID {
	if !t.remote && t.xid == 0 {
		return t.Txn.XID()
	}
	for t.xid == 0 && t.failure == nil {
		ctx := t.lenient()
		_, err := t.lease(ctx)
		if err == nil {
			if t.setXID(t.db.counters.xids.take(t.db.node.now())); t.xid == 0 {
				err = t.db.renew(ctx)
			}
		}
		t.failure = leaseError(err)
	}
	return t.xid
}

// setXID gives the transaction an ID that did not come from its local transaction, and registers it so that lock
// reports show it.
func (t *Txn) setXID(x kv.XID) {
	if t.xid = x; x != 0 {
		t.db.node.xids.Store(t.owner(), x)
	}
}

// Assigned implements kv.Txn.
func (t *Txn) Assigned() kv.XID {
	if t.remote || t.xid != 0 {
		return t.xid
	}
	return t.Txn.Assigned()
}

// RevealXID returns the transaction's ID for showing to a user, who may later ask for its status or compare it with
// snapshots. It makes the meta group decide the commit, so that the meta leader always knows the outcome.
func (t *Txn) RevealXID(ctx context.Context) kv.XID {
	if t.remote {
		t.failure = cmp.Or(t.failure, t.bindXID(ctx))
	} else {
		t.lockedLocally = true // which makes the meta group the primary
	}
	return t.XID()
}

// bindXID ties the transaction ID to the participant in the meta group, so that both have the same outcome.
func (t *Txn) bindXID(ctx context.Context) error {
	if t.xidBound {
		return nil
	}
	b := t.branch(kv.MetaGroup)
	r, err := b.call(ctx, &operation{kind: opBindXID, number: uint64(t.xid)})
	if err == nil {
		t.setXID(kv.XID(r.read))
		t.xidBound, b.wrote = true, true
	}
	return err
}

// bindXID makes x, which the meta leader reserved for the coordinator, the ID of the participant's transaction. If x is
// 0, it allocates a new ID. It returns the ID in r.read.
func (p *participant) bindXID(x kv.XID, r *result) error {
	if x == 0 {
		r.read = int(p.txn.XID())
		return p.leader.store.Stream().Flush()
	}
	g := p.leader.db.grantor.Load()
	if g == nil {
		return commit.ErrNotLeader
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	if _, reserved := g.reserved[x]; !reserved {
		return errLeaseLost()
	}
	delete(g.reserved, x)
	p.txn.AdoptXID(x)
	r.read = int(x)
	return nil
}

// endXID records the result of a commit, or errEnded for a rollback. Only the first call has an effect.
func (t *Txn) endXID(result error) {
	if t.xid == 0 {
		return
	}
	t.db.node.xids.Delete(t.owner())
	t.db.counters.xids.end(t.xid, fateOf(result), 0)
}

// commitDated commits the given branches, and records the transaction's outcome and commit timestamp for
// pg_current_snapshot. That is unnecessary if the local transaction decides the commit, since the store then records
// them.
func (t *Txn) commitDated(ctx context.Context, voters []*branch) (kv.Timestamp, error) {
	x, pool := t.Assigned(), &t.db.counters.xids
	if x == 0 || voters[0].own() {
		return t.commitVoters(ctx, voters)
	}
	pool.beginCommit(x)
	at, err := t.commitVoters(ctx, voters)
	f := fateOf(err)
	if g := t.db.grantor.Load(); g != nil && !t.remote {
		g.noteOutcome(x, f, at)
		t.db.store.EndXID(x, f)
	}
	pool.end(x, f, at)
	return at, err
}

func fateOf(result error) kv.Fate {
	if result == nil {
		return kv.Committed
	} else if errors.Is(result, commit.ErrUnknown) || pgerr.Is(result, pgerr.TransactionResolutionUnknown) {
		return kv.Unknown
	}
	return kv.Aborted
}
