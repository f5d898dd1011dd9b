package shard

import (
	"cmp"
	"context"
	"runtime"
	"sync"
	"time"

	"datapunk/cluster/rpc"
	"datapunk/internal/clock"
	"datapunk/internal/pgerr"
	"datapunk/internal/wait"
	"datapunk/kv"
	"datapunk/kv/shard/commit"
)

// The meta leader is the timestamp oracle. It allocates from its own store's clock, so commits in the meta group need
// no remote call.

const (
	// grantTimestamps is a streaming call that answers each timestampRequest with a grant.
	grantTimestamps = "shard.timestamps/1"
	// oracleWindow is how far the oracle may run ahead of its last durable timestamp. It bounds a successor's wait.
	oracleWindow = 250 * time.Millisecond
	// grantWidth is the number of timestamps that the oracle sets aside per caller. A commit may be acknowledged only
	// after the oracle has passed its timestamp. That of a small commit falls within the range granted for it, so it
	// needs no second call to the oracle.
	grantWidth = 256
)

func timestampsIn(d time.Duration) kv.Timestamp { return kv.Timestamp(d.Milliseconds()) << 16 }

type timestampRequest struct {
	termID  uint64
	above   kv.Timestamp
	callers int
}

// grant is the timestamp oracle's reply: the timestamps from first to last, which it will not hand out again.
type grant struct {
	first, last kv.Timestamp
	// end is a position in the meta group's stream that follows all its commits with timestamps below first.
	end kv.Position
}

func (c *codec) timestampRequest(r *timestampRequest) {
	number(c, &r.termID)
	number(c, &r.above)
	number(c, &r.callers)
}

func (c *codec) grant(g *grant) {
	number(c, &g.first)
	number(c, &g.last)
	number(c, &g.end)
}

// skipOracleWindow advances a new meta leader past every timestamp that its predecessor may have granted. It then waits
// for the wall clock to catch up, since AS OF reads and point-in-time recovery interpret timestamps as times.
func (db *DB) skipOracleWindow() error {
	first := db.store.Applied() + timestampsIn(oracleWindow)
	db.store.Timestamps().Advance(first)
	return clock.Sleep(db.life, db.node.options.Clock, min(first.Time().Sub(db.node.now()), oracleWindow))
}

func (l *leader) grant(ctx context.Context, r timestampRequest) (g grant, err error) {
	if l == nil || !l.enter() {
		return g, commit.ErrNotLeader
	}
	defer l.users.Done()
	n := r.callers * grantWidth
	if g.first, err = l.oracle.Grant(ctx, r.above, n); err != nil {
		return grant{}, exportError(l.group, err)
	}
	g.last = g.first + kv.Timestamp(n-1)
	_, g.end = l.store.Timestamps().LastCommit()
	l.node.clock.passed.Raise(g.last)
	return g, nil
}

// serveTimestamps serves grantTimestamps. It replies with the zero grant if this node is not the oracle.
func (n *Node) serveTimestamps(ctx context.Context, s *rpc.Stream) error {
	for reply := new(codec); ; reply.data = reply.data[:0] {
		message, err := s.Receive()
		request, r := codec{data: message, reading: true}, timestampRequest{}
		if request.timestampRequest(&r); cmp.Or(err, request.err) != nil {
			return cmp.Or(err, request.err)
		}
		g, _ := n.leaderAt(Route{Group: kv.MetaGroup, TermID: r.termID}).grant(ctx, r)
		reply.grant(&g)
		if err := s.Send(reply.data); err != nil {
			return err
		}
	}
}

// oracleClient implements commit.Clock by calling the timestamp oracle on the meta leader. It batches requests: callers
// that arrive while one remote call is in flight share the next.
type oracleClient struct {
	node *Node
	// passed is a timestamp that the oracle is known to have passed: all its future grants are greater. observed is the
	// highest timestamp that any group is known to have used. Both are piggybacked on all calls to participants.
	passed, observed commit.Watermark

	mu      sync.Mutex
	next    *timestampBatch // nil if no caller is waiting
	calling bool
}

type timestampBatch struct {
	callers int
	done    chan struct{}
	grant   grant
	err     error
}

// clockState carries an oracleClient's passed and observed timestamps to another node.
type clockState struct{ Passed, Observed kv.Timestamp }

func (c *oracleClient) state() clockState { return clockState{c.passed.Load(), c.observed.Load()} }

func (c *oracleClient) merge(s clockState) {
	c.passed.Raise(s.Passed)
	c.observed.Raise(s.Observed)
}

func (c *oracleClient) Observe(at kv.Timestamp) { c.observed.Raise(at) }

func (c *oracleClient) Now(ctx context.Context) (kv.Timestamp, error) {
	g, err := c.fetch(ctx)
	return g.first, err
}

func (c *oracleClient) Cover(ctx context.Context, at kv.Timestamp) (err error) {
	if at > c.passed.Load() {
		c.Observe(at)
		_, err = c.fetch(ctx)
	}
	return err
}

func (c *oracleClient) request(termID uint64, callers int) timestampRequest {
	return timestampRequest{termID, max(c.observed.Load(), c.passed.Load()), callers}
}

func (c *oracleClient) fetch(ctx context.Context) (grant, error) {
	if g, err := c.node.leader(kv.MetaGroup).grant(ctx, c.request(0, 1)); !leaderGone(err) {
		return g, err
	}
	defer wait.Begin(ctx, wait.Remote).End()
	c.mu.Lock()
	if c.next == nil {
		c.next = &timestampBatch{done: make(chan struct{})}
	}
	b := c.next
	if b.callers++; !c.calling {
		c.calling = true
		c.node.running.Go(c.serveBatches)
	}
	c.mu.Unlock()
	if err := (scheduler{}).Wait(ctx, b.done); err != nil {
		return grant{}, err
	} else if b.err != nil {
		return grant{}, new(*pgerr.Of(clientError(kv.MetaGroup, b.err))) // each session adds its own context
	}
	return b.grant, nil
}

func (c *oracleClient) serveBatches() {
	for n := c.node; ; {
		runtime.Gosched() // let runnable sessions join the batch
		c.mu.Lock()
		b := c.next
		c.next, c.calling = nil, b != nil
		if c.mu.Unlock(); b == nil {
			return
		}
		b.err = n.retrying(n.life, func() error {
			route, err := n.Route(n.life, kv.MetaGroup)
			if err == nil {
				b.grant, err = c.call(route, c.request(route.TermID, b.callers))
			}
			_ = n.checkRoute(route, err) // forgets an outdated route
			return err
		})
		c.passed.Raise(b.grant.last)
		close(b.done)
	}
}

func (c *oracleClient) call(route Route, r timestampRequest) (g grant, err error) {
	n := c.node
	if route.Node == n.RPC.Self() {
		return n.leaderAt(route).grant(n.life, r)
	}
	s, err := n.RPC.OpenShared(n.life, route.Node, grantTimestamps)
	if err != nil {
		return g, err
	}
	request, reply := codec{}, codec{reading: true}
	request.timestampRequest(&r)
	if err = s.Send(request.data); err == nil {
		reply.data, err = s.Receive()
	}
	if reply.grant(&g); cmp.Or(err, reply.err) != nil {
		s.Close()
		return grant{}, cmp.Or(err, reply.err)
	}
	if s.Release(); g.first == 0 {
		return g, commit.ErrNotLeader
	}
	return g, nil
}
