package consensus

import (
	"context"
	"errors"
	"fmt"
	"net"
	"sync/atomic"
	"time"

	"datapunk/cluster/consensus/core"
	"datapunk/cluster/consensus/logfile"
)

const (
	queueBytes = 32 << 20    // more is dropped, as a network would
	dialGrace  = time.Second // what a dial may take longer than a write
	writeBytes = 256 << 10
	idleLimit  = 60 // election timeouts after which a link that is not used ends
)

// link sends one lane's messages to one member. It dials when it has something to send.
type link struct {
	g     *Group
	route route
	wake  signal
	end   context.CancelFunc

	// Since when it waits for a dial or a write, and for a sign of life; 0 if it does not.
	blocked, pinged atomic.Int64

	// The group's mutex guards these.
	to     Member
	queue  []*core.Message
	bytes  int
	usedAt time.Duration      // about
	hangUp context.CancelFunc // ends the connection
	free   *outlet            // of that connection; nil if there is none, or somebody writes to it
}

// outlet is what one writer at a time needs of a connection.
type outlet struct {
	conn   net.Conn
	ctx    context.Context // ends with it
	buf    []byte
	taken  []*core.Message
	pingAt time.Duration
}

func (h host) Send(to Member, m *core.Message) {
	r := route{to.ID, laneControl}
	if m.Bulk() {
		r.lane = laneEntries
	}
	l := h.links[r]
	if l == nil {
		ctx, end := context.WithCancel(h.life)
		l = &link{g: h.Group, route: r, wake: newSignal(), end: end, hangUp: func() {}}
		h.links[r] = l
		h.running.Go(func() { l.run(ctx) })
	}
	if l.to.Address != to.Address {
		l.hangUp()
	}
	l.to, l.usedAt = to, h.due
	if l.bytes < queueBytes {
		l.queue, l.bytes = append(l.queue, m), l.bytes+m.Size()
		if r == h.answering {
			return
		}
		l.wake.raise()
	}
}

// answer sends what the core says to a member during a call, without waking the link's goroutine. It gives up the mutex meanwhile.
// The caller is held up for as long as the member does not read, or until watchLinks hangs up.
func (g *Group) answer(to ID, call func()) {
	r := route{to, laneControl}
	g.answering = r
	call()
	g.answering = route{}
	if l := g.links[r]; l != nil && len(l.queue) > 0 && !l.flush() {
		l.wake.raise()
	}
}

// watchLinks gives up connections that hang, and links that are not used.
func (g *Group) watchLinks(now time.Duration) {
	for r, l := range g.links {
		for _, since := range []int64{l.blocked.Load(), l.pinged.Load()} {
			if since != 0 && now-time.Duration(since) > g.o.Election*3/2 {
				l.hangUp()
			}
		}
		if now-l.usedAt > idleLimit*g.o.Election {
			l.end()
			delete(g.links, r)
		}
	}
}

func (l *link) run(ctx context.Context) {
	g := l.g
	for l.wake.wait(ctx) {
		connected := l.connect(ctx)
		g.mu.Lock()
		if l.route.lane == laneEntries {
			g.core.Unreachable(l.route.id)
		}
		if !connected {
			l.queue, l.bytes = nil, 0
		} else if len(l.queue) > 0 {
			l.wake.raise()
		}
		g.mu.Unlock()
		if !connected {
			g.pause()
		}
	}
}

// connect dials, and sends until the connection ends. It tells whether the other side ever answered.
func (l *link) connect(ctx context.Context) bool {
	g := l.g
	ctx, hangUp := context.WithCancel(ctx)
	defer hangUp()
	l.pinged.Store(0)
	l.blocked.Store(int64(g.now() + dialGrace))
	g.mu.Lock()
	to := l.to
	l.hangUp = hangUp
	g.mu.Unlock()
	conn, err := g.o.Dial(ctx, to)
	if l.blocked.Store(0); err != nil {
		return false
	}
	g.closeAtEnd(ctx, conn)
	var answered atomic.Bool
	g.running.Go(func() {
		defer hangUp()
		for b := make([]byte, 16); ; {
			if _, err := conn.Read(b); err != nil {
				return
			}
			answered.Store(true)
			l.pinged.Store(0)
		}
	})
	l.pump(ctx, conn)
	return answered.Load()
}

// closeAtEnd closes a connection when a context ends, which frees all who wait for it.
func (g *Group) closeAtEnd(ctx context.Context, conn net.Conn) {
	g.running.Go(func() {
		<-ctx.Done()
		_ = conn.SetDeadline(time.Unix(1, 0))
		_ = conn.Close()
	})
}

// pump writes what is queued, until the connection ends.
func (l *link) pump(ctx context.Context, conn net.Conn) {
	g := l.g
	g.mu.Lock()
	l.free = &outlet{conn: conn, ctx: ctx, buf: appendGreeting(nil, l.route.lane)}
	for more := true; more; {
		l.flush()
		g.mu.Unlock()
		more = l.wake.wait(ctx)
		g.mu.Lock()
	}
	l.free = nil
	g.mu.Unlock()
}

// flush writes the queue, or is false if the outlet is not free. It gives up the mutex meanwhile.
func (l *link) flush() bool {
	o, hangUp := l.free, l.hangUp
	if o == nil {
		return false
	}
	l.free, o.taken, l.queue, l.bytes = nil, l.queue, o.taken[:0], 0
	l.g.mu.Unlock()
	if !l.send(o) {
		hangUp()
	}
	l.g.mu.Lock()
	if o.ctx.Err() == nil {
		if l.free = o; len(l.queue) > 0 {
			l.wake.raise()
		}
	}
	return true
}

// send writes the messages that were taken, and now and then asks for a sign of life with them.
func (l *link) send(o *outlet) bool {
	g := l.g
	if now := g.now(); now >= o.pingAt && l.pinged.CompareAndSwap(0, int64(now)+1) {
		o.buf, o.pingAt = appendFrame(o.buf, nil), now+g.o.Election/2
	}
	for i, m := range o.taken {
		if err := m.Fill(g.files); err == nil {
			o.buf = appendFrame(o.buf, m)
		} else if !errors.Is(err, logfile.ErrGone) && !logfile.Passing(err) {
			g.fail(fmt.Errorf("read the log: %w", err))
		}
		if o.taken[i] = nil; len(o.buf) >= writeBytes && !l.write(o.conn, &o.buf) {
			return false
		}
	}
	return l.write(o.conn, &o.buf)
}

// write sends a buffer and empties it. It goes in pieces, so that a slow connection is not taken for one that hangs.
func (l *link) write(conn net.Conn, buf *[]byte) bool {
	defer l.blocked.Store(0)
	for rest := *buf; len(rest) > 0; {
		l.blocked.Store(int64(l.g.now()) + 1)
		n, err := conn.Write(rest[:min(len(rest), writeBytes)])
		if err != nil {
			return false
		}
		rest = rest[n:]
	}
	if *buf = (*buf)[:0]; cap(*buf) > 8*writeBytes {
		*buf = nil
	}
	return true
}
