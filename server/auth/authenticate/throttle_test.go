package authenticate

import (
	"net/netip"
	"strconv"
	"testing"
	"time"
)

func TestQueue(t *testing.T) {
	var throttle Throttle
	for i, c := range []struct {
		at            int64
		address, role string
		failed        bool
		wait          time.Duration // in seconds; -1 is a refusal
	}{
		{0, "2001:db8::1", "ann", false, 0},
		{0, "2001:db8::1", "ann", true, 1},
		{0, "2001:db8::2", "ann", true, 2},
		{0, "2001:db8::1", "ann", false, 2},
		{0, "2001:db8::1", "ann", true, 3},
		{0, "2001:db8::1", "ann", true, -1},
		{0, "2001:db8::1", "ann", false, -1},
		{0, "2001:db8::1", "bob", false, 0},
		{0, "192.0.2.1", "ann", false, 0},
		{3, "2001:db8::1", "ann", false, 0},
	} {
		wait, ok := throttle.Wait(Login{netip.MustParseAddr(c.address), c.role, c.failed}, time.Unix(c.at, 0), time.Second, 2*time.Second)
		if ok != (c.wait >= 0) || ok && wait != c.wait*time.Second {
			t.Errorf("login %d: %v, %v", i, wait, ok)
		}
	}
}

func TestBounded(t *testing.T) {
	var throttle Throttle
	for i := range 2 * maxQueues {
		throttle.Wait(Login{Role: strconv.Itoa(i), Failed: true}, time.Unix(0, 0), time.Second, time.Minute)
	}
	if len(throttle.ends) != maxQueues {
		t.Errorf("%d queues", len(throttle.ends))
	}
}
