package numeric

import (
	"math/big"
	"strings"

	"datapunk/internal/pgerr"
)

// ParseInput is the input function of numeric. Unlike Parse, it also accepts underscores between digits and integers with the
// prefixes 0x, 0o and 0b.
func ParseInput(text string) (Decimal, error) {
	d, err := Parse(text)
	if err == nil || !pgerr.Is(err, pgerr.InvalidTextRepresentation) {
		return d, err
	}
	s := strings.Trim(text, " \t\n\v\f\r")
	if base, _ := CutRadix(strings.TrimLeft(s, "+-")); base != 10 {
		const maxBinaryLength = 8 * maxIntDigits // with an underscore after each digit
		if len(s) > maxBinaryLength {
			return d, overflow()
		}
		if z, ok := new(big.Int).SetString(s, 0); ok {
			return makeBig(z, 0)
		}
		return d, err
	}
	for i := range len(s) {
		if s[i] == '_' && (i == 0 || i == len(s)-1 || !isDigit(s[i-1]) || !isDigit(s[i+1])) {
			return d, err
		}
	}
	if d, second := Parse(strings.ReplaceAll(s, "_", "")); second == nil || !pgerr.Is(second, pgerr.InvalidTextRepresentation) {
		return d, second
	}
	return d, err
}

// CutRadix removes the prefix 0x, 0o or 0b from an unsigned number and returns its base, which is 10 without a prefix.
func CutRadix(s string) (base int, digits string) {
	if len(s) > 1 && s[0] == '0' {
		switch s[1] {
		case 'x', 'X':
			return 16, s[2:]
		case 'o', 'O':
			return 8, s[2:]
		case 'b', 'B':
			return 2, s[2:]
		}
	}
	return 10, s
}

// ScanDigits returns the length of the leading digits of a base, each of which may follow one underscore.
func ScanDigits(s string, base int) int {
	for end := 0; ; {
		i := end
		if i < len(s) && s[i] == '_' && (i > 0 || base != 10) {
			i++
		}
		if i == len(s) || !(isDigit(s[i]) && int(s[i]-'0') < base || base == 16 && s[i]|0x20 >= 'a' && s[i]|0x20 <= 'f') {
			return end
		}
		end = i + 1
	}
}
