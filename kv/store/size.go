package store

import (
	"github.com/cockroachdb/pebble/v2"

	"datapunk/kv"
)

// SpanSize estimates the bytes in sstables of a span of the caller's keys. It returns 0 for a small span without keys, for which
// Pebble would count the surrounding block of each level.
func (s *Store) SpanSize(span kv.Span) (uint64, error) {
	const small = 1 << 20
	start, end := AppendBare(nil, span.Start), AppendBare(nil, span.End)
	n, err := s.EstimateDiskUsage(start, end)
	if err != nil || n == 0 || n > small || s.tiers.hasOwnFiles(storageAt(start)) { // which may be remote
		return n, err
	}
	it, err := s.NewIter(&pebble.IterOptions{LowerBound: start, UpperBound: end})
	if err != nil {
		return 0, err
	}
	found := it.First()
	if it.Close() != nil || found { // a damaged block still takes space
		return n, nil
	}
	return 0, nil
}
