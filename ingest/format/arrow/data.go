package arrow

import (
	"slices"
	"sort"

	"datapunk/ingest/format/decode"
	"datapunk/types"
	pgformat "datapunk/types/format"
	"datapunk/types/vector"
)

// data is an array of a batch. Its buffers are validated as values are read.
type data struct {
	*field
	n        int
	hasNulls bool
	validity []byte
	buffers  [][]byte
	parts    []*data // the children, or the dictionary and its deltas
}

func bit(b []byte, i int) bool { return slice(b, i/8, 1)[0]>>(i%8)&1 != 0 }

// resolve follows dictionaries, runs and unions to the array that holds value i. It returns nil for null.
func (d *data) resolve(i int) (*data, int) {
	for {
		if i < 0 || i >= d.n {
			decode.Failf("an index is out of bounds")
		}
		if d.layout == nullLayout || d.hasNulls && !bit(d.validity, i) {
			return nil, 0
		}
		switch d.layout {
		case dictionaryLayout:
			d, i = d.lookup(d.number(d.value(i)))
		case runLayout:
			ends := d.parts[0]
			d, i = d.parts[1], sort.Search(ends.n, func(k int) bool { return signed(ends.value(k)) > i })
		case sparseLayout, denseLayout:
			child := slices.Index(d.typeIDs, intAt(d.buffers[0], i, 1))
			if d.require(child >= 0); d.layout == denseLayout {
				i = intAt(d.buffers[1], i, 4)
			}
			d = d.parts[child]
		default:
			return d, i
		}
	}
}

func (d *data) lookup(i int) (*data, int) {
	for _, part := range d.parts {
		if i < part.n {
			return part, i
		}
		i -= part.n
	}
	decode.Failf("a value is not in the dictionary")
	return nil, 0
}

// value returns the bytes of a scalar.
func (d *data) value(i int) []byte {
	if d.layout == binaryLayout {
		from, n := d.extent(i)
		return slice(d.buffers[1], from, n)
	}
	b := slice(d.buffers[0], i*d.width, d.width)
	if d.layout != viewLayout {
		return b
	}
	const inline = 12
	n, buffer := intAt(b, 0, 4), intAt(b, 2, 4)
	if n <= inline {
		return slice(b, 4, n)
	}
	if buffer < 0 || buffer >= len(d.buffers)-1 {
		decode.Failf("a view refers to a missing buffer")
	}
	return slice(d.buffers[1+buffer], intAt(b, 3, 4), n)
}

// extent returns the first element and the length of a list or string.
func (d *data) extent(i int) (from, n int) {
	if d.layout == fixedListLayout {
		return i * d.width, length(d.width)
	}
	if from = intAt(d.buffers[0], i, d.width); d.layout == listViewLayout {
		return from, length(intAt(d.buffers[1], i, d.width))
	}
	return from, length(intAt(d.buffers[0], i+1, d.width) - from)
}

// store sets a row to value i of an array.
func (c *cursor) store(d *data, i int, out *vector.Vector, row int) {
	switch d, i := d.resolve(i); {
	case d == nil:
		out.SetNull(row)
	case out.Type == types.JSONB:
		c.JSON(out, row, func() { c.writeJSON(d, i, 0) })
	case d.set != nil:
		b := d.value(i)
		decode.Must(c.Memory.Add(len(b)))
		decode.Must(d.set(out, row, b))
	case d.layout == bitLayout:
		vector.Of[bool](out)[row] = bit(d.buffers[0], i)
	default:
		c.Array(out, row, func(add func() (*vector.Vector, int)) {
			from, n := d.extent(i)
			for k := range n {
				elements, at := add()
				c.store(d.parts[0], from+k, elements, at)
			}
		})
	}
}

func (c *cursor) writeJSON(d *data, i, depth int) {
	switch d, i := d.resolve(i); {
	case depth > decode.MaxDepth:
		decode.Failf("a value is nested too deeply")
	case d == nil:
		c.Open("null")
	case d.set != nil || d.layout == bitLayout:
		c.Scalar(d.Type, func(v *vector.Vector) { c.store(d, i, v, 0) })
	case d.layout == structLayout:
		c.Open("{")
		for _, member := range d.parts {
			c.Key(member.Name)
			c.writeJSON(member, i, depth+1)
		}
		c.End("}")
	case d.kind == typeMap && d.parts[0].parts[0].Type != types.JSONB:
		c.Open("{")
		for k, n := d.extent(i); n > 0; k, n = k+1, n-1 {
			c.Key(c.keyText(d.parts[0].parts[0], k))
			c.writeJSON(d.parts[0].parts[1], k, depth+1)
		}
		c.End("}")
	default:
		c.Open("[")
		for k, n := d.extent(i); n > 0; k, n = k+1, n-1 {
			c.writeJSON(d.parts[0], k, depth+1)
		}
		c.End("]")
	}
}

func (c *cursor) keyText(keys *data, i int) string {
	v := vector.New(keys.Type, 1)
	if c.store(keys, i, v, 0); v.Null(0) {
		decode.Failf("a map has a null key")
	}
	text, err := pgformat.Text(nil, nil, v, 0)
	decode.Must(err)
	return string(text)
}
