package auth

import (
	"hash/maphash"
	"maps"
	"net/http"
	"net/netip"
	"strconv"
	"strings"
	"sync"
	"time"

	"datapunk/feature/app/api"
	"datapunk/types"
)

// limit allows a burst of attempts, and regains them evenly over the period.
type limit struct {
	name   string
	burst  int
	period time.Duration
}

// A stranger at one address uses up passwordsHere, which does not lock the owner out.
var (
	passwordsHere     = limit{"passwords from an address", 10, time.Hour}
	passwordsAnywhere = limit{"passwords", 50, time.Hour}
	mailedCodes       = limit{"mailed codes", 5, time.Hour}
	totpCodes         = limit{"TOTP codes", 5, time.Hour}
	refreshes         = limit{"refreshes", 150, 5 * time.Minute}
)

const (
	maxBuckets    = 100_000
	sharedBuckets = 1 << 16
	sweepInterval = 10 * time.Second
)

// limiter implements the generic cell rate algorithm. When it is full, new subjects share buckets: evicting others would let a flood
// reset the limit of its target.
type limiter struct {
	seed maphash.Seed

	mu    sync.Mutex
	full  map[uint64]int64 // when a bucket will be full again, in Unix nanoseconds
	swept time.Time
}

func newLimiter() *limiter { return &limiter{seed: maphash.MakeSeed(), full: map[uint64]int64{}} }

// take returns how long to wait, or else a function that gives the attempt back.
func (l *limiter) take(now time.Time, database types.OID, rule limit, subject string) (wait time.Duration, refund func()) {
	key := maphash.Comparable(l.seed, struct {
		database types.OID
		rule     limit
		subject  string
	}{database, rule, subject})
	l.mu.Lock()
	defer l.mu.Unlock()
	if now.Sub(l.swept) > sweepInterval {
		l.swept = now
		maps.DeleteFunc(l.full, func(_ uint64, at int64) bool { return at < now.UnixNano() })
	}
	if _, found := l.full[key]; !found && len(l.full) >= maxBuckets {
		key = maphash.String(l.seed, rule.name) + key%sharedBuckets
	}
	cost := int64(rule.period) / int64(rule.burst)
	full := max(l.full[key], now.UnixNano()) + cost
	if wait := time.Duration(full-now.UnixNano()) - rule.period; wait > 0 {
		return wait, nil
	}
	l.full[key] = full
	return 0, func() {
		l.mu.Lock()
		defer l.mu.Unlock()
		l.full[key] -= cost
	}
}

// take counts an attempt before it is judged, so that concurrent ones cannot exceed the limit.
func (c *call) take(rule limit, subject string) (refund func(), err *api.Error) {
	wait, refund := c.node.limiter.take(c.Host.Now(), c.Catalog.Database(), rule, subject)
	if refund == nil {
		return nil, tooMany(wait)
	}
	return refund, nil
}

func tooMany(wait time.Duration) *api.Error {
	after := int((wait + time.Second - 1) / time.Second)
	e := api.Errorf(http.StatusTooManyRequests, "over_request_rate_limit", "Request rate limit reached: try again in %d seconds", after)
	e.Header = http.Header{"Retry-After": {strconv.Itoa(after)}}
	return e
}

// guess runs a check of a secret under a limit. Only wrong guesses count.
func (c *call) guess(rule limit, subject string, check func() error) error {
	refund, refused := c.take(rule, subject)
	if refused != nil {
		return refused
	}
	err := check()
	if !isWrongGuess(err) {
		refund()
	}
	return err
}

// allowMail counts a mail that a user asks for. Callers do so whether or not the address is known, so that the limit does not tell.
func (c *call) allowMail(kind, recipient string) error {
	for _, l := range []struct {
		rule    limit
		subject string
	}{{limit{"mails to an address", 1, c.config.MailInterval.duration()}, kind + " " + recipient}, {limit{"mails", c.config.MailsPerHour, time.Hour}, ""}} {
		refund, refused := c.take(l.rule, l.subject)
		if refused != nil {
			refused.Code = "over_email_send_rate_limit"
			return refused
		}
		c.onFailure = append(c.onFailure, refund)
	}
	return nil
}

// address is the client's, or the loopback address for a Unix socket. An application's server can name its own client.
func (c *call) address() netip.Addr {
	first, _, _ := strings.Cut(c.HTTP.Header.Get("Sb-Forwarded-For"), ",")
	if a, err := netip.ParseAddr(strings.TrimSpace(first)); err == nil && c.APIKey != "" {
		if id, err := c.Authenticate(c.APIKey, ""); err == nil && isAdmin(id) {
			return a.Unmap().WithZone("")
		}
	}
	if a, err := netip.ParseAddrPort(c.HTTP.RemoteAddr); err == nil {
		return a.Addr().Unmap().WithZone("")
	}
	return netip.IPv6Loopback()
}

// network is what one client controls: an IPv4 address, or 64 bits of IPv6.
func (c *call) network() string {
	a := c.address()
	return netip.PrefixFrom(a, min(a.BitLen(), 64)).Masked().String()
}
