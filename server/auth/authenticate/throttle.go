package authenticate

import (
	"hash/maphash"
	"net/netip"
	"sync"
	"time"
)

// A Throttle slows down the guessing of passwords.
//
// A delay after each failure is not enough: a client could guess on many connections, or hang up when success does not come at once.
// So the failures of one role from one address form a queue, and a successful login waits for that queue too.

// maxQueues is how many pairs of role and address are tracked. A new one then replaces a random one.
const maxQueues = 1 << 14

// Throttle has the queues. The zero value is ready for use.
type Throttle struct {
	mu   sync.Mutex
	seed maphash.Seed
	ends map[uint64]time.Time // by hash, since clients choose the length of names
}

// Login is an attempt whose outcome is known.
type Login struct {
	Address netip.Addr // IPv6 addresses count by their /64 network
	Role    string
	Failed  bool
}

// Wait returns how long to withhold the outcome of a login. If the queue is longer than limit, ok is false and the login must be
// refused without showing its outcome.
func (t *Throttle) Wait(l Login, now time.Time, delay, limit time.Duration) (wait time.Duration, ok bool) {
	if l.Address = l.Address.Unmap(); l.Address.Is6() {
		l.Address = netip.PrefixFrom(l.Address, 64).Masked().Addr()
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.ends == nil {
		t.seed, t.ends = maphash.MakeSeed(), map[uint64]time.Time{}
	}
	key := maphash.String(t.seed, l.Address.String()+" "+l.Role)
	if end, queued := t.ends[key]; queued {
		wait = max(end.Sub(now), 0)
	}
	if wait > limit {
		return 0, false
	}
	if l.Failed {
		delete(t.ends, key)
		for other := range t.ends {
			if len(t.ends) < maxQueues {
				break
			}
			delete(t.ends, other)
		}
		wait += delay
		t.ends[key] = now.Add(wait)
	}
	return wait, true
}
