package network

import (
	"math"
	"strings"

	"datapunk/internal/ctype"
	"datapunk/internal/pgerr"
)

// macForms lists the input formats of macaddr: the maximum digits of a byte, and the separator after each byte but the last.
var macForms = []struct {
	digits int
	after  [5]string
}{
	{anyLength, [5]string{":", ":", ":", ":", ":"}},
	{anyLength, [5]string{"-", "-", "-", "-", "-"}},
	{2, [5]string{2: ":"}},
	{2, [5]string{2: "-"}},
	{2, [5]string{1: ".", 3: "."}},
	{2, [5]string{1: "-", 3: "-"}},
	{2, [5]string{}},
}

// anyLength is more digits than a text has.
const anyLength = math.MaxInt

// ParseMac reads the 6 bytes of a macaddr.
func ParseMac(text string) ([]byte, error) {
	for _, form := range macForms {
		mac, rest, fits, valid := make([]byte, 6), text, true, true
		for k := 0; k < 6 && fits; k++ {
			n := 0
			if n, rest, fits = scanHex(rest, form.digits); fits && k < 5 {
				rest, fits = strings.CutPrefix(rest, form.after[k])
			}
			valid = valid && n >= 0 && n <= 0xff
			mac[k] = byte(n)
		}
		if !fits || skipSpace(rest) != "" {
			continue
		}
		if !valid {
			return nil, pgerr.Newf(pgerr.NumericValueOutOfRange, "invalid octet value in \"macaddr\" value: \"%s\"", text)
		}
		return mac, nil
	}
	return nil, badMac("macaddr", text)
}

func badMac(name, text string) error {
	return pgerr.Newf(pgerr.InvalidTextRepresentation, "invalid input syntax for type %s: \"%s\"", name, text)
}

func skipSpace(s string) string { return strings.TrimLeft(s, " \t\n\v\f\r") }

// scanHex reads a number as C's scanf does: after white space, with a sign or 0x before it
// that count among its digits.
func scanHex(s string, width int) (n int, rest string, ok bool) {
	s = skipSpace(s)
	width = min(width, len(s))
	at, sign := 0, 1
	if width > 0 && (s[0] == '-' || s[0] == '+') {
		if at = 1; s[0] == '-' {
			sign = -1
		}
	}
	if at+1 < width && s[at] == '0' && s[at+1]|0x20 == 'x' {
		at += 2
	}
	from, over := at, false
	for at < width && ctype.Hex(rune(s[at])) >= 0 {
		over = over || n >= 1<<59
		n = n<<4 | ctype.Hex(rune(s[at]))
		at++
	}
	if over {
		return -1, s[at:], true
	}
	return int(int32(sign * n)), s[at:], at > from // C keeps the lower half
}

// ParseMac8 reads the 8 bytes of a macaddr8; 6 are made 8 by FF FE in their middle.
func ParseMac8(text string) ([]byte, error) {
	fail := badMac("macaddr8", text)
	mac, separator := make([]byte, 0, 8), byte(0)
	for s := skipSpace(text); len(s) > 1; {
		high, low := ctype.Hex(rune(s[0])), ctype.Hex(rune(s[1]))
		if high < 0 || low < 0 || len(mac) == 8 {
			return nil, fail
		}
		mac, s = append(mac, byte(high<<4|low)), s[2:]
		if s != "" && (s[0] == ':' || s[0] == '-' || s[0] == '.') {
			if separator != 0 && separator != s[0] {
				return nil, fail
			}
			separator, s = s[0], s[1:]
		}
		if len(mac) == 6 || len(mac) == 8 {
			if trimmed := skipSpace(s); trimmed != s {
				if trimmed != "" {
					return nil, fail
				}
				s = ""
			}
		}
	}
	switch len(mac) {
	case 6:
		return WidenMac(mac), nil
	case 8:
		return mac, nil
	}
	return nil, fail
}

// WidenMac makes a macaddr a macaddr8.
func WidenMac(m []byte) []byte { return []byte{m[0], m[1], m[2], 0xff, 0xfe, m[3], m[4], m[5]} }

// NarrowMac makes a macaddr8 a macaddr, if it was one.
func NarrowMac(m []byte) ([]byte, error) {
	if m[3] != 0xff || m[4] != 0xfe {
		return nil, pgerr.New(pgerr.NumericValueOutOfRange, "macaddr8 data out of range to convert to macaddr").
			WithHint("Only addresses that have FF and FE as values in the 4th and 5th bytes from the left, for example xx:xx:xx:ff:fe:xx:xx:xx, are eligible to be converted from macaddr8 to macaddr.")
	}
	return []byte{m[0], m[1], m[2], m[5], m[6], m[7]}, nil
}

// AppendMac appends the text of a macaddr or macaddr8.
func AppendMac(dst, mac []byte) []byte {
	const hex = "0123456789abcdef"
	for k, c := range mac {
		if k > 0 {
			dst = append(dst, ':')
		}
		dst = append(dst, hex[c>>4], hex[c&15])
	}
	return dst
}
