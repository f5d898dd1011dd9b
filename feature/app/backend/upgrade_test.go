package backend_test

import (
	"archive/zip"
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"strings"
	"testing"

	"datapunk/ext"
	_ "datapunk/feature/analytics/incremental"
	_ "datapunk/feature/app/topic"
	_ "datapunk/feature/schema/branch"
	_ "datapunk/feature/security/compliance"
	"datapunk/internal/testsize"
	"datapunk/server/nodetest"
)

func TestOldDatabaseBehavesLikeANewOne(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	archive, err := zip.OpenReader("../../../server/cluster/upgrade/testdata/old.zip")
	nodetest.Must(t, err)
	defer archive.Close()
	dir := t.TempDir()
	nodetest.Must(t, os.CopyFS(dir, archive))
	n := nodetest.StartIn(t, dir)
	c := nodetest.Connect(t, n.URL("postgres", "words"))
	key, _, _ := strings.Cut(c.Run("SELECT * FROM datapunk.prepare_app()"), "|")
	c.Run(`SELECT datapunk.configure_auth(anonymous_users => true, reuse_interval => '1 second');
		INSERT INTO storage.buckets (id, name) VALUES ('docs', 'docs');
		CREATE POLICY anybody ON storage.objects USING (true);
		ALTER TABLE storage.objects ADD author text DEFAULT current_user || ' ' || (auth.uid() IS NOT NULL);
		CREATE TABLE closed (); GRANT ALL ON closed TO PUBLIC;
		CREATE FUNCTION own() RETURNS bigint RETURN 1;
		CREATE FUNCTION refuse() RETURNS void LANGUAGE plpgsql AS $$ BEGIN IF EXISTS (TABLE public.closed) THEN RAISE insufficient_privilege; END IF; END $$;
		GRANT EXECUTE ON FUNCTION own, refuse TO PUBLIC; SELECT datapunk.configure_api(pre_request => 'own');
		ALTER ROLE authenticator SET pgrst.db_pre_request = 'public.refuse'`)

	type session struct {
		Access  string `json:"access_token"`
		Refresh string `json:"refresh_token"`
	}
	post := func(status int, path, bearer, body string) (s session) {
		t.Helper()
		request, err := http.NewRequest(http.MethodPost, "http://"+n.Address+"/db/words"+path, strings.NewReader(body))
		nodetest.Must(t, err)
		request.Header = http.Header{"Apikey": {key}, "Authorization": {"Bearer " + bearer}, "Content-Type": {"application/json"}}
		response, err := http.DefaultClient.Do(request)
		nodetest.Must(t, err)
		defer response.Body.Close()
		if response.StatusCode != status {
			t.Errorf("%s: got status %d, want %d", path, response.StatusCode, status)
		}
		_ = json.NewDecoder(response.Body).Decode(&s) // not every answer is a session
		return s
	}
	post(500, "/auth/v1/signup", key, "{}")
	c.Run("ALTER DATABASE words SET datapunk.api_session_user_checked = on")
	s := post(200, "/auth/v1/signup", key, "{}")
	post(200, "/storage/v1/object/docs/a", s.Access, "one")
	c.Want("SELECT author FROM storage.objects", "service_role false")

	// The hook of PostgREST was copied, and only once.
	c.Want("SELECT value #>> '{}' FROM datapunk_api.options WHERE name = 'pre_request'", "public.own(), public.refuse()")
	c.Run("INSERT INTO closed DEFAULT VALUES")
	post(403, "/storage/v1/object/list/docs", s.Access, "{}")
	c.Run("SELECT datapunk.configure_api(pre_request => '')")
	post(200, "/storage/v1/object/list/docs", s.Access, "{}")

	for range 2 { // the parent of the current token may be repeated
		post(200, "/auth/v1/token?grant_type=refresh_token", key, `{"refresh_token": "`+s.Refresh+`"}`)
		c.Run("UPDATE auth.refresh_tokens SET updated_at = now() - interval '1 minute'")
	}
}

func TestUpgradeClosesDefaultGrants(t *testing.T) {
	testsize.Slow(t)
	auth := ext.Find("datapunk_auth")
	migrations := auth.Migrations
	auth.Migrations = nil // as in release 0.5; no other node runs meanwhile
	defer func() { auth.Migrations = migrations }()
	n := nodetest.Start(t)
	n.Run(`SELECT FROM datapunk.prepare_app(); CREATE ROLE staff;
		ALTER DEFAULT PRIVILEGES IN SCHEMA public GRANT ALL ON TABLES TO anon, authenticated, staff;
		ALTER DEFAULT PRIVILEGES IN SCHEMA public GRANT ALL ON SEQUENCES TO anon, authenticated;
		CREATE TABLE prices (n int); CREATE TABLE diary (id int PRIMARY KEY); ALTER TABLE diary ENABLE ROW LEVEL SECURITY;
		CREATE MATERIALIZED VIEW entries WITH (datapunk.incremental) AS SELECT count(*) FROM diary;
		SELECT datapunk.create_topic('events'), datapunk.create_topic('news'); REVOKE ALL ON news FROM anon; GRANT SELECT ON news TO anon;
		INSERT INTO auth.users (id) VALUES ('00000000-0000-4000-8000-000000000001');
		SELECT datapunk.erase_subject('auth.users', '00000000-0000-4000-8000-000000000001'::uuid);
		INSERT INTO auth.audit_log_entries (id, payload)
			SELECT gen_random_uuid(), json_build_object('actor_id', '00000000-0000-4000-8000-00000000000' || n) FROM generate_series(1, 2) n`)
	n.Run(`CREATE FUNCTION auth.check_role() RETURNS trigger LANGUAGE plpgsql AS $$BEGIN ASSERT current_user = 'supabase_auth_admin'; RETURN OLD; END$$;
		CREATE TRIGGER check_role BEFORE DELETE ON auth.audit_log_entries FOR EACH ROW EXECUTE FUNCTION auth.check_role()`)
	n.Run("DELETE FROM datapunk_auth.options WHERE name = 'repaired'; SELECT dolt_commit('-m', 'open')")
	n.RestartAfter(func() { auth.Migrations = migrations })
	n.Await("SELECT count(*) FROM pg_default_acl WHERE defaclacl::text ~ 'anon|authenticated'", "0")
	n.Run("SELECT dolt_reset('--hard')") // which must not open them again
	n.Run("CREATE TABLE later (n int)")
	const readable = "SELECT relname FROM pg_class WHERE relnamespace = 'public'::regnamespace AND relkind IN ('r', 'm') AND has_table_privilege('%s', oid, 'SELECT') ORDER BY 1"
	n.Want(fmt.Sprintf(readable, "anon"), "diary", "news", "prices")
	n.Want(fmt.Sprintf(readable, "staff"), "diary", "entries", "events", "later", "news", "prices")
	n.Want("SELECT count(*) FROM pg_init_privs WHERE objoid = 'events'::regclass", "0")
	n.Want("SELECT state, substring(detail FROM 'public.(\\w+)') FROM datapunk.health WHERE name = 'exposed table'", "failing|news", "failing|prices")
	n.Want("SELECT right(payload ->> 'actor_id', 1) FROM auth.audit_log_entries", "2")
	n.Want("SET search_path = auth, public; SELECT DISTINCT right(payload ->> 'actor_id', 1) FROM dolt_history_audit_log_entries", "2")
	n.Run("ALTER DEFAULT PRIVILEGES IN SCHEMA public GRANT ALL ON TABLES TO anon; SELECT FROM datapunk.prepare_app()")
	n.Want("SELECT count(*) FROM pg_default_acl WHERE defaclacl::text ~ 'anon'", "1")
}

func TestRestoreClosesDefaultGrants(t *testing.T) {
	testsize.Slow(t)
	nodetest.Need(t, "pg_dump", "psql")
	n := nodetest.Start(t)
	n.Run(`SELECT FROM datapunk.prepare_app(); ALTER DEFAULT PRIVILEGES IN SCHEMA public GRANT ALL ON TABLES TO anon, authenticated;
		CREATE TABLE prices (n int); SELECT datapunk.create_topic('events');
		INSERT INTO auth.users (id) VALUES ('00000000-0000-4000-8000-000000000001');
		SELECT datapunk.erase_subject('auth.users', '00000000-0000-4000-8000-000000000001'::uuid);
		INSERT INTO auth.audit_log_entries (id, payload) VALUES (gen_random_uuid(), '{"actor_id": "00000000-0000-4000-8000-000000000001"}')`)
	const readable = `SELECT string_agg(relname, ' ' ORDER BY relname) FROM pg_class
		WHERE relnamespace = 'public'::regnamespace AND relname IN ('prices', 'events', 'later') AND has_table_privilege('anon', oid, 'SELECT')`
	restore := func(name, option, want string) *nodetest.Conn {
		t.Helper()
		n.Run("CREATE DATABASE " + name)
		const script = `set -o pipefail; pg_dump $2 "$0" | psql -Xq -vON_ERROR_STOP=1 "$1"`
		if out, err := exec.Command("bash", "-c", script, n.URL("postgres", "postgres"), n.URL("postgres", name), option).CombinedOutput(); err != nil {
			t.Fatalf("%s: %v: %s", name, err, out)
		}
		c := nodetest.Connect(t, n.URL("postgres", name))
		c.Want("CREATE TABLE later (n int);"+readable, want)
		c.Run("DROP TABLE later; SELECT FROM datapunk.prepare_app()")
		c.Want("CREATE TABLE later (n int);"+readable, want)
		return c
	}
	restore("whole", "", "events later prices")
	restore("definitions", "--schema-only", "events later prices")
	restore("unlabelled", "--no-security-labels", "events later prices")

	n.Run("DELETE FROM datapunk_auth.options WHERE name = 'repaired'") // as in release 0.5
	c := restore("earlier", "", "prices")
	c.Want("SELECT count(*) FROM auth.audit_log_entries", "0")
	c.Run("SET check_function_bodies = off; SET row_security = off; ALTER DEFAULT PRIVILEGES IN SCHEMA public GRANT ALL ON TABLES TO anon")
	c.Want("DROP TABLE later; CREATE TABLE later (n int);"+readable, "later prices")
	restore("earlier_definitions", "--schema-only", "prices")
}
