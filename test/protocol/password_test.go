package protocol

import (
	"crypto"
	"crypto/ed25519"
	"crypto/rand"
	"crypto/rsa"
	"crypto/x509"
	"encoding/pem"
	"errors"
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
		p.WantLogin("password=lost", false)
		p.WantLogin("password=second", true)
	}
	a.Writer().Do("ALTER ROLE postgres PASSWORD NULL")
	a.WantLogin("password=second", false)
	b.WriteRules("trust")
	if err := b.Node.Reload(); err != nil {
		t.Fatal(err)
	}
	b.WantLogin("password=lost", true)
}

func TestPasswordIsChecked(t *testing.T) {
	p := servertest.NewPeer(t, nil).Start()
	p.Writer().Do("CREATE USER bare", "ALTER ROLE postgres PASSWORD 'right'")
	p.WantLogin("password=wrong", false)
	p.WantLogin("password=right", true)
	p.WantLogin("user=bare", true)
}

// Rules that ask for the superuser's password end all trust, for good.
func TestPasswordOutlivesRules(t *testing.T) {
	testsize.Slow(t)
	p := servertest.NewPeer(t, nil).Start()
	p.Writer().Do("CREATE USER bare", "ALTER ROLE postgres PASSWORD 'right'")
	p.Stop()
	file := p.WriteRules("scram-sha-256")
	p.Start().Stop()
	os.Remove(file)
	p.Start().WantLogin("user=bare&password=any", false)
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
		p.WriteRules(method)
		if err := p.Node.Reload(); err != nil {
			t.Fatal(err)
		}
		p.WantLogin("user=c&password=ab", method != "scram-sha-256")
		p.WantLogin("user=hashed&password=ab", method != "scram-sha-256")
		p.WantLogin("user=modern&password=ab&require_auth=scram-sha-256", true)
		for _, wrong := range []string{"user=c&password=" + hash, "user=c&password=a", "user=expired&password=ab", "user=nobody&password=ab"} {
			p.WantLogin(wrong, false)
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
		p.WantLogin("sslmode=require&password=right&channel_binding="+binding, true)
		p.WantLogin("sslmode=require&password=wrong&channel_binding="+binding, false)
	}
}
