package web

import (
	"net/netip"
	"sync"
	"time"

	"golang.org/x/time/rate"
)

// maxClients is how many addresses have a token bucket. A new one then replaces a random one.
const maxClients = 4096

// rates limits the requests of each IPv4 address and IPv6 /64 network, with bursts of one second's worth.
type rates struct {
	mu      sync.Mutex
	buckets map[netip.Addr]*rate.Limiter
}

func (r *rates) allow(client netip.Addr, perSecond int, now time.Time) bool {
	return r.bucket(client, perSecond).AllowN(now, 1)
}

// charge takes tokens whether or not there are any.
func (r *rates) charge(client netip.Addr, perSecond int, now time.Time, tokens int) {
	r.bucket(client, perSecond).ReserveN(now, min(tokens, perSecond))
}

// networkOf returns the addresses that count as one client.
func networkOf(client netip.Addr) netip.Addr {
	if client.Is6() {
		return netip.PrefixFrom(client, 64).Masked().Addr()
	}
	return client
}

func (r *rates) bucket(client netip.Addr, perSecond int) *rate.Limiter {
	client = networkOf(client)
	r.mu.Lock()
	defer r.mu.Unlock()
	if b := r.buckets[client]; b != nil && b.Burst() == perSecond {
		return b
	}
	if r.buckets == nil {
		r.buckets = map[netip.Addr]*rate.Limiter{}
	}
	for other := range r.buckets {
		if len(r.buckets) < maxClients {
			break
		}
		delete(r.buckets, other)
	}
	r.buckets[client] = rate.NewLimiter(rate.Limit(perSecond), perSecond)
	return r.buckets[client]
}
