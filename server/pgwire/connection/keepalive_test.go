package connection

import (
	"net"
	"testing"

	"datapunk/internal/platform"
	"datapunk/internal/testsize"
	"datapunk/server/session"
)

// TestKeepalives sets the options of a socket, and gives them back to the system.
func TestKeepalives(t *testing.T) {
	testsize.Slow(t)
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	c, err := net.Dial("tcp", l.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	raw, err := c.(*net.TCPConn).SyscallConn()
	if err != nil {
		t.Fatal(err)
	}
	idle := func() (n int) {
		n, err = platform.KeepaliveIdle.Get(raw)
		if err != nil {
			t.Fatal(err)
		}
		return n
	}
	before := idle()
	k := &keepalives{raw, map[platform.TCPOption]int{}}
	for _, c := range []struct{ set, want int }{{0, before}, {77, 77}, {78, 78}, {0, before}} {
		k.apply(session.Keepalives{Idle: c.set})
		if got := idle(); got != c.want {
			t.Errorf("tcp_keepalives_idle = %d gives %d, want %d", c.set, got, c.want)
		}
	}
}
