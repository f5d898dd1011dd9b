package auth_test

import (
	"net/http"
	"net/url"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"datapunk/internal/testsize"
	"datapunk/server/nodetest"
	"datapunk/server/servertest"
)

func TestCopies(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	n := nodetest.Start(t, noRateLimit)
	n.Run("CREATE DATABASE shop")
	a := prepare(t, nodetest.Connect(t, n.URL("postgres", "shop")), n.Address, "shop")
	a.Run("SELECT datapunk.set_jwt_secret(repeat('s', 32))")
	for _, algorithm := range []string{"ES256", "HS256"} {
		a.Run("SELECT datapunk.rotate_signing_key(algorithm => '" + algorithm + "'), datapunk.configure_smtp('')")
		email, session := a.user()
		a.Run("SELECT datapunk.configure_smtp('127.0.0.1', 'app@example.com', " + strings.Split(nodetest.StalledAddress(t), ":")[1] + ")")
		a.Run("SELECT dolt_branch('" + algorithm + "')")
		name := "shop/" + algorithm
		b := a.at(nodetest.Connect(t, n.URL("postgres", url.PathEscape(name))), n.Address, name)

		inBranch := b.is("200", b.refresh(session))
		b.want("200", "GET /user", inBranch.token(), nil)
		a.want("403 bad_jwt", "GET /user", inBranch.token(), nil)
		a.want("403 bad_jwt", "GET /admin/users", b.Run(`SELECT datapunk.sign_jwt('{"role": "service_role"}')`), nil)
		a.is("200", a.refresh(session))
		a.is("400", a.refresh(inBranch))
		b.want("200", "POST /otp", "", object{"email": email})
		b.equal(b.mail(email, "state"), "inbox")
		a.is("403", a.verify("email", email, b.mail(email, "code")))
		b.Fails("SELECT datapunk.configure_smtp('localhost', 'app@example.com')", "0A000")
	}
}

// signedIn is a user with a second factor.
type signedIn struct {
	email   string
	session answer
	factor  factor
}

func signInFully(a *app) signedIn {
	email, session := a.user()
	f := a.enroll(session)
	return signedIn{email, a.is("200", a.answerFactor(session, f, f.code(0))), f}
}

func (u signedIn) survives(a *app) {
	a.t.Helper()
	a.want("200", "GET /user", u.session.token(), nil)
	a.equal(a.is("200", a.refresh(u.session)).claim("aal"), "aal2")
	a.is("200", a.answerFactor(a.is("200", a.signIn(u.email, password)), u.factor, u.factor.code(30*time.Second)))
	a.user()
}

func run(t *testing.T, program string, args ...string) {
	t.Helper()
	if out, err := exec.Command(program, args...).CombinedOutput(); err != nil {
		t.Fatalf("%s: %v\n%s", program, err, out)
	}
}

func TestDump(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	nodetest.Need(t, "pg_dump", "pg_restore")
	n, a := start(t)
	a.Run(`CREATE TABLE seen (id uuid); CREATE FUNCTION see() RETURNS trigger LANGUAGE plpgsql SECURITY DEFINER AS 'BEGIN INSERT INTO public.seen VALUES (new.id); RETURN new; END';
		CREATE TRIGGER see AFTER INSERT ON auth.users FOR EACH ROW EXECUTE FUNCTION see()`)
	u, dump := signInFully(a), filepath.Join(t.TempDir(), "dump")
	run(t, "pg_dump", "-Fc", "-f", dump, n.URL("postgres", "postgres"))

	target := nodetest.Start(t, noRateLimit)
	target.Run("CREATE DATABASE roles")
	nodetest.Connect(t, target.URL("postgres", "roles")).Run("SELECT FROM datapunk.prepare_app()")
	run(t, "pg_restore", "--exit-on-error", "-d", target.URL("postgres", "postgres"), dump)
	target.Want("SELECT count(*) FROM datapunk.auth_mail", "0")
	b := a.at(target.Conn, target.Address, "postgres")
	u.survives(b)
	b.Want("SELECT count(*) FROM seen", "2")
	a.want("403 bad_jwt", "GET /user", b.signIn(u.email, password).token(), nil)
}

func TestBackup(t *testing.T) {
	testsize.Slow(t)
	binary, backup := servertest.Binary(t), t.TempDir()
	n, a := start(t)
	u := signInFully(a)
	run(t, binary, "backup", backup, "--url", n.URL("postgres", "postgres"))
	restored := nodetest.StartProcess(t, func(port, directory string) []string {
		data := filepath.Join(directory, "data")
		run(t, binary, "restore", backup, "--data", data)
		return []string{binary, "start", "--data", data, "--listen", "127.0.0.1:" + port, "--socket", ""}
	})
	for a.send("GET http://"+restored.Address+"/primary", "", nil).status != http.StatusOK { // it listens before it is ready
		time.Sleep(20 * time.Millisecond)
	}
	u.survives(a.at(nodetest.Connect(t, "postgres://postgres@"+restored.Address+"/postgres?sslmode=disable"), restored.Address, "postgres"))
}

func TestFailover(t *testing.T) {
	testsize.Slow(t)
	c := nodetest.StartCluster(t, servertest.Binary(t), noRateLimit)
	follower := func() string {
		u, err := url.Parse(c.Followers("postgres")[(c.Leader()+1)%3])
		nodetest.Must(t, err)
		return u.Host
	}
	a := prepare(t, nodetest.Connect(t, c.URL("postgres")), follower(), "postgres")
	a.configure("reuse_interval => '0'")
	u, pending := signInFully(a), newEmail()
	_, used := a.user()
	a.is("200", a.refresh(a.refresh(used)))
	a.is("200", a.signUp(pending, password))
	c.Fail()

	a = a.at(nodetest.Connect(t, c.URL("postgres")), follower(), "postgres")
	u.survives(a)
	a.is("400 refresh_token_already_used", a.refresh(used))
	a.is("200", a.verify("signup", pending, a.mail(pending, "code")))
	a.Want("SELECT count(*) FROM datapunk.signing_keys", "1")
}
