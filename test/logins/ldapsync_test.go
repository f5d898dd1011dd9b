package logins

import (
	"fmt"
	"strings"
	"syscall"
	"testing"

	"github.com/go-ldap/ldap/v3"

	"datapunk/internal/testsize"
	"datapunk/server/nodetest"
)

// startDirectory starts a slapd that returns at most 500 entries without paging, and connects as its administrator.
func startDirectory(t *testing.T) (*nodetest.Daemon, *ldap.Conn) {
	slapd := nodetest.StartDaemon(t, func(port, dir string) []string {
		return []string{"slapd", "-d0", "-h", "ldap://127.0.0.1:" + port, "-f", write(t, dir, "slapd.conf", fmt.Sprintf(`include /etc/ldap/schema/core.schema
include /etc/ldap/schema/cosine.schema
modulepath /usr/lib/ldap
moduleload back_mdb
moduleload memberof
sizelimit size.soft=500 size.hard=500 size.prtotal=unlimited
database mdb
dbnosync
directory %s
suffix "dc=example"
rootdn %q
rootpw secret
overlay memberof
`, t.TempDir(), readerDN))}
	})
	admin, err := ldap.DialURL("ldap://" + slapd.Address)
	must(t, err)
	t.Cleanup(func() { admin.Close() })
	must(t, admin.Bind(readerDN, "secret"))
	addEntry(t, admin, "dc=example", "objectClass domain")
	addEntry(t, admin, annDN, "objectClass account simpleSecurityObject", "userPassword ann-secret")
	return slapd, admin
}

// addEntry takes attributes as a name and its values, with spaces between.
func addEntry(t *testing.T, admin *ldap.Conn, dn string, attributes ...string) {
	request := ldap.NewAddRequest(dn, nil)
	for _, a := range attributes {
		words := strings.Fields(a)
		request.Attribute(words[0], words[1:])
	}
	must(t, admin.Add(request))
}

func TestSlapdGroups(t *testing.T) {
	testsize.Slow(t)
	slapd, admin := startDirectory(t)
	s := start(t, "datapunk.compatibility=17")
	s.Run("CREATE ROLE sales; CREATE ROLE manual ROLE ann")
	write(t, s.dir, "pg_ident.conf", `teams "/^cn=([^,]+),dc=example$" \1`)
	addEntry(t, admin, "cn=postgres,dc=example", "objectClass groupOfNames", "member "+annDN)
	rule := "host all all all ldap group_map=teams ldapserver=" + slapd.Address
	for _, options := range []string{simpleBind, ` ldapbasedn=dc=example ldapgroupbasedn=dc=example ldapbinddn="` + readerDN + `" ldapbindpasswd=secret`} {
		s.rule("%s", rule+options)
		addEntry(t, admin, "cn=sales,dc=example", "objectClass groupOfNames", "member "+annDN)
		s.hasGroups(annInDirectory, "manual sales")
		must(t, admin.Del(ldap.NewDelRequest("cn=sales,dc=example", nil)))
		s.hasGroups(annInDirectory, "manual")
	}
	s.rule("%s ldapgroupbasedn=dc=missing", rule+simpleBind)
	s.refuses(annInDirectory, "28000", "could not search for the LDAP groups")
}

func TestSlapdSync(t *testing.T) {
	testsize.Slow(t)
	slapd, admin := startDirectory(t)
	s := start(t)
	for i := range 1100 {
		addEntry(t, admin, fmt.Sprintf("uid=u%d,dc=example", i), "objectClass account", fmt.Sprint("host u", i))
	}
	addEntry(t, admin, "cn=Sales,dc=example", "objectClass groupOfNames", "member uid=u1,dc=example uid=u2,dc=example uid=u3,dc=example")
	addEntry(t, admin, "cn=postgres,dc=example", "objectClass groupOfNames", "member uid=u4,dc=example")
	dry := fmt.Sprintf(`datapunk.ldap_sync($$
ldap: {uri: "ldap://%s", binddn: %q, password_file: %s}
rules:
- role: {name: people}
- ldapsearch: {base: dc=example, filter: (objectClass=account)}
  role: {name: "{uid}", options: LOGIN, parent: people}
- ldapsearch: {base: dc=example, filter: (objectClass=groupOfNames)}
  roles:
  - {name: "{cn.lower()}"}
  - {name: "{member.host}", options: LOGIN, parent: "{cn.lower()}"}
$$)`, slapd.Address, annDN, write(t, s.dir, "password", "ann-secret\n"))
	sync := strings.Replace(dry, "$$)", "$$, dry_run => false)", 1)
	s.Want("SELECT count(*) FROM "+dry, "2205")
	s.Want("SELECT to_regrole('people')", "NULL")
	s.Want("SELECT count(*) FROM "+sync, "2205")
	s.Want("SELECT pg_has_role('u1', 'sales', 'member'), pg_has_role('u4', 'postgres', 'member'), pg_has_role('ann', 'people', 'member')", "t|f|f")
	sync = "SELECT statement FROM " + sync
	s.Run("GRANT sales TO u9; CREATE SCHEMA AUTHORIZATION u2")
	s.Want(sync)
	s.Fails(strings.Replace(sync, "=account", "=device", 1), "gave no roles")
	s.Fails(strings.Replace(sync, "member.host", "member.typo", 1), "gave no roles")
	s.Fails(strings.Replace(sync, "base: dc=example", "base: dc=missing", 1), "No Such Object")
	leave := ldap.NewModifyRequest("cn=Sales,dc=example", nil)
	leave.Delete("member", []string{"uid=u3,dc=example"})
	must(t, admin.Modify(leave))
	for _, dn := range []string{"uid=u1,dc=example", "uid=u2,dc=example"} {
		must(t, admin.Del(ldap.NewDelRequest(dn, nil)))
	}
	s.Want(sync, `REVOKE "sales" FROM "u3" CASCADE`, `DROP ROLE "u1"`, `ALTER ROLE "u2" NOLOGIN`, `REVOKE "people" FROM "u2" CASCADE`, `REVOKE "sales" FROM "u2" CASCADE`)
	slapd.Stop(syscall.SIGKILL)
	s.Fails(sync, "No role was changed")
}

func TestSlapdDepartures(t *testing.T) {
	testsize.Slow(t)
	slapd, admin := startDirectory(t)
	s := start(t)
	for _, name := range []string{"stays", "leaves", "summer", "inner"} {
		addEntry(t, admin, "uid="+name+",dc=example", "objectClass account")
	}
	for name, members := range map[string]string{"admins": "uid=stays uid=leaves cn=team ", "interns": "uid=summer ",
		"team": "uid=inner cn=admins "} {
		addEntry(t, admin, "cn="+name+",dc=example", "objectClass groupOfNames",
			"member "+strings.ReplaceAll(members, " ", ",dc=example "))
	}
	s.Run("CREATE ROLE dba; CREATE ROLE intern; CREATE ROLE unused")
	sync := func(options, want string) {
		t.Helper()
		s.Run(fmt.Sprintf(`SELECT datapunk.ldap_sync('{ldap: {uri: "ldap://%s"}, rules: [
			{ldapsearch: {base: dc=example, filter: (cn=admins)%s}, role: {name: "{member.uid}", parent: dba}},
			{ldapsearch: {base: dc=example, filter: (cn=interns)}, role: {name: "{member.uid}", parent: intern}},
			{ldapsearch: {base: dc=example, filter: (cn=absent)}, role: {name: "{member.uid}", parent: unused}}]}', false)`,
			slapd.Address, options))
		s.Want("SELECT string_agg(role, ' ' ORDER BY role) FROM datapunk.provisioned_roles WHERE member_of IS NULL", want)
	}
	s.Fails(fmt.Sprintf(`SELECT datapunk.ldap_sync('{ldap: {uri: "ldap://%s"}, rules: [
		{ldapsearch: {base: dc=example, filter: (cn=admins)}, role: {name: "{member.uid}"}}]}', false)`, slapd.Address), "nested group")
	sync(", nested: false", "leaves stays summer")
	for _, dn := range []string{"uid=leaves,dc=example", "uid=summer,dc=example"} {
		must(t, admin.Del(ldap.NewDelRequest(dn, nil)))
	}
	sync(", nested: false", "stays")
	sync(", nested: true", "inner stays")
}

func TestSlapdRevokesDespiteFailure(t *testing.T) {
	testsize.Slow(t)
	slapd, admin := startDirectory(t)
	s := start(t)
	for _, name := range []string{"stays", "leaves", "demoted", "moves", "joins", "summer"} {
		addEntry(t, admin, "uid="+name+",dc=example", "objectClass account")
	}
	group := func(name, members string) {
		_ = admin.Del(ldap.NewDelRequest("cn="+name+",dc=example", nil)) // it may be new
		addEntry(t, admin, "cn="+name+",dc=example", "objectClass groupOfNames", "member "+strings.ReplaceAll(members, " ", ",dc=example "))
	}
	group("admins", "uid=stays uid=leaves uid=demoted uid=moves ")
	group("interns", "uid=summer uid=demoted ")
	s.Run("CREATE ROLE dba; CREATE ROLE intern")
	sync := fmt.Sprintf(`SELECT datapunk.ldap_sync('{ldap: {uri: "ldap://%s"}, rules: [
		{ldapsearch: {base: dc=example, filter: (cn=admins)}, role: {name: "{member.uid}", parent: dba}},
		{ldapsearch: {base: dc=example, filter: (cn=interns)}, role: {name: "{member.uid}", parent: intern}}]}', false)`, slapd.Address)
	const members = "SELECT string_agg(role || ':' || member_of, ' ' ORDER BY role, member_of) FROM datapunk.provisioned_roles"
	s.Run(sync)

	group("team", "uid=moves ")
	group("admins", "uid=stays uid=joins cn=team ")
	s.Fails(strings.Replace(sync, "false", "true", 1), "nested group")
	s.Fails("SET LOCAL transaction_read_only = on; "+sync, "read-only")
	s.Want(members, "demoted:dba demoted:intern leaves:dba moves:dba stays:dba summer:intern")
	s.Fails(sync, "nested group")
	s.Want(members, "demoted:intern moves:dba stays:dba summer:intern")

	group("admins", "uid=stays uid=joins ")
	s.Fails(strings.Replace(sync, "cn=interns", "cn=typo", 1), "gave no roles")
	s.Want(members, "demoted:intern stays:dba summer:intern")
}

func TestSyncRefusals(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	s := start(t)
	sync := `SELECT datapunk.ldap_sync('{ldap: {uri: "ldaps://` + nodetest.StalledAddress(t) + `"}, rules: [{ldapsearch: {base: dc=x}, role: {name: x}}]}')`
	s.Fails("GRANT EXECUTE ON FUNCTION datapunk.ldap_sync TO ann; SET ROLE ann;"+sync, "must be superuser")
	s.Run("SET statement_timeout = 100")
	s.Fails(sync, "57014")
}
