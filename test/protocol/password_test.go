package protocol

import (
	"crypto"
	"crypto/ed25519"
	"crypto/rand"
	"crypto/rsa"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"math/big"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"datapunk/internal/testsize"
	"datapunk/server/nodetest"
	"datapunk/server/servertest"
)

func TestPasswordStaysRequired(t *testing.T) {
	testsize.Slow(t)
	t.Setenv("PGPASSWORD", "second")
	a := servertest.NewPeer(t, nil)
	for _, password := range []string{"lost", "second"} {
		a.Options.Password = password
		a.Start().Stop()
	}
	a.Options.Password = ""
	b := a.Start().AddMember()
	for _, p := range []*servertest.Peer{a, b} {
		wantLogin(p, "password=lost", false)
		wantLogin(p, "password=second", true)
	}
	a.Writer().Do("ALTER ROLE postgres PASSWORD NULL")
	wantLogin(a, "password=second", false)
	writeRules(b, "trust")
	if err := b.Node.Reload(); err != nil {
		t.Fatal(err)
	}
	wantLogin(b, "password=lost", true)
}

func TestPasswordIsChecked(t *testing.T) {
	p := servertest.NewPeer(t, nil).Start()
	p.Writer().Do("CREATE USER bare", "ALTER ROLE postgres PASSWORD 'right'")
	wantLogin(p, "password=wrong", false)
	wantLogin(p, "password=right", true)
	wantLogin(p, "user=bare", true)
}

// Rules that ask for the superuser's password end all trust, for good.
func TestPasswordOutlivesRules(t *testing.T) {
	testsize.Slow(t)
	p := servertest.NewPeer(t, nil).Start()
	p.Writer().Do("CREATE USER bare", "ALTER ROLE postgres PASSWORD 'right'")
	p.Stop()
	file := writeRules(p, "scram-sha-256")
	p.Start().Stop()
	os.Remove(file)
	wantLogin(p.Start(), "user=bare&password=any", false)
}

func TestOtherSystemUserNeedsPassword(t *testing.T) {
	testsize.Slow(t)
	if os.Getuid() != 0 {
		t.Skip("make test-full as root")
	}
	nodetest.Need(t, "psql")
	n := nodetest.Start(t)
	n.Run("CREATE USER app PASSWORD 'secret'")
	for role, want := range map[string]string{"postgres": "password authentication failed", "app": "connected"} {
		psql := exec.Command("psql", "-Xwc", "SELECT 'connected'", n.URL(role, "postgres")+"&password=secret")
		psql.Dir, psql.SysProcAttr = "/", &syscall.SysProcAttr{Credential: &syscall.Credential{Uid: 65534, Gid: 65534}}
		psql.Env = []string{"PATH=" + os.Getenv("PATH"), "HOME=/nonexistent"}
		if out, _ := psql.CombinedOutput(); !strings.Contains(string(out), want) {
			t.Errorf("%s: %s", role, out)
		}
	}
}

func TestMD5Authentication(t *testing.T) {
	testsize.Slow(t)
	p := servertest.NewPeer(t, nil).Start()
	hash := "md5900150983cd24fb0d6963f7d28e17f72" // of "abc"
	p.Writer().Do("CREATE USER c PASSWORD '"+hash+"'; CREATE USER modern PASSWORD 'ab'", "SET password_encryption = md5",
		"CREATE USER hashed PASSWORD 'ab'; CREATE USER expired PASSWORD 'ab' VALID UNTIL '2001-01-01'")
	for _, method := range []string{"md5", "password", "scram-sha-256"} {
		writeRules(p, method)
		if err := p.Node.Reload(); err != nil {
			t.Fatal(err)
		}
		wantLogin(p, "user=c&password=ab", method != "scram-sha-256")
		wantLogin(p, "user=hashed&password=ab", method != "scram-sha-256")
		wantLogin(p, "user=modern&password=ab&require_auth=scram-sha-256", true)
		for _, wrong := range []string{"user=c&password=" + hash, "user=c&password=a", "user=expired&password=ab", "user=nobody&password=ab"} {
			wantLogin(p, wrong, false)
		}
	}
}

func TestCertificateAlgorithms(t *testing.T) {
	testsize.Slow(t)
	p := servertest.NewPeer(t, nil)
	p.Options.Password = "right"
	p.Start()
	rsaKey, err := rsa.GenerateKey(rand.Reader, 2048)
	if err != nil {
		t.Fatal(err)
	}
	write := func(name, kind string, der []byte) error {
		return os.WriteFile(filepath.Join(p.Options.Data, name), pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: der}), 0o600)
	}
	for _, algorithm := range []x509.SignatureAlgorithm{x509.SHA256WithRSAPSS, x509.SHA384WithRSAPSS, x509.SHA512WithRSA, x509.PureEd25519} {
		key, binding := crypto.Signer(rsaKey), "require"
		if algorithm == x509.PureEd25519 {
			key, binding = ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize)), "prefer"
		}
		template := &x509.Certificate{SerialNumber: big.NewInt(1), SignatureAlgorithm: algorithm}
		der, errDER := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
		private, errKey := x509.MarshalPKCS8PrivateKey(key)
		err := errors.Join(errDER, errKey, write("server.crt", "CERTIFICATE", der), write("server.key", "PRIVATE KEY", private), p.Node.Reload())
		if err != nil {
			t.Fatal(err)
		}
		wantLogin(p, "sslmode=require&password=right&channel_binding="+binding, true)
		wantLogin(p, "sslmode=require&password=wrong&channel_binding="+binding, false)
	}
}

// wantLogin fails unless a connection with some parameters gets in, or else is refused for its password.
func wantLogin(p *servertest.Peer, parameters string, want bool) {
	p.Helper()
	c, err := nodetest.Dial(p.Context(), p.URL()+"&"+parameters)
	if err == nil {
		c.Close(p.Context())
	}
	if want && err != nil || !want && !strings.Contains(fmt.Sprint(err), "28P01") {
		p.Errorf("%s: %v", parameters, err)
	}
}

// writeRules writes pg_hba.conf with one method for TCP, and returns its path.
func writeRules(p *servertest.Peer, method string) string {
	file := filepath.Join(p.Options.Data, "pg_hba.conf")
	if err := os.WriteFile(file, []byte("host all all 127.0.0.1/32 "+method+"\n"), 0o600); err != nil {
		p.Fatal(err)
	}
	return file
}
