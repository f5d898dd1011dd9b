package format

import (
	"math"
	"strconv"
	"strings"

	"datapunk/internal/pgerr"
)

// Money is written as the C locale has it, the only one there is for it: two decimal
// places, commas between thousands, a dollar sign before.

// ParseMoney reads an amount in cents. It is summed up below zero, where there is room for
// one more.
func ParseMoney(text string) (int64, error) {
	outside := func() *pgerr.Error {
		return pgerr.Newf(pgerr.NumericValueOutOfRange, "value \"%s\" is out of range for type money", text)
	}
	currency := func(s string) string { return skipBlank(strings.TrimPrefix(skipBlank(s), "$")) }
	s, negative := currency(text), false
	switch {
	case s == "":
	case s[0] == '-' || s[0] == '(':
		negative = true
		fallthrough
	case s[0] == '+':
		s = s[1:]
	}
	s = currency(s)
	cents, places := int64(0), -1 // decimal places read, -1 before the point
	put := func(digit byte) bool {
		if cents < (math.MinInt64+int64(digit))/10 {
			return false
		}
		cents = 10*cents - int64(digit)
		return true
	}
	for ; s != ""; s = s[1:] {
		if c := s[0]; c >= '0' && c <= '9' && places < 2 {
			if !put(c - '0') {
				return 0, outside()
			}
			if places >= 0 {
				places++
			}
		} else if c == '.' && places < 0 {
			places = 0
		} else if c != ',' {
			break
		}
	}
	for range 2 - max(places, 0) {
		if !put(0) {
			return 0, outside()
		}
	}
	if s != "" && s[0] >= '5' && s[0] <= '9' {
		if cents == math.MinInt64 {
			return 0, outside()
		}
		cents--
	}
	for _, c := range strings.TrimLeft(s, "0123456789") {
		switch {
		case c == '-':
			negative = true
		case !strings.ContainsRune(" \t\n\v\f\r)+$", c):
			return 0, syntax("money", text)
		}
	}
	if negative {
		return cents, nil
	}
	if cents == math.MinInt64 {
		return 0, outside()
	}
	return -cents, nil
}

func skipBlank(s string) string { return strings.TrimLeft(s, " \t\n\v\f\r") }

// AppendMoney appends an amount in cents.
func AppendMoney(dst []byte, cents int64) []byte {
	n := uint64(cents)
	if cents < 0 {
		dst, n = append(dst, '-'), -n
	}
	dst = append(dst, '$')
	whole := strconv.FormatUint(n/100, 10)
	for k := range len(whole) {
		if k > 0 && (len(whole)-k)%3 == 0 {
			dst = append(dst, ',')
		}
		dst = append(dst, whole[k])
	}
	return append(dst, '.', byte('0'+n/10%10), byte('0'+n%10))
}
