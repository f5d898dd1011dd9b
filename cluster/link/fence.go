package link

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/hex"
	"net"

	"datapunk/cluster/trust"
	"datapunk/internal/network"
)

// Expectation is what a member tells a standalone node that answers at the address of another member. A node that has lost its disk
// cannot check certificates, so it calls Challenge, which the member answers by End.Prove.
type Expectation struct {
	Member uint64 // that the cluster has at this address
	System string // a digest of the cluster's system identifier, or "" if the caller's store is not open
}

// expect tells a standalone node that it should be a member. One of an older version hangs up earlier.
func (e *End) expect(raw net.Conn, member uint64) {
	if Send(raw, Expectation{member, e.System()}) != nil || e.Prove == nil {
		return
	}
	c := tls.Server(raw, &tls.Config{MinVersion: tls.VersionTLS13, GetCertificate: e.serverCertificate, SessionTicketsDisabled: true})
	if challenge, err := challengeOf(c); err == nil {
		_ = Send(c, e.Prove(challenge))
	}
}

// Challenge asks the sender of an Expectation for its proof, inside TLS. The member is the server, since only it has a certificate.
func Challenge(raw net.Conn) (challenge, proof string, err error) {
	c := tls.Client(raw, &tls.Config{MinVersion: tls.VersionTLS13, InsecureSkipVerify: true})
	if challenge, err = challengeOf(c); err == nil {
		err = Receive(c, &proof)
	}
	return challenge, proof, err
}

// challengeOf derives a challenge from the keys of a TLS session, so that a proof is valid in no other.
func challengeOf(c *tls.Conn) (string, error) {
	if err := c.Handshake(); err != nil {
		return "", err
	}
	state := c.ConnectionState()
	material, err := state.ExportKeyingMaterial("EXPERIMENTAL datapunk fence", nil, 32)
	return hex.EncodeToString(material), err
}

// member verifies a peer's certificates, and passes on the proofs that a node of another cluster shows.
func (e *End) member(chain []*x509.Certificate, p Purpose) (uint64, error) {
	id, err := e.Cluster.Member(chain)
	if err != nil && e.Stranger != nil {
		e.Stranger(trust.RetirementsOf(chain))
	}
	if p == Keys {
		return id, nil
	}
	return id, err
}

// Announce shows this node's certificates to the node at an address, whichever cluster it is in. Nothing else is sent.
func (e *End) Announce(ctx context.Context, address string) error {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	raw, err := network.OrTCP(e.Network).Dial(ctx, address)
	if err != nil {
		return err
	}
	defer raw.Close()
	defer context.AfterFunc(ctx, func() { raw.Close() })()
	if err := knock(raw); err != nil {
		return err
	}
	config := &tls.Config{MinVersion: tls.VersionTLS13, NextProtos: []string{string(Call)}, Certificates: e.Own, InsecureSkipVerify: true}
	return tls.Client(raw, config).Handshake()
}
