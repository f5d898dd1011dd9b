//go:build !linux || race

package pgwire

import "net"

// unannounced returns c. The race detector learns the order of events from the standard library's reads and writes.
func unannounced(c net.Conn) net.Conn { return c }
