package txn

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"

	"datapunk/internal/testsize"
	"datapunk/kv"
	"datapunk/kv/kvtest"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// listLog is a log in which every proposal is committed at once.
type listLog struct{ entries []kv.LogEntry }

func (*listLog) Admit(context.Context) error                        { return nil }
func (*listLog) Await(context.Context, uint64, kv.Durability) error { return nil }

func (l *listLog) Propose(head, rest []byte) uint64 {
	index := uint64(len(l.entries)) + 2
	l.entries = append(l.entries, kv.LogEntry{Index: index, Term: 1, Data: slices.Concat(head, rest)})
	return index
}

func (l *listLog) Read(_ context.Context, from uint64) ([]kv.LogEntry, error) {
	return l.entries[from-2:], nil
}

// pair is a leader, and a follower that began with its image.
type pair struct {
	log              listLog
	leader, follower *DB
}

func startPair(t *testing.T, maxBuffer int) *pair {
	p := &pair{}
	o := Options{Dir: "leader", FS: vfs.NewMem(), CacheBytes: 8 << 20, MemtableBytes: 4 << 20, MaxBuffer: maxBuffer, Logger: testLog{t}}
	p.leader = must(Join(t.Context(), o, nil))
	sure(p.leader.Replica().Lead(t.Context(), &p.log, kv.LogEntry{Index: 1, Term: 1}))
	o.Dir = "follower"
	sure(p.leader.Replica().Image(o.Dir))
	p.follower = must(Join(t.Context(), o, &p.log))
	t.Cleanup(func() { sure(errors.Join(p.leader.Close(), p.follower.Close())) })
	return p
}

func (p *pair) follow(t *testing.T) {
	sure(p.follower.Replica().Follow(t.Context(), must(p.log.Read(t.Context(), p.follower.Replica().Next())), nil))
}

// A follower shows the same rows as its leader at every commit timestamp, though it merges commits, spills large ones
// and has its own.
func TestFollowerTimestamps(t *testing.T) {
	const id = 20
	p := startPair(t, 64<<10)
	p.leader.Linger(1 << 50)
	p.follower.Linger(1 << 50)
	s, own := p.leader.NewSession(), p.follower.NewSession()
	defer s.Close()
	defer own.Close()
	var commits []kv.Timestamp
	for i := range 100 {
		tx, writes := s.Begin(kv.TxnOptions{}), 3
		if i%25 == 10 {
			writes = 3000
			sure(tx.Note(nil, true))
		}
		for k := range writes {
			sure(tx.Put(numbered(id, (i+k)%7+k/3), fmt.Append(nil, i)))
		}
		if commits = append(commits, must(tx.Commit(t.Context()))); i%20 == 19 {
			p.follow(t)
			tx := own.Begin(kv.TxnOptions{Local: true})
			sure(tx.Put(kvtest.Key(4, "own"), nil))
			must(tx.Commit(t.Context()))
		}
	}
	rowsAt := func(s kv.Session, at kv.Timestamp) string {
		tx := s.Begin(kv.TxnOptions{Past: at})
		defer tx.Rollback()
		scan, b := must(tx.View(t.Context())).Scan(kvtest.Whole(id), kv.ScanOptions{Versions: true}), new(kv.Batch)
		defer scan.Close()
		sure(scan.Next(t.Context(), b, 20))
		return fmt.Sprintf("%q %d", b.Values, b.Versions)
	}
	for i, at := range commits {
		if got, want := rowsAt(own, at), rowsAt(s, at); got != want {
			t.Fatalf("after commit %d the follower has\n%s, and the leader\n%s", i, got, want)
		}
	}
}

func TestFollowerForks(t *testing.T) {
	testsize.Slow(t)
	for seed := range howOften(1, 1, 100) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			p := startPair(t, 4<<10)
			m := newForkModel(t, seed, p.leader)
			for range 200 {
				if m.step(); m.r.IntN(4) == 0 {
					p.follow(t)
					m.check(p.follower)
				}
			}
			m.finishSlow()
		})
	}
}
