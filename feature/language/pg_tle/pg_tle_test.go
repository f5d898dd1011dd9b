package pg_tle

import (
	"testing"

	_ "datapunk/ext/citext"
	"datapunk/server/nodetest"
)

func start(t *testing.T) (n *nodetest.Node, admin, user *nodetest.Conn) {
	n = nodetest.Start(t)
	n.Run("CREATE EXTENSION pg_tle; CREATE ROLE alice LOGIN IN ROLE pgtle_admin; CREATE ROLE bob LOGIN; GRANT CREATE ON SCHEMA public TO bob")
	return n, n.As("alice"), n.As("bob")
}

func TestVersions(t *testing.T) {
	_, admin, user := start(t)
	admin.Run(`SELECT pgtle.install_extension('x', '1', 'it''s \ x', 'CREATE FUNCTION f() RETURNS int RETURN 1')`)
	admin.Fails("SELECT pgtle.install_extension('x', '1', '', '')", "already installed")
	user.Want("CREATE EXTENSION x; SELECT f()", "1")
	admin.Fails("SELECT pgtle.set_default_version('x', '2')", "no installation script")
	admin.Run(`SELECT pgtle.install_update_path('x', '1', '2', 'CREATE OR REPLACE FUNCTION f() RETURNS int RETURN 2'),
		pgtle.set_default_version('x', '2'), pgtle.install_extension_version_sql('x', '3', '')`)
	user.Want("ALTER EXTENSION x UPDATE; SELECT f()", "2")
	user.Want("SELECT name, default_version, requires, comment FROM pgtle.available_extensions()", `x|2|{pg_tle}|it's \ x`)
	user.Want("SELECT path FROM pgtle.extension_update_paths('x') WHERE path IS NOT NULL", "1--2")
	admin.Want("SELECT pgtle.uninstall_extension('x', '3'); SELECT version FROM pgtle.available_extension_versions()", "1", "2")
	admin.Fails("SELECT pgtle.uninstall_extension('x', '2')", "default version")
	admin.Fails("SELECT pgtle.uninstall_update_path('x', '1', '2')", "2BP01")
	admin.Fails("SELECT pgtle.uninstall_extension('x')", "2BP01")
	user.Run("DROP EXTENSION x")
	admin.Want("SELECT pgtle.uninstall_update_path_if_exists('x', '1', '9'), pgtle.uninstall_extension('x'), pgtle.uninstall_extension_if_exists('x')", "f|t|f")
	admin.Run("BEGIN; SELECT pgtle.install_extension('x', '1', '', ''); ROLLBACK")
	user.Fails("CREATE EXTENSION x", "not available")
}

func TestPrivileges(t *testing.T) {
	n, admin, user := start(t)
	user.Fails("SELECT pgtle.install_extension('x', '1', '', '')", "42501")
	for args, want := range map[string]string{"'citext', '9', '', ''": "already has", "'plpgsql', '9', '', ''": "already has", "'a--b', '1', '', ''": "22023",
		"'x', '../1', '', ''": "22023", "'x', '1', '', '$_pgtle_i_'": "must not contain", "repeat('x', 60), '1', '', ''": "42622", "'x', NULL, '', ''": "22004"} {
		admin.Fails("SELECT pgtle.install_extension("+args+")", want)
	}
	admin.Fails("SELECT pgtle.register_feature('now', 'passcheck')", "0A000")

	for _, name := range []string{"x", "citext"} { // files that are written by hand get no more rights
		admin.Run(`CREATE FUNCTION pgtle."` + name + `.control"() RETURNS text LANGUAGE sql AS 'SELECT $_pgtle_i_$trusted = true$_pgtle_i_$';
			CREATE FUNCTION pgtle."` + name + `--9.sql"() RETURNS text LANGUAGE sql AS 'SELECT $_pgtle_i_$CREATE TABLE who AS SELECT current_user$_pgtle_i_$'`)
	}
	n.Run("GRANT CREATE ON DATABASE postgres TO bob")
	user.Want("CREATE EXTENSION x VERSION '9'; TABLE who", "bob")
	user.Fails("CREATE EXTENSION citext VERSION '9'", "no installation script")
	user.Want("SELECT name FROM pgtle.available_extensions()", "x")
}

func TestSubstitutedNames(t *testing.T) {
	n, admin, _ := start(t)
	admin.Run(`SELECT pgtle.install_extension('x', '1', '', $$CREATE TABLE t AS SELECT '@extschema@' s, '@extowner@' o, current_schemas(false)$$)`)
	n.Run(`CREATE SCHEMA "'||1||'"; CREATE ROLE "'||2||'" SUPERUSER; CREATE SCHEMA pgtle2`)
	n.Fails(`CREATE EXTENSION x SCHEMA "'||1||'"`, `invalid character in extension "x" schema`)
	n.Fails(`SET ROLE "'||2||'"; CREATE EXTENSION x`, "invalid character in extension owner")
	n.Want("CREATE EXTENSION x SCHEMA pgtle2; TABLE pgtle2.t", "pgtle2|postgres|{pgtle2,pgtle}")
}
