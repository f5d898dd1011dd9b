package inverted

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"datapunk/index"
	"datapunk/internal/testsize"
	"datapunk/internal/threshold"
	"datapunk/kv"
	"datapunk/kv/txn"
	"datapunk/types/term"
)

type quietLog struct{ testing.TB }

func (quietLog) Infof(string, ...any)                {}
func (l quietLog) Errorf(format string, args ...any) { l.Logf(format, args...) }

// fixture is a table whose rows are their own encoded terms, and an index on it. A view of the table is thus the model for
// the same view of the index.
type fixture struct {
	*testing.T
	ctx   context.Context
	db    kv.DB
	x     *Lists
	table kv.StorageID
	keys  int
}

func must[T any](value T, err error) T {
	check(err)
	return value
}

func check(err error) {
	if err != nil {
		panic(err)
	}
}

// newFixture builds the index over some rows. maxBuffer makes transactions spill their writes.
func newFixture(t *testing.T, r *rand.Rand, sizes limits, keys, loaded, maxBuffer int) *fixture {
	f := &fixture{T: t, ctx: t.Context(), keys: keys}
	f.db = must(txn.Open(txn.Options{Dir: "db", FS: vfs.NewMem(), CacheBytes: 8 << 20, RowCacheBytes: 4 << 20, MemtableBytes: 4 << 20,
		MaxBuffer: maxBuffer, Logger: quietLog{t}}))
	t.Cleanup(func() { check(f.db.Close()) })
	s := f.db.NewSession()
	defer s.Close()
	tx := s.Begin(kv.TxnOptions{})
	f.table = must(tx.CreateStorage(f.ctx))
	storage := must(tx.CreateStorage(f.ctx))
	f.x = OpenLists(storage)
	f.x.limits = sizes
	load := f.x.Build(tx.NewLoad(storage))
	for _, n := range r.Perm(keys)[:loaded] {
		terms := randomTerms(r)
		check(tx.Put(f.key(rowKey(n)), append([]byte{0}, terms...)))
		if e := entryOf(rowKey(n), terms); e.Key != nil {
			check(load.Add(f.ctx, e.Key, e.Value, 0))
		}
	}
	check(load.Finish(f.ctx))
	must(tx.Commit(f.ctx))
	return f
}

func (f *fixture) key(row []byte) []byte { return append(kv.StoragePrefix(nil, f.table), row...) }

func rowKey(n int) []byte { return fmt.Appendf(nil, "%d\x00", n) }

func randomTerm(r *rand.Rand) []byte { return fmt.Appendf(nil, "%d\x00", r.IntN(1+r.IntN(30))) }

func randomTerms(r *rand.Rand) (encoded []byte) {
	var terms []string
	for range r.IntN(9) {
		terms = append(terms, string(rune(r.IntN(2)))+string(randomTerm(r)))
	}
	slices.Sort(terms)
	for _, t := range slices.Compact(terms) {
		encoded = append(binary.AppendUvarint(encoded, uint64(len(t))), t...)
	}
	return encoded
}

func entryOf(row, terms []byte) index.Entry {
	if len(terms) == 0 {
		return index.Entry{}
	}
	return index.Entry{Key: row, Value: append(index.AppendRowKey(nil, row), terms...)}
}

func randomQuery(r *rand.Rand, depth int) (q term.Query) {
	switch n := r.IntN(12); {
	case n == 0:
		return term.Query{Term: randomTerm(r)[:1], Start: true}
	case n == 1:
		return term.Query{Term: append(randomTerm(r), 0xff), Until: randomTerm(r)}
	case n < 7 || depth == 0:
		return term.Query{Term: randomTerm(r)}
	case n < 9:
		q.Any, q.Least = true, r.IntN(4)
	}
	for range r.IntN(5) {
		q.Of = append(q.Of, randomQuery(r, depth-1))
	}
	return q
}

// satisfies is the definition of term.Query.
func satisfies(q term.Query, key int, terms [][]byte) bool {
	if q.Term != nil {
		return slices.ContainsFunc(terms, func(t []byte) bool {
			switch t, own := t[1:], int(t[0]) == key; {
			case q.Start:
				return own && bytes.HasPrefix(t, q.Term)
			case q.Until != nil:
				return own && bytes.Compare(t, q.Term) >= 0 && bytes.Compare(t, q.Until) < 0
			default:
				return own && bytes.Equal(t, q.Term)
			}
		})
	}
	n := 0
	for _, part := range q.Of {
		if satisfies(part, key, terms) {
			n++
		}
	}
	return q.Any && n >= max(q.Least, 1) || !q.Any && n == len(q.Of)
}

func (q *request) satisfiedBy(terms [][]byte) bool {
	return slices.ContainsFunc(q.Any, func(c conjunction) bool {
		return !slices.ContainsFunc(c.All, func(d demand) bool { return !satisfies(*d.Query, d.Key, terms) })
	})
}

func (f *fixture) each(scan kv.Scanner, limit int, fn func(key, value []byte)) {
	defer scan.Close()
	for batch := new(kv.Batch); ; {
		if check(scan.Next(f.ctx, batch, limit)); batch.Len() == 0 {
			return
		}
		for i := range batch.Len() {
			fn(bytes.Clone(batch.Key(i)), bytes.Clone(batch.Value(i)))
		}
	}
}

func (f *fixture) find(view kv.View, q request, kept *any, limit int) (rows []string) {
	q.Index, q.Rows = f.x.prefix, f.key(nil)
	f.each(f.x.search(index.Reading{Open: view.Scan, Get: view.Get, Rows: q.Rows, Back: q.Back, Kept: kept}, q), limit, func(_, value []byte) {
		row, _, _ := index.RowKeyOf(value)
		rows = append(rows, string(row))
	})
	return rows
}

// compare runs random searches in a view, and the Checker.
func (f *fixture) compare(r *rand.Rand, view kv.View) {
	var rows []rowTerms
	f.each(view.Scan(f.table.Span(), kv.ScanOptions{}), 100, func(key, value []byte) { rows = append(rows, rowTerms{key[kv.StorageLen:], value[1:]}) })
	var kept any
	for range 5 {
		q := request{Back: r.IntN(2) == 0}
		for range 1 + r.IntN(4)/3 {
			c := conjunction{Exact: true}
			for range 1 + r.IntN(4)/3 {
				c.All = append(c.All, demand{r.IntN(2), true, new(randomQuery(r, 2))})
			}
			q.Any = append(q.Any, c)
		}
		var want []string
		for _, row := range rows {
			if q.satisfiedBy(must(splitTerms(nil, row.terms))) {
				want = append(want, string(row.row))
			}
		}
		if q.Back {
			slices.Reverse(want)
		}
		got := f.find(view, q, &kept, 1+r.IntN(20))
		if threshold.MaxGatheredKeys < 100*f.keys { // a wide range over direct entries then gives all rows
			got = slices.DeleteFunc(got, func(row string) bool { return !slices.Contains(want, row) })
		}
		if !slices.Equal(got, want) {
			f.Errorf("%+v\n got %q\nwant %q", q.predicate(), got, want)
		}
	}
	c, total := must(f.x.NewChecker(f.ctx, view)), 0
	for _, row := range rows {
		correct, count, err := c.Holds(entryOf(row.row, row.terms))
		wrong, _, _ := c.Holds(entryOf(row.row, append(bytes.Clone(row.terms), 2, 9, 9)))
		if total += count; !correct || wrong || err != nil {
			f.Errorf("row %q: has its terms %t, has others %t, %v", row.row, correct, wrong, err)
		}
	}
	if count := must(c.Count()); count != total {
		f.Errorf("%d postings, want %d", count, total)
	}
}

// change inserts, updates or deletes a random row. After an error the transaction must roll back.
func (f *fixture) change(r *rand.Rand, tx kv.Txn, wait kv.Wait) error {
	row := rowKey(r.IntN(f.keys))
	if tx.LockRow(f.ctx, f.key(row), kv.Exclusive, kv.Wait{Policy: kv.Skip}) != nil {
		return nil
	}
	defer tx.NextCommand()
	old := must(tx.Latest(f.ctx, f.key(row)))
	if tx.Options().Isolation != kv.ReadCommitted {
		view := must(tx.View(f.ctx))
		defer view.Close()
		if _, found, _ := view.Get(f.ctx, f.key(row)); found != old.Found || view.Changed(old) {
			return nil
		}
	}
	c := Change{Row: row, New: !old.Found, Direct: r.IntN(12) == 0}
	if old.Found {
		c.Old = entryOf(row, old.Value[1:])
	}
	if old.Found && r.IntN(3) == 0 {
		check(tx.Delete(f.key(row), nil))
	} else {
		terms := randomTerms(r)
		c.Entry = entryOf(row, terms)
		check(tx.Put(f.key(row), append([]byte{0}, terms...)))
	}
	_, err := f.x.Write(f.ctx, tx, c, wait)
	return err
}

// client is a session that takes random steps.
type client struct {
	session   kv.Session
	tx        kv.Txn
	savepoint *kv.Savepoint
	view      kv.View // an earlier one
	patience  int
}

func (c *client) closeView() {
	if c.view != nil {
		c.view.Close()
		c.view = nil
	}
}

func (c *client) close() {
	if c.closeView(); c.tx != nil {
		c.tx.Rollback()
	}
	c.tx, c.savepoint = nil, nil
}

func (f *fixture) act(r *rand.Rand, c *client, wait kv.Wait) {
	if c.tx == nil {
		c.tx, c.patience = c.session.Begin(kv.TxnOptions{Isolation: kv.Isolation(r.IntN(2)), Durability: kv.Async}), 1<<r.IntN(6)
	}
	switch n := r.IntN(20); {
	case r.IntN(1+c.patience) == 0:
		if c.closeView(); n > 2 {
			must(c.tx.Commit(f.ctx))
		}
		c.close()
	case n == 0:
		c.savepoint = new(c.tx.Savepoint())
	case n == 1 && c.savepoint != nil:
		c.closeView()
		check(c.tx.RollbackTo(*c.savepoint))
	case n == 2 && c.view != nil:
		f.compare(r, c.view)
	case n <= 3:
		c.closeView()
		c.view = must(c.tx.View(f.ctx))
		c.tx.NextCommand()
		f.compare(r, c.view)
	default:
		if err := f.change(r, c.tx, wait); errors.Is(err, kv.ErrLockNotAvailable) {
			c.close()
		} else {
			check(err)
		}
	}
}

func randomLimits(r *rand.Rand) limits {
	return limits{fanout: 2 + r.IntN(4), chunkRows: 1 + r.IntN(6), blockBytes: 1 + r.IntN(150), mergeRows: 1 + r.IntN(30), bufferBytes: 50 + r.IntN(2000),
		smallBytes: r.IntN(300), segmentBytes: 500 << r.IntN(8), heldRemovals: r.IntN(8), oldEpochs: r.IntN(5)}
}

func (f *fixture) merge(p Pass) {
	s := f.db.NewSession()
	defer s.Close()
	check(f.x.Merge(f.ctx, s, &p, nil))
}

// inView calls fn with a new view.
func (f *fixture) inView(fn func(kv.View)) {
	s := f.db.NewSession()
	defer s.Close()
	tx := s.Begin(kv.TxnOptions{})
	defer tx.Rollback()
	view := must(tx.View(f.ctx))
	defer view.Close()
	fn(view)
}

// checkEmptied deletes all rows, after which only the manifest may be left of the index.
func (f *fixture) checkEmptied(r *rand.Rand) {
	f.merge(Pass{Purge: true})
	s := f.db.NewSession()
	defer s.Close()
	tx := s.Begin(kv.TxnOptions{})
	f.inView(func(view kv.View) {
		f.compare(r, view)
		f.each(view.Scan(f.table.Span(), kv.ScanOptions{}), 100, func(key, value []byte) {
			row := key[kv.StorageLen:]
			must(f.x.Write(f.ctx, tx, Change{Row: row, Old: entryOf(row, value[1:])}, kv.Wait{}))
		})
	})
	must(tx.Commit(f.ctx))
	f.merge(Pass{})
	f.inView(func(view kv.View) {
		f.each(view.Scan(kv.StorageOf(f.x.prefix).Span(), kv.ScanOptions{}), 100, func(key, _ []byte) {
			if key[kv.StorageLen] != tagManifest {
				f.Errorf("key %x is left", key)
			}
		})
		if m := must(f.x.readManifest(f.ctx, view.Get)); len(m.old)+len(m.segments) > 0 {
			f.Errorf("manifest %+v", m)
		}
	})
}

func eachSeed(t *testing.T, short, full int, fn func(*testing.T, *rand.Rand)) {
	testsize.Slow(t)
	if testing.Short() {
		full = short
	}
	for seed := range full {
		if !t.Run(fmt.Sprint(seed), func(t *testing.T) { fn(t, rand.New(rand.NewPCG(uint64(seed), 117))) }) {
			return
		}
	}
}

func randomFixture(t *testing.T, r *rand.Rand) *fixture {
	keys := 5 << r.IntN(8)
	return newFixture(t, r, randomLimits(r), keys, r.IntN(keys), r.IntN(4)/3*500)
}

// TestInterleavings alternates between writers, readers with old snapshots, and a merger that may stop before its commit.
func TestInterleavings(t *testing.T) {
	eachSeed(t, 4, 24, func(t *testing.T, r *rand.Rand) {
		f, clients := randomFixture(t, r), make([]client, 5)
		for i := range clients {
			clients[i].session = f.db.NewSession()
			defer clients[i].session.Close()
			defer clients[i].close()
		}
		merger, pass, done := &clients[0], new(Pass), false
		for step := 0; step < 1000 && !t.Failed(); step++ {
			switch c := &clients[r.IntN(len(clients))]; {
			case c != merger:
				f.act(r, c, kv.Wait{Policy: kv.NoWait})
			case c.tx == nil:
				c.tx = c.session.Begin(kv.TxnOptions{})
				done = must(f.x.step(f.ctx, c.tx, pass))
			default:
				if fails := r.IntN(10) == 0; !fails {
					must(c.tx.Commit(f.ctx))
				} else {
					done = true
				}
				if c.close(); done {
					pass = &Pass{Purge: r.IntN(8) == 0}
				}
			}
		}
		for i := range clients {
			clients[i].close()
		}
		f.checkEmptied(r)
	})
}

// TestConcurrentMerges runs the same steps in goroutines, so that commits also fall within a step of the merger.
func TestConcurrentMerges(t *testing.T) {
	eachSeed(t, 2, 8, func(t *testing.T, r *rand.Rand) {
		f := randomFixture(t, r)
		var writers, mergers sync.WaitGroup
		var ended atomic.Bool
		for range 4 {
			r := rand.New(rand.NewPCG(r.Uint64(), 0))
			writers.Go(func() {
				c := client{session: f.db.NewSession()}
				defer c.session.Close()
				defer c.close()
				for step := 0; step < 400 && !t.Failed(); step++ {
					if f.act(r, &c, kv.Wait{}); step%16 == 0 && c.tx == nil {
						f.merge(Pass{})
					}
				}
			})
		}
		mergers.Go(func() {
			for n := 0; !ended.Load(); n++ {
				f.merge(Pass{Purge: n%8 == 0})
			}
		})
		writers.Wait()
		ended.Store(true)
		mergers.Wait()
		f.checkEmptied(r)
	})
}

func (f *fixture) commit(write func(kv.Txn)) {
	s := f.db.NewSession()
	defer s.Close()
	tx := s.Begin(kv.TxnOptions{})
	write(tx)
	must(tx.Commit(f.ctx))
}

func wordChange(row int, word string) Change {
	return Change{Row: rowKey(row), Entry: entryOf(rowKey(row), fmt.Appendf(nil, "%c\x00%s\x00", len(word)+2, word)), New: true}
}

// The terms of one deleted row among many leave the store within a day, without VACUUM.
func TestDeletedTermsArePurged(t *testing.T) {
	f, now := newFixture(t, rand.New(rand.NewPCG(1, 1)), defaultLimits, 100, 100, 0), time.Unix(1e9, 0)
	stored := func() (found bool) {
		f.inView(func(view kv.View) {
			f.each(view.Scan(kv.StorageOf(f.x.prefix).Span(), kv.ScanOptions{}), 100, func(key, value []byte) {
				found = found || bytes.Contains(append(key, value...), []byte("secret"))
			})
		})
		return found
	}
	f.commit(func(tx kv.Txn) {
		for row := 100; row < 120; row++ {
			must(f.x.Write(f.ctx, tx, wordChange(row, map[bool]string{true: "secret", false: "public"}[row == 100]), kv.Wait{}))
		}
	})
	f.merge(Pass{Now: now})
	f.commit(func(tx kv.Txn) { must(f.x.Write(f.ctx, tx, Change{Row: rowKey(100)}, kv.Wait{})) })
	if f.merge(Pass{Now: now}); !stored() {
		t.Error("one deletion has caused a rewrite at once")
	}
	if f.merge(Pass{Now: now.Add(24 * time.Hour)}); stored() {
		t.Error("the term is still stored")
	}
}

// Without a merger, and within one transaction, writers change to direct entries.
func TestPendingEntriesAreBounded(t *testing.T) {
	const limit, rows = 1000, 300
	for _, perCommit := range []int{1, rows} {
		f, w := newFixture(t, rand.New(rand.NewPCG(1, 1)), defaultLimits, 0, 0, 0), Writer{Backlog: NewBacklog()}
		for row := 0; row < rows; {
			f.commit(func(tx kv.Txn) {
				for end := row + perCommit; row < end; row++ {
					check(w.Write(f.ctx, tx, 1, f.x, wordChange(row, "word"), limit, kv.Wait{}))
				}
			})
		}
		f.inView(func(view kv.View) {
			var kept any
			found := f.find(view, request{Any: []conjunction{{All: []demand{{Query: &term.Query{Term: []byte("word\x00")}}}}}}, &kept, 100)
			if pending := kept.(*contents).read; len(found) != rows || pending == 0 || pending > rows/3 {
				t.Errorf("%d rows per commit: %d found, %d pending", perCommit, len(found), pending)
			}
		})
	}
}

// Two transactions that each change what the other has searched cannot both commit, wherever the rows are, and although
// the epoch changes after their snapshots.
func TestWriteSkew(t *testing.T) {
	testsize.Slow(t)
	for n := range 32 {
		removes, direct, merged, crowded, otherDirect := n&1 != 0, n&2 != 0, n&4 != 0, n&8 != 0, n&16 != 0
		f := newFixture(t, rand.New(rand.NewPCG(1, 1)), defaultLimits, 0, 0, 0)
		if crowded {
			f.x.heldRemovals = 0
		}
		f.commit(func(tx kv.Txn) {
			for row, word := range []string{"a", "b", "c"} {
				c := wordChange(row, word)
				c.Direct = row < 2 && direct || row == 2 && otherDirect
				must(f.x.Write(f.ctx, tx, c, kv.Wait{}))
			}
		})
		if merged {
			f.merge(Pass{})
		}
		f.commit(func(tx kv.Txn) { must(f.x.Write(f.ctx, tx, Change{Row: rowKey(9)}, kv.Wait{})) })
		var txns [2]kv.Txn
		words := []string{"a", "b"}
		for i, word := range words {
			s := f.db.NewSession()
			defer s.Close()
			txns[i] = s.Begin(kv.TxnOptions{Isolation: kv.Serializable})
			defer txns[i].Rollback()
			view := must(txns[i].View(f.ctx))
			f.find(view, request{Any: []conjunction{{All: []demand{{Query: &term.Query{Term: []byte(word + "\x00")}}}}}}, nil, 100)
			view.Close()
		}
		f.merge(Pass{})
		var errs []error
		for i, tx := range txns {
			c := wordChange(5+i, words[1-i])
			if c.Direct = direct; removes {
				c = Change{Row: rowKey(1 - i), Old: wordChange(1-i, words[1-i]).Entry}
			}
			_, err := f.x.Write(f.ctx, tx, c, kv.Wait{})
			if err == nil {
				_, err = tx.Commit(f.ctx)
			}
			errs = append(errs, err)
		}
		if !errors.Is(errors.Join(errs...), kv.ErrSerialization) {
			t.Errorf("case %05b: %v", n, errs)
		}
	}
}

// A transaction does not find a row that it has deleted, although its snapshot has an addition that was merged from the current epoch.
func TestDeleteAfterMergeFromCurrentEpoch(t *testing.T) {
	sizes := defaultLimits
	sizes.oldEpochs = 0
	f, c := newFixture(t, rand.New(rand.NewPCG(1, 1)), sizes, 1, 0, 0), wordChange(1, "word")
	f.commit(func(tx kv.Txn) { must(f.x.Write(f.ctx, tx, c, kv.Wait{})) })
	s := f.db.NewSession()
	defer s.Close()
	tx := s.Begin(kv.TxnOptions{Isolation: kv.RepeatableRead})
	defer tx.Rollback()
	pending := func() int {
		tx.NextCommand()
		view := must(tx.View(f.ctx))
		defer view.Close()
		return must(f.x.Pending(f.ctx, view)).Entries
	}
	before := pending()
	f.merge(Pass{})
	must(f.x.Write(f.ctx, tx, Change{Row: c.Row, Old: c.Entry}, kv.Wait{}))
	if after := pending(); before != 1 || after != 0 {
		t.Errorf("%d pending rows before the deletion, and %d after it", before, after)
	}
}
