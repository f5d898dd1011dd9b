package console

import (
	"cmp"
	"net"
	"net/netip"
	"strings"

	"datapunk/ext"
	"datapunk/internal/pgerr"
	"datapunk/internal/setting"
	"datapunk/types"
)

var linkFunction = ext.BuiltinFunction{OID: 15600, Name: "console_link", Returns: types.Text, Impl: ext.Function(link),
	Comment:    "Returns a link that logs in to this node's console as the current role, once and within 15 minutes.",
	Parameters: []ext.Parameter{{Name: "host", Type: types.Text, Comment: "The name by which the browser reaches the node; by default its listen address."}}}

func link(s ext.Session, args ext.Row) (any, error) {
	h := s.Host()
	listened, _, _ := strings.Cut(h.Setting("listen_addresses"), ",")
	address, port := "", h.Setting("port")
	if port == "0" { // the operating system has chosen it
		rows, err := s.System("SELECT inet_server_port()::text")
		if err != nil {
			return nil, err
		}
		port = rows[0].Text(0)
	}
	if listened != "" {
		address = net.JoinHostPort(strings.TrimSpace(listened), port)
	}
	url, err := URL(h, address, args.Text(0))
	if err != nil {
		return nil, err
	}
	return Link(h, url, s.User(), s.Database().Name)
}

// URL returns where the console of a node is that listens for SQL at an address. name, if not empty, replaces its host.
func URL(h ext.Host, address, name string) (string, error) {
	host, port, err := net.SplitHostPort(cmp.Or(setting.HTTP.In(h), address))
	if err != nil {
		return "", pgerr.New(pgerr.ObjectNotInPrerequisiteState, "this node does not serve HTTP on a TCP port").WithHint("See --http and --listen.")
	}
	host = cmp.Or(name, host)
	ip, _ := netip.ParseAddr(host)
	if host == "" || host == "*" || ip.IsUnspecified() {
		host = "localhost"
	}
	scheme := "https://"
	if host == "localhost" || ip.IsLoopback() {
		scheme = "http://"
	}
	return scheme + net.JoinHostPort(host, port) + "/ui/", nil
}

// Link adds a one-time token for a role to the console's URL. It is in the fragment, which browsers send to no server or proxy.
func Link(h ext.Host, url string, role ext.Name, database string) (string, error) {
	s, err := stateOf(h)
	if err != nil {
		return "", err
	}
	return url + "#link=" + s.links.issue(ext.Credentials{User: role.Name, Verified: role.OID, Database: database}), nil
}
