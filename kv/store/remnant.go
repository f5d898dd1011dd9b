package store

import (
	"bytes"
	"context"
	"errors"
	"math"
	"slices"

	"github.com/cockroachdb/pebble/v2"

	"datapunk/kv"
)

// A remnant is what a Replacement leaves of a file that extends beyond its span: a virtual sstable, which keeps the whole
// file on disk. Pebble does not compact it for that reason.

// smallRemnant is the size up to which a remnant's key range is copied, which needs neither a flush nor a compaction.
const smallRemnant = 1 << 20

// ReleaseRemnants rewrites the remnants of files of which at least a quarter is unused. If all is set it rewrites every
// remnant, so that no file has removed data any more.
func (s *Store) ReleaseRemnants(ctx context.Context, all bool) (err error) {
	if !s.excised.Swap(false) && !all {
		return nil
	}
	defer func() {
		if err != nil && s.LowOnSpace() { // there may be room by the next call
			s.excised.Store(true)
		}
	}()
	spans, err := s.remnants(all)
	if len(spans) == 0 {
		return err
	}
	for _, span := range spans {
		if bytes.Compare(span.Start, span.End) >= 0 || !s.CanReplace(storageAt(span.Start)) {
			continue
		}
		if size, err := s.EstimateDiskUsage(AppendBare(nil, span.Start), AppendBare(nil, span.End)); err == nil && size <= smallRemnant {
			_ = s.copySpan(span) // after a failure it is compacted
		}
	}
	if spans, err = s.remnants(all); err != nil {
		return err
	}
	// To force a rewrite instead of a move to the next level, delete a version that never exists of each first key.
	err = s.Update(func(b *pebble.Batch) (err error) {
		for _, span := range spans {
			err = errors.Join(err, b.Delete(AppendVersion(nil, span.Start, math.MaxInt64, Intent), nil), b.Delete(AppendVersion(nil, span.Start, 0, Intent), nil))
		}
		return err
	})
	for _, span := range spans {
		if err == nil {
			err = IgnoreDamage(s.CompactSpan(ctx, span.Start, append(span.Start, 0)))
		}
	}
	return err
}

// remnants returns the key ranges of the remnants that ReleaseRemnants rewrites. Those in tablespaces are left to Place.
func (s *Store) remnants(all bool) (spans []kv.Span, err error) {
	if err := s.Failed(); err != nil {
		return nil, err
	}
	levels, err := s.SSTables()
	if err != nil {
		return nil, Wrap("list sstables", err)
	}
	tables := slices.DeleteFunc(slices.Concat(levels...), func(t pebble.SSTableInfo) bool {
		return !t.Virtual || s.tiers.hasOwnFiles(storageAt(t.Smallest.UserKey))
	})
	used := map[uint64]int64{}
	for _, t := range tables {
		used[uint64(t.BackingSSTNum)] += int64(t.Size)
	}
	for _, t := range tables {
		number := uint64(t.BackingSSTNum)
		if file, err := s.fs.Stat(s.fs.PathJoin(s.dir, tablePath(number))); err == nil && (all || 4*used[number] <= 3*file.Size()) {
			span := kv.Span{Start: UserKey(t.Smallest.UserKey), End: UserKey(t.Largest.UserKey)}
			if !t.Largest.IsExclusiveSentinel() {
				span.End = append(span.End, 0)
			}
			spans = append(spans, span)
		}
	}
	return spans, nil
}

// copySpan replaces a span by a copy of its entries.
func (s *Store) copySpan(span kv.Span) error {
	r := s.NewReplacement(span)
	defer r.Close()
	it, err := s.NewIter(&pebble.IterOptions{LowerBound: AppendBare(nil, span.Start), UpperBound: AppendBare(nil, span.End)})
	if err != nil {
		return err
	}
	last := slices.Clone(span.Start)
	for ok := it.First(); ok && err == nil; ok = it.Next() {
		var value []byte
		if value, err = it.ValueAndErr(); err == nil {
			last, err = append(last[:0], UserKey(it.Key())...), r.Keep(it.Key(), value)
		}
	}
	if err := errors.Join(err, it.Close()); err != nil {
		return err
	}
	return r.Commit(last, span.End)
}
