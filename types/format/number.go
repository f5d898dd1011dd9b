package format

import (
	"errors"
	"math"
	"math/big"
	"math/bits"
	"regexp"
	"strconv"
	"strings"

	"datapunk/internal/pgerr"
	"datapunk/types/numeric"
)

// ParseInt reads an integer of 16, 32 or 64 bits; name is the type's in errors.
func ParseInt(text string, bits int, name string) (int64, error) {
	s := trimSpace(text)
	digits, negative := s, false
	if digits != "" && (digits[0] == '-' || digits[0] == '+') {
		negative = digits[0] == '-'
		digits = digits[1:]
	}
	if digits == "" {
		return 0, syntax(name, text)
	}
	outOfRange := func() error {
		return pgerr.Newf(pgerr.NumericValueOutOfRange, "value \"%s\" is out of range for type %s", text, name)
	}
	limit := uint64(1) << (bits - 1)
	tenth := limit / 10
	var n uint64
	for i := range len(digits) {
		c := digits[i] - '0'
		if c > 9 {
			var valid bool
			if n, valid = parseRadix(digits); n > limit {
				return 0, outOfRange()
			} else if !valid {
				return 0, syntax(name, text)
			}
			break
		}
		if n > tenth || n*10+uint64(c) > limit {
			return 0, outOfRange() // regardless of what follows
		}
		n = n*10 + uint64(c)
	}
	if n == limit && !negative {
		return 0, outOfRange()
	}
	if negative {
		return -int64(n), nil
	}
	return int64(n), nil
}

// parseRadix reads an unsigned integer that may have a radix prefix and underscores. The result saturates on overflow.
func parseRadix(s string) (n uint64, valid bool) {
	base, digits := numeric.CutRadix(s)
	end := numeric.ScanDigits(digits, base)
	n, _ = strconv.ParseUint(strings.ReplaceAll(digits[:end], "_", ""), base, 64)
	return n, end > 0 && end == len(digits)
}

// ParseFloat reads a float of 32 or 64 bits; name is the type's in errors.
func ParseFloat(text string, bits int, name string) (float64, error) {
	s := trimSpace(text)
	if s == "" {
		return 0, syntax(name, text)
	}
	outOfRange := func(number string) error {
		if bits == 32 {
			number = text
		}
		return pgerr.Newf(pgerr.NumericValueOutOfRange, "\"%s\" is out of range for type %s", number, name)
	}
	// If junk follows a number, a range error in the number takes precedence.
	junk := func() error {
		if head := leadingNumber.FindString(s); head != "" && head != s {
			if _, err := ParseFloat(head, bits, name); err != nil {
				return outOfRange(head)
			}
		}
		return syntax(name, text)
	}
	if strings.IndexByte(s, '_') >= 0 { // Go accepts underscores in numbers
		return 0, junk()
	}
	f, err := strconv.ParseFloat(s, bits)
	if err != nil {
		if errors.Is(err, strconv.ErrRange) {
			return 0, outOfRange(s)
		}
		if nan.MatchString(s) {
			return math.NaN(), nil
		}
		// C reads 0x10 without an exponent too.
		if lower := strings.ToLower(s); strings.Contains(lower, "0x") && !strings.Contains(lower, "p") {
			if f, err = strconv.ParseFloat(s+"p0", bits); err == nil {
				return f, nil
			} else if errors.Is(err, strconv.ErrRange) {
				return 0, outOfRange(s)
			}
		}
		return 0, junk()
	}
	if f == 0 {
		// A number too small to hold is an error, unlike a zero.
		for i := range len(s) {
			switch c := s[i]; {
			case c == 'e' || c == 'E' || c == 'p' || c == 'P':
				return f, nil
			case c >= '1' && c <= '9':
				return 0, outOfRange(s)
			}
		}
	}
	return f, nil
}

// leadingNumber matches the prefix of a text that C's strtod would read.
var leadingNumber = regexp.MustCompile(`^(?i)[+-]?(0x([0-9a-f]+\.?[0-9a-f]*|\.[0-9a-f]+)(p[+-]?[0-9]+)?|([0-9]+\.?[0-9]*|\.[0-9]+)(e[+-]?[0-9]+)?|inf(inity)?|nan(\([0-9a-z]*\))?)`)

var nan = regexp.MustCompile(`^(?i)[+-]?nan(\([0-9a-z]*\))?$`)

// AppendFloat appends a float of 32 or 64 bits as PostgreSQL prints it. With digits
// above 0 (extra_float_digits) it is the shortest text that reads back.
func AppendFloat(dst []byte, f float64, bits, digits int) []byte {
	switch {
	case f != f:
		return append(dst, "NaN"...)
	case math.IsInf(f, 1):
		return append(dst, "Infinity"...)
	case math.IsInf(f, -1):
		return append(dst, "-Infinity"...)
	case f == 0:
		if math.Signbit(f) {
			dst = append(dst, '-')
		}
		return append(dst, '0')
	}
	precision, limit := 15, 15
	if bits == 32 {
		precision, limit = 6, 6
	}
	if digits > 0 {
		start := len(dst)
		special := tied(f) || edged(f, bits)
		if size := math.Abs(f); !special && size >= 1e-3 && size < 1e6 { // no exponent at either width
			return strconv.AppendFloat(dst, f, 'f', -1, bits)
		}
		dst = strconv.AppendFloat(dst, f, 'e', -1, bits)
		if special {
			dst = append(dst[:start], settled(f, string(dst[start:]), bits)...)
		}
		exp := exponent(dst[start:])
		switch {
		case exp < -4 || exp >= limit:
			return dst
		case special:
			return positional(dst, start, exp)
		}
		return strconv.AppendFloat(dst[:start], f, 'f', -1, bits)
	}
	precision = max(precision+digits, 1)
	start := len(dst)
	dst = strconv.AppendFloat(dst, f, 'e', precision-1, 64)
	exp := exponent(dst[start:])
	if exp >= -4 && exp < precision {
		dst = strconv.AppendFloat(dst[:start], f, 'f', precision-1-exp, 64)
		return trimZeros(dst, start)
	}
	mark := start
	for dst[mark] != 'e' {
		mark++
	}
	tail := string(dst[mark:])
	return append(trimZeros(dst[:mark], start), tail...)
}

// tied reports whether a float may be halfway between two shortest decimals. PostgreSQL then prints the even one, and strconv
// the greater one. That needs a short exact expansion: m / 2^j has as many digits as m * 5^j.
func tied(f float64) bool {
	const mantissa = 52
	b := math.Float64bits(f)
	m := b&(1<<mantissa-1) | 1<<mantissa
	zeros := bits.TrailingZeros64(m)
	j := 1023 + mantissa - int(b>>mantissa&0x7ff) - zeros
	return j > 0 && bits.Len64(m>>zeros)+j*7/3 <= 62
}

// edged reports whether the shortest decimal may be exactly halfway to the next float, which happens for large integers.
// PostgreSQL does not print such a decimal.
func edged(f float64, width int) bool {
	f = math.Abs(f)
	if width == 32 {
		return f >= 1<<22 && math.Float32bits(float32(f))&1 == 0
	}
	return f >= 1<<53 && f < 1e41 && math.Float64bits(f)&1 == 0
}

// settled corrects strconv's text for a tied or edged float to the decimal that PostgreSQL prints.
func settled(f float64, text string, bits int) string {
	reads := func(text string) bool {
		g, err := strconv.ParseFloat(text, bits)
		return g == f && err == nil
	}
	digits := strings.IndexByte(strings.TrimPrefix(text, "-"), 'e')
	if digits > 1 {
		digits-- // the point
	}
	if even := strconv.FormatFloat(f, 'e', digits-1, bits); reads(even) {
		text = even
	}
	for edged(f, bits) && (halfway(f, text, bits) || !reads(text)) {
		text = strconv.FormatFloat(f, 'e', digits, bits)
		digits++
	}
	return text
}

// halfway reports whether a decimal is exactly halfway between a large float and its neighbor.
func halfway(f float64, text string, bits int) bool {
	const enough = 256
	near, _, err := big.ParseFloat(text, 10, enough, big.ToNearestEven)
	if err != nil {
		return false
	}
	exact := new(big.Float).SetPrec(enough).SetFloat64(f)
	toward := math.Inf(near.Cmp(exact))
	next := math.Nextafter(f, toward)
	if bits == 32 {
		next = float64(math.Nextafter32(float32(f), float32(toward)))
	}
	sum := exact.Add(exact, new(big.Float).SetFloat64(next))
	return near.Add(near, near).Cmp(sum) == 0
}

// positional writes d.ddde±dd without an exponent.
func positional(dst []byte, start, exp int) []byte {
	text := string(dst[start:])
	dst = dst[:start]
	if text[0] == '-' {
		dst, text = append(dst, '-'), text[1:]
	}
	digits := text[:1]
	if e := strings.IndexByte(text, 'e'); e > 1 {
		digits += text[2:e]
	}
	switch {
	case exp < 0:
		return append(append(append(dst, "0."...), strings.Repeat("0", -exp-1)...), digits...)
	case len(digits) <= exp+1:
		return append(append(dst, digits...), strings.Repeat("0", exp+1-len(digits))...)
	}
	return append(append(append(dst, digits[:exp+1]...), '.'), digits[exp+1:]...)
}

// trimZeros drops zeros at the end of a fraction.
func trimZeros(b []byte, start int) []byte {
	point := false
	for _, c := range b[start:] {
		point = point || c == '.'
	}
	if !point {
		return b
	}
	for b[len(b)-1] == '0' {
		b = b[:len(b)-1]
	}
	if b[len(b)-1] == '.' {
		b = b[:len(b)-1]
	}
	return b
}

// exponent reads the exponent of d.ddde±dd.
func exponent(b []byte) int {
	n, scale := 0, 1
	for i := len(b) - 1; i >= 0; i-- {
		switch c := b[i]; {
		case c == '-':
			return -n
		case c == '+':
			return n
		default:
			n += int(c-'0') * scale
			scale *= 10
		}
	}
	return n
}

func parseBool(text string) (bool, error) {
	s := trimSpace(text)
	lower := strings.ToLower(s)
	is := func(word string, least int) bool { return len(lower) >= least && strings.HasPrefix(word, lower) }
	switch {
	case is("true", 1), is("yes", 1), lower == "on", lower == "1":
		return true, nil
	case is("false", 1), is("no", 1), is("off", 2), lower == "0":
		return false, nil
	}
	return false, syntax("boolean", text)
}
