package session

import (
	"testing"

	"datapunk/types/datetime"
)

// TestWriters: they are busy while commits follow each other quickly, and not before, afterwards, or when they come slowly.
func TestWriters(t *testing.T) {
	var w writers
	at := datetime.Timestamp(1e12)
	now := func() datetime.Timestamp { return at }
	for _, c := range []struct {
		commits int
		pause   datetime.Timestamp
		busy    bool
	}{{0, 0, false}, {300, 1000, true}, {1, busyWithin, false}, {300, 20_000, false}} {
		for range c.commits {
			w.committed(now)
			at += c.pause
		}
		if w.busy(now) != c.busy {
			t.Errorf("%+v", c)
		}
	}
}
