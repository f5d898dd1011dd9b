package outbound

import (
	"net"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"datapunk/internal/pgerr"
)

// AllowList is the value of datapunk.outbound_allow.
type AllowList []entry

// entry allows a name (exact, "*.suffix" or "*") or a network.
type entry struct {
	name    string
	network netip.Prefix
	port    uint16 // 0 is any
}

// ParseAllowList reads entries with commas between them.
func ParseAllowList(text string) (list AllowList, err error) {
	for _, word := range strings.Fields(strings.ReplaceAll(strings.ToLower(text), ",", " ")) {
		e, ok := parseEntry(word)
		if !ok {
			return nil, pgerr.Newf(pgerr.InvalidParameterValue, "invalid entry \"%s\" in datapunk.outbound_allow", word).
				WithHint("An entry is a host name, *.domain, *, an IP address or a CIDR network, with an optional :port.")
		}
		list = append(list, e)
	}
	return list, nil
}

func parseEntry(word string) (e entry, ok bool) {
	if host, port, err := net.SplitHostPort(word); err == nil {
		n, err := strconv.ParseUint(port, 10, 16)
		if err != nil || n == 0 {
			return e, false
		}
		word, e.port = host, uint16(n)
	}
	if address, err := netip.ParseAddr(word); err == nil {
		e.network = netip.PrefixFrom(address.Unmap(), address.Unmap().BitLen())
	} else if e.network, err = netip.ParsePrefix(word); err != nil {
		e.name = strings.TrimSuffix(word, ".")
		rest := strings.TrimPrefix(e.name, "*.")
		return e, word == "*" || rest != "" && strings.Trim(rest, "abcdefghijklmnopqrstuvwxyz0123456789.-_") == ""
	}
	return e, true
}

func (e entry) names(host string) bool {
	suffix, wildcard := strings.CutPrefix(e.name, "*")
	host = strings.TrimSuffix(strings.ToLower(host), ".")
	return wildcard && strings.HasSuffix(host, suffix) || e.name != "" && host == e.name
}

func (e entry) hasPort(port uint16) bool { return e.port == 0 || e.port == port }

// mayResolve reports whether any address of a host could be allowed.
func (l AllowList) mayResolve(host string, port uint16) bool {
	return slices.ContainsFunc(l, func(e entry) bool { return e.hasPort(port) && (e.network.IsValid() || e.names(host)) })
}

// allows reports whether a host may be reached at an address. A name allows public addresses only, since whoever controls it
// could point it anywhere.
func (l AllowList) allows(host string, to netip.AddrPort) bool {
	address := to.Addr().Unmap().WithZone("")
	return slices.ContainsFunc(l, func(e entry) bool {
		return e.hasPort(to.Port()) && (e.network.Contains(address) || e.names(host) && isPublic(address))
	})
}

// reserved are the networks that netip counts as global though they are not, and those that embed IPv4 addresses.
var reserved = strings.Fields("0.0.0.0/8 100.64.0.0/10 192.0.0.0/24 198.18.0.0/15 240.0.0.0/4 ::/96 64:ff9b::/32 2001::/32 2002::/16 fec0::/10")

func isPublic(a netip.Addr) bool {
	return a.IsGlobalUnicast() && !a.IsPrivate() &&
		!slices.ContainsFunc(reserved, func(network string) bool { return netip.MustParsePrefix(network).Contains(a) })
}
