package network

import "strconv"

// AppendText appends an inet or a cidr. An inet omits a mask that covers the whole address.
func (a Addr) AppendText(dst []byte, cidr bool) []byte {
	dst = a.AppendHost(dst)
	if cidr || a.Bits != a.Max() {
		dst = a.appendBits(dst)
	}
	return dst
}

func (a Addr) appendBits(dst []byte) []byte {
	return strconv.AppendInt(append(dst, '/'), int64(a.Bits), 10)
}

func appendOctets(dst, ip []byte) []byte {
	for k, x := range ip {
		if k > 0 {
			dst = append(dst, '.')
		}
		dst = strconv.AppendInt(dst, int64(x), 10)
	}
	return dst
}

func (a Addr) word(k int) int { return int(a.IP[2*k])<<8 | int(a.IP[2*k+1]) }

// AppendHost appends the address without its mask.
func (a Addr) AppendHost(dst []byte) []byte {
	if !a.V6 {
		return appendOctets(dst, a.IP[:4])
	}
	// The longest run of two zeros or more is written as ::, the first of equals.
	gap, length := -1, 1
	for k := 0; k < 8; k++ {
		from := k
		for k < 8 && a.word(k) == 0 {
			k++
		}
		if k-from > length {
			gap, length = from, k-from
		}
	}
	for k := 0; k < 8; k++ {
		if k == gap {
			dst = append(dst, ':')
			if k += length - 1; k == 7 {
				dst = append(dst, ':')
			}
			continue
		}
		if k > 0 {
			dst = append(dst, ':')
		}
		if k == 6 && gap == 0 && (length == 6 || length == 5 && a.word(5) == 0xffff) {
			return appendOctets(dst, a.IP[12:])
		}
		dst = strconv.AppendInt(dst, int64(a.word(k)), 16)
	}
	return dst
}

// AppendAbbreviated appends a cidr without the octets and groups that its mask leaves out.
func (a Addr) AppendAbbreviated(dst []byte) []byte {
	if a.V6 {
		return a.appendBits(a.appendGroups(dst))
	}
	if a.Bits == 0 {
		return append(dst, "0/0"...)
	}
	return a.appendBits(appendOctets(dst, a.IP[:(a.Bits+7)/8]))
}

// appendGroups appends the groups of a network that its mask reaches, two at least. Zeros
// are left out by rules that differ from AppendHost's: a single one too, and a run that is
// not longer than the longest before it is counted on with the next.
func (a Addr) appendGroups(dst []byte) []byte {
	if a.Bits == 0 {
		return append(dst, "::"...)
	}
	groups := max((a.Bits+15)/16, 2)
	gap, length, from, run := 0, 0, 0, 0
	for k := 0; k <= groups; k++ {
		if k < groups && a.word(k) == 0 {
			if run == 0 {
				from = k
			}
			run++
		} else if run > length {
			gap, length, run = from, run, 0
		}
	}
	v4 := length != groups && gap == 0 && (length == 6 || length == 5 && a.word(5) == 0xffff ||
		length == 7 && a.IP[14] != 0 && a.IP[15] != 1)
	start := len(dst)
	for k := range groups {
		switch {
		case length > 0 && k >= gap && k < gap+length:
			if k == gap {
				dst = append(dst, ':')
			}
			if k == groups-1 {
				dst = append(dst, ':')
			}
		case v4 && k > 5:
			separator := byte(':')
			if k == 7 {
				separator = '.'
			}
			dst = strconv.AppendInt(append(dst, separator), int64(a.IP[2*k]), 10)
			if k != 7 || a.Bits > 120 {
				dst = strconv.AppendInt(append(dst, '.'), int64(a.IP[2*k+1]), 10)
			}
		default:
			if len(dst) > start {
				dst = append(dst, ':')
			}
			dst = strconv.AppendInt(dst, int64(a.word(k)), 16)
		}
	}
	return dst
}
