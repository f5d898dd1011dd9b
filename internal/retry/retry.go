// Package retry is the policy for repeating what has failed: exponential backoff with jitter.
package retry

import (
	"math/rand/v2"
	"net/http"
	"time"
)

// Policy doubles a delay from First up to Max.
type Policy struct{ First, Max time.Duration }

// Default is for background work that goes on until it succeeds.
var Default = Policy{First: time.Second / 4, Max: 30 * time.Second}

// Limit returns the longest delay after n earlier delays.
func (p Policy) Limit(n int) time.Duration {
	if n = max(n, 0); p.First > p.Max>>n {
		return p.Max
	}
	return p.First << n
}

// Delay returns Limit less up to a quarter, so that those who have failed together do not retry together.
func (p Policy) Delay(n int) time.Duration {
	limit := max(p.Limit(n), 0)
	return limit - rand.N(limit/4+1)
}

// Status reports whether an HTTP request may succeed later after a response with this status.
func Status(code int) bool {
	return code >= 500 || code == http.StatusTooManyRequests || code == http.StatusRequestTimeout
}
