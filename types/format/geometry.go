package format

import (
	"strings"

	"datapunk/types"
	"datapunk/types/geometry"
)

// geometric reports whether t is a geometric type.
func geometric(t *types.Type) bool { return t.Category == 'G' }

// leadingFloat reads the number that s begins with.
func leadingFloat(s string) (f float64, rest string, err error) {
	s = trimLeft(s)
	end := strings.IndexAny(s, "()[]{}<>, \t\n\v\f\r")
	if end < 0 {
		end = len(s)
	}
	if f, err = ParseFloat(s[:end], 64, "double precision"); err == nil && f == f { // (…) may belong to a NaN
		return f, s[end:], nil
	}
	// Any text may follow the number.
	if end = len(leadingNumber.FindString(s)); end == 0 {
		return 0, s, geometry.ErrSyntax
	}
	f, err = ParseFloat(s[:end], 64, "double precision")
	return f, s[end:], err
}
