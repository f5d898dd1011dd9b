package member

import (
	"net"
	"regexp"
	"strconv"
	"strings"

	"datapunk/internal/pgerr"
)

// CheckRegion checks that a name fits into a gossip message.
func CheckRegion(name string) error {
	if !regexp.MustCompile(`^[\w.-]{0,63}$`).MatchString(name) {
		return pgerr.New(pgerr.InvalidParameterValue, "datapunk.region takes up to 63 ASCII letters, digits, dots, hyphens and underscores")
	}
	return nil
}

// Advertised returns the address at which other nodes reach this one: the one that was given, or else that of a listener, one beyond
// loopback if there is one. guessed: the listener has all addresses of the machine.
func Advertised(listeners []net.Listener, given string) (address string, guessed bool, err error) {
	var best *net.TCPAddr
	for _, l := range listeners {
		if a, ok := l.Addr().(*net.TCPAddr); ok && (best == nil || best.IP.IsLoopback() && !a.IP.IsLoopback()) {
			best = a
		}
	}
	if best == nil {
		return "", false, pgerr.New(pgerr.ObjectNotInPrerequisiteState, "a member of a cluster has to listen on a TCP address")
	}
	if given != "" {
		return WithPort(given, best.Port), false, nil
	}
	if !best.IP.IsUnspecified() {
		return best.String(), false, nil
	}
	own := &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1), Port: best.Port}
	all, _ := net.InterfaceAddrs()
	for _, a := range all {
		if ip, ok := a.(*net.IPNet); ok && ip.IP.IsGlobalUnicast() && (own.IP.IsLoopback() || own.IP.To4() == nil && ip.IP.To4() != nil) {
			own.IP = ip.IP
		}
	}
	return own.String(), true, nil
}

// WithPort gives a host a port, unless it has one.
func WithPort(host string, port int) string {
	host = strings.TrimSpace(host)
	if _, _, err := net.SplitHostPort(host); err == nil {
		return host
	}
	return net.JoinHostPort(strings.Trim(host, "[]"), strconv.Itoa(port))
}
