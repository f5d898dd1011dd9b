package column

import (
	"math/bits"
	"unsafe"

	"datapunk/internal/simd"
	"datapunk/internal/threshold"
	"datapunk/kv"
	"datapunk/types"
	"datapunk/types/datetime"
	"datapunk/types/vector"
)

// Place says which rows of a segment are read into a vector: row i is row From+i, or that which List has for it.
type Place struct {
	From int
	List []int32

	selection *Selection // if set, no other rows are read
}

func (p *Place) of(i int32) int {
	if p.List != nil {
		return int(p.List[i])
	}
	return p.From + int(i)
}

// worthAll is of how many rows that follow each other one must be wanted for all to be read: that takes a fraction of finding each.
const worthAll = 4

// worthUnpacking is the same for SIMD unpacking alone, which also spares the cache misses of scattered reads.
const worthUnpacking = 12

// Read reads those of the first n rows of out that sel names, and maybe others. out is empty (vector.Init). Choices and words
// come with their codes. Integers and floats that are read by a list may also be added to other rows of out.
func (c *Column) Read(out *vector.Vector, at Place, n int, sel []int32) error {
	if phys := c.t.Phys; at.List != nil && (phys == types.Int32 || phys == types.Int64 || phys == types.Float64) {
		out.AssumeRoom(n, vector.Uncoded)
	} else {
		out.AssumeRoom(n, vector.Empty)
	}
	dense := at.List == nil && worthAll*len(sel) >= n
	var codes []int32
	if c.listed != nil {
		codes = out.Code(c.listed)
		some(&c.packed, codes, at, n, sel, dense)
	}
	if dense && c.form != datums {
		sel = vector.Sequence(nil, n)
	}
	if err := c.values(out, codes, at, n, sel, dense); err != nil {
		return err
	}
	c.readNulls(out, codes, at, sel)
	return nil
}

// readNulls marks the selected rows that are NULL.
func (c *Column) readNulls(out *vector.Vector, codes []int32, at Place, sel []int32) {
	if c.nulls == nil {
		return
	}
	if at.List == nil && at.From%64 == 0 && vector.IsSequence(sel) {
		c.copyNulls(out, codes, at.From, len(sel))
		return
	}
	for _, i := range sel {
		if c.nulls.Get(at.of(i)) {
			if out.SetNull(int(i)); codes != nil {
				codes[i] = int32(c.listed.Len - 1)
			}
		}
	}
}

// copyNulls reads the nulls of n rows by whole words. from is a multiple of 64.
func (c *Column) copyNulls(out *vector.Vector, codes []int32, from, n int) {
	for row := 0; row < n && (from+row)/64 < len(c.nulls); row += 64 {
		word := c.nulls[(from+row)/64] & (1<<min(n-row, 64) - 1)
		if word == 0 {
			continue
		}
		out.SetNull(row + bits.TrailingZeros64(word)) // grows the bitmap
		out.Nulls[row/64] |= word
		for ; codes != nil && word != 0; word &= word - 1 {
			codes[row+bits.TrailingZeros64(word)] = int32(c.listed.Len - 1)
		}
	}
}

// values reads what stands in the rows, null or not. codes are their places in the column's list, if it has one.
func (c *Column) values(out *vector.Vector, codes []int32, at Place, n int, sel []int32, dense bool) error {
	switch c.t.Phys {
	case types.Bool:
		numbersInto(c, vector.Of[uint8](out), codes, at, n, sel, dense)
	case types.Int16:
		numbersInto(c, vector.Of[int16](out), codes, at, n, sel, dense)
	case types.Int32, types.Float32:
		numbersInto(c, vector.Of[int32](out), codes, at, n, sel, dense)
	case types.Int64, types.Float64:
		numbersInto(c, vector.Of[int64](out), codes, at, n, sel, dense)
	case types.Numeric:
		if !c.scaled {
			return c.datums(out, at, sel)
		}
		if len(sel) > 0 {
			numbersInto(c, out.Scale(c.scale), codes, at, n, sel, dense)
		}
	case types.Bytes:
		c.bytesInto(out, codes, at, n, sel, dense)
	default:
		return c.datums(out, at, sel)
	}
	return nil
}

func numbersInto[T number](c *Column, out []T, codes []int32, at Place, n int, sel []int32, dense bool) {
	if c.form != choice {
		some(&c.packed, out, at, n, sel, dense)
		return
	}
	for _, i := range sel {
		out[i] = T(c.choice[codes[i]])
	}
}

// some reads the numbers of sel, or of all n rows if they are dense.
func some[T number](p *packed, out []T, at Place, n int, sel []int32, dense bool) {
	switch {
	case dense, at.List == nil && unsafe.Sizeof(T(0)) >= 4 && simd.Enabled && worthUnpacking*len(sel) >= n:
		read(p, at.From, out[:n])
	case at.List == nil && at.From/threshold.BlockRows == (at.From+n-1)/threshold.BlockRows:
		p.prefetchAfter(at.From/threshold.BlockRows, len(sel))
		pick(&p.blocks[at.From/threshold.BlockRows], at.From%threshold.BlockRows, n, sel, out)
	case at.List != nil && worthAll*len(sel) >= n:
		stretches(p, out, at.List, sel)
	default:
		for _, i := range sel {
			out[i] = T(p.at(at.of(i)))
		}
	}
}

// stretches reads the numbers of sel from their places in a list. Those between two changed rows follow each other, and are read at once.
func stretches[T number](p *packed, out []T, list, sel []int32) {
	for len(sel) > 0 {
		i, row, n := sel[0], list[sel[0]], int32(1)
		for int(n) < len(sel) && sel[n] == i+n && list[i+n] == row+n {
			n++
		}
		if sel = sel[n:]; n == 1 {
			out[i] = T(p.at(int(row)))
		} else {
			read(p, int(row), out[i:i+n])
		}
	}
}

// bytesInto makes views of the column's own memory.
func (c *Column) bytesInto(out *vector.Vector, codes []int32, at Place, n int, sel []int32, dense bool) {
	if c.inline || len(sel) == 0 {
		out.Lend(nil) // spares the next batch from clearing the views
	} else {
		out.Lend(c.bytes)
	}
	views := vector.Of[vector.View](out)
	switch {
	case c.form == words && dense:
		decode(views, c.views, codes[:n])
	case c.form == words:
		for _, i := range sel {
			views[i] = c.views[codes[i]]
		}
	case dense:
		var room [257]int64 // where the text before ends, and each of these
		for from := 0; from < n; from += len(room) - 1 {
			first := at.From + from
			ends := room[1:min(len(room), 1+n-from)]
			read(&c.packed, first, ends)
			if room[0] = 0; first > 0 {
				room[0] = c.packed.at(first - 1)
			}
			vector.SetBorrowedViews(views[from:], c.bytes, room[0], ends)
		}
	default:
		for _, i := range sel {
			start, end := piece(&c.packed, at.of(i), len(c.bytes))
			views[i].Lent(c.bytes, start, end)
		}
	}
}

// decode looks codes up in a dictionary.
//
//go:noinline
func decode(out, dictionary []vector.View, codes []int32) {
	out = out[:len(codes)]
	for i, code := range codes {
		out[i] = dictionary[code]
	}
}

// datums reads values of any other layout.
func (c *Column) datums(out *vector.Vector, at Place, sel []int32) error {
	var ends [256]int64 // of the next rows, if they follow each other
	dense, start, end := at.List == nil && vector.IsSequence(sel), 0, 0
	for k, i := range sel {
		p := at.of(i)
		if dense && k%len(ends) > 0 {
			start, end = end, min(max(int(ends[k%len(ends)]), end), len(c.bytes))
		} else if start, end = piece(&c.packed, p, len(c.bytes)); dense {
			read(&c.packed, p, ends[:min(len(ends), len(sel)-k)])
		}
		if c.nulls.Get(p) {
			continue
		} else if out.Phys() == types.Interval && end-start == 16 {
			vector.Of[datetime.Interval](out)[i] = vector.DecodeInterval([16]byte(c.bytes[start:]))
		} else if _, ok := out.DecodeDatum(int(i), c.bytes[start:end]); !ok {
			return kv.ErrCorrupt
		}
	}
	return nil
}
