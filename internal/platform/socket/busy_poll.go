package socket

import (
	"sync/atomic"
	"time"

	"datapunk/internal/clock"
)

// busyPoller waits for a connection's next message by polling. If the peer answers within microseconds, as a program on
// the same machine does, waking a sleeping CPU would take a third of each round trip.
//
// It polls only while no other connection exchanges messages, so that a CPU is likely to be idle. It backs off
// exponentially from a peer that is too slow.
type busyPoller struct {
	clock  clock.Clock
	active *atomic.Pointer[busyPoller] // the connection whose wait was last sampled

	waits, alone  int // its waits, and its consecutive samples without one of another connection
	skip, backoff int // the waits that remain without a poll, and their number after the next failure
}

const (
	pollLimit    = 60 * time.Microsecond
	sampleEvery  = 4 // waits; it limits the writes to shared memory
	aloneSamples = 4
	maxBackoff   = 256
)

// poll repeats attempt until that succeeds, if this is worthwhile, and reports whether it did.
func (p *busyPoller) poll(attempt func() bool) bool {
	if p.waits++; p.waits%sampleEvery == 0 {
		if p.alone++; p.active.Load() != p {
			p.active.Store(p)
			p.alone = 0
		}
	}
	if p.alone < aloneSamples {
		return false
	}
	if p.skip > 0 {
		p.skip--
		return false
	}
	for start := p.clock.Now(); p.clock.Now().Sub(start) < pollLimit; {
		if attempt() {
			p.backoff /= 2
			return true
		}
	}
	p.skip, p.backoff = p.backoff, min(2*p.backoff+1, maxBackoff)
	return false
}
