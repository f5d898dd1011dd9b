package consensus

import (
	"bufio"
	"context"
	"errors"
	"net"
)

// served is a connection that another member dialled.
type served struct {
	end  context.CancelFunc
	done chan struct{}
}

// Serve reads a connection that another member dialled, until it ends. It closes it.
func (g *Group) Serve(from ID, conn net.Conn) {
	g.mu.Lock()
	if g.err != nil {
		g.mu.Unlock()
		_ = conn.Close()
		return
	}
	g.running.Add(1)
	g.mu.Unlock()
	defer g.running.Done()
	ctx, end := context.WithCancel(g.life)
	defer end()
	g.closeAtEnd(ctx, conn)

	r := bufio.NewReaderSize(conn, 64<<10)
	l, err := readGreeting(r)
	if err == nil {
		at := route{from, l}
		if l == laneImage {
			at.id = 0 // one at a time, whoever sends it
		}
		before, leave := g.replace(at, end)
		defer leave()
		if l == laneImage {
			<-before
			err = g.receiveImage(ctx, end, from, r, conn)
		} else {
			err = g.receive(from, l, r, conn)
		}
	}
	if errors.Is(err, errWire) {
		g.log("the connection from member %d is given up: %v", from, err)
	}
}

// replace ends the connection that a route had, which may hang. before is closed when that is no longer served.
func (g *Group) replace(at route, end context.CancelFunc) (before <-chan struct{}, leave func()) {
	g.mu.Lock()
	defer g.mu.Unlock()
	old, s := g.served[at], &served{end, make(chan struct{})}
	if g.served[at] = s; old == nil {
		old = &served{func() {}, make(chan struct{})}
		close(old.done)
	}
	old.end()
	return old.done, func() {
		g.mu.Lock()
		defer g.mu.Unlock()
		if close(s.done); g.served[at] == s {
			delete(g.served, at)
		}
	}
}

// receive gives messages to the core. Entries are written and answered by this goroutine, which saves waking others.
func (g *Group) receive(from ID, l lane, r *bufio.Reader, conn net.Conn) error {
	for {
		m, err := readMessage(r, from)
		if err == nil && m == nil {
			if _, err = conn.Write([]byte{replyAlive}); err == nil {
				continue
			}
		}
		if err != nil {
			return err
		}
		g.mu.Lock()
		g.core.Receive(g.now(), m)
		if l == laneEntries && r.Buffered() == 0 {
			g.writeNext(from)
		}
		g.unlock()
	}
}
