package gossip

import (
	"context"
	"encoding/binary"
	"net"
	"net/netip"
	"sync"
	"time"

	"github.com/hashicorp/memberlist"

	"datapunk/cluster/link"
)

// transport carries memberlist's packets and streams over links, so that gossip needs no port and no key of its own. As
// with UDP, a packet that cannot be sent soon is lost.
type transport struct {
	Options
	ctx     context.Context
	stop    func()
	running sync.WaitGroup
	packets chan *memberlist.Packet
	streams chan net.Conn

	mu     sync.Mutex
	queues map[uint64]chan []byte
}

const (
	queued = 16 // packets that wait for one member
	// A link for packets is made anew after linkLife, and one that brings nothing is given up: neither end sees that it hangs.
	linkLife = 10 * time.Second
)

func newTransport(ctx context.Context, o Options) *transport {
	t := &transport{Options: o, packets: make(chan *memberlist.Packet, queued), streams: make(chan net.Conn), queues: map[uint64]chan []byte{}}
	t.ctx, t.stop = context.WithCancel(context.WithoutCancel(ctx))
	return t
}

// idOf undoes addressOf.
func idOf(address string) uint64 {
	a, _ := netip.ParseAddrPort(address)
	ip := a.Addr().As16()
	return binary.BigEndian.Uint64(ip[8:])
}

func (t *transport) FinalAdvertiseAddr(string, int) (net.IP, int, error) {
	a := addressOf(t.Self)
	return a.IP, a.Port, nil
}

func (t *transport) PacketCh() <-chan *memberlist.Packet { return t.packets }
func (t *transport) StreamCh() <-chan net.Conn           { return t.streams }

func (t *transport) WriteTo(packet []byte, address string) (time.Time, error) {
	id := idOf(address)
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.queues[id] == nil && t.ctx.Err() == nil {
		queue := make(chan []byte, queued)
		t.queues[id] = queue
		t.running.Go(func() {
			for t.ctx.Err() == nil {
				t.send(id, queue)
			}
		})
	}
	select {
	case t.queues[id] <- append([]byte(nil), packet...):
	default:
	}
	return t.Clock.Now(), nil
}

// send waits for a packet, and sends it and the next ones over one link.
func (t *transport) send(to uint64, queue chan []byte) {
	var packet []byte
	select {
	case packet = <-queue:
	case <-t.ctx.Done():
		return
	}
	ctx, cancel := context.WithTimeout(t.ctx, linkLife)
	defer cancel()
	c, err := t.Dial(ctx, to, link.Packets)
	if err != nil {
		return
	}
	context.AfterFunc(ctx, func() { c.Close() })
	for link.Write(c, packet) == nil {
		select {
		case packet = <-queue:
		case <-ctx.Done():
			return
		}
	}
}

func (t *transport) DialTimeout(address string, timeout time.Duration) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(t.ctx, timeout)
	defer cancel()
	c, err := t.Dial(ctx, idOf(address), link.Gossip)
	if err != nil {
		return nil, err
	}
	return c, nil
}

// handed is a stream that memberlist reads on a goroutine of its own.
type handed struct {
	net.Conn
	done func()
}

func (h handed) Close() error {
	defer h.done()
	return h.Conn.Close()
}

func (t *transport) serve(c *link.Conn) {
	ctx, cancel := context.WithTimeout(t.ctx, 2*linkLife)
	defer cancel()
	context.AfterFunc(ctx, func() { c.Close() })
	if c.Purpose == link.Gossip {
		select {
		case t.streams <- handed{c, cancel}:
			<-ctx.Done()
		case <-ctx.Done():
		}
		return
	}
	for {
		packet, err := link.Read(c)
		if err != nil {
			return
		}
		select {
		case t.packets <- &memberlist.Packet{Buf: packet, From: addressOf(c.Peer), Timestamp: t.Clock.Now()}:
		default:
		}
	}
}

func (t *transport) Shutdown() error {
	t.mu.Lock()
	t.stop()
	t.mu.Unlock()
	t.running.Wait()
	return nil
}
