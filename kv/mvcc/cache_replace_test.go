package mvcc

import (
	"encoding/binary"
	"math/rand/v2"
	"testing"

	"datapunk/kv"
)

// Rows that take two thirds of the cache stay there while they are updated, although their old versions fill it.
func TestReplacedVersionsEvictNoRows(t *testing.T) {
	const capacity, recordBytes = 16 << 20, 256
	const rows = capacity / 3 * 2 / recordBytes
	c, r := NewCache(capacity), rand.New(rand.NewPCG(1, 2))
	value := make([]byte, recordBytes-headerLen-8)
	key := func(i int) []byte { return binary.BigEndian.AppendUint32(kv.StoragePrefix(nil, 1000), uint32(i)) }
	for i := range rows {
		c.Fill(key(i), c.Begin(key(i)), []Version{{TS: 2, Value: value}}, 0)
	}
	for n := range 2 * rows {
		c.Install(key(r.IntN(rows)), &Version{TS: kv.Timestamp(3 + n), Value: value})
	}
	var u CacheUsage
	if c.AddUsage(&u); u.Entries < rows*99/100 || u.Bytes > capacity+capacity/8 {
		t.Errorf("of %d rows the cache has %+v", rows, u)
	}
}
