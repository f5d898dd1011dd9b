package store

import (
	"bytes"
	"math/rand/v2"
	"testing"

	"datapunk/kv"

	"github.com/cockroachdb/pebble/v2"
)

func TestExciseKeepsDamagedNeighbour(t *testing.T) {
	const rows, neighbour, excised = 10, 19, 20
	key := func(id kv.StorageID, i int) []byte {
		return AppendVersion(nil, append(kv.StoragePrefix(nil, id), byte(i)), 1, Committed)
	}
	dir, random := t.TempDir(), rand.NewChaCha8([32]byte{})
	s, err := Open(Options{Dir: dir})
	must(t, err)
	value := make([]byte, blockBytes+1000) // so that each row has a block of its own
	must(t, s.Update(func(b *pebble.Batch) error {
		for _, id := range []kv.StorageID{excised, neighbour} {
			for i := range rows {
				_, _ = random.Read(value)
				must(t, b.Set(key(id, i), value, nil))
			}
		}
		return nil
	}))
	must(t, s.Flush())
	must(t, s.Close())
	for _, file := range glob(dir, "*.sst") {
		rewrite(t, file, func(b []byte) []byte {
			if at := bytes.Index(b, value[:32]); at >= 0 { // the neighbour's last row
				clear(b[at : at+32])
			}
			return b
		})
	}
	s = openDir(t, dir)
	defer s.Close()
	if s.ExciseSpan(t.Context(), kv.StorageID(excised).Span()) == nil {
		t.Error("the span was excised")
	}
	for i := range rows - 1 {
		_, closer, err := s.Get(key(neighbour, i))
		must(t, err)
		must(t, closer.Close())
	}
}
