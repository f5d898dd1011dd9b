package format

import (
	"math"
	"strconv"
	"strings"

	"datapunk/internal/locale"
	"datapunk/internal/pgerr"
)

// ParseMoney parses an amount, and returns it in the currency's smallest unit. It accumulates a negative number, since the
// negative range is one larger.
func ParseMoney(text string, m *locale.Money) (int64, error) {
	outside := func() *pgerr.Error {
		return pgerr.Newf(pgerr.NumericValueOutOfRange, "value \"%s\" is out of range for type money", text)
	}
	currency := func(s string) string { return skipBlank(strings.TrimPrefix(skipBlank(s), m.Currency)) }
	s, negative := currency(text), false
	switch {
	case strings.HasPrefix(s, m.Minus):
		s, negative = s[len(m.Minus):], true
	case strings.HasPrefix(s, "("):
		s, negative = s[1:], true
	default:
		s = strings.TrimPrefix(s, m.Plus)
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
		if c := s[0]; c >= '0' && c <= '9' && places < m.Digits {
			if !put(c - '0') {
				return 0, outside()
			}
			if places >= 0 {
				places++
			}
		} else if c == m.Point && places < 0 {
			places = 0
		} else if strings.HasPrefix(s, m.Group) {
			s = s[len(m.Group)-1:]
		} else {
			break
		}
	}
	for range m.Digits - max(places, 0) {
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
	for s = strings.TrimLeft(s, "0123456789"); s != ""; {
		switch {
		case strings.IndexByte(" \t\n\v\f\r)", s[0]) >= 0:
			s = s[1:]
		case strings.HasPrefix(s, m.Minus):
			s, negative = s[len(m.Minus):], true
		case strings.HasPrefix(s, m.Plus):
			s = s[len(m.Plus):]
		case strings.HasPrefix(s, m.Currency):
			s = s[len(m.Currency):]
		default:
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

// AppendMoney appends an amount that is given in the currency's smallest unit.
func AppendMoney(dst []byte, amount int64, m *locale.Money) []byte {
	n, around := uint64(amount), m.Positive
	if amount < 0 {
		n, around = -n, m.Negative
	}
	var buffer [20]byte
	digits := strconv.AppendUint(buffer[:0], n, 10)
	dst = append(dst, around.Before...)
	for k := max(len(digits), m.Digits+1) - 1; k >= 0; k-- { // k digits follow
		if k < len(digits) {
			dst = append(dst, digits[len(digits)-1-k])
		} else {
			dst = append(dst, '0')
		}
		if k == m.Digits && k > 0 {
			dst = append(dst, m.Point)
		} else if k > m.Digits && (k-m.Digits)%m.GroupSize == 0 {
			dst = append(dst, m.Group...)
		}
	}
	return append(dst, around.After...)
}
