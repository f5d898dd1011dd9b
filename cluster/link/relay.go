package link

import (
	"context"
	"io"
	"net"
	"sync"
	"time"
)

// A relayed link is a TLS session between its two ends, inside two links: one for Relay from the dialer to the relay, which begins
// with the peer's ID, and one for Relayed from there to the peer. The relay copies the bytes, and can neither read nor forge them.

// dialVia makes a link to a member through a relay, or directly if via is 0.
func (r *Router) dialVia(ctx context.Context, via uint64, address string, peer uint64, p Purpose) (*Conn, error) {
	if via == 0 {
		return r.End().Dial(ctx, address, peer, p)
	}
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	outer, err := r.End().Dial(ctx, r.Address(via), via, Relay)
	if err != nil {
		return nil, err
	}
	return r.End().handshake(ctx, outer, address, peer, p, func(outer net.Conn) error {
		if err := Send(outer, peer); err != nil {
			return err
		}
		return readAnswer(outer)
	})
}

// ServeRelay connects a link for Relay to the member that it names, until either side ends. It dials directly, so a link has at most
// one relay.
func (r *Router) ServeRelay(ctx context.Context, from *Conn) {
	var peer uint64
	_ = from.SetReadDeadline(r.Clock.Now().Add(patience))
	if from.via != 0 || Receive(from, &peer) != nil || r.Address(peer) == "" {
		return
	}
	_ = from.SetReadDeadline(time.Time{})
	to, err := r.End().Dial(ctx, r.Address(peer), peer, Relayed)
	if err != nil {
		return
	}
	defer context.AfterFunc(ctx, func() { to.Close() })()
	var forward sync.WaitGroup
	forward.Go(func() { splice(to, from) })
	splice(from, to)
	forward.Wait()
}

func splice(to, from *Conn) {
	_, _ = io.Copy(to, from) // both ends see any failure as the end of the link
	to.Close()
	from.Close()
}

// relayOf returns the member that relays the link inside a connection, or 0.
func relayOf(raw net.Conn) uint64 {
	if outer, ok := raw.(*Conn); ok {
		return outer.Peer
	}
	return 0
}
