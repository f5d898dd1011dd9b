// Package trust is how the nodes of a cluster know each other: an authority that the first node makes, a certificate for
// each member, and tokens by which new nodes get in.
//
// Every member has the authority's key, so that any of them can let a node in. It is therefore replaced when a member
// is removed (decision 047). Certificates do not expire, and nobody
// looks at the clock to check one: a node whose clock is wrong must not fall out of its cluster.
package trust

import (
	"bytes"
	"crypto/ed25519"
	"crypto/hmac"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/base64"
	"encoding/binary"
	"encoding/pem"
	"errors"
	"io"
	"math/big"
	"slices"
	"strings"
	"time"
)

// Authority signs the certificates of one cluster.
type Authority struct {
	cert  *x509.Certificate
	key   ed25519.PrivateKey
	epoch Epoch
}

func template(serial uint64, name string) *x509.Certificate {
	return &x509.Certificate{SerialNumber: new(big.Int).SetUint64(serial), Subject: pkix.Name{CommonName: name}, KeyUsage: x509.KeyUsageDigitalSignature,
		NotBefore: time.Unix(0, 0), NotAfter: time.Date(9999, 12, 31, 23, 59, 59, 0, time.UTC)}
}

// New makes that of a new cluster.
func New(entropy io.Reader) (*Authority, error) { return newAuthority(entropy, nil) }

func newAuthority(entropy io.Reader, retired Retirements) (*Authority, error) {
	public, key, err := ed25519.GenerateKey(entropy)
	if err != nil {
		return nil, err
	}
	t := template(1, "Datapunk cluster")
	t.IsCA, t.BasicConstraintsValid, t.KeyUsage = true, true, x509.KeyUsageCertSign
	if len(retired) > 0 {
		t.ExtraExtensions = []pkix.Extension{{Id: retirementsOID, Value: retired}}
	}
	der, err := x509.CreateCertificate(entropy, t, t, public, key)
	if err != nil {
		return nil, err
	}
	cert, err := x509.ParseCertificate(der)
	return &Authority{cert: cert, key: key}, err
}

// PEM writes the certificate and the key down.
func (a *Authority) PEM() ([]byte, error) {
	key, err := x509.MarshalPKCS8PrivateKey(a.key)
	return slices.Concat(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: a.cert.Raw}),
		pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: key}), a.encodeEpoch()), err
}

// Parse reads what PEM wrote.
func Parse(text []byte) (*Authority, error) {
	pair, err := tls.X509KeyPair(text, text)
	if err != nil {
		return nil, err
	}
	key, ok := pair.PrivateKey.(ed25519.PrivateKey)
	if !ok {
		return nil, errors.New("the key is not an Ed25519 one")
	}
	if err := pair.Leaf.CheckSignatureFrom(pair.Leaf); err != nil { // a damaged certificate would be another cluster's
		return nil, err
	}
	a := &Authority{cert: pair.Leaf, key: key}
	return a, a.decodeEpoch(text)
}

// Issue makes the certificate of a member, whose ID is its serial number. The authority's own is the second of the chain.
func (a *Authority) Issue(id uint64, entropy io.Reader) (tls.Certificate, error) {
	_, key, err := ed25519.GenerateKey(entropy)
	if err != nil {
		return tls.Certificate{}, err
	}
	return a.Certify(id, key, entropy)
}

// Certify is Issue for a key that the member already has.
func (a *Authority) Certify(id uint64, key ed25519.PrivateKey, entropy io.Reader) (tls.Certificate, error) {
	der, err := x509.CreateCertificate(entropy, template(id, "Datapunk node"), a.cert, key.Public(), a.key)
	return tls.Certificate{Certificate: [][]byte{der, a.cert.Raw}, PrivateKey: key}, err
}

// Fingerprint tells one authority from all others.
type Fingerprint [sha256.Size]byte

// Fingerprint is the authority's.
func (a *Authority) Fingerprint() Fingerprint { return sha256.Sum256(a.cert.Raw) }

// ErrStranger: a certificate is not one of this cluster.
var ErrStranger = errors.New("the other node is no member of this cluster")

// Member tells which member has shown a chain of certificates.
func (f Fingerprint) Member(chain []*x509.Certificate) (id uint64, err error) {
	if len(chain) != 2 || sha256.Sum256(chain[1].Raw) != f || chain[0].IsCA || chain[0].CheckSignatureFrom(chain[1]) != nil {
		return 0, ErrStranger
	}
	return chain[0].SerialNumber.Uint64(), nil
}

// A token is the authority's fingerprint, by which a new node knows the cluster, then when it expires and a proof of both.
const (
	tokenPrefix = "datapunk1_"
	provenLen   = sha256.Size + 8
	proofLen    = 20
)

func (a *Authority) proof(proven []byte) []byte {
	mac := hmac.New(sha256.New, a.key.Seed())
	mac.Write(proven)
	return mac.Sum(nil)[:proofLen]
}

// Token lets nodes in until a time.
func (a *Authority) Token(until time.Time) string {
	f := a.Fingerprint()
	proven := binary.BigEndian.AppendUint64(f[:], uint64(until.Unix()))
	return tokenPrefix + base64.RawURLEncoding.EncodeToString(append(proven, a.proof(proven)...))
}

func readToken(token string) ([]byte, error) {
	text, ours := strings.CutPrefix(strings.TrimSpace(token), tokenPrefix)
	data, err := base64.RawURLEncoding.DecodeString(text)
	if !ours || err != nil || len(data) != provenLen+proofLen {
		return nil, errors.New("the token is not whole: it is the one line that datapunk token prints")
	}
	return data, nil
}

// FingerprintOf gives that of the authority which made a token.
func FingerprintOf(token string) (Fingerprint, error) {
	data, err := readToken(token)
	if err != nil {
		return Fingerprint{}, err
	}
	return Fingerprint(data[:sha256.Size]), nil
}

// Check is an error unless a token lets a node in now.
func (a *Authority) Check(token string, now time.Time) error {
	data, err := readToken(token)
	if err != nil {
		return err
	}
	proven := bytes.Clone(data[:provenLen])
	if !hmac.Equal(a.proof(proven), data[provenLen:]) {
		return errors.New("the token was not made by this cluster")
	}
	if now.Unix() > int64(binary.BigEndian.Uint64(proven[sha256.Size:])) {
		return errors.New("the token has expired: get another with datapunk token")
	}
	return nil
}
