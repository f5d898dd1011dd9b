package policy_test

import (
	"testing"

	_ "datapunk/feature/schema/datacatalog"
	_ "datapunk/feature/schema/history"
	"datapunk/internal/simulation"
	"datapunk/internal/testsize"
	"datapunk/server/nodetest"
)

func start(t *testing.T) (*nodetest.Node, *nodetest.Conn) {
	n := nodetest.Start(t)
	n.Run(`CREATE ROLE support; CREATE ROLE bob LOGIN IN ROLE support;
		CREATE TABLE client (id serial PRIMARY KEY, email text, phone text); INSERT INTO client VALUES (1, 'a@example.org', '555');
		SECURITY LABEL FOR datapunk ON COLUMN client.email IS 'tags=PII'`)
	return n, n.As("bob")
}

func TestGrantByTag(t *testing.T) {
	simulation.Run(t, testGrantByTag)
}

func testGrantByTag(t *testing.T) {
	n, bob := start(t)
	bob.Fails("SELECT datapunk.grant_by_tag('pii', 'bob')", "42501")
	n.Fails("SELECT datapunk.grant_by_tag('pii', 'bob', 'TRIGGER')", "cannot be granted")
	n.Fails("CREATE SCHEMA datapunk_policy AUTHORIZATION bob; SELECT datapunk.grant_by_tag('pii', 'bob')", "must belong to a superuser")
	n.Run("SELECT datapunk.grant_by_tag('pii', 'support', 'select, update')")
	bob.Want("PREPARE p AS SELECT email FROM client; EXECUTE p", "a@example.org")
	bob.Fails("SELECT phone FROM client", "42501")
	n.Run("SECURITY LABEL FOR datapunk ON COLUMN client.phone IS 'tags=pii'; ALTER ROLE support RENAME TO helpdesk")
	bob.Want("UPDATE client SET phone = '556' RETURNING phone, has_column_privilege('client', 'phone', 'SELECT')", "556|t")
	n.Fails("DROP ROLE helpdesk", "2BP01")
	n.Run("SELECT datapunk.revoke_by_tag('pii', 'helpdesk', 'UPDATE')")
	bob.Want("SELECT privilege, source, via FROM datapunk.effective_privileges() WHERE column_name = 'email'", "SELECT|tag pii|bob > helpdesk")
	bob.Fails("SELECT datapunk.effective_privileges('postgres')", "42501")

	n.Run("SELECT datapunk.grant_by_tag('pii', 'helpdesk', expires => '1 year')")
	n.Want("SELECT expires - now() BETWEEN '364 days' AND '367 days' FROM datapunk.tag_policies", "t")
	n.Run("SELECT datapunk.grant_by_tag('pii', 'helpdesk', expires => '200 ms')")
	_, _ = bob.Try("EXECUTE p") // caches the plan, unless the grant has already ended
	n.Await("SELECT count(*) FROM datapunk.tag_policies", "0")
	bob.Fails("EXECUTE p", "42501")

	n.Run("SECURITY LABEL FOR datapunk ON TABLE client IS 'tags=crm'; SELECT datapunk.grant_by_tag('crm', 'bob', 'SELECT, DELETE'); DROP ROLE helpdesk")
	n.Restart()
	n.As("bob").Want("DELETE FROM client RETURNING id", "1")
}

func TestExplain(t *testing.T) {
	n, bob := start(t)
	n.Run(`GRANT SELECT (id, email) ON client TO support; SECURITY LABEL FOR anon ON ROLE support IS 'MASKED';
		SELECT datapunk.create_masking_policy('pii', 'left(col, 2)');
		ALTER TABLE client ENABLE ROW LEVEL SECURITY; CREATE POLICY small ON client TO support USING (id < 9)`)
	bob.Want("SELECT email FROM client", "a@")
	bob.Want("SELECT concat_ws('|', column_name, effect, rule, reason) FROM datapunk.policy_explain('bob', 'SELECT email, phone FROM client')",
		"email|allowed|SELECT|granted by postgres, via bob > support", "phone|denied|SELECT|not granted to bob",
		"filtered|USING (id < 9)|policy small, via bob > support", "email|masked|left(col, 2)|policy for tag pii; support is masked")
	n.Want("SELECT reason FROM datapunk.policy_explain('bob', 'DELETE FROM client')", `a masked role cannot change relation "client"`)
	n.Want("TABLE datapunk.masked_columns", "public.client|email|left(col, 2)|policy for tag pii")
	n.Run("SELECT datapunk.drop_masking_policy('pii')")
	bob.Want("SELECT email FROM client", "a@example.org")
}

func TestCatalogVisibility(t *testing.T) {
	testsize.Slow(t)
	n, _ := start(t)
	n.Run(`ALTER ROLE bob SET datapunk.catalog_visibility = own; CREATE SCHEMA hidden; CREATE TYPE hidden.e AS ENUM ('hidden');
		CREATE TABLE hidden_t (hidden_c serial PRIMARY KEY CHECK (hidden_c > 0), c int REFERENCES client); COMMENT ON TABLE hidden_t IS 'hidden_';
		CREATE VIEW hidden_v AS TABLE hidden_t; CREATE POLICY hidden_p ON hidden_t; CREATE FUNCTION hidden.hidden_f() RETURNS int RETURN 1;
		GRANT SELECT ON client TO support`)
	bob := n.As("bob")
	bob.Want("SELECT relname FROM pg_class WHERE relnamespace = 'public'::regnamespace ORDER BY 1", "client", "client_id_seq", "client_pkey")
	bob.Want("SELECT count(*) FROM pg_attribute WHERE attrelid = 'hidden_t'::regclass", "0")
	bob.Want("SELECT count(*) FROM information_schema.columns WHERE table_schema = 'public'", "3")
	const search = `SELECT count(*) > 0 FROM pg_class WHERE CASE WHEN relkind = 'r' AND relname ~ '^pg_' AND relname !~ 'statistic' AND has_table_privilege(oid, 'SELECT')
		THEN query_to_xml(format($$SELECT 1 FROM %I t WHERE t::text ~ 'hidden[_,)]'$$, relname), true, true, '')::text <> '' END
		UNION ALL SELECT bool_or(concat(o::regclass, o::regproc, o::regtype, format_type(o, NULL), pg_get_viewdef(o), pg_get_indexdef(o), pg_get_constraintdef(o),
			obj_description(o), pg_get_functiondef(o), pg_describe_object(1259, o, 0)) ~ 'hidden')
		FROM generate_series(0, 99) i, CAST('client'::regclass::int + i AS oid) o`
	n.Want(search, "t", "t")
	bob.Want(search, "f", "f")
	bob.Fails("SELECT datapunk.ddl('hidden_t')", "42501")
	bob.Fails("SET datapunk.catalog_visibility = 'all'", "42501")
}
