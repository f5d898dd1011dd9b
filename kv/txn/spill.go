package txn

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"errors"
	"maps"
	"slices"
	"sort"
	"sync"
	"sync/atomic"

	"datapunk/internal/threshold"
	"datapunk/kv"
	"datapunk/kv/commit"
	"datapunk/kv/gc"
	"datapunk/kv/mvcc"
	"datapunk/kv/store"
)

// run is a part of a large transaction's writes that has been spilled from the write buffer to the store, as sstables
// of uncommitted versions. The field from is the index of its first write among all of the transaction's writes. Each
// write has a provisional timestamp of its own, in order. So a savepoint costs nothing, and a rollback to it only marks
// a range of timestamps as aborted.
type run struct {
	from  int
	entry mvcc.RunEntry
	// undone is the aborted range of timestamps at the end of the run, after a rollback to a savepoint within it. It is
	// zero if there has been none.
	undone mvcc.RunEntry
	dirty  []gc.Span
	spans  []kv.Span // the key ranges that it covers, one for each storage, in order
	// ends has, for each storage, an upper bound on the keys of this run and the earlier ones.
	ends map[kv.StorageID][]byte
	// extraWrites is nonzero for the run of a bulk insert, whose rows all share one timestamp. It is the number of rows
	// minus 1, so that the transaction's writes can still be counted.
	extraWrites int
	staged      []mvcc.Staged // its versions in the row cache
}

// inRuns reports whether the transaction may have spilled a write of key to the store. It takes constant time if key is
// above all spilled keys of its storage, as in a statement that proceeds in key order.
func (t *txn) inRuns(key []byte) bool {
	n := len(t.runs)
	if n == 0 || bytes.Compare(key, t.runs[n-1].ends[kv.StorageID(binary.BigEndian.Uint32(key))]) >= 0 {
		return false
	}
	for i := range t.runs {
		if t.runs[i].reaches(key) {
			return true
		}
	}
	return false
}

// addRun appends r, whose sstables have just been ingested into the store, to the transaction's list of spilled writes.
func (t *txn) addRun(r run) {
	r.ends = map[kv.StorageID][]byte{}
	if n := len(t.runs); n > 0 {
		maps.Copy(r.ends, t.runs[n-1].ends)
	}
	for _, span := range r.spans {
		if id := kv.StorageID(binary.BigEndian.Uint32(span.Start)); bytes.Compare(span.End, r.ends[id]) > 0 {
			r.ends[id] = span.End
		}
	}
	t.runs = append(t.runs, r)
}

// reaches reports whether key falls within the run's key spans.
func (r *run) reaches(key []byte) bool {
	i := sort.Search(len(r.spans), func(i int) bool { return bytes.Compare(key, r.spans[i].End) < 0 })
	return i < len(r.spans) && bytes.Compare(key, r.spans[i].Start) >= 0
}

// rollbackTo aborts the run's writes from the given position in the transaction on, and adds the resulting updates of
// the run map (mvcc.Runs) to c. It reports whether any of the run's writes remain.
func (r *run) rollbackTo(position int, c *commit.RunChanges) (left bool) {
	cut := r.entry.First
	if left = position > r.from; left {
		cut += kv.Timestamp(position - r.from)
	}
	gone := r.entry
	if r.undone.Last != 0 { // merge it with the range that is already aborted
		c.Gone = append(c.Gone, r.undone.First)
		gone.Last = r.undone.Last
	}
	gone.First, gone.State = cut, mvcc.Aborted
	if r.undone = gone; left {
		r.entry.Last = cut - 1
		c.Entries = append(c.Entries, r.entry)
	}
	c.Entries = append(c.Entries, gone)
	return left
}

// spiller writes a full write buffer to sstables (a run) in the background, while the transaction continues with a
// second buffer. Point reads search both buffers. Scans, rollbacks and the commit first call awaitSpill.
type spiller struct {
	done      sync.WaitGroup
	db        *DB
	buf       buffer
	base      int // the index of buf's first write among all of the transaction's writes
	owner     uint64
	existing  []kv.StorageID
	maxStaged int // bounds len(run.staged)
	run       run
	err       error
	// unwanted cancels the spill. It is set when the transaction rolls back all of the writes in buf.
	unwanted atomic.Bool
}

// stagedBytes is the size of an mvcc.Staged.
const stagedBytes = 16

var errUnwanted = errors.New("kv: the run is not wanted any more")

// spill starts to write the transaction's write buffer to sstables in the background, as uncommitted versions, and
// gives the transaction an empty buffer. It first waits for the previous spill.
func (t *txn) spill() error {
	if err := t.awaitSpill(); err != nil {
		return err
	}
	if len(t.buf.ops) == 0 {
		return nil
	}
	p := &t.spiller
	p.db, p.base, p.owner, p.err = t.db(), t.base, t.owner(), nil
	p.existing = append(p.existing[:0], t.existing...)
	p.maxStaged = t.db().opts.MaxBuffer / stagedBytes // the lists of all runs may take as much memory as one buffer
	for i := range t.runs {
		p.maxStaged -= len(t.runs[i].staged)
	}
	t.buf, p.buf = p.buf, t.buf
	t.base += len(p.buf.ops)
	t.buf.hashed |= p.buf.hashed // the same storages will probably be searched again
	t.buf.clear()
	t.spilling = true
	p.done.Go(func() { p.err = p.write() })
	return nil
}

// written returns the transaction's newest in-memory write of key by a command before the given one, and the buffer
// that holds it. o is nil if there is none. It searches the current buffer and one that is being spilled, but not the
// writes that are already in the store.
func (t *txn) written(key []byte, command uint32) (b *buffer, o *op) {
	if b = &t.buf; len(b.nodes) > 0 {
		if n := b.find(key); n != noNode {
			o = b.seen(n, command)
		}
	}
	if o == nil && t.spilling && t.spiller.buf.needsTable(key) {
		switch i := tableOf(key); {
		case !t.buf.large:
			t.buf.hashed |= 1 << i // the hash table is built when the buffer becomes large
		case t.buf.hashed&(1<<i) == 0:
			t.buf.buildTable(i)
		}
		_ = t.awaitSpill() // the next read of the store reports an error
	}
	if b = &t.spiller.buf; o == nil && t.spilling {
		if n := b.find(key); n != noNode {
			o = b.seen(n, command)
		}
		return b, o
	}
	return &t.buf, o
}

// undoRuns rolls the transaction back to a savepoint that precedes the current write buffer; position is the number of
// writes to keep. It empties the buffer, and marks the later writes that were spilled to the store as aborted.
func (t *txn) undoRuns(position int) error {
	t.spiller.unwanted.Store(t.spilling && position <= t.spiller.base)
	err := t.awaitSpill()
	t.spiller.unwanted.Store(false)
	t.buf.clear()
	var u commit.RunChanges
	for n := len(t.runs); n > 0; n-- {
		r := &t.runs[n-1]
		if r.from+int(r.entry.Last-r.entry.First) < position {
			break
		}
		if r.rollbackTo(position, &u) {
			break
		}
		t.runs = t.runs[:n-1]
	}
	t.base = position
	return errors.Join(err, t.s.db.pipeline.ChangeRuns(&u))
}

// awaitSpill waits until the spilled buffer is in the store.
func (t *txn) awaitSpill() error {
	if !t.spilling {
		return t.fault
	}
	t.spilling = false
	p := &t.spiller
	p.done.Wait()
	if p.err == nil {
		t.addRun(p.run)
		t.prober.noteRun(&p.buf, t.db().opts.MaxBuffer/2)
	} else if t.fault == nil && p.err != errUnwanted {
		t.fault = p.err
	}
	return t.fault
}

// nextFile finishes a part's current sstable, if it has one, and starts another. If the writes may replace existing
// rows, the file uses the format for short-lived files, since it will soon be compacted together with the old versions.
func (p *spiller) nextFile(part *spillPart) (err error) {
	if n := len(part.files); n > 0 {
		if err := part.files[n-1].Finish(); err != nil {
			return err
		}
	}
	var file *store.Run
	switch st := p.db.pipeline.Store; {
	case len(p.existing) == 0:
		file, err = st.NewRun(false)
	case !p.buf.rows && st.RoomForRun():
		file, err = st.NewTombstoneRun()
	default:
		file, err = st.NewTransientRun()
	}
	if err == nil {
		part.files = append(part.files, file)
	}
	return err
}

// earlyRuns is how many times a transaction may spill its write buffer before that is full, if its keys arrive in order
// (see full). earlyDeletions is the same limit for buffers that hold only deletions.
const earlyRuns, earlyDeletions = 32, 4

// full reports whether the write buffer, at the given size, should be spilled to the store. A buffer whose keys arrived
// in order is spilled at a quarter of the limit: its sstables overlap no others, more work is done in the background,
// and less memory is touched. So is a buffer of deletions only, which a transaction rarely reads again.
func (t *txn) full(size int) bool {
	most := t.db().opts.MaxBuffer
	early := !t.buf.unordered && len(t.runs) < earlyRuns || !t.buf.rows && len(t.runs) < earlyDeletions
	return size > most || size > most/4 && t.buf.large && early && t.db().store.RoomForRun()
}

// lastRun is called before a commit. It spills a large write buffer to sstables, and waits for any spill in progress.
// Committing such a buffer as a Pebble batch would write each row three times (WAL, memtable and sstable), and keep
// other commits waiting meanwhile. After earlier runs, one more costs little, so the threshold is lower.
func (t *txn) lastRun() error {
	least := t.db().opts.MaxBuffer / 4
	if t.spilling || len(t.runs) > 0 {
		least /= 4
	}
	if t.buf.large && t.buf.size() > least && t.db().store.RoomForRun() {
		if err := t.spill(); err != nil {
			return err
		}
	}
	return t.awaitSpill()
}

// write runs in the background. It writes the buffer to sstables and ingests them as a run of uncommitted versions. It
// reserves a provisional timestamp for each buffered operation, in the order in which they were made. It does not change
// the buffer's keys or operations, which the transaction may still search.
func (p *spiller) write() error {
	buf, pipeline := &p.buf, p.db.pipeline
	entry, err := pipeline.BeginRun(len(buf.ops), p.owner)
	if err != nil {
		return err
	}
	parts := splitByStorage(buf.byStorage())
	var workers sync.WaitGroup
	for i := range parts {
		workers.Go(func() { parts[i].err = p.writePart(&parts[i], entry.First) })
	}
	workers.Wait()
	p.run = run{from: p.base}
	var files []*store.Run
	for _, part := range parts {
		files, err = append(files, part.files...), cmp.Or(err, part.err)
		p.run.spans, p.run.dirty = append(p.run.spans, part.spans...), append(p.run.dirty, part.dirty...)
	}
	if err == nil {
		entry.Spans = coalesce(p.run.spans)
		p.run.entry = entry
		for i := range p.run.dirty {
			p.run.dirty[i].From, p.run.dirty[i].To = entry.First, entry.Last
		}
		err = pipeline.IngestRun(p.db.life, entry, files)
	}
	if err != nil {
		abandonRuns(files)
		pipeline.AbandonRun(entry)
		return err
	}
	p.stage()
	return nil
}

// stage replaces the cached rows that the spilled buffer has changed, so that they are still cached after the commit.
func (p *spiller) stage() {
	buf, pipeline := &p.buf, p.db.pipeline
	if !slices.ContainsFunc(p.run.spans, func(s kv.Span) bool { return pipeline.Cached(kv.StorageOf(s.Start)) }) {
		return
	}
	for i := range buf.ops { // in the order of writing, so a key's last version stays
		o := &buf.ops[i]
		key, v := buf.key(o.node), mvcc.Version{TS: p.run.entry.First + kv.Timestamp(i), Flags: o.flags, Value: buf.value(o)}
		if len(p.run.staged) >= p.maxStaged {
			pipeline.Cache.Forget(key)
		} else if staged, ok := pipeline.Cache.Stage(key, v); ok {
			p.run.staged = append(p.run.staged, staged)
		}
	}
}

// publishStaged lets reads find the spilled versions in the row cache, once their commit c is applied.
func (t *txn) publishStaged(c *commit.Command) {
	for i := range t.runs {
		for _, v := range t.runs[i].staged {
			if v.TS <= c.Runs[i].Last { // later ones were rolled back
				t.db().pipeline.Cache.Publish(v, c.Runs[i].Commit)
			}
		}
	}
}

// spillPart is the share of a spilled buffer that one goroutine sorts and writes: the keys of consecutive storages.
type spillPart struct {
	items, spare []sortItem

	files []*store.Run
	spans []kv.Span
	dirty []gc.Span
	err   error
}

// splitByStorage divides items, which are grouped by storage, into at most maxMergeWorkers parts. So a table and its
// indexes are written in parallel, and to separate files, which overlap fewer others in the store.
func splitByStorage(items, spare []sortItem) (parts []spillPart) {
	least := max(threshold.MinSpilledFileKeys, len(items)/(maxMergeWorkers+1)+1)
	for len(items) > 0 {
		n := len(items)
		if n >= 2*least {
			n = least - 1 + storageLen(items[least-1:])
		}
		if len(items)-n < least {
			n = len(items)
		}
		parts = append(parts, spillPart{items: items[:n], spare: spare[:n]})
		items, spare = items[n:], spare[n:]
	}
	return parts
}

// storageLen returns how many items belong to the first storage of items, which are grouped by storage.
func storageLen(items []sortItem) int {
	return sort.Search(len(items), func(i int) bool { return items[i].storage != items[0].storage })
}

// writePart sorts the keys of a part, and writes all their versions. first is the timestamp of the first operation.
func (p *spiller) writePart(part *spillPart, first kv.Timestamp) error {
	buf := &p.buf
	left := dirtyTracker{existing: p.existing}
	var out *store.Run
	var key, value []byte
	for rest := part.items; len(rest) > 0; {
		items := rest[:storageLen(rest)]
		rest = rest[len(items):]
		if !slices.IsSortedFunc(items, buf.compareAbbreviated) {
			buf.sort(items, part.spare[:len(items)], kv.StorageLen)
		}
		part.spans = append(part.spans, kv.Span{Start: slices.Clone(buf.key(items[0].node)),
			End: append(slices.Clone(buf.key(items[len(items)-1].node)), 0)})
		for loaded := 0; len(items) > 0; {
			if loaded <= 0 {
				if p.unwanted.Load() {
					return errUnwanted
				}
				loaded = min(len(items), prefetchKeys)
				buf.prefetch(items[:loaded])
			}
			if out == nil || out.Full() {
				if err := p.nextFile(part); err != nil {
					return err
				}
				out = part.files[len(part.files)-1]
			}
			n := 1 // the nodes of this key, oldest first; see lazyIndex
			for n < len(items) && items[n].word == items[0].word && buf.same(items[0].node, items[n].node) {
				n++
			}
			userKey := buf.key(items[0].node)
			left.add(userKey, buf.ops[buf.nodes[items[n-1].node].newest].flags)
			for k := n - 1; k >= 0; k-- {
				for i := buf.nodes[items[k].node].newest; i >= 0; i = buf.ops[i].older {
					o := &buf.ops[i]
					key = store.AppendVersion(key[:0], userKey, first+kv.Timestamp(i), store.Provisional)
					value = mvcc.AppendRunValue(value[:0], o.flags, o.command, buf.value(o))
					if err := out.Set(key, value); err != nil {
						return store.Wrap("write run", err)
					}
				}
			}
			items, loaded = items[n:], loaded-n
		}
	}
	part.dirty = left.end()
	return out.Finish()
}
