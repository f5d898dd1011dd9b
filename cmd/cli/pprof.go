package cli

import (
	"errors"
	"net"
	"net/http"
	_ "net/http/pprof" // on the default mux
	"time"
)

// serveProfiles answers go tool pprof, to this machine alone.
func serveProfiles(address string) error {
	host, _, err := net.SplitHostPort(address)
	if ip := net.ParseIP(host); err != nil || host != "localhost" && (ip == nil || !ip.IsLoopback()) {
		return errors.New("--pprof wants a loopback HOST:PORT, not " + address)
	}
	l, err := net.Listen("tcp", address)
	if err != nil {
		return err
	}
	server := &http.Server{ReadHeaderTimeout: time.Minute}
	go server.Serve(l)
	return nil
}
