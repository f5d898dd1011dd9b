package core

import (
	"testing"
	"time"
)

// TestOnlyWhatIsAwaitedIsHurried commits one record after another. One follower gets each at once, the other gets batches, and both
// redo batches. Yet a reader who waits is served at once, and the second follower soon takes the place of the first.
func TestOnlyWhatIsAwaitedIsHurried(t *testing.T) {
	w := newWorld(1)
	if wrong := play(w, func() {
		w.grow(3)
		w.latency, w.syncTime, w.readTime = ms/4, ms/4, ms/4
		w.run(time.Second, nil)
		leader := w.leader()
		type steps struct{ last, offered, appends, offers uint64 }
		seen := map[*node]*steps{w.nodes[1]: {}, w.nodes[2]: {}}
		commit := func() time.Duration {
			var ticket uint64
			leader.do(func() { ticket = leader.propose(10) })
			begun := w.now
			w.run(time.Second, func() bool {
				for n, s := range seen {
					s.appends, s.offers = s.appends+bits(n.core.log.last() != s.last), s.offers+bits(n.core.Readable() != s.offered)
					s.last, s.offered = n.core.log.last(), n.core.Readable()
				}
				return leader.tenure.Committed >= ticket
			})
			return w.now - begun
		}
		commits := uint64(0)
		for end := w.now + time.Second; w.now < end; commits++ {
			commit()
		}
		a, b := *seen[w.nodes[1]], *seen[w.nodes[2]]
		if batches := uint64(2 * time.Second / gatherTime); commits < 1000 || a.appends+b.appends > commits+batches || max(a.offers, b.offers) > batches {
			w.fail("%d commits came to the followers as %+v and %+v", commits, a, b)
		}
		follower := func(needed bool) *node {
			if leader.tenure.peer(w.nodes[1].id).needed == needed {
				return w.nodes[1]
			}
			return w.nodes[2]
		}

		var fresh time.Duration
		other := follower(false)
		other.do(func() { fresh = other.core.WantFresh(other.clock(), 0) })
		if !w.run(patience/2, func() bool { return other.core.Fresh() >= fresh }) {
			w.fail("a reader waits for the next batch")
		}

		for end := w.now + time.Second; w.now < end; {
			commit()
		}
		follower(true).pausedUntil = w.now + time.Second
		for range 10 {
			if took := commit(); took > 2*patience {
				w.fail("a commit took %v when a follower stood still", took)
			}
		}
	}); wrong != "" {
		t.Error(wrong)
	}
}
