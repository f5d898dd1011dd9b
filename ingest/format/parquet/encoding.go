package parquet

import (
	"encoding/binary"
	"errors"
	"slices"

	"datapunk/ingest/format/decode"
	"datapunk/internal/budget"
	"datapunk/internal/pgerr"
)

// transcoder turns the values of a page into the PLAIN encoding, a batch at a time, so that there is one way to convert them to vectors.
type transcoder interface {
	// plain returns the next n values, reusing the memory of buffer.
	plain(buffer []byte, n int) ([]byte, error)
}

func newTranscoder(l *leaf, encoding pageEncoding, data []byte) (transcoder, error) {
	varies := l.physical == typeByteArray
	switch {
	case encoding == encodingDeltaBinaryPacked && (l.physical == typeInt32 || l.physical == typeInt64):
		t := &deltaIntegers{width: l.width()}
		return t, t.begin(data)
	case encoding == encodingDeltaLengthByteArray && varies:
		t := &deltaBytes{}
		return t, t.begin(data)
	case encoding == encodingDeltaByteArray && (varies || l.physical == typeFixedLenByteArray):
		t := &deltaBytes{prefixes: &deltas{}}
		if !varies {
			t.fixed = l.length
		}
		return t, t.begin(data)
	case encoding == encodingByteStreamSplit && !varies && l.physical != typeBoolean:
		if len(data)%l.width() != 0 {
			return nil, errRuns
		}
		return &splitStreams{data: data, width: l.width()}, nil
	}
	return nil, pgerr.Unsupported("encoding %s (%d) for type %s", encoding, int(encoding), l.physical)
}

var errDeltas = errors.New("a delta-encoded page is invalid")

// deltas decodes DELTA_BINARY_PACKED: a first value, then blocks of differences, each of bit-packed miniblocks.
type deltas struct {
	data                     []byte // after the current miniblock
	miniblocks, perMiniblock int
	total                    int // values after the current miniblock
	last, minDelta           int64
	widths                   []byte // of the block's remaining miniblocks

	packed     []byte // from the current miniblock on
	bit, width uint
	left       int
	values     []int64
}

func (d *deltas) begin(data []byte) error {
	header := thrift{data: data} // which has the same varints
	block, miniblocks, total, first := header.uvarint(), header.uvarint(), header.uvarint(), header.zigzag()
	if header.err == nil && total == 0 { // a page of nulls needs no block size
		*d = deltas{data: header.data}
		return nil
	}
	if header.err != nil || block >= 1<<31 || total >= 1<<31 || miniblocks == 0 || miniblocks > block || block%(8*miniblocks) != 0 {
		return errDeltas
	}
	// The first value is treated as a miniblock with one difference of 0.
	*d = deltas{data: header.data, miniblocks: int(miniblocks), perMiniblock: int(block / miniblocks), last: first, left: min(1, int(total))}
	d.total = int(total) - d.left
	return nil
}

func (d *deltas) nextMiniblock() error {
	if d.total == 0 {
		return errRuns
	}
	if len(d.widths) == 0 {
		var size int
		if d.minDelta, size = binary.Varint(d.data); size <= 0 || size+d.miniblocks > len(d.data) {
			return errDeltas
		}
		d.widths, d.data = d.data[size:size+d.miniblocks], d.data[size+d.miniblocks:]
	}
	d.width, d.widths = uint(d.widths[0]), d.widths[1:]
	d.packed, d.bit, d.left = d.data, 0, min(d.perMiniblock, d.total)
	if d.width > 64 || d.left*int(d.width) > 8*len(d.data) {
		return errDeltas
	}
	d.total -= d.left
	d.data = d.data[min(len(d.data), d.perMiniblock*int(d.width)/8):] // some writers do not pad the last miniblock
	return nil
}

// rest returns the bytes after the last value.
func (d deltas) rest() ([]byte, error) {
	for d.total > 0 {
		if err := d.nextMiniblock(); err != nil {
			return nil, err
		}
	}
	return d.data, nil
}

// read returns the next n values, which are valid until the next call.
func (d *deltas) read(n int) ([]int64, error) {
	d.values = slices.Grow(d.values[:0], n)[:n]
	for out := d.values; len(out) > 0; {
		if d.left == 0 {
			if err := d.nextMiniblock(); err != nil {
				return nil, err
			}
		}
		n := min(d.left, len(out))
		d.unpack(out[:n])
		d.left, out = d.left-n, out[n:]
	}
	return d.values, nil
}

func (d *deltas) unpack(out []int64) {
	last, step, packed, bit, width, mask := d.last, d.minDelta, d.packed, d.bit, d.width, uint64(1)<<d.width-1
	switch d.bit += uint(len(out)) * width; {
	case width == 0:
		for i := range out {
			last += step
			out[i] = last
		}
	case width <= 56 && int(d.bit/8)+8 <= len(packed):
		for i := range out {
			last += step + int64(binary.LittleEndian.Uint64(packed[bit/8:])>>(bit%8)&mask)
			out[i], bit = last, bit+width
		}
	default:
		for i := range out {
			from := packed[bit/8:]
			if len(from) < 9 {
				var padded [9]byte
				copy(padded[:], from)
				from = padded[:]
			}
			last += step + int64((binary.LittleEndian.Uint64(from)>>(bit%8)|uint64(from[8])<<(64-bit%8))&mask)
			out[i], bit = last, bit+width
		}
	}
	d.last = last
}

type deltaIntegers struct {
	deltas
	width int // in bytes
}

func (t *deltaIntegers) plain(buffer []byte, n int) ([]byte, error) {
	values, err := t.read(n)
	if t.width == 8 && decode.LittleEndian {
		return decode.NativeBytes(values), err
	}
	width := t.width
	buffer = slices.Grow(buffer[:0], n*width+8)[:n*width+8]
	for i, x := range values { // a narrower value's upper bytes are overwritten by the next
		binary.LittleEndian.PutUint64(buffer[i*width:], uint64(x))
	}
	return buffer[:n*width], err
}

// deltaBytes decodes DELTA_LENGTH_BYTE_ARRAY and, with prefixes, DELTA_BYTE_ARRAY.
type deltaBytes struct {
	prefixes *deltas // how many bytes each value shares with the previous one
	lengths  deltas
	data     []byte
	previous []byte
	fixed    int // the length of all values, or 0
}

func (t *deltaBytes) begin(data []byte) (err error) {
	for _, d := range []*deltas{t.prefixes, &t.lengths} {
		if d == nil {
			continue
		}
		if err = d.begin(data); err == nil {
			data, err = d.rest()
		}
		if err != nil {
			return err
		}
	}
	t.data = data
	return nil
}

func (t *deltaBytes) plain(buffer []byte, n int) ([]byte, error) {
	var prefixes []int64
	lengths, err := t.lengths.read(n)
	if err == nil && t.prefixes != nil {
		prefixes, err = t.prefixes.read(n)
	}
	if err != nil {
		return nil, err
	}
	buffer, previous := buffer[:0], t.previous
	for i := range lengths {
		prefix, suffix := 0, int(uint32(lengths[i]))
		if prefixes != nil {
			prefix = int(uint32(prefixes[i]))
		}
		size := prefix + suffix
		if prefix > len(previous) || suffix > len(t.data) || t.fixed > 0 && size != t.fixed {
			return nil, errDeltas
		}
		if buffer, err = budget.Grow(buffer, 4+size); err != nil {
			return nil, err
		}
		if t.fixed == 0 {
			buffer = binary.LittleEndian.AppendUint32(buffer, uint32(size))
		}
		if prefix > 0 {
			buffer = append(buffer, previous[:prefix]...)
		}
		buffer = append(buffer, t.data[:suffix]...)
		previous, t.data = buffer[len(buffer)-size:], t.data[suffix:]
	}
	if t.previous, err = budget.Grow(t.previous[:0], len(previous)); err != nil {
		return nil, err
	}
	t.previous = append(t.previous, previous...)
	return buffer, nil
}

// splitStreams decodes BYTE_STREAM_SPLIT: the first bytes of all values, then the second bytes, and so on.
type splitStreams struct {
	data        []byte
	width, next int
}

func (t *splitStreams) plain(buffer []byte, n int) ([]byte, error) {
	width, count := t.width, len(t.data)/t.width
	if n > count-t.next {
		return nil, errRuns
	}
	buffer, err := budget.Grow(buffer[:0], n*width)
	if err != nil {
		return nil, err
	}
	buffer = buffer[:n*width]
	done := 0
	if width == 4 || width == 8 {
		for ; done+8 <= n; done += 8 {
			transpose(buffer[done*width:], t.data[t.next+done:], count, width)
		}
	}
	for k := range width {
		for i, b := range t.data[k*count+t.next:][done:n] {
			buffer[(done+i)*width+k] = b
		}
	}
	t.next += n
	return buffer, nil
}

// transpose joins eight values of 4 or 8 bytes from streams that lie stride bytes apart. It transposes the matrix of their bytes by
// exchanging blocks of 1, 2 and 4 bytes between words.
func transpose(dst, src []byte, stride, width int) {
	const ones, twos, fours = 0x00ff00ff00ff00ff, 0x0000ffff0000ffff, 0x00000000ffffffff
	exchange := func(a, b uint64, shift uint, mask uint64) (uint64, uint64) {
		t := (a>>shift ^ b) & mask
		return a ^ t<<shift, b ^ t
	}
	load := func(k int) uint64 { return binary.LittleEndian.Uint64(src[k*stride : k*stride+8]) }
	store := func(i, k int, a, b uint64) {
		a, b = exchange(a, b, 32, fours)
		binary.LittleEndian.PutUint64(dst[8*i:8*i+8], a)
		binary.LittleEndian.PutUint64(dst[8*k:8*k+8], b)
	}
	a, b := exchange(load(0), load(1), 8, ones)
	c, d := exchange(load(2), load(3), 8, ones)
	a, c = exchange(a, c, 16, twos)
	b, d = exchange(b, d, 16, twos)
	if width == 4 {
		store(0, 2, a, b)
		store(1, 3, c, d)
		return
	}
	e, f := exchange(load(4), load(5), 8, ones)
	g, h := exchange(load(6), load(7), 8, ones)
	e, g = exchange(e, g, 16, twos)
	f, h = exchange(f, h, 16, twos)
	store(0, 4, a, e)
	store(1, 5, b, f)
	store(2, 6, c, g)
	store(3, 7, d, h)
}
