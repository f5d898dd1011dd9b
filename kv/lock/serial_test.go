package lock

import (
	"encoding/binary"
	"testing"

	"datapunk/kv"
)

// TestAbsorbedBeforeReader has a read-only transaction see the first of many that were taken for one, but not a
// writer that did not see it either.
func TestAbsorbedBeforeReader(t *testing.T) {
	now := kv.Timestamp(10)
	clock := func() kv.Timestamp { return now }
	s := NewSerials(clock)
	key := func(n int) []byte { return binary.BigEndian.AppendUint32([]byte{0, 0, 0, 1}, uint32(n)) }
	commit := func(x *Serial) error {
		err := x.Prepare()
		if err == nil {
			now++
			x.Committed(now)
		}
		return err
	}
	writer := func(n int) {
		x := s.Begin(0, false, clock)
		if err := x.Write(key(n)); err != nil {
			t.Fatal(err)
		}
		if err := commit(x); err != nil {
			t.Fatal(err)
		}
	}
	pivot := s.Begin(0, false, clock)
	writer(0)
	reader := s.Begin(0, true, clock)
	for n := range 2 * maxSerials {
		writer(2 + 2*n) // no neighbours, whose spans would be joined with that of 1
	}
	err := pivot.Read(key(0), key(1), nil)
	if err == nil {
		err = pivot.Write(key(1))
	}
	if err == nil {
		err = commit(pivot)
	}
	if err == nil {
		err = reader.Read(key(1), key(2), nil)
	}
	if err == nil {
		t.Error("the reader sees the first without the pivot, which did not see the first: no order explains it")
	}
}
