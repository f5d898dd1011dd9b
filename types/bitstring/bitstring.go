// Package bitstring implements the values of bit(n) and bit varying(n).
//
// In vectors and on disk, a bit string is split into groups of seven bits, of which the last may be shorter. Each group becomes
// one byte: its 1-based rank among all strings of one to seven bits in lexicographic order. So bytewise comparison gives SQL's
// order, in which a prefix sorts first, and no length is stored. The encoding contains no zero byte.
package bitstring

import (
	"math/bits"
	"unicode/utf8"

	"datapunk/internal/pgerr"
)

// piece is the number of bits in each byte of the encoding.
const piece = 7

// Bits is a decoded bit string. The first bit is the highest of the first byte, and the padding bits are zero.
type Bits struct {
	N    int
	Data []byte
}

// Make returns n zeros.
func Make(n int) Bits { return Bits{N: n, Data: make([]byte, (n+7)/8)} }

// part is the bits of one byte of the form, the first highest of seven.
type part struct{ bits, n uint8 }

var parts, places = tables()

func tables() (parts [256]part, places [piece + 1][1 << piece]byte) {
	for n := 1; n <= piece; n++ {
		for v := range 1 << n {
			place := byte(0)
			for k := range n {
				if v>>(n-1-k)&1 == 0 {
					place++
				} else {
					place += 1 << (piece - k) // past all that begin with 0 here
				}
			}
			high := uint8(v << (piece - n))
			parts[place], places[n][high] = part{high, uint8(n)}, place
		}
	}
	return parts, places
}

// Len is the length of a form's bit string.
func Len[T string | []byte](form T) int {
	if len(form) == 0 {
		return 0
	}
	return piece*(len(form)-1) + int(parts[form[len(form)-1]].n)
}

// Decode unpacks a form.
func Decode(form []byte) Bits {
	b := Make(Len(form))
	for k, c := range form {
		at := piece * k
		word := uint16(parts[c].bits) << (16 - piece) >> (at % 8)
		b.Data[at/8] |= byte(word >> 8)
		if low := byte(word); low != 0 {
			b.Data[at/8+1] |= low
		}
	}
	return b
}

// Form packs a bit string.
func (b Bits) Form() []byte {
	form := make([]byte, 0, (b.N+piece-1)/piece)
	for at := 0; at < b.N; at += piece {
		word := uint16(b.Data[at/8]) << 8
		if at/8+1 < len(b.Data) {
			word |= uint16(b.Data[at/8+1])
		}
		form = append(form, places[min(piece, b.N-at)][word<<(at%8)>>(16-piece)])
	}
	return form
}

// Bit is bit i, 0 or 1.
func (b Bits) Bit(i int) byte { return b.Data[i/8] >> (7 - i%8) & 1 }

// trim clears the padding bits.
func (b Bits) trim() Bits {
	if rest := b.N % 8; rest != 0 {
		b.Data[len(b.Data)-1] &= 0xff << (8 - rest)
	}
	return b
}

// Slice returns the bits from one place to before another, which lie inside.
func (b Bits) Slice(from, to int) Bits { return b.shifted(from, to-from) }

// shifted returns n bits, the first of them b's bit by; those outside b are zero.
func (b Bits) shifted(by, n int) Bits {
	out := Make(n)
	at := func(k int) uint16 {
		if k < 0 || k >= len(b.Data) {
			return 0
		}
		return uint16(b.Data[k])
	}
	first, rest := by>>3, by&7
	for k := range out.Data {
		out.Data[k] = byte((at(first+k)<<8 | at(first+k+1)) << rest >> 8)
	}
	return out.trim()
}

// Shift moves the bits to the left, or to the right by less than nothing.
func (b Bits) Shift(by int) Bits { return b.shifted(max(min(by, b.N), -b.N), b.N) }

// Resize cuts the string at its end, or adds zeros there.
func (b Bits) Resize(n int) Bits { return b.shifted(0, n) }

// Concat joins two strings.
func (b Bits) Concat(c Bits) Bits {
	out, tail := b.Resize(b.N+c.N), c.shifted(-b.N, b.N+c.N)
	for k := range out.Data {
		out.Data[k] |= tail.Data[k]
	}
	return out
}

// Count returns the number of set bits.
func (b Bits) Count() (n int) {
	for _, c := range b.Data {
		n += bits.OnesCount8(c)
	}
	return n
}

// FromInt returns the low n bits of a number, with its sign before them if there are more.
func FromInt(x int64, n int) Bits {
	b := Make(n)
	for k := range b.Data {
		// The byte's last bit is this far from the end of the string.
		switch low := n - 8*(k+1); {
		case low >= 0:
			b.Data[k] = byte(x >> low)
		default:
			b.Data[k] = byte(x << -low)
		}
	}
	return b
}

// Int returns the bits as an integer.
func (b Bits) Int() (x int64) {
	for i := range b.N {
		x = x<<1 | int64(b.Bit(i))
	}
	return x
}

// Parse reads binary digits, perhaps after b, or hexadecimal ones after x.
func Parse(text string) (Bits, error) {
	if text != "" && (text[0] == 'x' || text[0] == 'X') {
		return parseHex(text[1:])
	}
	if text != "" && (text[0] == 'b' || text[0] == 'B') {
		text = text[1:]
	}
	b := Make(len(text))
	for i := range len(text) {
		switch text[i] {
		case '0':
		case '1':
			b.Data[i/8] |= 0x80 >> (i % 8)
		default:
			return b, notDigit(text[i:], "binary")
		}
	}
	return b, nil
}

func parseHex(text string) (Bits, error) {
	b := Make(4 * len(text))
	for i := range len(text) {
		c := text[i]
		switch {
		case c >= '0' && c <= '9':
			c -= '0'
		case c >= 'a' && c <= 'f':
			c -= 'a' - 10
		case c >= 'A' && c <= 'F':
			c -= 'A' - 10
		default:
			return b, notDigit(text[i:], "hexadecimal")
		}
		b.Data[i/2] |= c << (4 * (1 - i%2))
	}
	return b, nil
}

func notDigit(text, kind string) error {
	_, n := utf8.DecodeRuneInString(text)
	return pgerr.Newf(pgerr.InvalidTextRepresentation, "\"%s\" is not a valid %s digit", text[:n], kind)
}

// AppendText appends a form's binary digits.
func AppendText(dst, form []byte) []byte {
	for _, c := range form {
		p := parts[c]
		for k := range p.n {
			dst = append(dst, '0'+p.bits>>(piece-1-k)&1)
		}
	}
	return dst
}

// FitBit makes b a bit(mod): one of another length is an error (22026) unless the cast
// is explicit.
func FitBit(b Bits, mod int32, explicit bool) (Bits, error) {
	if mod <= 0 || b.N == int(mod) {
		return b, nil
	}
	if !explicit {
		return b, pgerr.Newf(pgerr.StringDataLengthMismatch, "bit string length %d does not match type bit(%d)", b.N, mod)
	}
	return b.Resize(int(mod)), nil
}

// FitVarbit makes b a bit varying(mod): a longer one is an error (22001) unless the cast
// is explicit.
func FitVarbit(b Bits, mod int32, explicit bool) (Bits, error) {
	if mod <= 0 || b.N <= int(mod) {
		return b, nil
	}
	if !explicit {
		return b, pgerr.Newf(pgerr.StringDataRightTruncation, "bit string too long for type bit varying(%d)", mod)
	}
	return b.Resize(int(mod)), nil
}
