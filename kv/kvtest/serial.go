package kvtest

import (
	"context"
	"encoding/binary"
	"errors"
	"math/rand/v2"
	"strconv"
	"sync"
	"testing"
	"time"

	"datapunk/kv"
)

// history records the reads and writes of transactions on a few registers. Each write stores the writer's ID, so that a
// read identifies the version that it saw.
type history struct {
	sync.Mutex
	done   []txnRecord
	failed int
	path   []*txnRecord // the cycle that was found
}

type txnRecord struct {
	id            int
	from, ts      kv.Timestamp // its snapshot and commit, 0 if it wrote nothing
	reads, writes map[int]int  // register → ID of the version read or written
}

const registers = 6

func register(i int) []byte { return k(string(rune(i))) }

// play runs random transactions at an isolation level from several concurrent sessions, and returns the history of
// those that committed.
func (f *fixture) play(isolation kv.Isolation, rounds int) *history {
	// Each history begins with empty registers.
	for i := range registers {
		f.write(string(rune(i)), "")
	}
	h, begun := &history{}, time.Now()
	var wg sync.WaitGroup
	const sessions = 6
	for n := range sessions {
		wg.Go(func() {
			s := f.db.NewSession()
			defer s.Close()
			r := rand.New(rand.NewPCG(uint64(n), 9))
			for round := 0; round < rounds && time.Since(begun) < 2*time.Second; round++ {
				d := txnRecord{id: 1 + n + round*sessions, reads: map[int]int{}, writes: map[int]int{}}
				tx := s.Begin(kv.TxnOptions{Isolation: isolation, Observes: r.IntN(5) == 0, Durability: kv.Durability(r.IntN(2))})
				ts, err := d.run(f.ctx, f.db, tx, r)
				h.Lock()
				if err == nil {
					d.ts = ts
					h.done = append(h.done, d)
				} else if errors.Is(err, kv.ErrSerialization) {
					h.failed++
				} else if !errors.Is(err, kv.ErrWriteConflict) && !errors.Is(err, kv.ErrLockNotAvailable) {
					// Those are not counted: while the holder of a lock is descheduled, any number of others may meet it.
					f.Error(err)
				}
				h.Unlock()
				tx.Rollback()
			}
		})
	}
	wg.Wait()
	return h
}

func (d *txnRecord) run(ctx context.Context, db kv.DB, tx kv.Txn, r *rand.Rand) (kv.Timestamp, error) {
	view, err := tx.View(ctx)
	if err != nil {
		return 0, err
	}
	d.from = view.Snapshot()
	note := func(i int, value []byte) {
		if len(value) == 8 {
			d.reads[i] = int(binary.BigEndian.Uint64(value))
		} else {
			d.reads[i] = 0
		}
	}
	for range 1 + r.IntN(4) {
		i := r.IntN(registers)
		switch {
		case r.IntN(4) == 0: // a scan reads both present and absent keys
			from, to := r.IntN(registers), registers
			scan := view.Scan(kv.Span{Start: register(from), End: register(to)}, kv.ScanOptions{Reverse: r.IntN(2) == 0, Cached: true})
			found := map[int][]byte{}
			var b kv.Batch
			for {
				if err := scan.Next(ctx, &b, 2); err != nil {
					scan.Close()
					return 0, err
				}
				if b.Len() == 0 {
					break
				}
				for i := range b.Len() {
					found[int(b.Key(i)[4])] = append([]byte{}, b.Value(i)...)
				}
			}
			scan.Close()
			for i := from; i < to; i++ {
				if _, own := d.writes[i]; !own {
					note(i, found[i])
				}
			}
		case r.IntN(2) == 0 || tx.Options().Observes:
			if _, own := d.writes[i]; own {
				continue
			}
			value, _, err := view.Get(ctx, register(i))
			if err != nil {
				return 0, err
			}
			note(i, value)
		default:
			if err := tx.LockRow(ctx, register(i), kv.Exclusive, kv.Wait{Policy: kv.NoWait}); err != nil {
				return 0, err
			}
			latest, err := tx.Latest(ctx, register(i))
			if err != nil {
				return 0, err
			}
			if !latest.Own && view.Changed(latest) {
				return 0, kv.ErrWriteConflict
			}
			if err := tx.Put(register(i), binary.BigEndian.AppendUint64(nil, uint64(d.id))); err != nil {
				return 0, err
			}
			d.writes[i] = d.id
		}
	}
	view.Close()
	if r.IntN(4) != 0 {
		return tx.Commit(ctx)
	}
	x := tx.XID()
	if err := tx.Prepare(ctx, strconv.Itoa(d.id), nil); err != nil {
		return 0, err
	}
	return db.CommitPrepared(ctx, x, nil)
}

// cycles reports whether the serialization graph has a cycle of wr, ww and rw dependencies.
func (h *history) cycles(f *fixture) bool {
	byID := map[int]*txnRecord{}
	versions := make([][]int, registers) // ids in order of their commits
	for i := range h.done {
		byID[h.done[i].id] = &h.done[i]
	}
	for i := range h.done {
		d := &h.done[i]
		for reg := range d.writes {
			at := len(versions[reg])
			for at > 0 && byID[versions[reg][at-1]].ts > d.ts {
				at--
			}
			versions[reg] = append(versions[reg][:at], append([]int{d.id}, versions[reg][at:]...)...)
		}
	}
	after := map[int][]int{}
	next := make([]map[int]int, registers) // the version after one, 0 the first
	for reg, list := range versions {
		next[reg] = map[int]int{}
		last := 0
		for _, id := range list {
			next[reg][last] = id
			if last != 0 {
				after[last] = append(after[last], id)
			}
			last = id
		}
	}
	for i := range h.done {
		d := &h.done[i]
		for reg, of := range d.reads {
			if of != 0 {
				if byID[of] == nil {
					f.Fatalf("transaction %d read what %d wrote, which did not commit", d.id, of)
				}
				after[of] = append(after[of], d.id)
			}
			if n := next[reg][of]; n != 0 && n != d.id {
				after[d.id] = append(after[d.id], n)
			}
		}
	}
	state := map[int]int{} // 1: on the DFS stack, 2: finished
	var walk func(int) bool
	walk = func(id int) bool {
		state[id] = 1
		h.path = append(h.path, byID[id])
		for _, n := range after[id] {
			if state[n] == 1 {
				for h.path[0].id != n {
					h.path = h.path[1:]
				}
				return true
			}
			if state[n] == 0 && walk(n) {
				return true
			}
		}
		state[id] = 2
		h.path = h.path[:len(h.path)-1]
		return false
	}
	for i := range h.done {
		if id := h.done[i].id; state[id] == 0 && walk(id) {
			return true
		}
	}
	return false
}

// serializable checks that histories at SERIALIZABLE have no cycle of dependencies. It first checks that it finds one
// at REPEATABLE READ, which allows them, to prove that the search works.
func serializable(f *fixture) {
	rounds := 2000
	if testing.Short() {
		rounds = 500
	}
	for tries := 0; !f.play(kv.RepeatableRead, rounds).cycles(f); tries++ {
		if tries == 10 {
			f.Fatal("no anomaly among repeatable reads: the search finds nothing")
		}
	}
	h := f.play(kv.Serializable, rounds)
	if h.cycles(f) {
		f.Error("serializable transactions without a serial order:")
		for _, d := range h.path {
			f.Errorf("%d read %v, wrote %v, from %d to %d", d.id, d.reads, d.writes, d.from, d.ts)
		}
	}
	if len(h.done) < h.failed {
		f.Errorf("%d transactions committed, %d failed", len(h.done), h.failed)
	}
}

// deferrable checks that a SERIALIZABLE READ ONLY DEFERRABLE transaction waits for a concurrent serializable writer to
// end before it gets its snapshot.
func deferrable(f *fixture) {
	writer, reader := f.session(), f.session()
	w := writer.Begin(kv.TxnOptions{Isolation: kv.Serializable})
	f.view(w)
	got := make(chan error, 1)
	go func() {
		r := reader.Begin(kv.TxnOptions{Isolation: kv.Serializable, Observes: true, Deferrable: true})
		_, err := r.View(f.ctx)
		r.Rollback()
		got <- err
	}()
	select {
	case <-got:
		f.Fatal("a deferrable snapshot did not wait for the writer")
	case <-time.After(20 * time.Millisecond):
	}
	f.put(w, "x", "1")
	f.commit(w)
	f.check(<-got)
}
