package partition

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"testing"

	"datapunk/kv"
)

// TestHoles digs holes among random writes, of which some come while it digs, and compares what a snapshot is
// spared with the rows that it sees.
func TestHoles(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	key := func(i int) []byte { return fmt.Appendf(kv.StoragePrefix(nil, 7), "%03d", i) }
	const keys = 60
	spared := 0
	for round := range 200 {
		h := &holes{}
		type version struct {
			ts   kv.Timestamp
			gone bool
		}
		var rows [keys][]version // the newest last
		write := func(ts kv.Timestamp, i int, delete bool) {
			rows[i] = append(rows[i], version{ts, delete})
			h.fill(&Command{Installs: []Install{{Key: key(i)}}})
		}
		for ts := kv.Timestamp(1); ts < 150; ts++ {
			if random.IntN(4) > 0 {
				write(ts, random.IntN(keys), random.IntN(8) > 0)
				continue
			}
			start := random.IntN(2) * 10
			x, from := h.dig(kv.Span{Start: key(start), End: key(keys)})
			if x == nil {
				t.Fatal("nobody else digs")
			}
			to := holeEnd{from.since, key(keys)}
			for i := range keys {
				if bytes.Compare(key(i), from.key) < 0 || rows[i] == nil {
					continue
				}
				newest := rows[i][len(rows[i])-1]
				if !newest.gone {
					to.key = key(i)
					break
				}
				to.since = max(to.since, newest.ts)
			}
			if random.IntN(2) > 0 {
				ts++
				write(ts, random.IntN(keys), false)
			}
			h.dugTo(x, to, true)
		}
		s := &Set{}
		s.holes.list = h.list
		s.holes.some[counterOf(key(0))].Store(1)
		for _, start := range []int{0, 10} {
			for snap := kv.Timestamp(1); snap <= 151; snap++ {
				past := s.Past(kv.Span{Start: key(start), End: key(keys)}, snap)
				for i := start; i < keys && bytes.Compare(key(i), past) < 0; i++ {
					there := false
					for _, v := range rows[i] {
						if v.ts <= snap {
							there = !v.gone
						}
					}
					if there {
						t.Fatalf("round %d: row %d is there at %d, but in the hole from %d to %s", round, i, snap, start, past)
					}
					spared++
				}
			}
		}
	}
	if spared < 10_000 {
		t.Errorf("only %d keys were spared", spared)
	}
}

// A queue that is drained in large batches would otherwise rescan all its deleted rows after each.
func TestHoleSurvivesManyWrites(t *testing.T) {
	key := func(i int) []byte { return []byte{0, 0, 0, 9, byte(i >> 8), byte(i)} }
	s, span := new(Set), kv.Span{Start: key(0), End: key(5000)}
	x, _ := s.holes.dig(span)
	s.holes.dugTo(x, holeEnd{key: key(2000)}, true)
	var c Command
	for i := range 1000 {
		c.Installs = append(c.Installs, Install{Key: key(2500 - i)})
	}
	if s.holes.fill(&c); string(s.Past(span, 1)) != string(key(1501)) {
		t.Errorf("the scan starts at %x, want %x", s.Past(span, 1), key(1501))
	}
}
