package network

import (
	"strings"

	"datapunk/internal/ctype"
	"datapunk/internal/pgerr"
)

// Parse parses an inet or a cidr. A cidr may omit octets, and its mask then follows from classful addressing.
func Parse(text string, cidr bool) (Addr, error) {
	name, read := "inet", parseInet
	if cidr {
		name, read = "cidr", parseCidr
	}
	if strings.Contains(text, ":") {
		read = parseV6
	}
	a, ok := read(text)
	if !ok {
		return a, pgerr.Newf(pgerr.InvalidTextRepresentation, "invalid input syntax for type %s: \"%s\"", name, text)
	}
	if cidr && a.Network() != a {
		return a, pgerr.Newf(pgerr.InvalidTextRepresentation, "invalid cidr value: \"%s\"", text).
			WithDetail("Value has bits set to right of mask.")
	}
	return a, nil
}

// number reads the decimal digits that s begins with, up to a limit.
func number(s string, limit int) (n int, rest string, ok bool) {
	at := 0
	for at < len(s) && s[at] >= '0' && s[at] <= '9' {
		if n = 10*n + int(s[at]-'0'); n > limit {
			return 0, s, false
		}
		at++
	}
	return n, s[at:], at > 0
}

// octets parses up to four numbers separated by dots. If trailing is set, a dot may follow the last.
func octets(s string, trailing bool) (a Addr, n int, rest string, ok bool) {
	for {
		x, after, ok := number(s, 255)
		if !ok {
			// Not a digit: only after a dot, and only if there was one number at least.
			return a, n, s, trailing && n > 0 && after == s && (s == "" || s[0] < '0' || s[0] > '9')
		}
		if n == 4 {
			return a, n, s, false
		}
		a.IP[n] = byte(x)
		n++
		if after == "" || after[0] != '.' {
			return a, n, after, true
		}
		s = after[1:]
	}
}

// mask reads /n at the end; without it bits is -1.
func mask(s string) (bits int, ok bool) {
	if s == "" {
		return -1, true
	}
	if s[0] != '/' {
		return 0, false
	}
	bits, rest, ok := number(s[1:], 32)
	return bits, ok && rest == ""
}

func parseInet(s string) (Addr, bool) {
	a, n, rest, ok := octets(s, true)
	if !ok {
		return a, false
	}
	bits, ok := mask(rest)
	if bits == -1 {
		// Without a mask all four octets must be there.
		a.Bits = 32
		return a, ok && n == 4
	}
	a.Bits = bits
	return a, ok && bits/8 <= n
}

func parseCidr(s string) (a Addr, ok bool) {
	n, rest := 0, ""
	if len(s) > 2 && s[0] == '0' && (s[1] == 'x' || s[1] == 'X') && ctype.Hex(rune(s[2])) >= 0 {
		a, n, rest, ok = hexOctets(s[2:])
	} else {
		a, n, rest, ok = octets(s, false)
	}
	if !ok {
		return a, false
	}
	if a.Bits, ok = mask(rest); a.Bits == -1 {
		a.Bits = max(classBits(a.IP[0]), 8*n)
		if a.Bits == 8 && a.IP[0] == 224 {
			a.Bits = 4
		}
	}
	return a, ok
}

// classBits is the mask of the class of network that an address belongs to.
func classBits(first byte) int {
	switch {
	case first >= 240:
		return 32
	case first >= 224:
		return 8
	case first >= 192:
		return 24
	case first >= 128:
		return 16
	}
	return 8
}

func hexOctets(s string) (a Addr, n int, rest string, ok bool) {
	at := 0
	for ; at < len(s) && ctype.Hex(rune(s[at])) >= 0; at++ {
		if at == 8 {
			return a, 0, s, false
		}
		a.IP[at/2] |= byte(ctype.Hex(rune(s[at])) << (4 * (1 - at%2)))
	}
	return a, (at + 1) / 2, s[at:], true
}

// parseV6 parses up to eight groups. :: replaces a run of zeros, and the last two groups may be written as an IPv4 address. A
// separator may precede the mask.
func parseV6(s string) (Addr, bool) {
	a := Addr{V6: true, Bits: 128}
	at := strings.IndexByte(s, '/')
	masked := at >= 0
	if masked {
		n, rest, ok := number(s[at+1:], 128)
		if !ok || rest != "" || len(s)-at > 2 && s[at+1] == '0' {
			return a, false
		}
		a.Bits, s = n, s[:at]
	}
	n, gap := 0, -1
	if strings.HasPrefix(s, "::") {
		gap, s = 0, s[2:]
	} else if strings.HasPrefix(s, ":") {
		return a, false
	}
	for s != "" {
		group, rest, more := strings.Cut(s, ":")
		if !more && strings.Contains(group, ".") {
			if n > 12 || !embedded(a.IP[n:n+4], group, masked) {
				return a, false
			}
			n, s = n+4, ""
			break
		}
		if group == "" {
			// The second colon of ::
			if gap >= 0 {
				return a, false
			}
			gap, s = n, rest
			continue
		}
		if len(group) > 4 || n > 14 || more && rest == "" && !masked {
			return a, false
		}
		x := 0
		for k := range len(group) {
			d := ctype.Hex(rune(group[k]))
			if d < 0 {
				return a, false
			}
			x = x<<4 | d
		}
		a.IP[n], a.IP[n+1] = byte(x>>8), byte(x)
		n, s = n+2, rest
	}
	if gap < 0 {
		return a, n == 16
	}
	if n == 16 {
		return a, false
	}
	tail := append([]byte(nil), a.IP[gap:n]...)
	clear(a.IP[gap:])
	copy(a.IP[16-len(tail):], tail)
	return a, true
}

// embedded reads octets without leading zeros; missing ones are zero, and so are empty ones
// before a dot or a mask.
func embedded(dst []byte, s string, masked bool) bool {
	parts := strings.Split(s, ".")
	for k, part := range parts {
		if part == "" && (masked || k < len(parts)-1) {
			part = "0"
		}
		n, rest, ok := number(part, 255)
		if !ok || rest != "" || k > 3 || len(part) > 1 && part[0] == '0' {
			return false
		}
		dst[k] = byte(n)
	}
	return true
}
