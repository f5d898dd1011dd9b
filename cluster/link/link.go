// Package link connects the nodes of a cluster. A link goes to the port at which the other node takes its clients. It
// begins with a startup packet that no PostgreSQL client sends, and goes on with TLS 1.3, in which both show their
// certificates and agree on what the link is for.
package link

import (
	"context"
	"crypto/tls"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"sync/atomic"
	"time"

	"datapunk/cluster/trust"
	"datapunk/internal/clusterversion"
	"datapunk/internal/network"
	"datapunk/internal/platform/socket"
)

// Code is that of the startup packet. It lies among those that PostgreSQL keeps for requests, far from the ones in use.
const Code = 1234<<16 | 17488

// Purpose is what a link is for, with the version of what is said on it.
type Purpose string

// The purposes. A link for Join is the only one that needs no certificate from who dials.
const (
	Join    Purpose = "datapunk-join/1"
	Log     Purpose = "datapunk-log/1"
	Call    Purpose = "datapunk-call/1"
	Session Purpose = "datapunk-session/1"
	Share   Purpose = "datapunk-share/1"
	Packets Purpose = "datapunk-packets/1"
	Repair  Purpose = "datapunk-repair/1"
	Gossip  Purpose = "datapunk-gossip/1"
	RPC     Purpose = "datapunk-rpc/1"
	Group   Purpose = "datapunk-group/1"
	// Probe, Relay and Relayed serve the Router.
	Probe   Purpose = "datapunk-probe/1"
	Relay   Purpose = "datapunk-relay/1"
	Relayed Purpose = "datapunk-relayed/1"
	// Keys works across a rotation of the authority, so it accepts any certificate. Its user must check Conn.Peer or Conn.NodeKey.
	Keys Purpose = "datapunk-keys/1"
)

// AtLeast returns a purpose that only nodes of a cluster version or a later one accept. Nothing is sent on such a link.
func AtLeast(v clusterversion.Version) Purpose {
	return Purpose(fmt.Sprint("datapunk-version/", v))
}

// firstProbed is the lowest version that a node of the last release may ask for.
const firstProbed clusterversion.Version = 6

func versionPurposes() (list []string) {
	for v := firstProbed; v <= clusterversion.Current; v++ {
		list = append(list, string(AtLeast(v)))
	}
	return list
}

var purposes = append([]string{string(Join), string(Log), string(Call), string(Session), string(Share), string(Packets), string(Gossip), string(Repair), string(Keys), string(RPC), string(Group),
	string(Probe), string(Relay), string(Relayed)}, versionPurposes()...)

// The answers to the startup packet.
const (
	willing = 'S'
	alone   = 'N'
)

// patience is how long the other node may take until a link stands.
const patience = 5 * time.Second

// Conn is a link.
type Conn struct {
	*tls.Conn
	Purpose Purpose
	Peer    uint64 // 0 for a node that wants to join, and on a link for Keys with another authority

	via        uint64 // the member that relays it, or 0
	superseded atomic.Bool
	forget     *func() // a pointer keeps Conn comparable; it removes a dialed link from its path; may be nil
}

// Superseded reports whether new links take a better path. This one still works, but should not be reused.
func (c *Conn) Superseded() bool { return c.superseded.Load() }

// Close does not say goodbye by TLS, which could wait for a node that does not read. What is said on a link marks its own end.
func (c *Conn) Close() error {
	if c.forget != nil {
		(*c.forget)()
	}
	return c.NetConn().Close()
}

// End is one node's end of all its links.
type End struct {
	Network  network.Network // nil: TCP
	Cluster  trust.Fingerprint
	Own      []tls.Certificate // none for a node that wants to join
	Identity []tls.Certificate // with the node key; shown in place of Own on a link for Keys
	// Stranger, if not nil, is called with the proofs that a node of another cluster shows.
	Stranger func(trust.Retirements)
	// System, if not nil, returns Expectation.System.
	System func() string
	// Prove, if not nil, answers the challenge of a node that has got an Expectation.
	Prove func(challenge string) string
}

// ErrAlone: the node at an address is in no cluster, or not yet.
var ErrAlone = errors.New("that node is in no cluster, or is starting")

// Dial makes a link to the node at an address, which must be the member peer, or any for 0.
func (e *End) Dial(ctx context.Context, address string, peer uint64, p Purpose) (*Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	raw, err := network.OrTCP(e.Network).Dial(ctx, address)
	if err != nil {
		return nil, err
	}
	return e.handshake(ctx, raw, address, peer, p, knock)
}

// handshake makes a link of a connection, on which begin exchanges what precedes TLS. It closes the connection if it fails.
func (e *End) handshake(ctx context.Context, raw net.Conn, address string, peer uint64, p Purpose, begin func(net.Conn) error) (_ *Conn, err error) {
	c := &Conn{Purpose: p, via: relayOf(raw)}
	// The chain is checked against the cluster's fingerprint, in place of the machine's authorities and a host's name.
	c.Conn = tls.Client(socket.Direct(raw), &tls.Config{MinVersion: tls.VersionTLS13, NextProtos: []string{string(p)}, Certificates: e.certificates(p), InsecureSkipVerify: true,
		VerifyConnection: func(s tls.ConnectionState) (err error) {
			if c.Peer, err = e.member(s.PeerCertificates, c.Purpose); err == nil && peer != 0 && c.Peer != peer {
				err = fmt.Errorf("node %d answers in place of node %d", c.Peer, peer)
			}
			return err
		}})
	stop := context.AfterFunc(ctx, func() { raw.Close() })
	if err = begin(raw); err == nil {
		err = c.Handshake()
	} else if err == ErrAlone && peer != 0 && e.System != nil {
		e.expect(raw, peer)
	}
	if !stop() {
		err = ctx.Err()
	}
	if err != nil {
		raw.Close()
		return nil, fmt.Errorf("%s: %w", address, err)
	}
	return c, nil
}

func knock(raw net.Conn) error {
	if _, err := raw.Write(binary.BigEndian.AppendUint32([]byte{0, 0, 0, 8}, Code)); err != nil {
		return err
	}
	return readAnswer(raw)
}

func readAnswer(raw net.Conn) error {
	var answer [1]byte
	switch _, err := io.ReadFull(raw, answer[:]); {
	case err != nil:
		return err
	case answer[0] == alone:
		return ErrAlone
	case answer[0] != willing:
		return errors.New("that is no Datapunk node, or one from before clusters")
	}
	return nil
}

// Refuse answers the startup packet of a link on a node that is in no cluster.
func Refuse(raw net.Conn) { _, _ = raw.Write([]byte{alone}) }

// Accept makes a link of a connection whose startup packet was read, or of the inside of a link for Relayed.
func (e *End) Accept(ctx context.Context, raw net.Conn) (*Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	if _, err := raw.Write([]byte{willing}); err != nil {
		return nil, err
	}
	c := &Conn{via: relayOf(raw)}
	c.Conn = tls.Server(socket.Direct(raw), &tls.Config{MinVersion: tls.VersionTLS13, NextProtos: purposes, GetCertificate: e.serverCertificate, ClientAuth: tls.RequestClientCert,
		SessionTicketsDisabled: true, VerifyConnection: func(s tls.ConnectionState) (err error) {
			if c.Purpose = Purpose(s.NegotiatedProtocol); c.Purpose != Join {
				c.Peer, err = e.member(s.PeerCertificates, c.Purpose)
			}
			return err
		}})
	return c, c.HandshakeContext(ctx)
}
