package regions

import (
	"fmt"
	"os"
	"os/exec"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"datapunk/server/nodetest"
)

// Hosts 1 to 3 are the regions. The test's own host reaches each without delay, like a client inside it.
const clientHost = 4

func address(host int) string   { return fmt.Sprint("192.0.2.", host) }
func namespace(host int) string { return fmt.Sprintf("datapunk-%d-%d", os.Getpid(), host) }

// network passes IP packets between a TUN device in each namespace. It delays them itself, since not every kernel has netem.
type network struct {
	devices [clientHost + 1]*os.File
	lost    atomic.Int32 // the host whose packets are dropped, or 0
}

func ip(t *testing.T, format string, args ...any) {
	t.Helper()
	command := exec.Command("ip", strings.Fields(fmt.Sprintf(format, args...))...)
	if out, err := command.CombinedOutput(); err != nil {
		t.Fatalf("%v: %v: %s", command, err, out)
	}
}

func openTUN(t *testing.T, name string) *os.File {
	fd, err := unix.Open("/dev/net/tun", unix.O_RDWR|unix.O_NONBLOCK|unix.O_CLOEXEC, 0)
	nodetest.Must(t, err)
	request, err := unix.NewIfreq(name)
	nodetest.Must(t, err)
	request.SetUint16(unix.IFF_TUN | unix.IFF_NO_PI)
	nodetest.Must(t, unix.IoctlIfreq(fd, unix.TUNSETIFF, request))
	device := os.NewFile(uintptr(fd), name)
	t.Cleanup(func() { device.Close() })
	return device
}

func newNetwork(t *testing.T, delay time.Duration) *network {
	n := &network{}
	for host := 1; host <= clientHost; host++ {
		n.devices[host] = openTUN(t, "wan")
		within := ""
		if host != clientHost {
			within = "-n " + namespace(host)
			ip(t, "netns add %s", namespace(host))
			t.Cleanup(func() { ip(t, "netns delete %s", namespace(host)) })
			ip(t, "link set wan netns %s", namespace(host))
		}
		ip(t, "%s address add %s/24 dev wan", within, address(host))
		ip(t, "%s link set wan up", within)
		ip(t, "%s link set lo up", within)
	}
	for host := 1; host <= clientHost; host++ {
		go n.forward(host, delay)
	}
	return n
}

// forward delivers a host's packets in order, until its device is closed.
func (n *network) forward(from int, delay time.Duration) {
	type packet struct {
		data []byte
		to   int
		due  time.Time
	}
	deliver := func(p packet) {
		if lost := int(n.lost.Load()); lost != from && lost != p.to {
			_, _ = n.devices[p.to].Write(p.data) // TCP sends it again
		}
	}
	delayed := make(chan packet, 1<<14)
	defer close(delayed)
	go func() {
		for p := range delayed {
			time.Sleep(time.Until(p.due))
			deliver(p)
		}
	}()
	for {
		data := make([]byte, 1500)
		size, err := n.devices[from].Read(data)
		if err != nil {
			return
		}
		version, to := data[0]>>4, int(data[19]) // the last byte of the IPv4 destination
		switch p := (packet{data[:size], to, time.Now().Add(delay)}); {
		case version != 4 || to < 1 || to > clientHost:
		case from == clientHost || to == clientHost:
			deliver(p)
		default:
			delayed <- p
		}
	}
}
