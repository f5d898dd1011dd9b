package lock

import (
	"encoding/binary"
	"errors"
	"slices"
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

// odd lets the keys pass that end in an odd byte.
type odd struct{ _ int }

func (*odd) Passes(key []byte) bool { return key[len(key)-1]%2 == 1 }

// TestSieves has a write meet a read, before and after it. Only keys that pass count, but past maxSieves all do.
func TestSieves(t *testing.T) {
	clock := func() kv.Timestamp { return 10 }
	key := func(n byte) []byte { return []byte{0, 0, 0, 1, n} }
	for _, c := range []struct {
		before  int // sieves
		written byte
		depends bool
	}{{0, 4, false}, {0, 5, true}, {0, 11, false}, {maxSieves, 4, true}} {
		for _, writesFirst := range []bool{false, true} {
			s := NewSerials(clock)
			reader, writer := s.Begin(1, false, clock), s.Begin(2, false, clock)
			for range c.before {
				_ = reader.Read(key(100), key(101), new(odd))
			}
			steps := []func() error{func() error { return reader.Read(key(0), key(10), new(odd)) }, func() error { return writer.Write(key(c.written)) }}
			if writesFirst {
				slices.Reverse(steps)
			}
			if err := errors.Join(steps[0](), steps[1]()); err != nil || reader.out[writer] != c.depends {
				t.Errorf("%+v, write first %v: %v, %v", c, writesFirst, reader.out[writer], err)
			}
		}
	}
}

// An idle transaction keeps all later ones tracked, but a new transaction is compared only with those that overlap it.
func TestIdleTransactionAddsNoComparisons(t *testing.T) {
	now := kv.Timestamp(10)
	clock := func() kv.Timestamp { return now }
	s := NewSerials(clock)
	idle := s.Begin(0, false, clock)
	for n := range 3 * maxSerials {
		x := s.Begin(1, n%3 == 0, clock)
		if others := slices.Collect(s.unseenAt(x.snapshot)); len(others) != 2 {
			t.Fatalf("transaction %d is compared with %d", n, len(others))
		}
		if err := x.Prepare(); err != nil {
			t.Fatal(err)
		}
		now++
		x.Committed(now)
	}
	if len(s.committed) != maxSerials-1 || len(idle.endangers) > maxSerials {
		t.Errorf("%d transactions are tracked, and %d wait for the idle one", len(s.committed), len(idle.endangers))
	}
	if idle.Abort(); len(s.running)+len(s.committed) > 0 {
		t.Errorf("%d running and %d committed transactions are left", len(s.running), len(s.committed))
	}
}

// A summary that begins with a read-only transaction keeps the writes of the others when that one's snapshot proves safe.
func TestSummaryOutlivesSafeSnapshot(t *testing.T) {
	now := kv.Timestamp(10)
	clock := func() kv.Timestamp { return now }
	s := NewSerials(clock)
	key := func(n int) []byte { return binary.BigEndian.AppendUint32([]byte{0, 0, 0, 1}, uint32(n)) }
	commit := func(x *Serial) {
		if err := x.Prepare(); err != nil {
			t.Fatal(err)
		}
		now++
		x.Committed(now)
	}
	risk := s.Begin(0, false, clock)
	reader := s.Begin(1, true, clock)
	late := s.Begin(2, false, clock)
	commit(reader)
	for n := range maxSerials {
		x := s.Begin(3, false, clock)
		if err := x.Write(key(n)); err != nil {
			t.Fatal(err)
		}
		commit(x)
	}
	risk.Abort()
	if err := late.Read(key(0), key(1), nil); err != nil || len(late.out) != 1 {
		t.Errorf("%d conflicts, %v", len(late.out), err)
	}
}
