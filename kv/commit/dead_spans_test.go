package commit

import (
	"bytes"
	"math/rand/v2"
	"slices"
	"testing"

	"datapunk/internal/testsize"
	"datapunk/kv"
)

func testKey(i int) []byte { return []byte{0, 0, 0, 9, byte(i >> 8), byte(i)} }

func testSpan(from, to int) kv.Span { return kv.Span{Start: testKey(from), End: testKey(to)} }

// scanned lists the keys in [from, to) that a scan does not skip.
func scanned(split func(kv.Span, kv.Timestamp) (kv.Span, kv.Span), from, to int, snap kv.Timestamp) (keys []int) {
	for rest := testSpan(from, to); rest.Start != nil; {
		var part kv.Span
		part, rest = split(rest, snap)
		for i := from; i < to; i++ {
			if bytes.Compare(part.Start, testKey(i)) <= 0 && bytes.Compare(testKey(i), part.End) < 0 {
				keys = append(keys, i)
			}
		}
	}
	slices.Sort(keys)
	return keys
}

// TestDeadSpans searches among random writes, of which some come during a search, and checks that no snapshot skips a row
// that it sees.
func TestDeadSpans(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	random := rand.New(rand.NewPCG(1, 2))
	const keys, commits = 60, 150
	skipped := 0
	for round := range 100 {
		s := new(Pipeline)
		var exists [commits + 1][keys]bool // by snapshot
		var written [keys]kv.Timestamp
		for ts := kv.Timestamp(1); ts <= commits; ts++ {
			var found DeadSpans
			from := random.IntN(keys)
			to := min(from+1+random.IntN(10), keys)
			s.deadSpans.slots[9].pause.Store(0)
			d := s.deadSpans.begin(testSpan(from, to))
			for i := from; i < to; i++ {
				if part, _ := d.known.First(testSpan(i, i+1), commits); !exists[ts-1][i] && bytes.Equal(part.Start, testKey(i)) {
					found = append(found, &deadSpan{Span: part, since: written[i], credit: 3})
				}
			}
			i := random.IntN(keys)
			exists[ts] = exists[ts-1]
			exists[ts][i], written[i] = random.IntN(4) == 0, ts
			s.deadSpans.fill(&Command{Installs: []Install{{Key: testKey(i)}}})
			s.deadSpans.end(d, found)
		}
		list := s.DeadSpans(testKey(0))
		for snap := range kv.Timestamp(commits + 1) {
			from, to := random.IntN(10), keys-random.IntN(10)
			read := scanned(list.First, from, to, snap)
			if back := scanned(list.Last, from, to, snap); !slices.Equal(read, back) {
				t.Fatalf("round %d: %v forwards, %v backwards", round, read, back)
			}
			for i := from; i < to; i++ {
				if exists[snap][i] && !slices.Contains(read, i) {
					t.Fatalf("round %d: snapshot %d skips row %d", round, snap, i)
				}
			}
			skipped += to - from - len(read)
		}
	}
	if skipped < 10_000 {
		t.Errorf("only %d keys were skipped", skipped)
	}
}

// A queue would otherwise rescan its deleted rows after each batch of new ones.
func TestDeadSpanSurvivesManyWrites(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	for _, step := range []int{1, -1} {
		s := new(Pipeline)
		s.deadSpans.end(s.deadSpans.begin(testSpan(0, 5000)), DeadSpans{{Span: testSpan(0, 5000), credit: 5000}})
		var c Command
		for i := range 1000 {
			c.Installs = append(c.Installs, Install{Key: testKey(2500 + step*i)})
		}
		s.deadSpans.fill(&c)
		if list := s.DeadSpans(testKey(0)); len(list) != 2 || len(scanned(list.First, 0, 5000, 1)) != 1000 {
			t.Errorf("step %d: %d dead spans leave %d keys, want 2 and 1000", step, len(list), len(scanned(list.First, 0, 5000, 1)))
		}
	}
}
