package ext_test

import (
	"strings"
	"testing"

	"datapunk/catalog/desc"
	"datapunk/catalog/label"
	"datapunk/ext"
	"datapunk/server/nodetest"
	"datapunk/types"
)

func init() {
	check := func(s ext.Session, _ desc.ID, text *string) error {
		if text != nil && strings.HasPrefix(*text, "secret") && !s.Superuser() {
			return ext.Errorf("42501", "only a superuser may set this label")
		}
		return nil
	}
	count := func(s ext.Session, args ext.Row) (any, error) {
		snapshot, err := s.Catalog()
		if err != nil {
			return nil, err
		}
		return len(label.All(snapshot, args.Text(0))), nil
	}
	ext.Register(ext.Extension{Name: "test_labels", LabelProviders: []ext.LabelProvider{{Name: "a", Check: check}, {Name: "b", Check: check}},
		BuiltinFunctions: []ext.BuiltinFunction{{OID: 16300, Name: "count_labels", Returns: types.Int8, Impl: ext.Function(count),
			Parameters: []ext.Parameter{{Name: "provider", Type: types.Text, Required: true}}}}})
}

func TestSecurityLabels(t *testing.T) {
	n := nodetest.Start(t)
	n.Run(`CREATE ROLE app LOGIN; CREATE TABLE t (x int PRIMARY KEY, y int); ALTER TABLE t OWNER TO app; CREATE DOMAIN d AS int;
		CREATE SCHEMA s; CREATE FUNCTION s.f(n int) RETURNS int RETURN n; COMMENT ON TABLE t IS 'kept';
		SECURITY LABEL FOR a ON TABLE t IS 'one'; SECURITY LABEL FOR b ON TABLE t IS 'two'; SECURITY LABEL FOR a ON COLUMN t.y IS 'secret';
		SECURITY LABEL FOR a ON ROLE app IS 'r'; SECURITY LABEL FOR a ON DATABASE postgres IS 'db'; SECURITY LABEL FOR a ON DOMAIN d IS 'd';
		SECURITY LABEL FOR a ON SCHEMA s IS 's'; SECURITY LABEL FOR a ON FUNCTION s.f IS 'f'`)
	n.Restart()
	const labels = "SELECT objtype, objname, objnamespace::regnamespace, provider, label FROM pg_seclabels ORDER BY 1, 4"
	n.Want(labels, "column|t.y|public|a|secret", "database|postgres|NULL|a|db", "domain|d|public|a|d", "function|s.f(n integer)|s|a|f",
		"role|app|NULL|a|r", "schema|s|s|a|s", "table|t|public|a|one", "table|t|public|b|two")
	n.Want("SELECT datapunk.count_labels('a'), datapunk.count_labels('b')", "7|1")
	n.Want("SELECT obj_description('t'::regclass), col_description('t'::regclass, 2), shobj_description('app'::regrole, 'pg_authid'), shobj_description(5, 'pg_database')",
		"kept|NULL|NULL|default administrative connection database")

	app := n.As("app")
	app.Fails("SECURITY LABEL FOR a ON TABLE t IS 'secret'", "42501 only a superuser")
	app.Fails("SECURITY LABEL FOR a ON SCHEMA s IS NULL", "42501 must be owner of schema s")
	app.Fails("SECURITY LABEL FOR c ON TABLE t IS 'x'", `22023 security label provider "c" is not loaded`)
	app.Fails("SECURITY LABEL FOR a ON INDEX t_pkey IS 'x'", "42809")
	app.Run("BEGIN; SECURITY LABEL FOR b ON TABLE t IS 'undone'; ROLLBACK; COMMENT ON TABLE t IS NULL; SECURITY LABEL FOR a ON TABLE t IS NULL")

	n.Run(`CREATE TABLE seen (tag text, object text); CREATE FUNCTION note() RETURNS event_trigger LANGUAGE plpgsql AS
			'BEGIN INSERT INTO seen SELECT command_tag, object_identity FROM pg_event_trigger_ddl_commands(); END';
		CREATE EVENT TRIGGER note ON ddl_command_end WHEN TAG IN ('SECURITY LABEL') EXECUTE FUNCTION note(); SECURITY LABEL FOR a ON DOMAIN d IS 'e'`)
	n.Want("TABLE seen", "SECURITY LABEL|public.d")
	n.Run("ALTER TABLE t DROP y, OWNER TO postgres; DROP ROLE app; DROP DOMAIN d; DROP SCHEMA s CASCADE; SECURITY LABEL FOR a ON DATABASE postgres IS NULL")
	n.Want(labels, "table|t|public|b|two")
	n.Want("DROP TABLE t; SELECT datapunk.count_labels('a') + datapunk.count_labels('b')", "0")
}
