package trust

import (
	"crypto/ed25519"
	"crypto/x509"
	"encoding/asn1"
	"encoding/binary"
	"io"
	"slices"
)

// Retirements are proofs that authorities were replaced by a forced recovery. Each is the ID of the recovered member and the
// old authority's signature. They are part of the new authority's certificate, so that any TLS handshake with any member of
// the new cluster tells a node of the old one that it must stop.
type Retirements []byte

const (
	retirementLen  = 8 + ed25519.SignatureSize
	maxRetirements = 16
	retiredPrefix  = "datapunk: this authority was retired by member "
)

// retirementsOID names the certificate extension. These certificates never leave a cluster, so it lies in the example arc.
var retirementsOID = asn1.ObjectIdentifier{2, 999, 17488, 1}

// Succeed returns the authority of the cluster that a member starts by a forced recovery. The member's node key signs too, for
// old members whose authority is of another epoch.
func (a *Authority) Succeed(member uint64, entropy io.Reader, nodeKeys ...ed25519.PrivateKey) (*Authority, error) {
	id := binary.BigEndian.AppendUint64(nil, member)
	all := a.Retirements()
	for _, key := range append([]ed25519.PrivateKey{a.key}, nodeKeys...) {
		all = slices.Concat(all, id, ed25519.Sign(key, append([]byte(retiredPrefix), id...)))
	}
	return newAuthority(entropy, all[max(len(all)-maxRetirements*retirementLen, 0):])
}

// Retirements returns the proofs for the authority's predecessors.
func (a *Authority) Retirements() Retirements { return RetirementsOf([]*x509.Certificate{a.cert}) }

// RetirementsOf extracts the proofs from a certificate chain, which need not be trusted.
func RetirementsOf(chain []*x509.Certificate) Retirements {
	for _, cert := range chain {
		for _, e := range cert.Extensions {
			if e.Id.Equal(retirementsOID) && len(e.Value) <= maxRetirements*retirementLen {
				return e.Value
			}
		}
	}
	return nil
}

// RetiredBy returns the member that has replaced this authority, or 0 if the proofs do not show one.
func (a *Authority) RetiredBy(proofs Retirements) (member uint64) {
	return proofs.SignedBy(a.key.Public().(ed25519.PublicKey))
}

// SignedBy returns the member in the first proof that a key has signed, or 0.
func (proofs Retirements) SignedBy(public ed25519.PublicKey) (member uint64) {
	for proof := range slices.Chunk(proofs, retirementLen) {
		if len(proof) == retirementLen && ed25519.Verify(public, append([]byte(retiredPrefix), proof[:8]...), proof[8:]) {
			return binary.BigEndian.Uint64(proof)
		}
	}
	return 0
}
