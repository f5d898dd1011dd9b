//go:build !linux || race

package socket

import "net"

// Direct returns c. The race detector learns the order of events from the standard library's reads and writes.
func Direct(c net.Conn) net.Conn { return c }

// BusyPoll does nothing, since the standard library does the reads.
func BusyPoll(net.Conn) {}
