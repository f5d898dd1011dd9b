package core

import (
	"slices"
	"strings"
	"testing"
	"time"
)

// inRegions plays a scene on members whose places are written as a region's letter and an optional zone.
func inRegions(t *testing.T, voters int, places, preferred string, scene func(*world)) {
	t.Helper()
	w := newWorld(1)
	if wrong := play(w, func() {
		w.grow(3)
		w.policy.Voters, w.policy.Regions, w.policy.Zones = voters, map[ID]string{}, map[ID]string{}
		for i, place := range strings.Fields(places) {
			if w.policy.Regions[ID(i+1)], w.policy.Zones[ID(i+1)] = strings.Trim(place[:1], "."), place[1:]; i >= 3 {
				w.join()
				w.run(5*time.Second, nil)
			}
		}
		w.policy.LeaderRegion = preferred
		w.run(20*time.Second, nil)
		scene(w)
	}); wrong != "" {
		t.Errorf("%s: %s", places, wrong)
	}
}

func TestRegionsBeforeZones(t *testing.T) {
	for _, c := range []struct{ places, preferred, want string }{
		{"a1 a2 a3 b1 c1", "", "a1 b1 c1"}, {"a a a b", "", "a a b"}, {"a1 b1 c1 a2", "", "a1 b1 c1"},
		{"a1 a1 b1 b1 c1 a2", "", "a1 a2 b1 b1 c1"}, {"a a b .", "", "a a b"}, {". . . a", "", ". . ."},
		{"a b c d", "d", "a c d"}, {"a b c a", "a", "a b c"}, {"a b c d", "x", "a b c"},
	} {
		inRegions(t, len(strings.Fields(c.want)), c.places, c.preferred, func(w *world) {
			before := w.leader().core.lineup
			var got []string
			for _, id := range before.voters() {
				got = append(got, strings.Fields(c.places)[id-1])
			}
			slices.Sort(got)
			if w.run(15*time.Second, nil); strings.Join(got, " ") != c.want || w.leader().core.lineup != before {
				w.fail("the voters are in %s, want %s for good", got, c.want)
			}
		})
	}
}

func TestLeadershipReturnsWithoutFlapping(t *testing.T) {
	inRegions(t, 3, "a b c", "c", func(w *world) {
		home := w.nodes[2]
		leads := func() bool { return w.leader() == home }
		if !leads() {
			w.fail("the leader is not in the preferred region")
		}
		for range 5 {
			home.crash(false)
			w.run(3*time.Second, nil)
			if home.start(); w.run(6*time.Second, leads) {
				w.fail("a voter that keeps crashing leads")
			}
		}
		var waited time.Duration
		for range 5 {
			home.crash(false)
			w.run(5*time.Second, nil)
			began := w.now
			if home.start(); !w.run(6*time.Minute, leads) {
				w.fail("leadership does not return")
			}
			waited = max(waited, w.now-began)
		}
		if waited < 30*time.Second {
			w.fail("repeated failures delayed the return by only %v", waited)
		}
		if w.run(time.Minute, func() bool { return !leads() }) {
			w.fail("leadership does not stay")
		}
	})
}

func TestNearestVoterMakesTheMajority(t *testing.T) {
	inRegions(t, 3, "a b c", "", func(w *world) {
		w.latency, w.syncTime = ms/4, ms/4
		for _, distances := range [][2]time.Duration{{4 * ms, 0}, {0, 4 * ms}, {40 * ms, 30 * ms}, {30 * ms, 40 * ms}} {
			w.nodes[1].distance, w.nodes[2].distance = distances[0], distances[1]
			w.run(5*time.Second, nil)
			leader, began := w.leader(), w.now
			var ticket uint64
			leader.do(func() { ticket = leader.propose(10) })
			w.run(time.Second, func() bool { return leader.tenure.Committed >= ticket })
			if took := w.now - began; took > 2*min(distances[0], distances[1])+2*ms {
				w.fail("a commit took %v with voters at %v", took, distances)
			}
		}
	})
}

func TestRemoteFollowerStaysFresh(t *testing.T) {
	inRegions(t, 3, "a b c", "", func(w *world) {
		n := w.nodes[2]
		n.distance = 30 * ms
		if w.run(5*time.Second, func() bool { return n.clock()-n.core.Fresh() > 400*ms }) {
			w.fail("a reader would have to ask the leader")
		}
	})
}
