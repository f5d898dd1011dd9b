package parquet

import "encoding/binary"

// appendHybrid appends values of width bits in the RLE/bit-packing hybrid encoding.
func appendHybrid[T uint8 | int16 | int32](b []byte, values []T, width int) []byte {
	const group, maxPacked = 8, 63 * 8 // other writers' limit, which keeps a run's header in one byte
	for len(values) > 0 {
		n := runLength(values, len(values))
		if n >= group {
			b = binary.AppendUvarint(b, uint64(n)<<1)
			b = binary.LittleEndian.AppendUint32(b, uint32(values[0]))[:len(b)+(width+7)/8]
		} else {
			n = group
			for n < min(len(values), maxPacked) && runLength(values[n:], group) < group {
				n += group
			}
			b = append(b, byte(n/group)<<1|1)
			n = min(n, len(values))
			b = appendPacked(b, values[:n], width)
		}
		values = values[n:]
	}
	return b
}

// runLength counts the leading values that are equal, up to limit.
func runLength[T comparable](values []T, limit int) int {
	n := 1
	for n < min(limit, len(values)) && values[n] == values[0] {
		n++
	}
	return n
}

// appendPacked appends width bits of each value, and zeros up to a multiple of eight values.
func appendPacked[T uint8 | int16 | int32](b []byte, values []T, width int) []byte {
	end := len(b) + (len(values)+7)/8*width
	pending, bits := uint64(0), 0
	for _, v := range values {
		pending |= uint64(v) << bits
		if bits += width; bits >= 32 {
			b, pending, bits = binary.LittleEndian.AppendUint32(b, uint32(pending)), pending>>32, bits-32
		}
	}
	for ; len(b) < end; pending >>= 8 {
		b = append(b, byte(pending))
	}
	return b
}
