package conninfo

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"fmt"
	"math/big"
	"net"
	"os"
	"os/user"
	"strings"
	"testing"
	"time"

	"datapunk/internal/platform"
)

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func TestKeywords(t *testing.T) {
	const words = "requiressl=1 ssl_min_protocol_version=TLSv1.3 sslcrl=none sslcrldir=none requirepeer=x gssencmode=prefer keepalives=0"
	c := must(Parse("host=127.0.0.1 sslmode=allow "+words, time.Now()))
	if c.TLSConfig == nil || c.TLSConfig.MinVersion != tls.VersionTLS13 || len(c.Fallbacks) > 0 {
		t.Errorf("TLS 1.3 is not required: %+v", c)
	}
	for name := range c.RuntimeParams {
		if strings.Contains(words, name+"=") {
			t.Errorf("%s is sent as a setting", name)
		}
	}
	for _, word := range strings.Fields(`gssencmode=require keepalives_idle=soon ssl_min_protocol_version=SSLv3
		ssl_max_protocol_version=TLSv1 load_balance_hosts=random requiressl=1&sslmode=disable`) {
		name, _, _ := strings.Cut(word, "=")
		if _, err := Parse("postgres://127.0.0.1/?"+word, time.Now()); !strings.Contains(fmt.Sprint(err), name) {
			t.Errorf("%s: %v", word, err)
		}
	}
}

func TestSocketOptions(t *testing.T) {
	dial := func(network, address, words string) (net.Conn, error) {
		l := must(net.Listen(network, address))
		t.Cleanup(func() { l.Close() })
		return must(Parse(words, time.Now())).DialFunc(t.Context(), network, l.Addr().String())
	}
	conn := must(dial("tcp", "127.0.0.1:0", "keepalives_idle=7 keepalives_interval=3 keepalives_count=2 tcp_user_timeout=900"))
	defer conn.Close()
	for option, want := range map[platform.TCPOption]int{platform.KeepaliveIdle: 7, platform.KeepaliveInterval: 3, platform.KeepaliveCount: 2, platform.UserTimeout: 900} {
		got, err := option.Get(must(conn.(*net.TCPConn).SyscallConn()))
		if err != nil || got != want {
			t.Errorf("option %d is %d, not %d: %v", option, got, want, err)
		}
	}
	must(dial("unix", t.TempDir()+"/s", "requirepeer="+must(user.Current()).Username)).Close()
	if _, err := dial("unix", t.TempDir()+"/s", "requirepeer=another"); !strings.Contains(fmt.Sprint(err), "requirepeer") {
		t.Error(err)
	}
}

func TestRevocation(t *testing.T) {
	dir, now, key := t.TempDir(), time.Now(), ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize))
	issue := func(serial int64, parent *x509.Certificate) *x509.Certificate {
		c := &x509.Certificate{SerialNumber: big.NewInt(serial), Subject: pkix.Name{CommonName: fmt.Sprint(serial)}, NotAfter: now.AddDate(1, 0, 0)}
		if parent == nil {
			c.IsCA, c.BasicConstraintsValid, c.KeyUsage, parent = true, true, x509.KeyUsageCertSign|x509.KeyUsageCRLSign, c
		}
		return must(x509.ParseCertificate(must(x509.CreateCertificate(rand.Reader, c, parent, key.Public(), key))))
	}
	root := issue(1, nil)
	list := must(x509.CreateRevocationList(rand.Reader, &x509.RevocationList{Number: big.NewInt(1), NextUpdate: now.Add(time.Hour),
		RevokedCertificateEntries: []x509.RevocationListEntry{{SerialNumber: big.NewInt(3), RevocationTime: now}}}, root, key))
	must(0, os.WriteFile(dir+"/root", pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: root.Raw}), 0o600))
	must(0, os.WriteFile(dir+"/a.r0", pem.EncodeToMemory(&pem.Block{Type: "X509 CRL", Bytes: list}), 0o600))
	for _, words := range []string{"sslmode=verify-ca sslcrl=" + dir + "/a.r0", "sslmode=verify-full sslcrldir=" + dir} {
		for _, c := range []struct {
			serial int64
			later  time.Duration
			want   string
		}{{2, 0, "<nil>"}, {3, 0, "is revoked"}, {2, 2 * time.Hour, "no current revocation list"}} {
			config := must(Parse("host=127.0.0.1 sslrootcert="+dir+"/root "+words, now.Add(c.later)))
			err := config.TLSConfig.VerifyConnection(tls.ConnectionState{PeerCertificates: []*x509.Certificate{issue(c.serial, root)}})
			if !strings.Contains(fmt.Sprint(err), c.want) {
				t.Errorf("%s, %+v: %v", words, c, err)
			}
		}
	}
}
