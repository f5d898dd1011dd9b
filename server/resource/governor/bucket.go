package governor

import (
	"sync"
	"time"
)

// bucket is a token bucket that may go into debt. A taker gets a ticket, which is its position in the stream of tokens, and waits until
// the bucket has supplied that many. So takers are served in order, and a new rate applies to those that already wait, which it would
// not with the reservations of x/time/rate. The zero bucket has no limit.
type bucket struct {
	mu              sync.Mutex
	rate, burst     float64 // tokens a second, and the most that accumulate
	taken, supplied float64
	at              time.Duration
}

func (b *bucket) refill(now time.Duration) {
	if b.rate > 0 && now > b.at {
		b.supplied = min(b.supplied+b.rate*(now-b.at).Seconds(), b.taken+b.burst)
	}
	b.at = max(b.at, now)
}

func (b *bucket) setRate(rate, burst float64, now time.Duration) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.refill(now); b.rate == 0 || b.supplied > b.taken+burst {
		b.supplied = b.taken + burst
	}
	b.rate, b.burst = rate, burst
}

// take takes n tokens, or returns them if n is negative.
func (b *bucket) take(n float64, now time.Duration) (ticket float64) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.refill(now); b.rate > 0 {
		b.taken += n
	}
	return b.taken
}

// delay returns how long a ticket has to wait at the present rate.
func (b *bucket) delay(ticket float64, now time.Duration) time.Duration {
	const longest = 1e9 // seconds that a Duration can hold
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.refill(now); b.rate == 0 {
		return 0
	}
	missing := max(min(ticket, b.taken)-b.supplied, 0) // tokens before the ticket may have been returned
	return time.Duration(min(missing/b.rate, longest) * float64(time.Second))
}
