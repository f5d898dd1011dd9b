package column

import (
	"bytes"
	"encoding/binary"
	"math"
	"slices"

	"datapunk/kv"
	"datapunk/types"
	"datapunk/types/vector"
)

// The keys of a compressed table, and the entries of its indexes, are cut into fields, which are stored like columns. A field that
// repeats a column or an earlier field is stored as a reference to it.

// field is one part of each key or value of a segment.
type field struct {
	bytes []byte
	ends  []int64
	// If all parts have one width, and differ only in their last eight bytes, numbers has these, and prefix the bytes before.
	numbers []int64
	prefix  []byte
	width   int
}

// How a field is stored.
const (
	fieldBytes       = iota // as a column of bytea
	fieldNumbers            // as byte planes
	fieldSame               // it equals an earlier field
	fieldOfField            // its numbers are a constant plus or minus those of an earlier field,
	fieldOfColumn           // or those of a column
	fieldEscapedText        // it is the ascending key form of a column of bytes
	fieldInterleaved        // as interleaved sequences
)

func (f *field) add(part []byte) {
	f.bytes = append(f.bytes, part...)
	f.ends = append(f.ends, int64(len(f.bytes)))
}

func (f *field) at(row int) []byte {
	if row == 0 {
		return f.bytes[:f.ends[0]]
	}
	return f.bytes[f.ends[row-1]:f.ends[row]]
}

// findNumbers sets numbers if it can.
func (f *field) findNumbers() {
	f.width = int(f.ends[0])
	f.prefix, f.numbers = f.bytes[:max(f.width-8, 0)], f.numbers[:0]
	for row := range f.ends {
		part := f.at(row)
		if len(part) != f.width || !bytes.HasPrefix(part, f.prefix) {
			f.numbers = f.numbers[:0]
			return
		}
		var word [8]byte
		copy(word[8-(f.width-len(f.prefix)):], part[len(f.prefix):])
		f.numbers = append(f.numbers, int64(binary.BigEndian.Uint64(word[:])))
	}
}

// addNumbers is the inverse of findNumbers.
func (f *field) addNumbers() {
	f.bytes, f.ends = make([]byte, 0, f.width*len(f.numbers)), make([]int64, 0, len(f.numbers))
	var word [8]byte
	for _, x := range f.numbers {
		binary.BigEndian.PutUint64(word[:], uint64(x))
		f.bytes = append(f.bytes, f.prefix...)
		f.add(word[8-(f.width-len(f.prefix)):])
	}
}

// affine finds the sign and the constant by which all numbers follow from others.
func affine(numbers, from []int64) (sign, constant int64, ok bool) {
	if len(from) != len(numbers) {
		return 0, 0, false
	}
	for _, sign := range []int64{1, -1} {
		constant, row := numbers[0]-sign*from[0], 1
		for row < len(numbers) && numbers[row] == constant+sign*from[row] {
			row++
		}
		if row == len(numbers) {
			return sign, constant, true
		}
	}
	return 0, 0, false
}

// appendEscaped appends the form of a text in an ascending key (docs/format/key.md).
func appendEscaped(dst, text []byte) []byte {
	dst = append(dst, 1)
	for _, c := range text {
		if dst = append(dst, c); c == 0 {
			dst = append(dst, 0xff)
		}
	}
	return append(dst, 0, 1)
}

func (f *field) escapes(b *Builder) bool {
	if b.t.Phys != types.Bytes {
		return false
	}
	texts, form := field{bytes: b.bytes, ends: b.ends}, []byte(nil)
	for row := range f.ends {
		if form = appendEscaped(form[:0], texts.at(row)); !bytes.Equal(form, f.at(row)) {
			return false
		}
	}
	return true
}

// appendField appends the last of some fields. A column may be nil.
func (e *coldEncoder) appendField(dst []byte, fields []field, columns []*Builder) []byte {
	f, earlier := &fields[len(fields)-1], fields[:len(fields)-1]
	reference := func(kind byte, to int) []byte { return binary.AppendUvarint(append(dst, kind), uint64(to)) }
	if f.findNumbers(); len(f.numbers) == 0 {
		if i := slices.IndexFunc(earlier, func(o field) bool { return bytes.Equal(o.bytes, f.bytes) && slices.Equal(o.ends, f.ends) }); i >= 0 {
			return reference(fieldSame, i)
		}
		if i := slices.IndexFunc(columns, func(b *Builder) bool { return b != nil && f.escapes(b) }); i >= 0 {
			return reference(fieldEscapedText, i+1)
		}
		return e.appendColumn(reference(fieldBytes, 0), &Builder{t: types.Bytea, count: len(f.ends), bytes: f.bytes, ends: f.ends})
	}
	numeric := func(kind byte, to int) []byte {
		return append(appendSized(reference(kind, to), f.prefix), byte(f.width-len(f.prefix)))
	}
	for i := range len(earlier) + len(columns) {
		kind, to, from := byte(fieldOfField), i, []int64(nil)
		if i < len(earlier) {
			from = earlier[i].numbers
		} else if b := columns[i-len(earlier)]; b != nil && b.numeric() {
			kind, to, from = fieldOfColumn, i-len(earlier)+1, b.numbers
		}
		if sign, constant, ok := affine(f.numbers, from); ok {
			return binary.AppendUvarint(append(numeric(kind, to), byte(sign)), uint64(constant))
		}
	}
	start := len(dst)
	if dst = e.appendNumbers(numeric(fieldNumbers, 0), f.numbers); len(dst)-start > len(f.numbers)/8 {
		planes := dst
		dst = dst[:start:start]
		if dst = e.appendInterleaved(numeric(fieldInterleaved, 0), f.numbers, len(planes)); dst == nil {
			return planes
		}
	}
	return dst
}

// field reads what appendField wrote of so many rows. open returns a column of the segment by its number.
func (r *coldReader) field(earlier []field, rows int, open func(int) (*Column, error)) (f field, err error) {
	kind, to := r.byte(), int(min(r.number(), math.MaxUint16))
	var c *Column
	switch {
	case r.bad || kind > fieldInterleaved || (kind == fieldSame || kind == fieldOfField) && to >= len(earlier):
		return f, kv.ErrCorrupt
	case kind == fieldSame:
		return earlier[to], nil
	case kind == fieldBytes:
		c, err = r.column(types.Bytea, rows)
	case kind == fieldOfColumn || kind == fieldEscapedText:
		c, err = open(to)
	}
	if err != nil {
		return f, err
	}
	if kind == fieldBytes || kind == fieldEscapedText {
		return f, f.addTexts(c, kind == fieldEscapedText)
	}
	f.prefix = r.sized()
	f.width = len(f.prefix) + int(min(r.byte(), 8))
	switch kind {
	case fieldNumbers:
		f.numbers = r.numbers(rows)
	case fieldInterleaved:
		f.numbers = r.interleaved(rows)
	case fieldOfField:
		f.numbers = slices.Clone(earlier[to].numbers)
	default:
		f.numbers = c.allNumbers()
	}
	if kind == fieldOfField || kind == fieldOfColumn {
		sign, constant := int64(int8(r.byte())), int64(r.number())
		for i, x := range f.numbers {
			f.numbers[i] = constant + sign*x
		}
	}
	if r.bad || len(f.numbers) != rows {
		return f, kv.ErrCorrupt
	}
	f.addNumbers()
	return f, nil
}

func (f *field) addTexts(c *Column, escaped bool) error {
	if c.form != words && c.form != texts {
		return kv.ErrCorrupt
	}
	v := vector.New(types.Bytea, c.count)
	if err := c.Read(v, Place{}, c.count, vector.Sequence(nil, c.count)); err != nil {
		return err
	}
	for row := range c.count {
		text := v.Bytes(row)
		if escaped {
			f.bytes, text = appendEscaped(f.bytes, text), nil
		}
		f.add(text)
	}
	return nil
}

// allNumbers returns Builder.numbers, or nil for a column of another form.
func (c *Column) allNumbers() []int64 {
	if c.form != numbers && c.form != choice {
		return nil
	}
	values := make([]int64, c.count)
	if read(&c.packed, 0, values); c.form == choice {
		for i, place := range values {
			values[i] = c.choice[place]
		}
	}
	return values
}

// join concatenates the fields of each row to a column of the form texts.
func join(fields []field, rows int) (*Column, error) {
	size := 0
	for i := range fields {
		size += len(fields[i].bytes)
	}
	b := &Builder{t: types.Bytea, plain: true, count: rows, bytes: make([]byte, 0, size), ends: make([]int64, rows)}
	for row := range rows {
		for i := range fields {
			b.bytes = append(b.bytes, fields[i].at(row)...)
		}
		b.ends[row] = int64(len(b.bytes))
	}
	return Open(types.Bytea, b.Append(nil))
}
