package txn

import (
	"slices"
	"testing"

	"datapunk/kv"
)

func hasKey(t *testing.T, db *DB, key []byte, at kv.Timestamp) bool {
	s := db.NewSession()
	defer s.Close()
	_, found, err := must(s.Begin(kv.TxnOptions{}).(Participant).TryViewAt(at, 0)).Get(t.Context(), key)
	sure(err)
	return found
}

// A secondary's rows appear at the decided timestamp on all replicas, although a later commit was applied first.
func TestSecondaryIsBackdated(t *testing.T) {
	for _, writes := range []int{0, 3, 30_000} { // the last has runs, and a file of steps
		p, ctx := startPair(t, 256<<10), t.Context()
		for _, db := range []*DB{p.leader, p.follower} {
			db.opts.MaxPrepared = 1
			db.Timestamps().FollowOracle()
			db.NewRetention().Retain(0)
		}
		s := p.leader.NewSession()
		tx := s.Begin(kv.TxnOptions{}).(Participant)
		for i := range writes {
			sure(tx.Put(numbered(20, i), make([]byte, 50)))
		}
		prepared := must(tx.PrepareSecondary(ctx, "x", nil))
		if files := must(p.leader.store.Folder("stream").List()); (len(files) > 0) != (writes > 3) {
			t.Errorf("%d writes have the files %v", writes, files)
		}
		decided := prepared.After + 10
		sure(s.Begin(kv.TxnOptions{}).Put(numbered(21, 0), nil))
		later := must(tx.Commit(ctx))
		s.Close()
		if p.follow(t); max(p.leader.Resolved(), p.follower.Resolved()) >= decided {
			t.Errorf("%d writes: the decided timestamp counts as resolved", writes)
		}
		must(p.leader.CommitSecondary(ctx, prepared.XID, decided))
		p.follow(t)
		for _, db := range []*DB{p.leader, p.follower} {
			got := []bool{hasKey(t, db, numbered(20, 1), decided-1), hasKey(t, db, numbered(20, 1), decided), hasKey(t, db, numbered(21, 0), decided),
				db.Timestamps().Exact(decided), db.Resolved() >= later}
			if want := []bool{false, writes > 0, false, true, true}; !slices.Equal(got, want) {
				t.Errorf("%d writes, following %v: got %v, want %v", writes, db.Following(), got, want)
			}
		}
	}
}

// A deposed leader rolls back the commit of a secondary that no majority has, and commits it again as a follower.
func TestUnreplicatedSecondaryIsPreparedAgain(t *testing.T) {
	p, ctx, key := startPair(t, 0), t.Context(), numbered(20, 0)
	p.leader.opts.MaxPrepared = 1
	s := p.leader.NewSession()
	tx := s.Begin(kv.TxnOptions{}).(Participant)
	sure(tx.Put(key, []byte("x")))
	prepared := must(tx.PrepareSecondary(ctx, "x", nil))
	s.Close()
	sure(p.leader.pipeline.AnnounceHolds())
	p.follow(t)
	replicated := len(p.log.entries)
	must(p.leader.CommitSecondary(ctx, prepared.XID, prepared.After+1))
	sure(p.leader.Close())

	first := kv.LogEntry{Index: uint64(replicated) + 2, Term: 2}
	p.log.entries = append(p.log.entries[:replicated], first)
	p.leader, p.follower = p.follower, must(Join(ctx, p.leader.opts, &p.log))
	if hasKey(t, p.follower, key, p.follower.Visible()) || len(p.follower.Prepared()) != 1 {
		t.Fatalf("the commit was not rolled back; prepared: %v", p.follower.Prepared())
	}
	sure(p.leader.Replica().Lead(ctx, &p.log, first))
	must(p.leader.CommitSecondary(ctx, prepared.XID, prepared.After+1))
	if p.follow(t); !hasKey(t, p.follower, key, p.follower.Visible()) || len(p.follower.Prepared()) != 0 {
		t.Errorf("the commit was not redone; prepared: %v", p.follower.Prepared())
	}
}
