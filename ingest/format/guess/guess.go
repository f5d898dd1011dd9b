// Package guess finds the types that texts of a file have, and reads them. It takes what means the same to everybody: numbers
// with a point, ISO dates, true and false. Anything else is text, also numbers that begin with a zero, as postal codes do,
// and codes such as 12E3, unless another number of the column has a point or a sign.
//
// Invariant: Read reads a text as a type if, and only if, Of says that it may have that type. So a column is the same whichever
// of its values were looked at first.
package guess

import (
	"bytes"

	"datapunk/types"
	"datapunk/types/datetime"
	"datapunk/types/numeric"
	"datapunk/types/vector"
)

// Kinds is a set of types that all texts seen so far may have.
type Kinds uint16

// The types, the first of a set being the best for its texts.
const (
	Bool Kinds = 1 << iota
	Int
	Numeric
	Float
	Date
	Time
	Timestamp
	TimestampTZ
	decimal // a number that people write; not one with an exponent, or with all digits of a double
	// Code is a number without point or sign, which may as well be an identifier. Clear it where the format says that it is a number.
	Code
	usual // a number that is not like 12E3
	// Any is the set before a text was seen.
	Any = 1<<iota - 1
)

var byKind = []*types.Type{types.BoolType, types.Int8, types.NumericType, types.Float8, types.Date, types.Time, types.Timestamp, types.Timestamptz}

// Type is the best type for texts, which is text if they have no other in common, or if there are none. Numbers keep all their digits.
func (k Kinds) Type() *types.Type {
	switch {
	case k == Any, k&(Code|usual) == Code:
		return types.Text
	case k&(Float|decimal) == Float:
		return types.Float8
	}
	for i, t := range byKind {
		if k&(1<<i) != 0 {
			return t
		}
	}
	return types.Text
}

// Of is what a text may be; point is the decimal sign.
func Of(text []byte, point byte) Kinds {
	text = bytes.TrimSpace(text)
	if len(text) == 0 {
		return 0
	}
	if c := text[0]; c-'0' > 9 && c != '-' && c != point {
		if _, ok := truth(text); ok {
			return Bool
		}
		if special(text) {
			return Numeric | Float
		}
		return 0
	}
	if n, ok := scan(text, point); ok {
		if k := n.kinds(text, point); k != 0 {
			return k | n.shape(text)
		}
		return 0
	}
	if _, ok := date(text); ok {
		return Date | Timestamp
	}
	if _, ok := clock(text); ok {
		return Time
	}
	if _, zoned, ok := moment(text); ok && zoned {
		return TimestampTZ
	} else if ok {
		return Timestamp
	}
	if special(text) {
		return Numeric | Float
	}
	return 0
}

// Read reads a text as one of the types into row i. It tells whether the text has that type.
func Read(t *types.Type, point byte, text []byte, out *vector.Vector, i int) (ok bool) {
	text = trim(text)
	switch t {
	case types.Int8:
		vector.Of[int64](out)[i], ok = integer(text)
	case types.NumericType:
		n, number := scan(text, point)
		if number && n.digits <= shortDigits && !n.exponent {
			out.SetScaled(i, n.value, n.fraction)
			return true
		}
		if !number && !special(text) {
			return false
		}
		d, err := numeric.Parse(string(pointed(text, point)))
		vector.Of[numeric.Decimal](out)[i], ok = d, err == nil
	case types.Float8:
		if _, number := scan(text, point); !number && !special(text) {
			return false
		}
		f, err := float(text, point)
		vector.Of[float64](out)[i], ok = f, err == nil
	case types.BoolType:
		vector.Of[bool](out)[i], ok = truth(text)
	case types.Date:
		vector.Of[datetime.Date](out)[i], ok = date(text)
	case types.Time:
		vector.Of[datetime.Time](out)[i], ok = clock(text)
	case types.Timestamp:
		if d, plain := date(text); plain {
			vector.Of[datetime.Timestamp](out)[i] = datetime.Timestamp(int64(d) * 86400e6)
			return true
		}
		at, zoned, moment := moment(text)
		vector.Of[datetime.Timestamp](out)[i], ok = at, moment && !zoned
	case types.Timestamptz:
		at, zoned, moment := moment(text)
		vector.Of[datetime.Timestamp](out)[i], ok = at, moment && zoned
	}
	return ok
}

// trim is bytes.TrimSpace where there mostly is none.
func trim(text []byte) []byte {
	if n := len(text); n > 0 && text[0] > ' ' && text[n-1] > ' ' && text[n-1] < 0x80 {
		return text
	}
	return bytes.TrimSpace(text)
}

func truth(text []byte) (value, ok bool) {
	switch {
	case len(text) == 4 && (text[0]|0x20) == 't':
		return true, bytes.EqualFold(text, []byte("true"))
	case len(text) == 5 && (text[0]|0x20) == 'f':
		return false, bytes.EqualFold(text, []byte("false"))
	}
	return false, false
}

// MeansNull reports whether a trimmed text is a usual way to leave out a number or date.
func MeansNull(text []byte) bool {
	switch string(text) {
	case "", "NA", "N/A", "n/a", "#N/A", "NULL", "null", "None", `\N`, "-", "–", "—":
		return true
	}
	return false
}
