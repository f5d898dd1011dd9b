package network

import (
	"encoding/binary"
	"math/bits"

	"datapunk/internal/pgerr"
)

// Not turns every bit of the address.
func (a Addr) Not() Addr { return a.each(func(_ int, x byte) byte { return ^x }) }

// And and Or join two addresses of one family, under the longer mask.
func (a Addr) And(b Addr) (Addr, error) {
	return a.join(b, "AND", func(k int, x byte) byte { return x & b.IP[k] })
}
func (a Addr) Or(b Addr) (Addr, error) {
	return a.join(b, "OR", func(k int, x byte) byte { return x | b.IP[k] })
}

func (a Addr) join(b Addr, name string, f func(k int, x byte) byte) (Addr, error) {
	if a.V6 != b.V6 {
		return a, pgerr.Newf(pgerr.InvalidParameterValue, "cannot %s inet values of different sizes", name)
	}
	a.Bits = max(a.Bits, b.Bits)
	return a.each(f), nil
}

func outOfRange() error { return pgerr.New(pgerr.NumericValueOutOfRange, "result is out of range") }

// halves is the address as a number of 128 bits.
func (a Addr) halves() (high, low uint64) {
	if !a.V6 {
		return 0, uint64(binary.BigEndian.Uint32(a.IP[:]))
	}
	return binary.BigEndian.Uint64(a.IP[:]), binary.BigEndian.Uint64(a.IP[8:])
}

// Add moves the address by n.
func (a Addr) Add(n int64) (Addr, error) {
	high, low := a.halves()
	low, carry := bits.Add64(low, uint64(n), 0)
	high, carry = bits.Add64(high, uint64(n>>63), carry)
	if !a.V6 {
		binary.BigEndian.PutUint32(a.IP[:], uint32(low))
		if high != 0 || low>>32 != 0 {
			return a, outOfRange()
		}
		return a, nil
	}
	binary.BigEndian.PutUint64(a.IP[:], high)
	binary.BigEndian.PutUint64(a.IP[8:], low)
	// A carry is right where a negative number was added, and only there.
	if (carry == 1) != (n < 0) {
		return a, outOfRange()
	}
	return a, nil
}

// Sub returns a - b.
func (a Addr) Sub(b Addr) (int64, error) {
	if a.V6 != b.V6 {
		return 0, pgerr.New(pgerr.InvalidParameterValue, "cannot subtract inet values of different sizes")
	}
	highA, lowA := a.halves()
	highB, lowB := b.halves()
	low, borrow := bits.Sub64(lowA, lowB, 0)
	high, _ := bits.Sub64(highA, highB, borrow)
	if int64(high) != int64(low)>>63 {
		return 0, outOfRange()
	}
	return int64(low), nil
}
