package commit

import (
	"slices"
	"sort"
	"sync"

	"datapunk/kv"

	"github.com/cockroachdb/pebble/v2"
)

const (
	// statusHistory is the number of recent XIDs whose outcome is known.
	statusHistory = kv.StatusHistory
	// maxCommits is about how many commits are listed individually for older snapshots.
	maxCommits = 1 << 16
)

// txnStatus tracks which transactions are in progress and how the others ended, like PostgreSQL's ProcArray and
// pg_xact. No other lock is taken under its mutex.
//
// A commit stays in the list commits until every snapshot sees it. If the list reaches maxCommits, its older half is
// summarized in the list coarse. A snapshot from that period knows only an XID below which all transactions had ended.
// It may take an ended transaction to be in progress, but never the reverse.
type txnStatus struct {
	sync.Mutex
	next    kv.XID
	active  map[kv.XID]struct{}
	fates   []kv.Fate   // by XID modulo statusHistory
	last    kv.XID      // the greatest XID that has ended for every snapshot after coarse
	commits []xidCommit // by timestamp; earlier commits have ended for the same snapshots
	coarse  []xidCommit // summary of old commits: all XIDs below xid had ended at ts
}

// xidCommit is a transaction and the timestamp of its commit.
type xidCommit struct {
	xid kv.XID
	ts  kv.Timestamp
}

func (p *txnStatus) open(next kv.XID) {
	p.next, p.last = next, next-1
	p.active, p.fates = map[kv.XID]struct{}{}, make([]kv.Fate, statusHistory)
}

func (p *txnStatus) begin(x kv.XID) {
	p.Lock()
	defer p.Unlock()
	p.next = max(p.next, x+1)
	p.active[x] = struct{}{}
	p.fates[x%statusHistory] = kv.InProgress
}

// end records the outcome of a transaction that has changed nothing.
func (p *txnStatus) end(x kv.XID, f kv.Fate) {
	p.Lock()
	defer p.Unlock()
	p.note(x, f)
	p.last = max(p.last, x)
}

func (p *txnStatus) note(x kv.XID, f kv.Fate) {
	delete(p.active, x)
	if x+statusHistory >= p.next {
		p.fates[x%statusHistory] = f
	}
}

// commit records a transaction's timestamp, before a snapshot can include it. No snapshot is older than safe.
func (p *txnStatus) commit(x kv.XID, ts, safe kv.Timestamp) {
	p.Lock()
	defer p.Unlock()
	p.note(x, kv.Committed)
	if len(p.commits) == cap(p.commits) {
		p.makeRoom(safe)
	}
	p.commits = append(p.commits, xidCommit{x, ts})
}

// makeRoom drops the commits that every snapshot sees, if they make up at least half of the list. Otherwise it grows or
// summarizes the list.
func (p *txnStatus) makeRoom(safe kv.Timestamp) {
	half := len(p.commits) / 2
	gone := 0
	for gone < len(p.commits) && p.commits[gone].ts <= safe {
		gone++
	}
	if gone > 0 {
		p.coarse = nil
	}
	switch {
	case gone < half && len(p.commits) < maxCommits:
		return
	case gone < half:
		if len(p.coarse) == 0 {
			p.coarse = []xidCommit{{p.oldest(p.commits[gone:]), safe}}
		}
		for len(p.coarse) > 1 && p.coarse[1].ts <= safe {
			p.coarse = p.coarse[1:]
		}
		gone = half
		p.coarse = append(p.coarse, xidCommit{p.oldest(p.commits[gone:]), p.commits[gone-1].ts})
	}
	for _, e := range p.commits[:gone] {
		p.last = max(p.last, e.xid)
	}
	p.commits = slices.Delete(p.commits, 0, gone)
}

// oldest returns the least XID that is in progress or in list. If there is none, it returns the next XID to be
// allocated.
func (p *txnStatus) oldest(list []xidCommit) kv.XID {
	x := p.next
	for a := range p.active {
		x = min(x, a)
	}
	for _, e := range list {
		x = min(x, e.xid)
	}
	return x
}

// fate returns the outcome of a transaction. A commit after visible counts as in progress.
func (p *txnStatus) fate(x kv.XID, visible kv.Timestamp) kv.Fate {
	p.Lock()
	defer p.Unlock()
	if x >= p.next {
		return kv.Future
	}
	if _, ok := p.active[x]; ok {
		return kv.InProgress
	}
	for i := len(p.commits) - 1; i >= 0 && p.commits[i].ts > visible; i-- {
		if p.commits[i].xid == x {
			return kv.InProgress
		}
	}
	if x+statusHistory < p.next {
		return kv.Unknown
	}
	return p.fates[x%statusHistory]
}

// at returns which transactions had ended as of snapshot snap, in the form of pg_current_snapshot. own is the XID of
// the calling transaction, or 0.
func (p *txnStatus) at(snap kv.Timestamp, own kv.XID) *kv.Progress {
	p.Lock()
	defer p.Unlock()
	if x, ok := p.coarseAt(snap); ok {
		return &kv.Progress{Min: x, Next: x}
	}
	out := &kv.Progress{Next: p.last + 1}
	for _, e := range p.commits {
		if e.ts <= snap {
			out.Next = max(out.Next, e.xid+1)
		}
	}
	running := func(x kv.XID) {
		if x < out.Next && x != own {
			out.Running = append(out.Running, x)
		}
	}
	for x := range p.active {
		running(x)
	}
	for _, e := range p.commits {
		if e.ts > snap {
			running(e.xid)
		}
	}
	slices.Sort(out.Running)
	if out.Min = out.Next; len(out.Running) > 0 {
		out.Min = out.Running[0]
	}
	if own != 0 {
		out.Min = min(out.Min, own)
	}
	return out
}

// coarseAt returns, for a snapshot older than the listed commits, an XID below which all transactions had ended.
func (p *txnStatus) coarseAt(snap kv.Timestamp) (x kv.XID, ok bool) {
	for _, e := range p.coarse {
		if e.ts > snap {
			return x, true
		}
		x = e.xid
	}
	return 0, false
}

// xmins returns, for each session's snapshot, the oldest XID that had not ended. It needs one pass over the
// transactions.
func (p *txnStatus) xmins(snapshots map[kv.SessionID]kv.Timestamp) map[kv.SessionID]kv.XID {
	p.Lock()
	defer p.Unlock()
	n := len(p.commits)
	xmin := make([]kv.XID, n+1) // by the number of commits that a snapshot sees
	xmin[0] = p.last + 1
	for i, e := range p.commits {
		xmin[i+1] = max(xmin[i], e.xid+1)
	}
	for x := range p.active {
		xmin[n] = min(xmin[n], x)
	}
	for i, e := range slices.Backward(p.commits) {
		xmin[i] = min(xmin[i], xmin[i+1], e.xid)
	}
	out := make(map[kv.SessionID]kv.XID, len(snapshots))
	for id, snap := range snapshots {
		x, ok := p.coarseAt(snap)
		if !ok {
			x = xmin[sort.Search(n, func(i int) bool { return p.commits[i].ts > snap })]
		}
		out[id] = x
	}
	return out
}

// Xmins returns the oldest transaction that is in progress for each session's snapshot.
func (s *Pipeline) Xmins(snapshots map[kv.SessionID]kv.Timestamp) map[kv.SessionID]kv.XID {
	return s.status.xmins(snapshots)
}

// EndXID records the outcome of a transaction that has changed nothing, and so did not pass through Apply.
func (s *Pipeline) EndXID(x kv.XID, f kv.Fate) {
	if !OwnXID(x) {
		s.status.end(x, f)
	}
	if f == kv.Committed && s.logsCommit(x) {
		_ = s.Store.Update(func(b *pebble.Batch) error { return s.LogCommit(b, x) }) // else it counts as aborted, like a lost asynchronous commit
	}
}

// NextXID returns the XID that will be allocated next.
func (s *Pipeline) NextXID() kv.XID {
	s.status.Lock()
	defer s.status.Unlock()
	return s.status.next
}

// Fate returns the outcome of a transaction. A commit that the snapshot does not see counts as in progress.
func (s *Pipeline) Fate(x kv.XID, snapshot kv.Timestamp) kv.Fate {
	if f := s.status.fate(x, snapshot); f != kv.Unknown {
		return f
	}
	return s.loggedFate(x)
}

// Progress returns which transactions had ended as of snapshot snap, in the form of pg_current_snapshot. own is the XID
// of the calling transaction, or 0.
func (s *Pipeline) Progress(snap kv.Timestamp, own kv.XID) *kv.Progress {
	return s.status.at(snap, own)
}
