package eval

import (
	"math"

	"datapunk/types"
	"datapunk/types/vector"
)

// maxPlainLength keeps the digits of a number exact as a float.
const maxPlainLength = 15

// plainNumber parses short text of the form -123.45 as value / 10^scale. It rejects negative zero.
func plainNumber(text []byte) (value int64, scale int, ok bool) {
	sign := int64(1)
	if len(text) > 0 && text[0] == '-' {
		sign, text = -1, text[1:]
	}
	if len(text) == 0 || len(text) > maxPlainLength {
		return 0, 0, false
	}
	for k, c := range text {
		switch {
		case c-'0' <= 9:
			value = 10*value + int64(c-'0')
		case c == '.' && scale == 0 && k < len(text)-1:
			scale = len(text) - 1 - k
		default:
			return 0, 0, false
		}
	}
	return sign * value, scale, sign > 0 || value != 0
}

// parseNumber casts a plain number, such as ->> returns, without the type's input function. It reports whether it did.
func (s *cast) parseNumber(text []byte, i int) bool {
	switch value, scale, ok := plainNumber(text); {
	case !ok:
		return false
	case s.t == types.Float8: // both operands are exact, so the quotient is correctly rounded
		vector.Of[float64](&s.out)[i] = float64(value) / math.Pow10(scale)
	case s.t == types.NumericType && s.mod < 0:
		s.out.SetScaled(i, value, scale)
	case s.t == types.Int8 && scale == 0:
		vector.Of[int64](&s.out)[i] = value
	case s.t == types.Int4 && scale == 0 && value == int64(int32(value)):
		vector.Of[int32](&s.out)[i] = int32(value)
	default:
		return false
	}
	return true
}
