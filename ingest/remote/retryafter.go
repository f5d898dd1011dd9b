package remote

import (
	"net/http"
	"strconv"
	"time"
)

// RetryAfter returns how long a response asks to wait, by Retry-After or by the end of a rate limit that is used up.
func RetryAfter(response *http.Response, now time.Time) (time.Duration, bool) {
	header := response.Header
	if date, err := http.ParseTime(header.Get("Date")); err == nil { // the clocks may differ
		now = date
	}
	value, limited := header.Get("Retry-After"), response.StatusCode == http.StatusTooManyRequests || response.StatusCode == http.StatusForbidden
	for _, prefix := range []string{"RateLimit-", "X-RateLimit-", "X-Rate-Limit-"} {
		if value == "" && limited && header.Get(prefix+"Remaining") == "0" {
			value = header.Get(prefix + "Reset")
		}
	}
	const unixTime = 1e9 // no wait is that long
	if seconds, err := strconv.ParseFloat(value, 64); err == nil && seconds >= 0 {
		if seconds >= 1000*unixTime {
			seconds /= 1000
		}
		if seconds >= unixTime {
			seconds = max(seconds-float64(now.Unix()), 0)
		}
		return time.Duration(min(seconds, unixTime) * float64(time.Second)), true
	}
	at, err := http.ParseTime(value)
	return max(at.Sub(now), 0), err == nil
}
