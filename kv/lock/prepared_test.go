package lock

import (
	"fmt"
	"slices"
	"testing"

	"datapunk/internal/clock"
	"datapunk/kv"
)

// TestRestore takes written locks in another table, where hashes differ.
func TestRestore(t *testing.T) {
	ctx := t.Context()
	named := func() *Table { return NewTable(Options{Clock: clock.Wall{}, Named: true}) }
	tab := named()
	o, other := tab.NewOwner(1, nil), tab.NewOwner(2, nil)
	row := func(name string, s kv.Strength) {
		t.Helper()
		if _, err := o.LockRow(ctx, []byte(name), s, kv.Wait{}); err != nil {
			t.Fatal(err)
		}
	}
	relation := func(id uint32, m kv.Mode) {
		t.Helper()
		if _, err := o.LockRelation(ctx, kv.ObjectID{Database: 1, Class: 2, Object: id}, m, kv.Wait{}); err != nil {
			t.Fatal(err)
		}
	}
	row("a", kv.KeyShare)
	row("a", kv.Exclusive)
	relation(1, kv.RowExclusive)
	mark := o.Mark()
	row("gone", kv.Exclusive)
	relation(9, kv.AccessExclusive)
	o.RollbackTo(mark, 0)
	row("b", kv.Share)
	relation(2, kv.AccessExclusive)
	relation(3, kv.AccessShare)
	o.UnlockRelation(kv.ObjectID{Database: 1, Class: 2, Object: 3}, kv.AccessShare, 0)
	if _, err := o.LockAdvisory(ctx, kv.AdvisoryID{Database: 1, Key: -5, Pair: true}, true, false, kv.Wait{}); err != nil {
		t.Fatal(err)
	}
	// Another owner makes an object of a thin lock.
	if _, err := other.LockRow(ctx, []byte("b"), kv.KeyShare, kv.Wait{}); err != nil {
		t.Fatal(err)
	}
	other.ReleaseAll(0)
	written := locksOf(t, o)

	again := named()
	r := again.NewOwner(1, nil)
	if err := r.Restore(ctx, written); err != nil {
		t.Fatal(err)
	}
	// Whoever asks for a row makes it show.
	list := func(tab *Table, o *Owner) (out []string) {
		asks := tab.NewOwner(3, nil)
		defer asks.Close(0)
		for _, name := range []string{"a", "b", "gone"} {
			_, _ = asks.LockRow(ctx, []byte(name), kv.KeyShare, kv.Wait{Policy: kv.NoWait})
		}
		for _, l := range tab.Locks() {
			if l.Session == o.ID() {
				out = append(out, fmt.Sprintf("%d %q %v %v %d %v", l.Kind, l.Key, l.Object, l.Advisory, l.Strength, l.Mode))
			}
		}
		slices.Sort(out)
		return out
	}
	if got, want := list(again, r), list(tab, o); !slices.Equal(got, want) || len(want) != 6 {
		t.Fatalf("restored\n%q\nof\n%q", got, want)
	}
	r.Close(0)
	if left := again.Locks(); len(left) != 0 {
		t.Fatalf("locks left: %+v", left)
	}
	for n := range written {
		o := named().NewOwner(1, nil)
		if err := o.Restore(ctx, written[:n]); err == nil && !slices.Equal(locksOf(t, o), written[:n]) {
			t.Errorf("%d of %d bytes are other locks", n, len(written))
		}
	}
}

func locksOf(t *testing.T, o *Owner) []byte {
	t.Helper()
	locks, err := o.AppendLocks(nil)
	if err != nil {
		t.Fatal(err)
	}
	return locks
}
