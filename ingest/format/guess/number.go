package guess

import (
	"bytes"
	"math"
	"strconv"
	"unsafe"

	"datapunk/types/numeric"
)

// shortDigits is how many digits always fit into an int64.
const shortDigits = 18

// maxExponentDigits covers every double. Something like 1e99999 is more likely a hash, and is expensive as a numeric.
const maxExponentDigits = 3

// number is what a text has of one.
type number struct {
	value    int64 // without the sign of its fraction, if it has no more than shortDigits
	digits   int
	fraction int // digits behind the point
	exponent bool
}

// scan reads a number: digits, perhaps with a point among them or before them, perhaps with an exponent. A zero begins it only
// right before the point.
func scan(text []byte, point byte) (n number, ok bool) {
	i, negative := 0, false
	if len(text) > 0 && text[0] == '-' {
		i, negative = 1, true
	}
	start := i
	for ; i < len(text) && text[i]-'0' <= 9; i++ {
		n.value = n.value*10 + int64(text[i]-'0')
	}
	whole := i - start
	if whole > 1 && text[start] == '0' {
		return n, false
	}
	if n.digits = whole; i < len(text) && text[i] == point {
		start = i + 1
		for i = start; i < len(text) && text[i]-'0' <= 9; i++ {
			n.value = n.value*10 + int64(text[i]-'0')
		}
		if n.fraction = i - start; n.fraction == 0 {
			return n, false
		}
		n.digits += n.fraction
	}
	if n.digits == 0 {
		return n, false
	}
	if negative {
		n.value = -n.value
	}
	if i < len(text) && text[i]|0x20 == 'e' {
		if i++; i < len(text) && (text[i] == '-' || text[i] == '+') {
			i++
		}
		start = i
		for i < len(text) && text[i]-'0' <= 9 {
			i++
		}
		if n.exponent = true; i == start || len(bytes.TrimLeft(text[start:i], "0")) > maxExponentDigits {
			return n, false
		}
	}
	return n, i == len(text)
}

// integer reads a number that fits into an int64.
func integer(text []byte) (int64, bool) {
	i, negative := 0, false
	if len(text) > 0 && text[0] == '-' {
		i, negative = 1, true
	}
	digits := len(text) - i
	if digits == 0 || digits > 19 || digits > 1 && text[i] == '0' {
		return 0, false
	}
	n := uint64(0)
	for ; i < len(text); i++ {
		d := text[i] - '0'
		if d > 9 {
			return 0, false
		}
		n = n*10 + uint64(d)
	}
	if negative {
		return -int64(n), n <= 1<<63
	}
	return int64(n), n <= math.MaxInt64
}

// kinds are the types that a number may have. A double has it only if it keeps all digits.
func (n number) kinds(text []byte, point byte) Kinds {
	const sure = 15 // digits that every double keeps
	k := Numeric | Float | decimal
	switch {
	case n.exponent:
		k = 0
		if _, err := float(text, point); err == nil {
			k = Float
		}
		if _, err := numeric.Parse(string(pointed(text, point))); err == nil {
			k |= Numeric
		}
		return k
	case n.digits > sure:
		f, err := float(text, point)
		switch {
		case err != nil || !bytes.Equal(strconv.AppendFloat(nil, f, 'f', -1, 64), pointed(text, point)):
			k = Numeric | decimal
		case n.fraction > 0:
			k = Numeric | Float
		}
	}
	if _, fits := integer(text); fits {
		k |= Int
	}
	return k
}

// shape tells codes from scientific notation, which has a point, a sign, or the form 1e5.
func (n number) shape(text []byte) Kinds {
	switch {
	case n.fraction > 0 || text[0] == '-' || n.exponent && bytes.ContainsAny(text, "+-"):
		return usual
	case n.exponent && (text[1] != 'e' || text[0] == '0'):
		return Code
	}
	return Code | usual
}

// special tells the numbers that are none.
func special(text []byte) bool {
	negative := len(text) > 0 && text[0] == '-'
	if negative {
		text = text[1:]
	}
	return bytes.EqualFold(text, []byte("inf")) || bytes.EqualFold(text, []byte("infinity")) || !negative && bytes.EqualFold(text, []byte("nan"))
}

func float(text []byte, point byte) (float64, error) {
	text = pointed(text, point)
	return strconv.ParseFloat(unsafe.String(&text[0], len(text)), 64)
}

// pointed is a number with a point for its decimal sign.
func pointed(text []byte, point byte) []byte {
	if point == '.' {
		return text
	}
	return bytes.Replace(text, []byte{point}, []byte{'.'}, 1)
}

// HasScale reports whether a text has exactly the scale of a numeric type's modifier, within its precision, so that the modifier changes nothing.
func HasScale(text []byte, mod int32) bool {
	precision, scale, _ := numeric.SplitTypmod(mod)
	n, ok := scan(text, '.')
	return ok && !n.exponent && n.fraction == scale && n.digits <= precision
}
