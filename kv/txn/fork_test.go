package txn

import (
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"

	"datapunk/internal/testsize"
	"datapunk/kv"
	"datapunk/kv/kvtest"

	"github.com/cockroachdb/pebble/v2/vfs"
)

type rowSet = map[string]string

// forkModel is the expected state of a store, in which pins and forks are full copies.
type forkModel struct {
	t      *testing.T
	r      *rand.Rand
	db     *DB
	live   map[kv.StorageID]rowSet
	pins   map[kv.StorageID]map[kv.StorageID]rowSet
	ever   []kv.StorageID
	serial int
	// slow is a large transaction that stays open across other steps.
	slow        kv.Session
	slowStorage kv.StorageID
	slowRows    rowSet
}

const forkKeys = 60

func newForkModel(t *testing.T, seed int, db *DB) *forkModel {
	return &forkModel{t: t, r: rand.New(rand.NewPCG(uint64(seed), 58)), db: db, live: map[kv.StorageID]rowSet{}, pins: map[kv.StorageID]map[kv.StorageID]rowSet{}}
}

func pick[V any](r *rand.Rand, from map[kv.StorageID]V) kv.StorageID {
	if len(from) == 0 {
		return 0
	}
	return slices.Sorted(maps.Keys(from))[r.IntN(len(from))]
}

// write makes n random changes, and returns the rows that they leave.
func (m *forkModel) write(tx kv.Txn, id kv.StorageID, rows rowSet, n int) rowSet {
	rows = maps.Clone(rows)
	for next := m.r.IntN(forkKeys); n > 0; n-- {
		if next++; m.r.IntN(4) == 0 {
			next = m.r.IntN(forkKeys)
		}
		name := fmt.Sprintf("%02d", next%forkKeys)
		key := kvtest.Key(id, name)
		sure(tx.LockRow(m.t.Context(), key, kv.Exclusive, kv.Wait{}))
		if latest := must(tx.Latest(m.t.Context(), key)); string(latest.Value) != rows[name] {
			m.t.Fatalf("the latest value of %s in %d is %q, not %q", name, id, latest.Value, rows[name])
		}
		if m.serial++; m.r.IntN(3) == 0 {
			sure(tx.Delete(key, nil))
			delete(rows, name)
		} else {
			rows[name] = fmt.Sprint("value ", m.serial)
			sure(tx.Put(key, []byte(rows[name])))
		}
	}
	tx.NextCommand()
	return rows
}

func (m *forkModel) finishSlow() {
	if m.slow == nil {
		return
	}
	if m.r.IntN(4) > 0 {
		must(m.slow.(*session).txn.Commit(m.t.Context()))
		m.live[m.slowStorage] = m.slowRows
	}
	m.slow.Close()
	m.slow, m.slowStorage = nil, 0
}

// step runs one random transaction, which may be rolled back.
func (m *forkModel) step() {
	ctx, s := m.t.Context(), m.db.NewSession()
	defer s.Close()
	tx := s.Begin(kv.TxnOptions{})
	live, pins := maps.Clone(m.live), maps.Clone(m.pins)
	id, pin := pick(m.r, live), pick(m.r, pins)
	if id == m.slowStorage && m.r.IntN(2) == 0 {
		m.finishSlow()
		return
	}
	switch n := m.r.IntN(20); {
	case id == 0:
		id = must(tx.CreateStorage(ctx))
		live[id], m.ever = m.write(tx, id, rowSet{}, forkKeys), append(m.ever, id)
	case n < 3:
		copies := map[kv.StorageID]rowSet{}
		pin = must(tx.Forks().Pin(ctx, slices.Collect(maps.Keys(live))))
		if id != m.slowStorage {
			live[id] = m.write(tx, id, live[id], m.r.IntN(3))
		}
		maps.Copy(copies, live)
		pins[pin] = copies
	case n < 5 && pin != 0 && len(live) < 6:
		parent := pick(m.r, pins[pin])
		fork := must(tx.Forks().Fork(ctx, pin, parent))
		live[fork], m.ever = m.write(tx, fork, pins[pin][parent], m.r.IntN(3)), append(m.ever, fork)
	case n < 8 && pin != 0:
		sure(tx.Forks().Unpin(ctx, pin))
		delete(pins, pin)
	case id == m.slowStorage:
	case n == 8:
		tx.DropStorage(id)
		delete(live, id)
	case n < 11 && m.slow == nil:
		m.slow, m.slowStorage = m.db.NewSession(), id
		m.slowRows = m.write(m.slow.Begin(kv.TxnOptions{}), id, live[id], 100)
	default:
		live[id] = m.write(tx, id, live[id], 1+m.r.IntN(3)*m.r.IntN(30))
		view := must(tx.View(ctx))
		m.checkRows(view, id, live[id])
		m.checkCompare(tx, kv.Revision{View: view, Storage: id}, live[id])
		view.Close()
	}
	if m.r.IntN(8) > 0 {
		must(tx.Commit(ctx))
		m.live, m.pins = live, pins
	}
}

func (m *forkModel) checkRows(view kv.View, id kv.StorageID, want rowSet) {
	m.t.Helper()
	from, to := fmt.Sprintf("%02d", m.r.IntN(2)*m.r.IntN(forkKeys/2)), fmt.Sprintf("%02d", forkKeys-m.r.IntN(2)*m.r.IntN(forkKeys/2))
	var expected, got []string
	for _, name := range slices.Sorted(maps.Keys(want)) {
		if from <= name && name < to {
			expected = append(expected, string(kvtest.Key(id, name))+want[name])
		}
	}
	opts := kv.ScanOptions{Reverse: m.r.IntN(3) == 0, Versions: m.r.IntN(4) == 0, Cached: true}
	scan := view.Scan(kv.Span{Start: kvtest.Key(id, from), End: kvtest.Key(id, to)}, opts)
	defer scan.Close()
	for b := new(kv.Batch); ; {
		if sure(scan.Next(m.t.Context(), b, 1+m.r.IntN(20))); b.Len() == 0 {
			break
		}
		for i := range b.Len() {
			got = append(got, string(b.Key(i))+string(b.Value(i)))
		}
	}
	if opts.Reverse {
		slices.Reverse(got)
	}
	if !slices.Equal(got, expected) {
		m.t.Fatalf("scan of %d with %+v:\n got %q\nwant %q", id, opts, got, expected)
	}
	for range 8 {
		name := fmt.Sprintf("%02d", m.r.IntN(forkKeys))
		if value, _, err := view.Get(m.t.Context(), kvtest.Key(id, name)); string(must(value, err)) != want[name] {
			m.t.Fatalf("%s in %d is %q, not %q", name, id, value, want[name])
		}
	}
}

// checkCompare compares a revision with one of a random pin.
func (m *forkModel) checkCompare(tx kv.Txn, to kv.Revision, toRows rowSet) {
	m.t.Helper()
	var from kv.Revision
	var fromRows rowSet
	if pin := pick(m.r, m.pins); pin != 0 {
		from = kv.Revision{View: must(tx.Forks().Pinned(m.t.Context(), pin)), Storage: pick(m.r, m.pins[pin])}
		defer from.View.Close()
		fromRows = m.pins[pin][from.Storage]
	}
	var want, got []string
	for i := range forkKeys {
		if name := fmt.Sprintf("%02d", i); fromRows[name] != toRows[name] {
			want = append(want, name+fromRows[name]+">"+toRows[name])
		}
	}
	differences := must(tx.Forks().Compare(from, to))
	defer differences.Close()
	for d := must(differences.Next(m.t.Context())); d != nil; d = must(differences.Next(m.t.Context())) {
		got = append(got, fmt.Sprintf("%s%s>%s", d.Key, d.From, d.To))
	}
	if !slices.Equal(got, want) {
		m.t.Fatalf("from %d to %d:\n got %q\nwant %q", from.Storage, to.Storage, got, want)
	}
}

// check collects a store's garbage, and compares the store with the model.
func (m *forkModel) check(db *DB) {
	m.t.Helper()
	if sure(db.pipeline.Collect()); m.r.IntN(3) == 0 && len(m.ever) > 0 {
		must(db.Vacuum(m.t.Context(), m.ever[m.r.IntN(len(m.ever))].Span()))
	}
	s := db.NewSession()
	defer s.Close()
	tx := s.Begin(kv.TxnOptions{})
	view := must(tx.View(m.t.Context()))
	for _, id := range slices.Sorted(maps.Keys(m.live)) {
		m.checkRows(view, id, m.live[id])
		m.checkCompare(tx, kv.Revision{View: view, Storage: id}, m.live[id])
	}
	if pin := pick(m.r, m.pins); pin != 0 {
		view, id := must(tx.Forks().Pinned(m.t.Context(), pin)), pick(m.r, m.pins[pin])
		m.checkRows(view, id, m.pins[pin][id])
		m.checkCompare(tx, kv.Revision{View: view, Storage: id}, m.pins[pin][id])
	}
}

// TestForks plays random pins, forks, writes and crashes against full copies. In the end nothing may be left of them.
func TestForks(t *testing.T) {
	testsize.Slow(t)
	defer func(old int) { minDeadSpan = old }(minDeadSpan)
	minDeadSpan = 2
	for seed := range howOften(2, 3, 300) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			fs := &linkFS{MemFS: vfs.NewCrashableMem()}
			open := func() *DB { return openMem(t, func(o *Options) { o.FS, o.MaxBuffer = fs, 4<<10 }).(*DB) }
			m := newForkModel(t, seed, open())
			defer func() { m.db.Close() }()
			for range 250 {
				if m.step(); m.r.IntN(60) == 0 {
					m.finishSlow()
					fs = fs.crash(vfs.CrashCloneCfg{})
					sure(m.db.Close())
					m.db = open()
				}
				m.check(m.db)
			}
			m.finishSlow()
			s := m.db.NewSession()
			defer s.Close()
			tx := s.Begin(kv.TxnOptions{})
			for pin := range m.pins {
				sure(tx.Forks().Unpin(t.Context(), pin))
			}
			for id := range m.live {
				tx.DropStorage(id)
			}
			must(tx.Commit(t.Context()))
			eventually(t, "all storages are removed", func() bool {
				sure(m.db.pipeline.Collect())
				return !slices.ContainsFunc(m.ever, func(id kv.StorageID) bool {
					return m.db.pipeline.Retention.Moments(id) != nil || versions(t, m.db, id) > 0
				})
			})
		})
	}
}

// A pin keeps one version of each row, and none of the rows that came and went after it. Its release lets those go too.
func TestPinKeepsOnlyItsVersions(t *testing.T) {
	const id, rows = 20, 200
	db := openMem(t, nil).(*DB)
	defer db.Close()
	s := db.NewSession()
	defer s.Close()
	change(t, s, id, rows, put)
	tx := s.Begin(kv.TxnOptions{})
	pin := must(tx.Forks().Pin(t.Context(), []kv.StorageID{id}))
	if _, err := tx.Forks().Pinned(t.Context(), pin); !errors.Is(err, kv.ErrNotPinned) {
		t.Errorf("a view of a pending pin: %v", err)
	}
	must(tx.Commit(t.Context()))
	for range 5 {
		change(t, s, id, 2*rows, put)
	}
	change(t, s, id, 2*rows, remove)
	must(db.Vacuum(t.Context(), kvtest.Whole(id)))
	if n := versions(t, db, id); n != 2*rows {
		t.Errorf("%d versions are left, not those of %d rows and their tombstones", n, rows)
	}
	tx = s.Begin(kv.TxnOptions{})
	sure(tx.Forks().Unpin(t.Context(), pin))
	must(tx.Commit(t.Context()))
	eventually(t, "the versions are collected", func() bool { return versions(t, db, id) == 0 })
}

func TestPinnedScanOfStoppedStore(t *testing.T) {
	f := newBulkFixture(t)
	pinned := &pinnedView{t: f.begin(), at: 1}
	f.db.store.Stop()
	scan := pinned.Scan(bulkRows.Span(), kv.ScanOptions{})
	defer scan.Close()
	if err := scan.Next(t.Context(), new(kv.Batch), 1); !errors.Is(err, kv.ErrClosed) {
		t.Errorf("the scan returned %v", err)
	}
}
