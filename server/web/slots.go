package web

import (
	"container/list"
	"net/netip"
	"sync"
	"time"

	"datapunk/internal/clock"
	"datapunk/internal/pgerr"
)

// ConnectionBytes is the memory of a slot: what an idle HTTP/2 connection or a WebSocket holds with TLS, stacks included.
// make idle-connections measures it.
const ConnectionBytes = 32 << 10

const (
	// privateSlots are beyond the reach of the public listener, so that the console and metrics still work when that is full.
	privateSlots = 64
	// maxRefused is how many connections to the public listener may be waiting for their 503. Further ones are closed.
	maxRefused = 256
	// minIdle protects a connection that has yet to send its first request, or to flush its last response.
	minIdle = time.Second
	// minPerClient is how many requests a client may have in progress on the smallest node.
	minPerClient = 1024
)

func errNoSlot() error {
	return pgerr.New(pgerr.TooManyConnections, "too many HTTP connections").WithHint("Their number follows datapunk.memory and the limit on open files.")
}

// slots divides the memory for HTTP. A connection takes one slot, which includes a request of HTTP/1.1. When none is free, the
// connection that has been idle for longest is closed.
type slots struct {
	clock clock.Clock

	mu       sync.Mutex
	used     int
	upgraded int // the part of used that WebSockets hold
	refused  int
	evicted  []*conn            // for unlock to close
	idle     list.List          // of *conn, oldest first
	clients  map[netip.Addr]int // the slots of their requests in progress
}

// claim is what a request holds.
type claim struct {
	slots   int        // besides that of its connection
	upgrade bool       // it may never end
	client  netip.Addr // not valid if the client is local, or a follower has admitted it
}

func (s *slots) inUse() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.used
}

// open gives a new connection a slot, if there is one.
func (s *slots) open(c *conn, limit int) bool {
	s.mu.Lock()
	defer s.unlock()
	if !s.take(1, limit) {
		return false
	}
	c.counter = &s.used
	s.enqueue(c)
	return true
}

// openRefused counts a connection that is only going to be told that there is no slot.
func (s *slots) openRefused(c *conn) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.refused >= maxRefused {
		return false
	}
	s.refused++
	c.counter = &s.refused
	return true
}

func (s *slots) close(c *conn) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.forget(c)
}

func (s *slots) setIdle(c *conn, idle bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.dequeue(c); idle {
		s.enqueue(c)
	}
}

// acquire admits a request. One client gets at most a quarter of the slots, and WebSockets leave an eighth to other requests.
func (s *slots) acquire(c claim, limit int) error {
	s.mu.Lock()
	defer s.unlock()
	if c.client.IsValid() && s.clients[c.client] >= max(limit/4, minPerClient) {
		return pgerr.New(pgerr.ConfigurationLimitExceeded, "too many requests in progress from this address").
			WithHint("Behind a reverse proxy, set datapunk.trusted_proxies.")
	}
	if c.upgrade && s.upgraded >= limit-limit/8 || c.slots > 0 && !s.take(c.slots, limit) {
		return errNoSlot()
	}
	s.count(c, 1)
	return nil
}

// release undoes acquire. It does nothing for the zero claim.
func (s *slots) release(c claim) {
	if c != (claim{}) {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.free(c)
	}
}

// attach makes a claim last until a connection is closed.
func (s *slots) attach(to *conn, c claim) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if to.held = c; to.counter == nil {
		s.forget(to)
	}
}

func (s *slots) free(c claim) {
	s.used -= c.slots
	s.count(c, -1)
}

func (s *slots) count(c claim, sign int) {
	n := sign * (1 + c.slots)
	if c.upgrade {
		s.upgraded += n
	}
	if c.client.IsValid() {
		if s.clients == nil {
			s.clients = map[netip.Addr]int{}
		}
		if s.clients[c.client] += n; s.clients[c.client] == 0 {
			delete(s.clients, c.client)
		}
	}
}

// unlock closes the evicted connections afterwards, since that waits for their readers.
func (s *slots) unlock() {
	evicted := s.evicted
	s.evicted = nil
	s.mu.Unlock()
	for _, c := range evicted {
		c.Conn.Close()
	}
}

// take evicts idle connections until n slots are free.
func (s *slots) take(n, limit int) bool {
	for s.used+n > limit {
		if s.idle.Len() == 0 {
			return false
		}
		oldest := s.idle.Front().Value.(*conn)
		if s.clock.Now().Sub(oldest.idleSince) < minIdle {
			return false
		}
		s.forget(oldest)
		s.evicted = append(s.evicted, oldest)
	}
	s.used += n
	return true
}

func (s *slots) forget(c *conn) {
	s.free(c.held)
	c.held = claim{}
	if s.dequeue(c); c.counter != nil {
		*c.counter--
		c.counter = nil
	}
}

func (s *slots) enqueue(c *conn) {
	if c.counter == &s.used && !c.pinned {
		c.idle, c.idleSince = s.idle.PushBack(c), s.clock.Now()
	}
}

func (s *slots) dequeue(c *conn) {
	if c.idle != nil {
		s.idle.Remove(c.idle)
		c.idle = nil
	}
}
