package backend_test

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	_ "datapunk/ext/datapunk"
	_ "datapunk/ext/pgcrypto"
	_ "datapunk/feature/app/backend"
	_ "datapunk/feature/app/pg_net"
	_ "datapunk/feature/app/rest"
	_ "datapunk/feature/connect/load"
	"datapunk/internal/testsize"
	"datapunk/server/nodetest"
)

func get(t *testing.T, n *nodetest.Node, path string) string {
	response, err := http.Get("http://" + n.Address + path)
	nodetest.Must(t, err)
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	nodetest.Must(t, err)
	return fmt.Sprint(response.StatusCode, " ", strings.TrimSpace(string(body)))
}

func TestPrepare(t *testing.T) {
	testsize.Slow(t)
	n := nodetest.Start(t)
	want := func(path, prefix string) {
		t.Helper()
		if got := get(t, n, path); !strings.HasPrefix(got, prefix) {
			t.Errorf("%s: got %s, want %s", path, got, prefix)
		}
	}
	n.Run("CREATE TABLE earlier (n int); CREATE ROLE other LOGIN; GRANT EXECUTE ON FUNCTION datapunk.prepare_app TO other")
	want("/rest/v1/earlier", "404")
	n.As("other").Fails("SELECT datapunk.prepare_app()", "must be superuser")
	n.Run("CREATE ROLE service_role")
	n.Fails("SELECT datapunk.prepare_app()", "without BYPASSRLS")
	n.Run("DROP ROLE service_role")
	anon, service, _ := strings.Cut(n.Run("SELECT * FROM datapunk.prepare_app()"), "|")

	owner := n.As("postgres")
	owner.Run("CREATE TABLE t (id text PRIMARY KEY, v uuid DEFAULT uuid_generate_v4()); INSERT INTO t VALUES ('b'), ('a')")
	want("/rest/v1/t", "401")
	want("/rest/v1/earlier?apikey="+anon, "403")
	want("/rest/v1/t?apikey="+anon, "403")
	owner.Want("SELECT has_table_privilege('authenticated', 't', 'SELECT, INSERT, UPDATE, DELETE')", "f")
	owner.Run("GRANT SELECT ON t TO authenticated")
	n.Want("SELECT state FROM datapunk.health WHERE name = 'exposed table'", "warning")
	owner.Run("GRANT SELECT ON t TO anon")
	want("/rest/v1/t?select=id&apikey="+anon, `200 [{"id":"b"},`)
	const warnings = "SELECT detail FROM datapunk.health WHERE name = 'exposed table' AND state = 'failing'"
	if got := n.Run(warnings); !strings.Contains(got, "public.t") || !strings.Contains(got, "open to anon, authenticated") || strings.Contains(got, "earlier") {
		t.Errorf("the warnings are %q", got)
	}
	owner.Fails("SECURITY LABEL FOR datapunk_api ON TABLE t IS 'private'", "22023")
	owner.Run("SECURITY LABEL FOR datapunk_api ON TABLE t IS 'public'")
	n.Want(warnings)
	owner.Run("SECURITY LABEL FOR datapunk_api ON TABLE t IS NULL; ALTER TABLE t ENABLE ROW LEVEL SECURITY")
	n.Want(warnings)
	// A partial dump of release 0.5 has such grants.
	owner.Run("SELECT datapunk.create_topic('clicks'); CREATE TABLE loaded (id int)")
	owner.Copy("COPY loaded FROM STDIN (FORMAT csv, error_table rejected)", "x\n")
	owner.Run("GRANT ALL ON clicks, rejected TO anon")
	n.Want("SELECT substring(detail FROM 'public.(\\w+)') FROM ("+warnings+") w ORDER BY 1", "clicks", "rejected")
	owner.Run("DROP TABLE clicks, rejected, loaded")
	want("/rest/v1/t?apikey="+anon, "200 []")
	want("/rest/v1/t?select=id&apikey="+service, `200 [{"id":"b"},`)

	// A repetition keeps the keys, and what an administrator has changed.
	n.Run(`ALTER DEFAULT PRIVILEGES IN SCHEMA public REVOKE ALL ON TABLES FROM service_role; SELECT datapunk.configure_api(origins => '{}');
		ALTER DATABASE postgres SET datapunk.default_organization = key; SELECT datapunk.revoke_api_key('service_role')`)
	n.Want("SELECT anon_key IS NULL, service_key IS NULL FROM datapunk.prepare_app()", "t|f")
	n.Want("CREATE TABLE later (); SELECT has_table_privilege('service_role', 'later', 'SELECT'), value FROM datapunk.api_options WHERE name = 'origins'", "f|[]")
	n.As("postgres").Want("SHOW datapunk.default_organization", "key")
	want("/rest/v1/t?apikey="+anon, "200 []")
}

func TestPrepareKeepsAnEarlierConfiguration(t *testing.T) {
	n := nodetest.Start(t)
	n.Run("CREATE ROLE guest; CREATE ROLE member; SELECT datapunk.configure_api(anon_role => 'guest', jwt_roles => '{member}', max_rows => 5)")
	n.Run("CREATE ROLE anon; ALTER DEFAULT PRIVILEGES IN SCHEMA public GRANT SELECT ON TABLES TO anon; SELECT datapunk.prepare_app()")
	n.Want("CREATE TABLE t (); SELECT has_table_privilege('anon', 't', 'SELECT')", "t")
	n.Want("SELECT name, value FROM datapunk.api_options WHERE name IN ('anon_role', 'jwt_roles', 'max_rows', 'origins')",
		`anon_role|"guest"`, `jwt_roles|["member", "anon", "authenticated", "service_role"]`, "max_rows|5")
}

func TestRepetitionKeepsPublicHidden(t *testing.T) {
	testsize.Slow(t)
	n := nodetest.Start(t)
	n.Run("CREATE DATABASE shop")
	shop := nodetest.Connect(t, n.URL("postgres", "shop"))
	shop.Run(`SELECT datapunk.prepare_app(); CREATE SCHEMA api; SELECT datapunk.expose_schema('api'), datapunk.hide_schema('public')`)
	nodetest.Must(t, shop.Close(t.Context()))
	n.Run("CREATE DATABASE copy TEMPLATE shop")
	for _, database := range []string{"shop", "copy"} {
		conn := nodetest.Connect(t, n.URL("postgres", database))
		conn.Run("SELECT datapunk.prepare_app()")
		conn.Want("SELECT name, exposed FROM datapunk.api_schemas", "api|t")
	}
}

// Each run of a job is recorded, so an unused database would keep writing.
func TestJobsWaitForWork(t *testing.T) {
	testsize.Slow(t)
	n := nodetest.Start(t)
	const scheduled = "SELECT count(*), count(next_run) FROM datapunk.jobs WHERE extension IN ('datapunk_storage', 'datapunk_realtime')"
	n.Run("SELECT datapunk.prepare_app()")
	n.Await(scheduled, "2|0")
	n.Run(`SELECT realtime.send('{}', 'e', 't'); INSERT INTO storage.contents (id, source, size) SELECT id, id, 0 FROM uuidv7() id;
		SELECT datapunk.prepare_app()`) // reloads the jobs, as happens each minute
	n.Await(scheduled, "2|2")
}

func TestWebhook(t *testing.T) {
	testsize.Slow(t)
	bodies := make(chan string, 1)
	receiver := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		bodies <- string(body)
	}))
	defer receiver.Close()
	n := nodetest.Start(t, "datapunk.outbound_allow="+receiver.Listener.Addr().String())
	n.Run(`SELECT datapunk.prepare_app(); CREATE EXTENSION pg_net; CREATE TABLE t (n int); GRANT INSERT ON t TO authenticated;
		CREATE TRIGGER hook AFTER INSERT ON t FOR EACH ROW EXECUTE FUNCTION supabase_functions.http_request('` + receiver.URL + `', 'POST')`)
	n.Run("SET ROLE authenticated; INSERT INTO t VALUES (1); RESET ROLE")
	if got := <-bodies; got != `{"type": "INSERT", "table": "t", "record": {"n": 1}, "schema": "public", "old_record": null}` {
		t.Error(got)
	}
	n.Want("SELECT has_function_privilege('authenticated', 'supabase_functions.http_request()', 'EXECUTE')", "f")
}

func TestHealthNamesWhatBypassesRowSecurity(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	n := nodetest.Start(t)
	n.Run(`SELECT FROM datapunk.prepare_app(); ALTER DEFAULT PRIVILEGES IN SCHEMA public GRANT ALL ON TABLES TO anon, authenticated;
		CREATE TABLE diary (entry text); ALTER TABLE diary ENABLE ROW LEVEL SECURITY;
		CREATE SCHEMA private; CREATE TABLE private.prices (cents int); CREATE ROLE plain;
		CREATE VIEW private.inner_view AS TABLE diary; CREATE MATERIALIZED VIEW private.copy AS TABLE diary;
		CREATE VIEW open_definer AS SELECT (SELECT count(*) FROM diary); CREATE VIEW open_users AS SELECT email FROM auth.users;
		CREATE VIEW open_nested WITH (security_invoker) AS TABLE private.inner_view; CREATE VIEW open_stored AS TABLE private.copy;
		CREATE MATERIALIZED VIEW open_copy AS TABLE diary;
		CREATE FOREIGN DATA WRAPPER w; CREATE SERVER s FOREIGN DATA WRAPPER w; CREATE FOREIGN TABLE open_foreign (a int) SERVER s;
		CREATE VIEW invoker WITH (security_invoker = on, check_option = local) AS TABLE diary; CREATE VIEW above_invoker AS TABLE invoker;
		CREATE VIEW prices AS TABLE private.prices; CREATE VIEW owned AS TABLE diary; ALTER VIEW owned OWNER TO plain;
		CREATE VIEW revoked AS TABLE diary; REVOKE ALL ON revoked FROM anon, authenticated`)
	n.Want("SELECT name, substring(detail FROM 'public.(\\w+)') FROM datapunk.health WHERE name LIKE 'exposed%' ORDER BY 2",
		"exposed table|open_copy", "exposed view|open_definer", "exposed table|open_foreign", "exposed view|open_nested",
		"exposed view|open_stored", "exposed view|open_users")
}
