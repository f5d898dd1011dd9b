// Package network implements the values of inet, cidr, macaddr and macaddr8.
//
// In vectors and on disk, an address is encoded so that bytewise comparison gives SQL's order:
//
//	family (1, 4 or 6) | network (4 or 16) | bits of the mask (1) | host (4 or 16)
//
// Here network is the address with its host bits cleared, and host is the whole address. host is omitted if it equals network,
// as it always does for a cidr. A macaddr is its 6 bytes, and a macaddr8 its 8.
package network

import (
	"bytes"
	"math/bits"
	"net/netip"

	"datapunk/internal/pgerr"
)

// Addr is an IP address with a prefix length.
type Addr struct {
	V6   bool
	Bits int
	IP   [16]byte // the first 4 of a V4 address
}

// FromIP is the address of one host.
func FromIP(ip netip.Addr) Addr {
	a := Addr{V6: !ip.Is4(), Bits: ip.BitLen()}
	copy(a.IP[:], ip.AsSlice())
	return a
}

// Size is the bytes of an address of the family.
func (a Addr) Size() int {
	if a.V6 {
		return 16
	}
	return 4
}

// Max is the longest mask of the family.
func (a Addr) Max() int { return 8 * a.Size() }

// Family is 4 or 6.
func (a Addr) Family() int32 {
	if a.V6 {
		return 6
	}
	return 4
}

// Mask returns the netmask.
func (a Addr) Mask() (mask [16]byte) {
	for k := range mask {
		switch left := a.Bits - 8*k; {
		case left >= 8:
			mask[k] = 0xff
		case left > 0:
			mask[k] = 0xff << (8 - left)
		}
	}
	return mask
}

// each changes every byte of the address.
func (a Addr) each(f func(k int, x byte) byte) Addr {
	for k := range a.Size() {
		a.IP[k] = f(k, a.IP[k])
	}
	return a
}

// Network clears the host bits.
func (a Addr) Network() Addr {
	mask := a.Mask()
	return a.each(func(k int, x byte) byte { return x & mask[k] })
}

// Broadcast sets the host bits.
func (a Addr) Broadcast() Addr {
	mask := a.Mask()
	return a.each(func(k int, x byte) byte { return x | ^mask[k] })
}

// Netmask and Hostmask are the mask, and its opposite, as addresses.
func (a Addr) Netmask() Addr {
	mask := a.Mask()
	a.Bits = a.Max()
	return a.each(func(k int, _ byte) byte { return mask[k] })
}
func (a Addr) Hostmask() Addr { return a.Netmask().Not() }

// WithBits gives the address another mask; -1 is the longest.
func (a Addr) WithBits(n int) (Addr, error) {
	if n == -1 {
		n = a.Max()
	}
	if n < 0 || n > a.Max() {
		return a, pgerr.Newf(pgerr.InvalidParameterValue, "invalid mask length: %d", n)
	}
	a.Bits = n
	return a, nil
}

// common returns the length of the common prefix of two addresses, up to n bits.
func common(a, b Addr, n int) int {
	for k := range a.Size() {
		if x := a.IP[k] ^ b.IP[k]; x != 0 {
			return min(n, 8*k+bits.LeadingZeros8(x))
		}
	}
	return n
}

// Merge is the smallest network that holds both.
func Merge(a, b Addr) (Addr, error) {
	if a.V6 != b.V6 {
		return a, pgerr.New(pgerr.InvalidParameterValue, "cannot merge addresses from different families")
	}
	a.Bits = common(a, b, min(a.Bits, b.Bits))
	return a.Network(), nil
}

// Overlaps reports whether one of two networks holds the other.
func Overlaps(a, b Addr) bool {
	n := min(a.Bits, b.Bits)
	return a.V6 == b.V6 && common(a, b, n) == n
}

// Within reports whether a's network is a subnet of b's or, unless strict is set, equal to it.
func Within(a, b Addr, strict bool) bool {
	return Overlaps(a, b) && (a.Bits > b.Bits || !strict && a.Bits == b.Bits)
}

// Form returns the address's encoding in vectors.
func (a Addr) Form() []byte {
	n, size := a.Network(), a.Size()
	form := make([]byte, 0, 2+2*size)
	form = append(append(append(form, byte(a.Family())), n.IP[:size]...), byte(a.Bits))
	if n.IP != a.IP {
		form = append(form, a.IP[:size]...)
	}
	return form
}

// Decode reads a form.
func Decode(form []byte) (a Addr) {
	if len(form) == 0 {
		return a
	}
	a.V6 = form[0] == 6
	size := a.Size()
	a.Bits = int(form[1+size])
	if host := form[2+size:]; len(host) > 0 {
		copy(a.IP[:size], host)
	} else {
		copy(a.IP[:size], form[1:])
	}
	return a
}

// families of the wire format and of hashes.
const familyV4, familyV6 = 2, 3

// AppendWire appends an address as PostgreSQL keeps it, which its hashes are of.
func (a Addr) AppendWire(dst []byte) []byte {
	family := byte(familyV4)
	if a.V6 {
		family = familyV6
	}
	return append(append(dst, family, byte(a.Bits)), a.IP[:a.Size()]...)
}

// AppendBinary appends the binary format.
func (a Addr) AppendBinary(dst []byte, cidr bool) []byte {
	wire, flag := a.AppendWire(nil), byte(0)
	if cidr {
		flag = 1
	}
	return append(append(dst, wire[0], wire[1], flag, byte(a.Size())), wire[2:]...)
}

// ParseBinary reads the binary format; name is inet or cidr.
func ParseBinary(b []byte, name string) (a Addr, err error) {
	bad := func(what string) error {
		return pgerr.Newf(pgerr.InvalidBinaryRepresentation, "invalid %s in external \"%s\" value", what, name)
	}
	short := pgerr.New(pgerr.ProtocolViolation, "insufficient data left in message")
	if len(b) < 1 {
		return a, short
	}
	if b[0] != familyV4 && b[0] != familyV6 {
		return a, bad("address family")
	}
	a.V6 = b[0] == familyV6
	if len(b) < 2 {
		return a, short
	}
	if a.Bits = int(b[1]); a.Bits > a.Max() {
		return a, bad("bits")
	}
	if len(b) < 4 {
		return a, short
	}
	if int(b[3]) != a.Size() {
		return a, bad("length")
	}
	if len(b) < 4+a.Size() {
		return a, short
	}
	if len(b) > 4+a.Size() {
		return a, pgerr.New(pgerr.InvalidBinaryRepresentation, "incorrect binary data format")
	}
	copy(a.IP[:], b[4:])
	if name == "cidr" && !bytes.Equal(a.IP[:], a.networkIP()) {
		return a, pgerr.New(pgerr.InvalidBinaryRepresentation, "invalid external \"cidr\" value").
			WithDetail("Value has bits set to right of mask.")
	}
	return a, nil
}

func (a Addr) networkIP() []byte { n := a.Network(); return n.IP[:] }
