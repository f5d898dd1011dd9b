package store

import (
	"bytes"
	"cmp"
	"container/heap"
	"context"
	"encoding/binary"
	"iter"
	"maps"
	"math"
	"slices"

	"datapunk/kv"
)

// Salvaged reports what Store.Salvage has recovered from a corrupt store, and what was lost.
type Salvaged struct {
	Corrected []*kv.CorruptionError // single flipped bits, which lost nothing
	Manifest  *kv.CorruptionError   // if not nil, the sstables were found by listing the directory
	Blocks    []LostBlock
	WAL       *LostWAL // nil if the WAL was replayed to its end
	// Doubtful counts the row versions that were kept although a range deletion may have removed them. Only the MANIFEST
	// could tell which came first.
	Doubtful map[kv.StorageID]int64

	Newest   kv.Timestamp          // the newest timestamp among the copied versions
	Storages map[kv.StorageID]bool // the storages that have keys
}

// LostBlock is a part of an sstable that cannot be read. In its key range rows may be missing, or appear as they were
// earlier.
type LostBlock struct {
	*kv.CorruptionError
	Entries int64 // row versions and deletions; 0 if unknown
}

// LostWAL is damage in a WAL. The commits after it are dropped too, since they may depend on the lost ones.
type LostWAL struct {
	*kv.CorruptionError
	Records int                    // number of readable records that were dropped
	Writes  map[kv.StorageID]int64 // their row versions
}

// Exact reports whether the salvage is known to have lost no data.
func (r *Salvaged) Exact() bool { return r.Manifest == nil && r.WAL == nil && len(r.Blocks) == 0 }

// entry is one write as Pebble stores it: a value or deletion for an encoded key, with its sequence number.
type entry struct {
	key, value []byte
	sequence   uint64
	deleted    bool
	file       uint64 // the sstable of a row version; 0 for other keys, and in a WAL
	// unordered marks a row version whose sequence number is unknown: it has none in its file, which no MANIFEST lists. It
	// was either compacted into the last level or ingested.
	unordered bool
}

func (e entry) compare(other entry) int {
	return cmp.Or(compare(e.key, other.key), cmp.Compare(other.sequence, e.sequence))
}

type rangeDeletion struct {
	start, end []byte
	sequence   uint64 // 0 if unknown
	newerThan  uint64 // it is known to follow the row versions of the sstables with lower numbers
}

// follows reports whether the deletion was written after e, and whether that is known.
func (d rangeDeletion) follows(e entry) (follows, known bool) {
	if d.sequence != 0 && !e.unordered {
		return d.sequence > e.sequence, true
	}
	known = e.file != 0 && e.file <= d.newerThan
	return known && e.file < d.newerThan, known
}

// salvager merges all sstables and WALs by sequence number, as a full compaction would. It needs neither levels nor a
// MANIFEST.
type salvager struct {
	Salvaged
	ctx       context.Context
	fs        *correctingFS
	tables    map[uint64]tableEntry
	sizes     map[uint64]int64 // of the files that the MANIFEST lists
	logged    []entry          // the writes read from the WALs
	deletions []rangeDeletion
	cut       uint64 // the first sequence number that a damaged WAL has lost
	err       error  // the first error that is not damage
}

// Salvage fills a new store with the readable data of the store in directory from, which it does not change.
func (s *Store) Salvage(ctx context.Context, from string) (*Salvaged, error) {
	v := &salvager{ctx: ctx, cut: math.MaxUint64, fs: &correctingFS{FS: NewReader(ctx), dir: from, flips: map[string]map[int64]byte{}}}
	x, err := inspect(v.fs, from)
	for err == nil && slices.ContainsFunc(x.fatal, v.fs.correctLog) {
		x, err = inspect(v.fs, from)
	}
	if err != nil {
		return nil, err
	}
	v.Storages, v.Doubtful = map[kv.StorageID]bool{}, map[kv.StorageID]int64{}
	v.tables, v.sizes = x.manifest.tables, x.manifest.sizes
	if !x.complete {
		v.Manifest = x.damageIn(manifestPath(x.manifestNumber))
		maps.DeleteFunc(v.tables, func(_ uint64, t tableEntry) bool { return !slices.Contains(x.tables, t.file) })
		for _, n := range x.unlisted() {
			v.tables[n] = tableEntry{file: n}
		}
	}
	v.readWALs(x)
	sources := v.sources()
	err = v.write(s, v.live(sources.merged()))
	v.Corrected = v.fs.corrected
	return &v.Salvaged, cmp.Or(v.err, err)
}

func (x *inspection) damageIn(name string) *kv.CorruptionError {
	if i := slices.IndexFunc(x.fatal, func(d *kv.CorruptionError) bool { return d.File == name }); i >= 0 {
		return x.fatal[i]
	}
	return nil
}

// sources returns the inputs of the merge: the writes from the WALs, and each sstable. It also collects the sstables'
// range deletions in v.deletions.
func (v *salvager) sources() (h mergeHeap) {
	slices.SortFunc(v.logged, entry.compare)
	h = append(h, &mergeSource{entries: slices.Values(v.logged)})
	for _, n := range slices.Sorted(maps.Keys(v.tables)) {
		t := v.survey(v.tables[n])
		h = append(h, &mergeSource{entries: v.tableEntries(t), head: entry{key: t.smallest, sequence: math.MaxUint64}})
	}
	slices.SortFunc(v.deletions, func(a, b rangeDeletion) int { return compare(a.start, b.start) })
	return h
}

// live reduces the merged entries to the surviving data. It yields the newest entry of each key, unless that is a
// deletion or is covered by a range deletion that is known to be later. Entries after a lost part of the WAL are
// ignored.
func (v *salvager) live(merged iter.Seq[entry]) iter.Seq[entry] {
	return func(yield func(entry) bool) {
		var last []byte
		var active []rangeDeletion
		for e := range merged {
			if e.sequence >= v.cut || bytes.Equal(e.key, last) {
				continue
			}
			for ; len(v.deletions) > 0 && compare(v.deletions[0].start, e.key) <= 0; v.deletions = v.deletions[1:] {
				active = append(active, v.deletions[0])
			}
			active = slices.DeleteFunc(active, func(d rangeDeletion) bool { return compare(d.end, e.key) <= 0 })
			covered, doubtful := false, false
			for _, d := range active {
				follows, known := d.follows(e)
				covered, doubtful = covered || follows, doubtful || !known
			}
			if covered && !e.deleted {
				continue // a Replacement's copy comes next, if its sequence number is unknown
			}
			if last = append(last[:0], e.key...); e.deleted {
				continue
			}
			if _, _, versioned := Version(e.key); versioned && doubtful {
				v.Doubtful[storageOf(e.key)]++
			}
			if !yield(e) {
				return
			}
		}
	}
}

func (v *salvager) write(s *Store, entries iter.Seq[entry]) (err error) {
	var run *Run
	ingest := func() error {
		defer func() { run = nil }()
		if err := run.Finish(); err != nil {
			return err
		}
		return s.IngestRuns(v.ctx, []*Run{run})
	}
	for e := range entries {
		if run == nil {
			if run, err = s.NewRun(false); err != nil {
				return err
			}
		}
		if ts, _, versioned := Version(e.key); versioned {
			v.Newest, v.Storages[storageOf(e.key)] = max(v.Newest, ts), true
		}
		if err = cmp.Or(run.Set(e.key, e.value), v.err, v.ctx.Err()); err != nil {
			run.Abandon()
		} else if run.Full() {
			err = ingest()
		}
		if err != nil {
			return err
		}
	}
	if run == nil {
		return nil
	}
	return ingest()
}

func storageOf(key []byte) kv.StorageID { return kv.StorageID(binary.BigEndian.Uint32(key)) }

// mergeSource is a sorted input of the merge. It is opened only when the merge reaches its lower bound, so few are open
// at once.
type mergeSource struct {
	entries iter.Seq[entry]
	head    entry // the lower bound until it is opened
	next    func() (entry, bool)
}

type mergeHeap []*mergeSource

func (h mergeHeap) Len() int           { return len(h) }
func (h mergeHeap) Less(i, j int) bool { return h[i].head.compare(h[j].head) < 0 }
func (h mergeHeap) Swap(i, j int)      { h[i], h[j] = h[j], h[i] }
func (h *mergeHeap) Push(x any)        { *h = append(*h, x.(*mergeSource)) }
func (h *mergeHeap) Pop() any {
	last := (*h)[len(*h)-1]
	*h = (*h)[:len(*h)-1]
	return last
}

// merged yields the entries of all sources in key order, and those of one key newest first. Each is valid only until
// the next is yielded.
func (h mergeHeap) merged() iter.Seq[entry] {
	return func(yield func(entry) bool) {
		for heap.Init(&h); len(h) > 0; {
			top := h[0]
			if top.next == nil {
				var stop func()
				top.next, stop = iter.Pull(top.entries)
				defer stop()
			} else if !yield(top.head) {
				return
			}
			var more bool
			if top.head, more = top.next(); more {
				heap.Fix(&h, 0)
			} else {
				heap.Pop(&h)
			}
		}
	}
}
