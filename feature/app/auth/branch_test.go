package auth_test

import (
	"net/url"
	"strings"
	"testing"

	"datapunk/internal/testsize"
	"datapunk/server/nodetest"
)

// branch creates and exposes a branch of a revision.
func (a *app) branch(n *nodetest.Node, name, revision string) *app {
	a.Run("SELECT dolt_branch('" + name + "', '" + revision + "')")
	name = "postgres/" + name
	return a.at(nodetest.Connect(a.t, n.URL("postgres", url.PathEscape(name))), n.Address, name)
}

func TestBranchCredentialsStayInBranch(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	n, a := start(t)
	a.Run("CREATE TABLE profiles (id uuid PRIMARY KEY REFERENCES auth.users ON DELETE CASCADE)")
	u := signInFully(a)
	_, leaver := a.user()
	b, path := a.branch(n, "b", "main"), "/admin/users/"+u.session.claim("sub")
	b.Run("CREATE TABLE early (id int PRIMARY KEY)")
	a.is("200", a.refresh(leaver))
	a.Run("BEGIN; SELECT dolt_reset('--hard', 'b'); ROLLBACK")

	b.want("200", "DELETE "+path+"/factors/"+u.factor.id, a.service, nil)
	b.want("200", "PUT "+path, a.service, object{"password": "a tester's own", "email": "tester@example.com",
		"app_metadata": object{"admin": true}, "user_metadata": object{"theme": "dark"}})
	b.want("200", "DELETE /admin/users/"+leaver.claim("sub"), a.service, nil)
	session := b.is("200", b.signIn("tester@example.com", "a tester's own"))
	added, _ := b.user()
	b.Run("INSERT INTO profiles SELECT id FROM auth.users")
	a.is("200", a.signIn(u.email, password))

	a.Fails("SELECT dolt_reset('--hard', 'b')", "credentials")
	a.Want("SELECT conflicts FROM dolt_merge('b')", "0")
	a.is("400", a.refresh(session))
	a.is("400", a.refresh(leaver))
	a.is("400 invalid_credentials", a.signIn(added, password))
	a.Want("SELECT count(*), count(raw_app_meta_data -> 'admin'), max(raw_user_meta_data ->> 'theme') FROM auth.users",
		"2|0|dark")
	a.Want("SELECT (SELECT count(*) FROM profiles), count(*) FROM auth.identities", "2|1")
	u.survives(a)

	b.Want("SELECT conflicts FROM dolt_merge('main')", "0")
	b.is("200", b.signIn(u.email, password))
}

func TestRevocationReachesBranches(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	const users, sign = "GET /admin/users", `SELECT datapunk.sign_jwt('{"role": "service_role"}')`
	for _, recorded := range []bool{true, false} {
		n, a := start(t)
		key := func(in *app, name string) string {
			return in.Run("SELECT datapunk.create_api_key('" + name + "', 'service_role')")
		}
		a.Run("SELECT datapunk.set_jwt_secret(repeat('s', 32))")
		shared := a.Run(`SET search_path = extensions; SELECT sign('{"role": "service_role"}', repeat('s', 32))`)
		revocations := map[string]string{"revoke_api_key('service_role')": a.service,
			"rotate_api_key('rotated', '0')": key(a, "rotated"), "drop_object('api key', 'dropped')": key(a, "dropped"),
			"rotate_signing_key('0')": a.Run(sign), "set_jwt_secret(repeat('t', 32))": shared}
		const forget = "DELETE FROM datapunk_api.options WHERE name LIKE 'issuer.%'"
		if !recorded { // as in release 0.4
			a.Run(forget)
		}
		commit := a.Run("SELECT dolt_commit('-Am', 'keys')")
		b := a.branch(n, "b", "main")
		local := key(b, "local")
		if !recorded {
			b.Run(forget)
		}
		_, own, _ := strings.Cut(b.Run("SELECT * FROM datapunk.prepare_app()"), "|")
		b.Want("SELECT * FROM datapunk.prepare_app()", "NULL|NULL")
		a.want("401", users, own, nil)
		for call, credential := range revocations {
			b.want("200", users, credential, nil)
			a.Run("SELECT datapunk." + call)
		}
		child := a.branch(n, "child", "b")
		for _, branch := range []*app{b, child, a.branch(n, "past", commit)} {
			for call, credential := range revocations {
				if status := branch.send(users, credential, nil).status; status != 401 && status != 403 {
					t.Errorf("%s after %s: status %d", branch.base, call, status)
				}
			}
		}
		b.want(map[bool]string{true: "200", false: "401"}[recorded], users, local, nil) // it could be one that main has revoked
		child.want("200", users, own, nil)
		b.Run("SELECT datapunk.revoke_api_key('service_role')")
		child.want("401", users, own, nil)
	}
}

func TestBranchWithoutSigningKey(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	n, a := start(t)
	a.Run("DELETE FROM datapunk_api.options WHERE name = 'signing_keys'; SELECT datapunk.set_jwt_secret(repeat('s', 32))")
	b := a.branch(n, "b", "main")
	token := b.Run(`SELECT datapunk.sign_jwt('{"role": "service_role"}')`)
	b.want("200", "GET /admin/users", token, nil)
	a.want("403", "GET /admin/users", token, nil)
}

func TestErasureReachesRecordsInRevisions(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	n, a := start(t)
	u := signInFully(a)
	other, _ := a.user()
	a.want("200", "POST /recover", "", object{"email": other})
	a.Run("SELECT dolt_commit('-Am', 'users'), dolt_tag('before')")
	b, merged := a.branch(n, "b", "main"), a.branch(n, "merged", "main")
	merged.Run("INSERT INTO auth.audit_log_entries (id, payload) SELECT gen_random_uuid(), payload FROM auth.audit_log_entries")
	a.Run("SELECT datapunk.erase_subject('auth.users', '" + u.session.claim("sub") + "'::uuid)")
	a.Run("SELECT dolt_commit('-Am', 'erased')")
	mentions := func(from string) string {
		return "SELECT count(*) FILTER (WHERE strpos(r::text, '" + u.email + "') > 0), bool_or(strpos(r::text, '" + other + "') > 0) FROM " + from + " r"
	}
	for _, in := range []*app{a, b} {
		in.Want("SET search_path = auth, public;"+mentions("dolt_history_audit_log_entries"), "0|t")
		in.Want("SELECT count(*) FROM dolt_diff('before', 'main', 'auth.audit_log_entries')", "0")
		in.Fails("SELECT * FROM dolt_diff('before', 'main', 'datapunk_auth.mail')", "0A000")
	}
	for _, table := range []string{"auth.audit_log_entries", "datapunk.auth_mail", "datapunk_auth.mail"} {
		b.Fails("TABLE "+table, "repeat_erasures")
	}
	b.Run("SELECT datapunk.repeat_erasures()")
	b.Want(mentions("auth.audit_log_entries"), "0|t")
	b.Want(mentions("datapunk.auth_mail"), "0|t")

	a.Want("SELECT conflicts FROM dolt_merge('merged')", "0")
	a.Want(mentions("auth.audit_log_entries"), "0|t")
	a.Run("SELECT dolt_reset('--hard', 'before')")
	a.Want(mentions("auth.audit_log_entries"), "0|t")
	a.Want(mentions("datapunk.auth_mail"), "0|t")
}

func TestErasureReachesBranchWithoutTheUser(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	n, a := start(t)
	other, _ := a.user()
	a.want("200", "POST /recover", "", object{"email": other})
	early := a.branch(n, "early", "main")
	email, session := a.user()
	a.want("200", "POST /recover", "", object{"email": email})
	b, unlogged := a.branch(n, "b", "main"), a.branch(n, "unlogged", "main")
	id := session.claim("sub")
	b.want("200", "DELETE /admin/users/"+id, a.service, nil)
	unlogged.Run("DELETE FROM auth.users WHERE id = '" + id + "'; DELETE FROM auth.audit_log_entries")
	a.Run("SELECT datapunk.erase_subject('auth.users', '" + id + "'::uuid)")

	mentions := "SELECT count(*) FILTER (WHERE strpos(r::text, '" + email + "') > 0), bool_or(strpos(r::text, '" + other + "') > 0) FROM "
	b.Fails("TABLE auth.audit_log_entries", "repeat_erasures")
	for _, in := range []*app{b, unlogged} {
		in.Fails("TABLE datapunk.auth_mail", "repeat_erasures")
		in.Want("SELECT datapunk.repeat_erasures()", "1")
	}
	for _, in := range []*app{b, unlogged, early} {
		in.Want(mentions+"datapunk.auth_mail r", "0|t")
		in.Want("SELECT datapunk.repeat_erasures()", "0")
	}
	b.Want(mentions+"auth.audit_log_entries r", "0|t")
}
