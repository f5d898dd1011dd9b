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

var (
	// After passwordsAnywhere, each client still has passwordsInFlood, so that strangers cannot lock the owner out.
	passwordsHere     = limit{"passwords from an address", 10, time.Hour}
	passwordsAnywhere = limit{"passwords", 50, time.Hour}
	passwordsInFlood  = limit{"passwords from an address in a flood", 2, time.Hour}
	// Six digits need a limit for all clients together. Those that have asked for a mail have one that other strangers cannot use up.
	mailedCodes       = limit{"mailed codes", 5, time.Hour}
	codesOfStrangers  = limit{"mailed codes of strangers", 10, time.Hour}
	codesOfRequesters = limit{"mailed codes of requesters", 20, time.Hour}
	totpCodes         = limit{"TOTP codes", 5, time.Hour}
	refreshes         = limit{"refreshes", 150, 5 * time.Minute}
)

// ipv6Networks are the sizes that one subscriber may have, with the factor by which their limits are larger.
var ipv6Networks = []struct{ bits, factor int }{{64, 1}, {56, 3}, {48, 8}}

// mailShares is the number of clients' shares in mails_per_hour.
const mailShares = 30

// One client gets mailTurns of mailRound intervals between mails to an address, which leaves some even beside a /48 network.
const mailTurns, mailRound = 5, 60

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
	if rule.burst == 0 {
		return rule.period, nil
	}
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
	return 0, sync.OnceFunc(func() {
		l.mu.Lock()
		defer l.mu.Unlock()
		l.full[key] -= cost
	})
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

// waitFor returns how long an attempt would have to wait, without counting one.
func (c *call) waitFor(rule limit, subject string) time.Duration {
	wait, refund := c.node.limiter.take(c.Host.Now(), c.Catalog.Database(), rule, subject)
	if refund != nil {
		refund()
	}
	return wait
}

// takeHere is take for the client's address, and for IPv6 also for the networks that contain it.
func (c *call) takeHere(rule limit, subject string) (refund func(), refused *api.Error) {
	address := c.address()
	if address.Is4() {
		return c.take(rule, subject+" "+address.String())
	}
	var taken []func()
	for _, n := range ipv6Networks {
		refund, refused := c.take(limit{rule.name, rule.burst * n.factor, rule.period}, subject+" "+netip.PrefixFrom(address, n.bits).Masked().String())
		if refused != nil {
			runAll(taken)
			return nil, refused
		}
		taken = append(taken, refund)
	}
	return func() { runAll(taken) }, nil
}

func runAll(functions []func()) {
	for _, f := range functions {
		f()
	}
}

// refund gives back what the request has counted, except the first entries of onFailure.
func (c *call) refund(kept int) {
	kept = min(kept, len(c.onFailure))
	runAll(c.onFailure[kept:])
	c.onFailure = c.onFailure[:kept]
}

// takeBoth counts an attempt against the client's own limit, and then against one that it shares.
func (c *call) takeBoth(own limit, subject string, shared func() (func(), *api.Error)) (refund func(), refused *api.Error) {
	first, refused := c.takeHere(own, subject)
	if refused != nil {
		return nil, refused
	}
	second, refused := shared()
	if refused != nil {
		first()
		return nil, refused
	}
	return func() { first(); second() }, nil
}

func (c *call) takePassword(subject string) (refund func(), refused *api.Error) {
	return c.takeBoth(passwordsHere, subject, func() (func(), *api.Error) {
		if refund, refused := c.take(passwordsAnywhere, subject); refused == nil {
			return refund, nil
		}
		return c.takeHere(passwordsInFlood, subject)
	})
}

func (c *call) takeCode(email string) (refund func(), refused *api.Error) {
	return c.takeBoth(mailedCodes, email, func() (func(), *api.Error) {
		refund, refused := c.take(codesOfStrangers, email)
		if refused != nil && c.waitFor(c.requesterMark(), email+" "+c.network()) > 0 {
			return c.take(codesOfRequesters, email)
		}
		return refund, refused
	})
}

// requesterMark is used up while a client counts as having asked for a mail to an address.
func (c *call) requesterMark() limit { return limit{"requester", 1, c.config.LinkLifetime.duration()} }

// guess checks a secret, unless a limit has refused the attempt. Only wrong guesses count.
func guess(refund func(), refused *api.Error, check func() error) error {
	if refused != nil {
		return refused
	}
	err := check()
	if !isWrongGuess(err) {
		refund()
	}
	return err
}

func (c *call) mailInterval() limit {
	return limit{"mails to an address", 1, c.config.MailInterval.duration()}
}

// allowMail counts a mail that a user asks for. Callers do so whether or not the address is known, so that a refusal does not tell.
// The limits that clients share get it back if no mail is sent. Clients that have exceeded their share can together use only half of
// mails_per_hour.
func (c *call) allowMail(kind, recipient string) error {
	interval := c.mailInterval()
	refund, refused := c.takeBoth(limit{"turns of a client", mailTurns, mailRound * interval.period}, kind+" "+recipient,
		func() (func(), *api.Error) { return c.take(interval, kind+" "+recipient) })
	if refused != nil {
		return tooManyMails(refused)
	}
	c.onFailure = append(c.onFailure, refund)
	total := c.config.MailsPerHour
	shared := []limit{{"mails", total, time.Hour}}
	if refund, refused := c.takeHere(limit{"mails of a client", max(1, total/mailShares), time.Hour}, ""); refused == nil {
		c.onFailure = append(c.onFailure, refund)
	} else {
		shared = append(shared, limit{"mails beyond a share", (total - 1) / 2, time.Hour})
	}
	for _, rule := range shared {
		if refund, refused = c.take(rule, ""); refused != nil {
			return tooManyMails(refused)
		}
		c.onFailure, c.unlessMailed = append(c.onFailure, refund), append(c.unlessMailed, refund)
	}
	if refund, _ := c.take(c.requesterMark(), recipient+" "+c.network()); refund != nil {
		c.onFailure = append(c.onFailure, refund)
	}
	return nil
}

func tooManyMails(e *api.Error) error {
	e.Code = "over_email_send_rate_limit"
	return e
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
