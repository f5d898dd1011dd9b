// Package outbound is the client through which SQL and extensions call other servers.
//
// The allow-list is checked for each connection, on the address that is about to be dialed. So it holds after name resolution and
// after redirects. Connections are not reused and proxies not used, since either would get around a changed list.
package outbound

import (
	"context"
	"net"
	"net/http"
	"net/netip"
	"strconv"
	"syscall"
	"time"

	"datapunk/internal/pgerr"
)

// Role is the role whose privileges allow calling out. An administrator creates it.
const Role = "datapunk_outbound"

const maxHeaderBytes = 256 << 10

// NewClient returns a client whose requests end after timeout, redirects and body included.
func NewClient(list AllowList, timeout time.Duration) *http.Client {
	return &http.Client{Timeout: timeout, CheckRedirect: checkRedirect, Transport: &http.Transport{
		DisableKeepAlives: true, MaxResponseHeaderBytes: maxHeaderBytes,
		TLSHandshakeTimeout: timeout, // net/http lets a dial outlive its request
		DialContext: func(ctx context.Context, _, address string) (net.Conn, error) {
			return list.Dial(ctx, address, timeout)
		}}}
}

// Dial opens a TCP connection to an address that the list allows.
func (l AllowList) Dial(ctx context.Context, address string, timeout time.Duration) (net.Conn, error) {
	refused := pgerr.Newf(pgerr.InsufficientPrivilege, "connections to %s are not allowed", address).
		WithHint("Add the host to datapunk.outbound_allow. A private or loopback address has to be listed as an address or network.")
	host, portText, _ := net.SplitHostPort(address)
	if port, err := strconv.ParseUint(portText, 10, 16); err != nil || !l.mayResolve(host, uint16(port)) {
		return nil, refused
	}
	dialer := net.Dialer{Timeout: timeout, Control: func(_, resolved string, _ syscall.RawConn) error {
		if to, err := netip.ParseAddrPort(resolved); err != nil || !l.allows(host, to) {
			return refused
		}
		return nil
	}}
	return dialer.DialContext(ctx, "tcp", address)
}
