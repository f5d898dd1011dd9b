package kvtest

import (
	"fmt"
	"strings"

	"datapunk/kv"
)

// prepare prepares a transaction and returns its XID.
func (f *fixture) prepare(tx kv.Txn, name string) kv.XID {
	f.Helper()
	x := tx.XID()
	f.check(tx.Prepare(f.ctx, name, []byte("note of "+name)))
	return x
}

func preparedCommit(f *fixture) {
	f.write("a", "1", "b", "1")
	s := f.session()
	tx := f.begin(s)
	tx.OnCommit(func(kv.Timestamp) { f.Error("a hook outlived its session") })
	f.put(tx, "a", "2")
	sp := tx.Savepoint()
	f.put(tx, "c", "2")
	f.check(tx.RollbackTo(sp))
	f.check(tx.LockRow(f.ctx, k("b"), kv.Exclusive, kv.Wait{}))
	f.check(tx.Delete(k("b"), nil))
	id, err := tx.CreateStorage(f.ctx)
	f.check(err)
	f.check(tx.Put(Key(id, "r"), []byte("1")))
	x := f.prepare(tx, "one")
	tx.Rollback() // no effect after Prepare
	f.now("a", "1")
	f.now("b", "1")
	list := f.db.Prepared()
	if len(list) != 1 || list[0].XID != x || list[0].Name != "one" || string(list[0].Note) != "note of one" || len(list[0].Storages) != 1 || list[0].Storages[0] != id {
		f.Fatalf("prepared: %+v", list)
	}
	if f.db.Fate(x) != kv.InProgress {
		f.Fatalf("the fate of transaction %d is %d", x, f.db.Fate(x))
	}
	// The session continues with a new transaction.
	tx = f.begin(s)
	f.put(tx, "d", "3")
	if tx.XID() == x {
		f.Fatal("a number twice")
	}
	f.commit(tx)
	_, err = f.db.Vacuum(f.ctx, Whole(5))
	f.check(err)
	var applied kv.Timestamp
	ts, err := f.db.CommitPrepared(f.ctx, x, func(ts kv.Timestamp) { applied = ts })
	f.check(err)
	if ts == 0 || applied != ts || f.db.Visible() < ts {
		f.Fatalf("committed at %d, told %d, visible %d", ts, applied, f.db.Visible())
	}
	f.now("a", "2")
	f.now("b", "-")
	f.now("c", "-")
	f.now("d", "3")
	if !f.free("a", kv.Exclusive) || !f.free("b", kv.Exclusive) || len(f.db.Prepared()) != 0 || f.db.Fate(x) != kv.Committed {
		f.Fatal("something is left")
	}
	_, err = f.db.CommitPrepared(f.ctx, x, nil)
	f.want(err, kv.ErrNotPrepared)
	f.want(f.db.RollbackPrepared(f.ctx, x), kv.ErrNotPrepared)
}

func preparedRollback(f *fixture) {
	f.write("a", "1")
	s := f.session()
	tx := f.begin(s)
	f.put(tx, "a", "2")
	for i := range 100 {
		f.put(tx, fmt.Sprint("x", i), strings.Repeat("y", 100))
	}
	x := f.prepare(tx, "one")
	f.check(f.db.RollbackPrepared(f.ctx, x))
	f.now("a", "1")
	f.now("x7", "-")
	if !f.free("a", kv.Exclusive) || len(f.db.Prepared()) != 0 {
		f.Fatal("something is left")
	}
	f.write("a", "3")
	f.now("a", "3")
}

func preparedLocks(f *fixture) {
	s, o := f.db.NewSession(), f.db.NewSession()
	defer o.Close()
	obj := kv.ObjectID{Database: 1, Class: 1259, Object: 7}
	mine, its := kv.AdvisoryID{Key: 1}, kv.AdvisoryID{Key: 2}
	f.check(s.LockAdvisory(f.ctx, mine, false, kv.Wait{}))
	f.check(s.LockAdvisory(f.ctx, mine, false, kv.Wait{}))
	tx := f.begin(s)
	f.check(tx.LockRow(f.ctx, k("a"), kv.KeyShare, kv.Wait{}))
	f.check(tx.LockRow(f.ctx, k("b"), kv.Exclusive, kv.Wait{}))
	f.check(tx.LockRelation(f.ctx, obj, kv.RowExclusive, kv.Wait{}))
	f.check(tx.LockAdvisory(f.ctx, its, false, kv.Wait{}))
	x := f.prepare(tx, "one")
	if f.free("a", kv.Exclusive) || !f.free("a", kv.NoKeyExclusive) || f.free("b", kv.KeyShare) {
		f.Fatal("row locks of a prepared transaction")
	}
	now := kv.Wait{Policy: kv.NoWait}
	tx = f.begin(s) // its own session waits as well
	f.want(tx.LockRow(f.ctx, k("b"), kv.Share, now), kv.ErrLockNotAvailable)
	f.want(tx.LockRelation(f.ctx, obj, kv.ShareMode, now), kv.ErrLockNotAvailable)
	f.want(tx.LockAdvisory(f.ctx, its, true, now), kv.ErrLockNotAvailable)
	f.check(tx.LockAdvisory(f.ctx, mine, false, now))
	tx.Rollback()
	f.want(o.LockAdvisory(f.ctx, mine, true, now), kv.ErrLockNotAvailable)
	held := 0
	for s.UnlockAdvisory(mine, false) {
		held++
	}
	if held != 2 {
		f.Fatalf("the session's own lock was taken %d times, not twice", held)
	}
	f.check(o.LockAdvisory(f.ctx, mine, true, now))
	s.Close() // leaves the prepared transaction
	ot := f.begin(o)
	done := spawn(func() error { return ot.LockRow(f.ctx, k("b"), kv.Share, kv.Wait{}) })
	f.waits(o.ID())
	if by := f.db.BlockedBy(o.ID()); len(by) != 1 || by[0] != f.db.Prepared()[0].Session {
		f.Fatalf("blocked by %v", by)
	}
	_, err := f.db.CommitPrepared(f.ctx, x, nil)
	f.check(err)
	f.check(f.goes(done))
	ot.Rollback()
	if left := f.db.Locks(); len(left) != 1 { // o's advisory one
		f.Fatalf("locks left: %+v", left)
	}
}

func preparedNames(f *fixture) {
	s := f.session()
	tx := f.begin(s)
	f.put(tx, "a", "1")
	x := f.prepare(tx, "one")
	tx = f.begin(s)
	f.put(tx, "b", "1")
	f.want(tx.Prepare(f.ctx, "one", nil), kv.ErrPreparedName)
	tx.Rollback()
	f.check(f.db.RollbackPrepared(f.ctx, x))
	tx = f.begin(s)
	f.put(tx, "b", "1")
	x = f.prepare(tx, "one")
	tx = f.begin(s)
	both := kv.AdvisoryID{Key: 1}
	f.check(s.LockAdvisory(f.ctx, both, false, kv.Wait{}))
	f.check(tx.LockAdvisory(f.ctx, both, true, kv.Wait{}))
	f.want(tx.Prepare(f.ctx, "two", nil), kv.ErrMixedLocks)
	tx.Rollback()
	var err error
	for i := 0; err == nil && i < 100; i++ {
		tx = f.begin(s)
		err = tx.Prepare(f.ctx, fmt.Sprint("n", i), nil)
	}
	f.want(err, kv.ErrPreparedLimit)
	tx.Rollback()
	_, err = f.db.CommitPrepared(f.ctx, x, nil)
	f.check(err)
	f.now("b", "1")
	for _, p := range f.db.Prepared() {
		f.check(f.db.RollbackPrepared(f.ctx, p.XID))
	}
}

func preparedOutwaited(f *fixture) {
	s, o := f.session(), f.session()
	obj := kv.ObjectID{Database: 1, Class: 1259, Object: 9}
	tx, ot := f.begin(s), f.begin(o)
	f.check(tx.LockRelation(f.ctx, obj, kv.RowExclusive, kv.Wait{}))
	done := spawn(func() error { return ot.OutwaitHolders(f.ctx, obj, kv.ShareMode, kv.Wait{}) })
	f.waits(o.ID())
	x := f.prepare(tx, "one") // its waiters keep waiting
	f.want(f.begin(s).OutwaitHolders(f.ctx, obj, kv.ShareMode, kv.Wait{Timeout: 60}), kv.ErrLockTimeout)
	select {
	case err := <-done:
		f.Fatalf("a prepared transaction counts as over: %v", err)
	default:
	}
	f.check(f.db.RollbackPrepared(f.ctx, x))
	f.check(f.goes(done))
	ot.Rollback()
}

// preparedSerializable tests write skew between prepared transactions: the second to prepare fails, as does any
// transaction that would make a prepared one the pivot.
func preparedSerializable(f *fixture) {
	f.write("a", "0", "b", "0", "c", "0")
	one, two := f.session(), f.session()
	begin := func(s kv.Session, reads string) kv.Txn {
		tx := s.Begin(kv.TxnOptions{Isolation: kv.Serializable})
		v := f.view(tx)
		f.expect(v, reads, "0")
		v.Close()
		return tx
	}
	a, b := begin(one, "a"), begin(two, "b")
	f.put(a, "b", "1")
	x := f.prepare(a, "one")
	err := b.LockRow(f.ctx, k("a"), kv.Exclusive, kv.Wait{})
	if err == nil {
		err = b.Put(k("a"), []byte("1"))
	}
	if err == nil {
		err = b.Prepare(f.ctx, "two", nil)
	}
	f.want(err, kv.ErrSerialization)
	b.Rollback()
	_, err = f.db.CommitPrepared(f.ctx, x, nil)
	f.check(err)
	f.now("a", "0")
	f.now("b", "1")
}
