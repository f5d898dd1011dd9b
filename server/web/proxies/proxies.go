// Package proxies finds the client of a request that has come through trusted reverse proxies.
//
// It reads only X-Forwarded-For and X-Forwarded-Proto. A proxy passes on the headers that it does not set itself, so each further one
// that counted, such as Forwarded, would be one that a client could forge.
package proxies

import (
	"net/http"
	"net/netip"
	"slices"
	"strings"

	"datapunk/internal/pgerr"
)

const (
	forHeader   = "X-Forwarded-For"
	protoHeader = "X-Forwarded-Proto"
)

// List is the value of datapunk.trusted_proxies.
type List []netip.Prefix

// Parse reads addresses and CIDR networks, separated by commas or spaces.
func Parse(text string) (list List, err error) {
	for _, word := range strings.Fields(strings.ReplaceAll(text, ",", " ")) {
		network, err := netip.ParsePrefix(word)
		if address, notAddress := netip.ParseAddr(word); notAddress == nil {
			network, err = netip.PrefixFrom(address.Unmap(), address.Unmap().BitLen()), nil
		}
		if err != nil || network.Addr().Is4In6() {
			return nil, pgerr.Newf(pgerr.InvalidParameterValue, "invalid entry \"%s\" in datapunk.trusted_proxies", word).
				WithHint("An entry is an IP address, or a network such as 10.0.0.0/8.")
		}
		list = append(list, network)
	}
	return list, nil
}

// Contains reports whether an address is a trusted proxy's.
func (l List) Contains(address netip.Addr) bool {
	address = address.Unmap().WithZone("")
	return slices.ContainsFunc(l, func(network netip.Prefix) bool { return network.Contains(address) })
}

// Client returns the last address of X-Forwarded-For that is not a trusted proxy's, or else the first. Whatever precedes it is the client's
// own claim. The port is 0 unless the proxy has added one.
func (l List) Client(h http.Header) (client netip.AddrPort, named bool, err error) {
	for _, hop := range slices.Backward(strings.Split(strings.Join(h[forHeader], ","), ",")) {
		if hop = strings.TrimSpace(hop); hop == "" {
			continue
		}
		if client, err = parseHop(hop); err != nil { // it must not get the rights of the proxy's address
			return client, false, pgerr.Newf(pgerr.ProtocolViolation, "invalid address %.60q in %s", hop, forHeader)
		}
		if named = true; !l.Contains(client.Addr()) {
			break
		}
	}
	return client, named, nil
}

func parseHop(text string) (netip.AddrPort, error) {
	hop, err := netip.ParseAddrPort(text)
	address := hop.Addr()
	if err != nil {
		address, err = netip.ParseAddr(strings.Trim(text, "[]"))
	}
	return netip.AddrPortFrom(address.Unmap().WithZone(""), hop.Port()), err
}

// Secure reports whether the client has used TLS, if X-Forwarded-Proto says so.
func Secure(h http.Header) (secure, known bool) {
	first, _, _ := strings.Cut(h.Get(protoHeader), ",")
	first = strings.ToLower(strings.TrimSpace(first))
	return first == "https" || first == "wss", first != ""
}

// Describe replaces what the headers say of the client with what the node has established.
func Describe(h http.Header, client netip.Addr, secure bool) {
	h.Del("Forwarded")
	h.Set(forHeader, client.String())
	h.Set("X-Real-Ip", client.String())
	if h.Set(protoHeader, "http"); secure {
		h.Set(protoHeader, "https")
	}
}
