package nodetest

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"net"
	"os"
	"path/filepath"
	"testing"
	"time"
)

// Certificate is a self-signed certificate for 127.0.0.1.
type Certificate struct {
	PEM, Key string
	File     string // has both
}

// NewCertificate returns one with the subject CN=name.
func NewCertificate(t testing.TB, name string) Certificate {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	Must(t, err)
	template := &x509.Certificate{Subject: pkix.Name{CommonName: name}, IPAddresses: []net.IP{{127, 0, 0, 1}},
		NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().AddDate(1, 0, 0)}
	public, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	Must(t, err)
	private, err := x509.MarshalPKCS8PrivateKey(key)
	Must(t, err)
	c := Certificate{PEM: string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: public})),
		Key: string(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: private})), File: filepath.Join(t.TempDir(), name+".pem")}
	Must(t, os.WriteFile(c.File, []byte(c.PEM+c.Key), 0o600))
	return c
}

// ConfigureTLS adds certificates to the foreign server s and its mapping for PUBLIC, and checks that a query fails without either.
func (c *Conn) ConfigureTLS(server, client Certificate, query string) {
	c.t.Helper()
	const failed = `request to server "s" failed`
	c.Fails(query, failed)
	c.Fails("ALTER SERVER s OPTIONS (ssl_ca '"+client.PEM+"');"+query, "unknown authority")
	c.Run("ALTER SERVER s OPTIONS (ssl_ca '" + server.PEM + "')")
	c.Fails(query, failed)
	c.Run("ALTER USER MAPPING FOR PUBLIC SERVER s OPTIONS (ssl_cert '" + client.PEM + "', ssl_key '" + client.Key + "')")
}
