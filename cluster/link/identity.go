package link

import (
	"crypto/ed25519"
	"crypto/tls"
	"errors"
	"slices"
)

func (e *End) certificates(p Purpose) []tls.Certificate {
	if p == Keys {
		return e.Identity
	}
	return e.Own
}

func (e *End) serverCertificate(hello *tls.ClientHelloInfo) (*tls.Certificate, error) {
	list := e.Own
	if slices.Contains(hello.SupportedProtos, string(Keys)) {
		list = e.Identity
	}
	if len(list) == 0 {
		return nil, errors.New("this node has no certificate")
	}
	return &list[0], nil
}

// NodeKey returns the ID that the peer claims, and the key that it has proved to hold, or nil.
func (c *Conn) NodeKey() (claimed uint64, key ed25519.PublicKey) {
	chain := c.ConnectionState().PeerCertificates
	if len(chain) == 0 {
		return 0, nil
	}
	key, _ = chain[0].PublicKey.(ed25519.PublicKey)
	return chain[0].SerialNumber.Uint64(), key
}
