package parallel

import (
	"testing"

	"datapunk/types/datetime"
)

// TestWriters: they are busy while commits follow each other quickly, and not before, afterwards, or when they come slowly.
func TestWriters(t *testing.T) {
	var w WriteLoad
	at := datetime.Timestamp(1e12)
	now := func() datetime.Timestamp { return at }
	for _, c := range []struct {
		commits int
		pause   datetime.Timestamp
		busy    bool
	}{{0, 0, false}, {300, 1000, true}, {1, busyWithin, false}, {300, 20_000, false}} {
		for range c.commits {
			w.Committed(now)
			at += c.pause
		}
		if w.Busy(now) != c.busy {
			t.Errorf("%+v", c)
		}
	}
}

// TestThrottle: a short scan never pauses, nor a long one that is in nobody's way. Else it pauses most of the time, and still gets
// on.
func TestThrottle(t *testing.T) {
	for _, c := range []struct {
		steps, step, rested int64
		wanted              bool
	}{
		{20, headStart / 20, 0, true},
		{1000, quantum / 2, 0, false},
		{1 + 2*headStart/quantum + 200, quantum / 2, 100 * pauseFactor * quantum, true},
		{3, 1e9, 2 * maxPause, true},
	} {
		at, since, rested := datetime.Timestamp(1e12), datetime.Timestamp(0), int64(0)
		for range c.steps {
			at += datetime.Timestamp(c.step)
			since = Throttle(since, func() datetime.Timestamp { return at }, func() bool { return c.wanted },
				func(micros int64) { at, rested = at+datetime.Timestamp(micros), rested+micros })
		}
		if rested != c.rested {
			t.Errorf("%+v: %d", c, rested)
		}
	}
}
