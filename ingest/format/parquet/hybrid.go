package parquet

import (
	"encoding/binary"
	"errors"
	"math/bits"
)

// hybrid reads small numbers as Parquet keeps levels and places in a dictionary: in runs, each of one number that is repeated or of
// different ones that are packed into bits.
type hybrid struct {
	data  []byte // the runs that are not begun
	width uint   // of a number, in bits: at most 32
	left  int    // numbers of the run at hand
	value int32  // of a run that repeats it
	bits  []byte // of a packed run, else nil
	bit   uint   // where its next number begins

	reversed bool // the highest bit of a number comes first, as in the deprecated BIT_PACKED encoding
}

var errRuns = errors.New("a page has fewer values than it says")

// begin goes to the next run that has numbers, unless the one at hand has some left.
func (h *hybrid) begin() error {
	for h.left == 0 {
		head, size := binary.Uvarint(h.data)
		if size <= 0 || head > 1<<32 {
			return errRuns
		}
		count, data := int(head>>1), h.data[size:]
		switch {
		case head&1 == 0:
			var value [4]byte
			if size = int(h.width+7) / 8; copy(value[:size], data) < size {
				return errRuns
			}
			h.left, h.value, h.bits = count, int32(binary.LittleEndian.Uint32(value[:])), nil
		case h.width == 0:
			size, h.left, h.value, h.bits = 0, 8*count, 0, nil
		default: // some writers cut the last run short
			size = min(count*int(h.width), len(data))
			h.left, h.bits, h.bit = 8*size/int(h.width), data, 0
		}
		h.data = data[size:]
	}
	return nil
}

// skip passes over the next n numbers if one run repeats a value for all of them.
func (h *hybrid) skip(n int, value int32) bool {
	if h.begin() != nil || h.bits != nil || h.value != value || h.left < n {
		return false
	}
	h.left -= n
	return true
}

// read fills out with the next numbers.
func (h *hybrid) read(out []int32) error {
	for len(out) > 0 {
		if err := h.begin(); err != nil {
			return err
		}
		n := min(h.left, len(out))
		if value := h.value; h.bits == nil {
			for i := range out[:n] {
				out[i] = value
			}
		} else {
			h.unpack(out[:n])
		}
		if h.reversed {
			for i, x := range out[:n] {
				out[i] = int32(bits.Reverse32(uint32(x)) >> (32 - h.width))
			}
		}
		h.left, out = h.left-n, out[n:]
	}
	return nil
}

// unpack reads numbers of a packed run, which has so many.
func (h *hybrid) unpack(out []int32) {
	for ; h.bit%8 != 0 && len(out) > 0; out = out[1:] {
		h.unpackEach(out[:1])
	}
	if int(h.width) < len(unpackers) {
		n := unpackers[h.width](out, h.bits[h.bit/8:])
		out, h.bit = out[n:], h.bit+uint(n)*h.width
	}
	h.unpackEach(out)
}

func (h *hybrid) unpackEach(out []int32) {
	data, bit, width, mask := h.bits, h.bit, h.width&63, uint64(1)<<h.width-1
	for i := range out {
		from := data[bit/8:]
		if len(from) < 8 {
			var room [8]byte
			copy(room[:], from)
			out[i] = int32(binary.LittleEndian.Uint64(room[:]) >> (bit % 8) & mask)
		} else {
			out[i] = int32(binary.LittleEndian.Uint64(from) >> (bit % 8) & mask)
		}
		bit += width
	}
	h.bit = bit
}
