// Package sketch has mergeable summaries of values and time series, and their stored format (docs/format/sketches.md).
//
// Invariants:
//
//	S1  A summary does not depend on the order in which values are added or summaries merged, except that Counter and
//	    TimeWeight have to be appended to in the order of time.
//	S2  No method panics on a summary that Decode has accepted.
package sketch

import (
	"encoding/binary"
	"math"

	"datapunk/internal/budget"
	"datapunk/internal/pgerr"
)

const version = 1

// Summary is a pointer to one of this package's stored types.
type Summary interface {
	// transfer lists the fields, for both encoding and decoding.
	transfer(*codec)
}

// Encode returns the stored form.
func Encode(s Summary) []byte { return encode(s, false) }

// EncodeState is Encode without rounding, for a summary to which more values will be added.
func EncodeState(s Summary) []byte { return encode(s, true) }

func encode(s Summary, exact bool) []byte {
	c := codec{data: append(make([]byte, 0, 128), version), exact: exact}
	s.transfer(&c)
	return c.data
}

// Decode validates a stored form and reads it into an empty summary.
func Decode(data []byte, s Summary) error { return decode(data, s, false) }

// DecodeState is Decode for the result of EncodeState.
func DecodeState(data []byte, s Summary) error { return decode(data, s, true) }

func decode(data []byte, s Summary, exact bool) error {
	if err := budget.Check(24 * int64(len(data))); err != nil {
		return err
	}
	c := codec{data: data, decoding: true, exact: exact}
	c.tag(version)
	if s.transfer(&c); c.invalid || len(c.data) > 0 {
		return pgerr.New(pgerr.InvalidBinaryRepresentation, "the summary is damaged, or of another type or version")
	}
	return nil
}

// codec appends fields to data, or consumes them from it.
type codec struct {
	data              []byte
	decoding, invalid bool
	exact             bool // sums keep all their bits
	overflowed        bool // see Overflowed
}

// require makes decoding fail unless a condition holds, and reports whether to go on.
func (c *codec) require(condition bool) bool {
	c.invalid = c.invalid || c.decoding && !condition
	return !c.invalid
}

func (c *codec) bytes(b []byte) {
	if !c.decoding {
		c.data = append(c.data, b...)
	} else if c.require(len(b) <= len(c.data)) {
		c.data = c.data[copy(b, c.data):]
	}
}

func (c *codec) tag(want byte) {
	b := [1]byte{want}
	c.bytes(b[:])
	c.require(b[0] == want)
}

func (c *codec) flag(x *bool) {
	var b [1]byte
	if *x {
		b[0] = 1
	}
	c.bytes(b[:])
	*x = c.require(b[0] <= 1) && b[0] == 1
}

func (c *codec) word(x *uint64) {
	var b [8]byte
	binary.LittleEndian.PutUint64(b[:], *x)
	c.bytes(b[:])
	*x = binary.LittleEndian.Uint64(b[:])
}

// float stores one NaN and one zero, so that equal summaries have equal bytes.
func (c *codec) float(x *float64) {
	bits := math.Float64bits(*x)
	if math.IsNaN(*x) {
		bits = 0x7ff8 << 48
	} else if *x == 0 {
		bits = 0
	}
	c.word(&bits)
	*x = math.Float64frombits(bits)
}

func (c *codec) integer(x *int64, least, most int64) {
	if !c.decoding {
		c.data = binary.AppendVarint(c.data, *x)
	} else if value, n := binary.Varint(c.data); c.require(n > 0 && least <= value && value <= most) {
		*x, c.data = value, c.data[n:]
	}
}

// list transfers a length and then the elements, each of which takes at least size bytes.
func list[T any](c *codec, elements *[]T, size int, transfer func(*T)) {
	n := int64(len(*elements))
	if c.integer(&n, 0, int64(len(c.data)/size)); c.decoding {
		*elements = make([]T, n)
	}
	for i := range *elements {
		transfer(&(*elements)[i])
	}
}

// maxCount is the most values in a summary. The sum of two counts cannot overflow.
const maxCount = 1 << 60

func addCount(count *int64, more int64) error {
	if *count += more; *count > maxCount {
		return pgerr.New(pgerr.NumericValueOutOfRange, "the summary has too many values")
	}
	return nil
}

func invalid(format string, args ...any) *pgerr.Error {
	return pgerr.Newf(pgerr.InvalidParameterValue, format, args...)
}
