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

// pump writes what is queued, and now and then asks for a sign of life with it.
func (l *link) pump(ctx context.Context, conn net.Conn) {
	g := l.g
	buf := appendGreeting(nil, l.route.lane)
	var taken []*core.Message
	var pingAt time.Duration
	for more := true; more; more = l.wake.wait(ctx) {
		g.mu.Lock()
		taken, l.queue, l.bytes = l.queue, taken[:0], 0
		g.mu.Unlock()
		if now := g.now(); now >= pingAt && l.pinged.CompareAndSwap(0, int64(now)+1) {
			buf, pingAt = appendFrame(buf, nil), now+g.o.Election/2
		}
		for i, m := range taken {
			if err := m.Fill(g.files); err == nil {
				buf = appendFrame(buf, m)
			} else if !errors.Is(err, logfile.ErrGone) && !logfile.Passing(err) {
				g.fail(fmt.Errorf("read the log: %w", err))
			}
			if taken[i] = nil; len(buf) >= writeBytes && !l.write(conn, &buf) {
				return
			}
		}
		if !l.write(conn, &buf) {
			return
		}
	}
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
