package invalidation_test

import (
	"slices"
	"testing"

	"datapunk/catalog/desc"
	"datapunk/catalog/partition"
	"datapunk/executor/invalidation"
	"datapunk/internal/pgerr"
	"datapunk/internal/testsize"
	"datapunk/kv"
	"datapunk/kv/kvtest"
	"datapunk/sql/sqltest"
	"datapunk/sql/stmtenv/envtest"
	"datapunk/types"
	"datapunk/types/datetime"
	"datapunk/types/vector"
)

func check(t *testing.T, err error) {
	if t.Helper(); err != nil {
		t.Fatal(err)
	}
}

func begin(t *testing.T, db kv.DB, isolation kv.Isolation) invalidation.Log {
	return invalidation.Log{Context: t.Context(), Txn: db.NewSession().Begin(kv.TxnOptions{Isolation: isolation}), Relation: &desc.Relation{Storage: 20}}
}

func commit(t *testing.T, l invalidation.Log) {
	t.Helper()
	_, err := l.Txn.Commit(t.Context())
	check(t, err)
}

func expect(t *testing.T, read func() (invalidation.State, invalidation.Queue, error), want string) {
	t.Helper()
	_, q, err := read()
	got := q.Ranges.String()
	if q.Deleted != nil {
		got += "deleted " + q.Deleted.String()
	}
	if err != nil || got != want {
		t.Errorf("got the queue %q and %v, want %q", got, err, want)
	}
}

// L1 and L2: concurrent writers have their own entries, and a refresh deletes exactly those that it has read.
func TestDrainLosesNoEntry(t *testing.T) {
	testsize.Slow(t)
	db := kvtest.New()
	early, late, refresh := begin(t, db, kv.ReadCommitted), begin(t, db, kv.ReadCommitted), begin(t, db, kv.RepeatableRead)
	check(t, late.Append(1, partition.Range{First: 20, Last: 30}))
	check(t, early.Append(1, partition.Range{First: -5, Last: 0}))
	check(t, early.Append(1, partition.Range{First: 1, Last: 5}))
	expect(t, refresh.Read, "")
	commit(t, early)
	expect(t, refresh.Read, "")
	expect(t, refresh.Drain, "-5..5") // although its snapshot is older
	commit(t, late)
	commit(t, refresh)

	failed := begin(t, db, kv.ReadCommitted)
	expect(t, failed.Drain, "20..30")
	expect(t, failed.Drain, "")
	failed.Txn.Rollback()
	expect(t, begin(t, db, kv.ReadCommitted).Read, "20..30")
}

func TestCoarseningCoversAllRanges(t *testing.T) {
	testsize.Slow(t)
	l := begin(t, kvtest.New(), kv.ReadCommitted)
	var all partition.Ranges
	for i := range int64(3 * invalidation.MaxRanges) {
		all = append(all, partition.Range{First: 10*i + i%7, Last: 10*i + i%7})
		check(t, l.Append(datetime.Timestamp(9000-i), all[i]))
	}
	check(t, l.Save(invalidation.State{Invalid: all}))
	state, queue, err := l.Drain()
	if want := datetime.Timestamp(9001 - len(all)); err != nil || queue.Oldest != want {
		t.Errorf("the oldest entry is of %d, want %d: %v", queue.Oldest, want, err)
	}
	for _, got := range []partition.Ranges{state.Invalid, queue.Ranges} {
		if len(got) != invalidation.MaxRanges || !slices.Equal(got.Intersect(all), all) {
			t.Errorf("%d ranges cover %d of %d", len(got), len(got.Intersect(all)), len(all))
		}
	}
}

func TestRewriteAfterConcurrentRefresh(t *testing.T) {
	testsize.Slow(t)
	for isolation, fails := range map[kv.Isolation]bool{kv.ReadCommitted: false, kv.RepeatableRead: true} {
		db := kvtest.New()
		stale, other := begin(t, db, isolation), begin(t, db, isolation)
		expect(t, stale.Read, "")
		check(t, other.BeginRewrite("v"))
		check(t, other.BeginRewrite("v")) // its own change is no conflict
		commit(t, other)
		if err := stale.BeginRewrite("v"); fails != (err != nil) || fails && !pgerr.Is(err, pgerr.TRSerializationFailure) {
			t.Errorf("isolation level %d: got %v", isolation, err)
		}
	}
}

// L1: a statement queues one range that covers the old and new times of its rows.
func TestCapture(t *testing.T) {
	testsize.Slow(t)
	w := sqltest.New(t, "source(a int8, at int8)", "unrelated(a int8)")
	source := w.Snapshot.RelationNamed(types.Public, "source")
	txn, writer := w.Begin(t)
	log := invalidation.Log{Context: t.Context(), Txn: txn, Relation: &desc.Relation{OID: 30000, Name: "log", Schema: types.PgToast,
		Kind: desc.StateKind, Storage: 30000, Dataflow: &desc.Dataflow{Log: true, Feeds: []desc.Feed{{Table: source.OID, Columns: []int16{2}}}}}}
	check(t, writer.Put(t.Context(), log.Relation))
	s := envtest.New(t).Env
	s.Txn, s.CatalogChanges, s.Now = txn, writer, func() datetime.Timestamp { return 1 }
	if c, err := invalidation.Capture(s, w.Snapshot.RelationNamed(types.Public, "unrelated"), false, nil); c != nil || err != nil {
		t.Errorf("a table without a log has the capture %v: %v", c, err)
	}
	c, err := invalidation.Capture(s, source, false, nil)
	check(t, err)
	at := func(time int64) []*vector.Vector { return []*vector.Vector{nil, vector.Value(types.Int8, time)} }
	for _, change := range []struct {
		before, after []*vector.Vector
		want          string
	}{{at(50), at(-7), "-7..50"}, {nil, at(3), "3..3"}, {at(9), nil, "deleted 9..9"}, {nil, []*vector.Vector{nil, vector.NullConst(types.Int8)}, ""}} {
		check(t, c.Add(change.before, change.after, 0))
		check(t, c.Fork().Flush()) // a fork starts empty
		expect(t, log.Read, "")
		check(t, c.Flush())
		expect(t, log.Drain, change.want)
	}
	check(t, invalidation.All(s, writer.Snapshot(), source))
	expect(t, log.Drain, "deleted "+partition.Ranges{partition.AllKeys}.String())
}
