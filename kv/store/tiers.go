package store

import (
	"bytes"
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"

	"datapunk/kv"
	"datapunk/kv/tier"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"
)

// Tiers stores the sstables of selected storages in tablespaces: other directories, or S3 buckets. No sstable mixes the
// keys of such a storage with others, so each of its files can be moved, and compactions of other data do not read
// them.
type Tiers struct {
	valueBlocks atomic.Bool // tests set it to write sstables as earlier releases did

	*tier.FS   // nil unless the store is on the operating system's file system
	s          *Store
	stop       func()
	boundaries atomic.Pointer[[]kv.StorageID] // sorted; a new file begins at each
	failures   sync.Map                       // location → why the last pass could not move a file to or from it

	turn   chan struct{}  // held during Place
	placed []kv.StorageID // storages whose earlier writes have been flushed
}

// Tiers returns the manager of the store's tablespaces.
func (s *Store) Tiers() *Tiers { return &s.tiers }

// Unavailable reports whether err comes from an unreachable tablespace.
func Unavailable(err error) bool { return errors.Is(err, tier.ErrUnavailable) }

// open initializes t for the store s. It returns the file system for Pebble to use, which reads sstables from
// tablespaces transparently.
func (t *Tiers) open(s *Store, o Options) (_ vfs.FS, err error) {
	ctx, stop := context.WithCancel(uncancelled)
	t.s, t.stop, t.turn = s, stop, make(chan struct{}, 1)
	if !onDisk(o.FS) {
		return o.FS, nil
	}
	if t.FS, err = tier.New(ctx, tier.Options{FS: o.FS, Dir: o.Dir, Tables: o.FS.PathJoin(o.Dir, rowsDir), Room: s.Room, Log: s.report}); err != nil {
		return nil, err
	}
	t.setBoundaries(nil) // recovery flushes before the catalog can be read
	return t.FS, nil
}

// InUse reports whether the store has anything in a tablespace.
func (t *Tiers) InUse() bool { return t.FS != nil && t.FS.InUse() }

func (t *Tiers) anyDown() bool {
	for _, stub := range t.Stubs() {
		if t.Traffic(stub.Location).Down != nil {
			return true
		}
	}
	return false
}

// setBoundaries makes new sstables end at the start and end of each of the given storages, and of those that already
// have files in a tablespace.
func (t *Tiers) setBoundaries(storages []kv.StorageID) {
	var list []kv.StorageID
	for _, id := range storages {
		list = append(list, id, id+1)
	}
	for _, stub := range t.Stubs() {
		list = append(list, kv.StorageID(stub.Storage), kv.StorageID(stub.Storage+1))
	}
	slices.Sort(list)
	t.boundaries.Store(new(slices.Compact(list)))
}

// boundaryAfter returns the first storage after id at whose start a new sstable must begin, or 0 if there is none.
func (t *Tiers) boundaryAfter(id kv.StorageID) kv.StorageID {
	if list := t.boundaries.Load(); list != nil && id+1 != 0 {
		if i, _ := slices.BinarySearch(*list, id+1); i < len(*list) {
			return (*list)[i]
		}
	}
	return 0
}

// hasOwnFiles reports whether sstables end at both ends of a storage.
func (t *Tiers) hasOwnFiles(id kv.StorageID) bool {
	return t.boundaryAfter(id-1) == id && t.boundaryAfter(id) == id+1
}

// fileLimit returns the encoded key before which an sstable that starts at the key first has to end, or nil if there is
// no limit.
func (t *Tiers) fileLimit(first []byte) []byte {
	id := storageAt(first)
	next := t.boundaryAfter(id)
	// Also end the file before the overflow storages, which hold large values and sort after all others. A file with
	// both rows and large values would overlap all storages that are created later.
	if overflows := kv.StorageID(0).Overflow(); id < overflows && (next == 0 || next > overflows) {
		next = overflows
	}
	if next != 0 {
		return storageStart(next)
	}
	return nil
}

// spanPolicy implements pebble.SpanPolicyFunc. It ends sstables at fileLimit, and keeps the older versions of a row out
// of value blocks: Pebble holds those in memory, at 32 kB each however well they compress, until their sstable is
// complete.
func (t *Tiers) spanPolicy(first []byte) (pebble.SpanPolicy, []byte, error) {
	return pebble.SpanPolicy{DisableValueSeparationBySuffix: !t.valueBlocks.Load()}, t.fileLimit(first), nil
}

func storageStart(id kv.StorageID) []byte { return AppendBare(nil, kv.StoragePrefix(nil, id)) }

// storageAt returns the storage of a key bound, which may be shorter than a storage's prefix.
func storageAt(key []byte) kv.StorageID {
	var prefix [kv.StorageLen]byte
	copy(prefix[:], key)
	return storageOf(prefix[:])
}

// storagesOf returns the first and the last storage within a table's bounds.
func storagesOf(table pebble.SSTableInfo) (first, last kv.StorageID) {
	first, last = storageAt(table.Smallest.UserKey), storageAt(table.Largest.UserKey)
	if last > first && table.Largest.IsExclusiveSentinel() && bytes.Equal(table.Largest.UserKey, storageStart(last)) {
		last--
	}
	return first, last
}

// splitBefore finishes the Run's current file and begins another, if key, which is about to be added, lies beyond the
// current file's limit (see Tiers.fileLimit).
func (r *Run) splitBefore(key []byte) error {
	if r.size > 0 {
		if r.boundary == nil || compare(key, r.boundary) < 0 {
			return nil
		}
		if err := r.Finish(); err != nil {
			return err
		}
		next, err := r.s.newRun(r.options)
		if err != nil {
			return err
		}
		r.earlier = append(r.earlier, &Run{s: r.s, path: r.path, w: r.w})
		r.path, r.w = next.path, next.w
	}
	r.boundary = r.s.tiers.fileLimit(key)
	return nil
}

// Failure returns the error that keeps the tablespace at location from being read, or kept files from being moved to or
// from it. It returns nil if the tablespace is healthy.
func (t *Tiers) Failure(location string) error {
	if err, failed := t.failures.Load(location); failed {
		return err.(error)
	}
	return t.Traffic(location).Down
}

// SpanCached reports whether all sstables that overlap a span are local or cached, so that reading it needs no request
// to an S3 bucket.
func (t *Tiers) SpanCached(span kv.Span) bool {
	if !t.InUse() {
		return true
	} else if t.s.Failed() != nil {
		return false
	}
	levels, err := t.s.SSTables(pebble.WithKeyRangeFilter(AppendBare(nil, span.Start), AppendBare(nil, span.End)))
	return err == nil && !slices.ContainsFunc(slices.Concat(levels...), func(table pebble.SSTableInfo) bool {
		return !t.Cached(t.PathJoin(t.s.dir, tablePath(uint64(table.BackingSSTNum))))
	})
}
