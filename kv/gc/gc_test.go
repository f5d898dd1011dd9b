package gc

import (
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"

	"datapunk/internal/clock"
	"datapunk/internal/testsize"
	"datapunk/kv"
	"datapunk/kv/mvcc"
	"datapunk/kv/space"
	"datapunk/kv/store"
)

const table kv.StorageID = 20

var row = append(kv.StoragePrefix(nil, table), "row"...)

// newCollector returns a collector whose store has versions of row at 10, 20 and 30, and whose newest snapshot is 100.
func newCollector(t *testing.T, last mvcc.Flags) *Collector {
	st, err := store.Open(store.Options{Dir: "db", FS: vfs.NewMem()})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = st.Close() })
	for ts, flags := range map[kv.Timestamp]mvcc.Flags{10: 0, 20: 0, 30: last} {
		key := store.AppendVersion(nil, row, ts, store.Committed)
		if err := st.Set(key, mvcc.AppendValue(nil, flags, nil), pebble.NoSync); err != nil {
			t.Fatal(err)
		}
	}
	oracle, cache := mvcc.NewOracle(clock.Wall{}, 1), mvcc.NewCache(1<<20)
	r := &mvcc.Reader{Store: st, Runs: mvcc.NewRuns(), Retention: new(mvcc.Retention), Slots: mvcc.NewSlots(oracle)}
	oracle.Applied(100, false)
	return New(Env{Store: st, Clock: clock.Wall{}, Oracle: oracle, Slots: r.Slots, Runs: r.Runs, Retention: r.Retention,
		Reader: r, Space: space.NewManager(st, clock.Wall{}), Cache: cache,
		Stalled: func() bool { return false }, LoadMutex: new(sync.Mutex), CommitMutex: new(sync.Mutex)})
}

func versions(t *testing.T, g *Collector) (list []kv.Timestamp) {
	it, err := g.Store.NewIter(spanOptions(table.Span()))
	if err != nil {
		t.Fatal(err)
	}
	defer it.Close()
	for ok := it.First(); ok; ok = it.Next() {
		ts, _, _ := store.Version(it.Key())
		list = append(list, ts)
	}
	return list
}

func TestVacuumKeepsWhatIsNeeded(t *testing.T) {
	testsize.Slow(t)
	snapshot := func(g *Collector) { g.Slots.Keep(g.Slots.Add(), 25) }
	pin := func(g *Collector) { g.Retention.Retain(mvcc.Point{Storage: table, At: 15}) }
	hold := func(g *Collector) { g.HoldTombstones(table, 25) }
	for name, c := range map[string]struct {
		last mvcc.Flags
		need func(*Collector)
		want []kv.Timestamp
	}{
		"updated":               {0, func(*Collector) {}, []kv.Timestamp{30}},
		"deleted":               {mvcc.Deleted, func(*Collector) {}, nil},
		"open snapshot":         {0, snapshot, []kv.Timestamp{30, 20}},
		"tombstone above a pin": {mvcc.Deleted, pin, []kv.Timestamp{30, 10}},
		"held tombstone":        {mvcc.Deleted, hold, []kv.Timestamp{30}},
	} {
		g := newCollector(t, c.last)
		c.need(g)
		_, err := g.Vacuum(t.Context(), table.Span())
		if got := versions(t, g); err != nil || !slices.Equal(got, c.want) || g.Removed() != int64(3-len(c.want)) {
			t.Errorf("%s: versions %v, want %v; %d removed; %v", name, got, c.want, g.Removed(), err)
		}
	}
}

func TestQueuedKeyWaitsForHorizon(t *testing.T) {
	testsize.Slow(t)
	g := newCollector(t, 0)
	g.Enqueue(row, 30, 30)
	if err := g.CollectKeys(29); err != nil || len(versions(t, g)) != 3 || g.Dead(table) != 1 {
		t.Errorf("before the horizon: versions %v, %d dead, %v", versions(t, g), g.Dead(table), err)
	}
	if err := g.CollectKeys(30); err != nil || len(versions(t, g)) != 1 || g.Dead(table) != 0 {
		t.Errorf("at the horizon: versions %v, %d dead, %v", versions(t, g), g.Dead(table), err)
	}
}

// slowClock advances by the budget of a round whenever it is read.
type slowClock struct{ *clock.Manual }

func (c slowClock) Now() time.Time {
	c.Advance(collectBudget)
	return c.Manual.Now()
}

// TestBacklogExtendsRound also checks that a key is collected once, however often it is queued.
func TestBacklogExtendsRound(t *testing.T) {
	testsize.Slow(t)
	g := newCollector(t, 0)
	g.Clock = slowClock{clock.NewManual(time.Unix(1, 0))}
	for range keyBacklog + 2*budgetCheck {
		g.Enqueue(row, 30, 30)
	}
	if err := g.CollectKeys(30); err != nil || g.Dead(table) > keyBacklog || len(versions(t, g)) != 1 || g.Removed() != 2 {
		t.Errorf("%d keys are queued; versions %v, %d removed, %v", g.Dead(table), versions(t, g), g.Removed(), err)
	}
}
