package vault_test

import (
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	_ "datapunk/ext/contrib"
	"datapunk/internal/testsize"
	"datapunk/server/nodetest"
)

func writeKeys(t *testing.T, path, digits string) {
	text := ""
	for _, digit := range digits {
		text += strings.Repeat(string(digit), 64) + "\r\n"
	}
	nodetest.Must(t, os.WriteFile(path, []byte(text), 0o600))
}

func start(t *testing.T, settings ...string) (n *nodetest.Node, keyFile string) {
	keyFile = filepath.Join(t.TempDir(), "key")
	writeKeys(t, keyFile, "a")
	n = nodetest.Start(t, append(settings, "vault.key_file="+keyFile)...)
	n.Run("CREATE EXTENSION supabase_vault; CREATE ROLE app LOGIN; GRANT CREATE ON SCHEMA public TO app; SELECT vault.create_key('k')")
	return n, keyFile
}

const secrets = "SELECT name, decrypted_secret FROM vault.decrypted_secrets ORDER BY 1"

func TestSecrets(t *testing.T) {
	n, keyFile := start(t)
	n.Run("SELECT vault.create_secret('one', 'a'), vault.create_secret('', 'b'); GRANT pg_read_all_data, pg_write_all_data TO app")
	n.Want(secrets, "a|one", "b|")
	n.Run("SELECT vault.update_secret(id, 'twö'), vault.update_secret(id, new_name => 'c', new_key_id => vault.create_key()) FROM vault.secrets WHERE name = 'b'")
	n.Fails("SELECT vault.create_secret('x', 'a')", "23505")
	n.Fails("INSERT INTO vault.secrets (secret) VALUES ('plain')", "23514")
	n.Fails("UPDATE vault.secrets SET (secret, nonce) = (SELECT secret, nonce FROM vault.secrets WHERE name = 'a');"+secrets, "invalid ciphertext")
	app := n.As("app")
	app.Fails(secrets, "42501")
	app.Fails("SELECT vault.create_secret('x')", "42501")
	app.Fails("INSERT INTO vault.secret_grants SELECT id, 'app' FROM vault.secrets", "42501")
	n.Run("GRANT SELECT ON vault.decrypted_secrets TO app")
	app.Want(secrets, "a|one", "c|twö")

	writeKeys(t, keyFile, "b")
	n.Restart()
	for _, sql := range []string{secrets, "SELECT vault.create_secret('x')", "SELECT vault.create_key()", "SELECT vault.rotate_root_key()"} {
		n.Fails(sql, "wrong root key")
	}
	writeKeys(t, keyFile, "ba")
	n.Run("SELECT pg_reload_conf()")
	n.Await(secrets, "a|one", "c|twö")
	n.Want("SELECT vault.rotate_root_key()", "3")
	writeKeys(t, keyFile, "b")
	n.Restart()
	n.Want(secrets, "a|one", "c|twö")
	writeKeys(t, keyFile, "x")
	n.Fails("SELECT vault.rotate_root_key()", "64 hexadecimal digits")
	nodetest.Must(t, os.Chmod(keyFile, 0o644))
	n.Fails("SELECT vault.rotate_root_key()", "0640")
}

func TestSecretsAreNotRecorded(t *testing.T) {
	script := filepath.Join(t.TempDir(), "getkey")
	nodetest.Must(t, os.WriteFile(script, []byte("#!/bin/sh\necho "+strings.Repeat("1", 64)), 0o700))
	n := nodetest.Start(t, "vault.getkey_script="+script, "log_statement=all", "log_min_duration_statement=0", "pgaudit.log=all", "pgaudit.log_parameter=on",
		"pgaudit.log_destination=log,table", "shared_preload_libraries=pg_stat_statements,auto_explain", "auto_explain.log_min_duration=0",
		"auto_explain.log_verbose=on", "auto_explain.log_nested_statements=on", "pg_stat_statements.track=all")
	n.Run("CREATE EXTENSION supabase_vault; CREATE EXTENSION pgaudit; CREATE EXTENSION pg_stat_statements")
	n.Run("SELECT vault.update_secret(Vault.Create_Secret('hush', 'a'), 'hush')")
	n.Run("DO $$ BEGIN PERFORM vault.create_secret('hush'); END $$")
	n.Run("CREATE TABLE t AS SELECT vault.create_secret('hush')")
	n.Run("PREPARE p AS SELECT vault.create_secret($1)")
	n.Run("EXECUTE p('hush')")
	nodetest.Must(t, n.ExecParams(t.Context(), "SELECT vault.create_secret($1)", [][]byte{[]byte("hush")}, nil, nil, nil).Read().Err)
	n.Fails("SELECT vault.create_secret('hush', 'a')", "23505")
	n.Fails("SELECT vault.create_secret('hush", "42601")
	n.Fails("SELECT vault.update_secret('hush')", "22P02")
	n.Fails("INSERT INTO vault.secrets (secret) VALUES ('hush')", "23514")
	for _, view := range []string{"datapunk.log", "pg_stat_statements", "pgaudit.log_event", "datapunk.ddl_history"} {
		text := n.Run("TABLE " + view)
		if !strings.Contains(text, "create_secret") {
			t.Errorf("%s lacks the statements", view)
		}
		for line := range strings.Lines(text) {
			if strings.Contains(line, "hush") {
				t.Errorf("%s has the secret: %s", view, line)
			}
		}
	}
}

func TestUserMappings(t *testing.T) {
	testsize.Slow(t)
	api := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodPost && r.Header.Get("Authorization") != "Bearer app" {
			w.WriteHeader(http.StatusForbidden)
			return
		}
		http.ServeContent(w, r, "", time.Time{}, strings.NewReader(`[{"got": "`+r.Header.Get("Authorization")+`"}]`))
	}))
	defer api.Close()
	n, _ := start(t, "wal_level=logical", "datapunk.outbound_allow="+api.Listener.Addr().String())
	host, port, _ := strings.Cut(n.Address, ":")
	n.Run(`CREATE EXTENSION http_fdw; CREATE EXTENSION s3_fdw; CREATE EXTENSION postgres_fdw; SELECT vault.create_secret('app', 's');
		CREATE SERVER api FOREIGN DATA WRAPPER http_fdw OPTIONS (url '` + api.URL + `'); CREATE USER MAPPING FOR PUBLIC SERVER api OPTIONS (token 'vault:s');
		CREATE FOREIGN TABLE echo (got text) SERVER api; GRANT SELECT ON echo TO app; GRANT USAGE ON FOREIGN SERVER api TO app;
		CREATE SERVER s3 FOREIGN DATA WRAPPER s3_fdw OPTIONS (endpoint '` + api.URL + `', region 'r');
		CREATE USER MAPPING FOR PUBLIC SERVER s3 OPTIONS (access_key_id 'vault:s', secret_access_key 'vault:s');
		CREATE SERVER pg FOREIGN DATA WRAPPER postgres_fdw OPTIONS (host '` + host + `', port '` + port + `', dbname 'postgres');
		CREATE USER MAPPING FOR PUBLIC SERVER pg OPTIONS (user 'vault:s'); CREATE VIEW me AS SELECT current_user AS name; GRANT SELECT ON me TO app;
		CREATE FOREIGN TABLE far (name text) SERVER pg OPTIONS (table_name 'me')`)
	n.Want("TABLE far", "app")
	n.Want("SELECT got LIKE '%Credential=app/%' FROM read_json('s3://bucket/a.json')", "t")
	n.Run("CREATE TABLE sent (id int PRIMARY KEY); INSERT INTO sent VALUES (1)")
	n.Run("SELECT datapunk.create_sink('s', 'sent', '" + api.URL + "', server => 'api')")
	n.Await("SELECT rows_sent, last_error FROM datapunk.sinks", "1|NULL")
	app := n.As("app")
	app.Want("TABLE echo", "Bearer app")
	n.Fails("ALTER SERVER api OWNER TO app; TABLE echo", "was not granted")
	app.Run("CREATE USER MAPPING FOR app SERVER api OPTIONS (token 'vault:s')")
	app.Fails("TABLE echo", "was not granted")
	n.Run("SELECT vault.grant_secret('s', 'app'), vault.update_secret(id, 'new') FROM vault.secrets")
	app.Want("TABLE echo", "Bearer new")
	n.Run("SELECT vault.revoke_secret('s', 'app')")
	app.Fails("TABLE echo", "was not granted")
}

const (
	label  = "SECURITY LABEL FOR pgsodium ON COLUMN "
	people = `CREATE TABLE p (id int PRIMARY KEY, ssn text, photo bytea) PARTITION BY RANGE (id); CREATE TABLE p1 PARTITION OF p FOR VALUES FROM (0) TO (10);
		INSERT INTO p VALUES (1, 'one', '\x00ff'), (2, NULL, ''); ANALYZE p;` + label + "p.ssn IS 'ENCRYPT WITH KEY k DETERMINISTIC';" +
		label + "p.photo IS 'ENCRYPT WITH KEY k ASSOCIATED (id)'; CREATE TABLE p2 PARTITION OF p DEFAULT"
	plain = "SELECT id, decrypted_ssn, decrypted_photo FROM decrypted_p ORDER BY 1"
)

func TestColumns(t *testing.T) {
	testsize.Slow(t)
	n, _ := start(t)
	n.Run(people)
	n.Run("UPDATE p SET ssn = ssn; UPDATE p SET id = 11 WHERE id = 1; INSERT INTO p VALUES (2, 'two') ON CONFLICT (id) DO UPDATE SET ssn = excluded.ssn")
	n.Copy("COPY p FROM STDIN", "3\tone\t\\N\n")
	n.Want(plain, `2|two|\x`, "3|one|NULL", `11|one|\x00ff`)
	n.Want("SELECT count(*) FROM p WHERE ssn LIKE 'vault:1:%'", "3")
	n.Want("SELECT id FROM p WHERE ssn = vault.encrypt('one', 'k') ORDER BY 1", "3", "11")
	n.Fails("UPDATE p SET photo = (SELECT photo FROM p WHERE id = 11) WHERE id = 2", "invalid ciphertext")
	n.Fails("CREATE UNIQUE INDEX ON p (id, photo)", "needs DETERMINISTIC")
	n.Fails("ALTER TABLE p RENAME id TO other", "must exist")
	n.Fails(label+"p.id IS 'ENCRYPT WITH KEY k'", "42P16")
	n.Fails(label+"p.ssn IS 'ENCRYPT'", "invalid security label")
	n.Fails(label+"p.ssn IS 'ENCRYPT WITH KEY none'", "42704")

	app := n.As("app")
	app.Fails(plain, "permission denied for table")
	n.Run("GRANT ALL ON p TO app; ALTER TABLE p ENABLE ROW LEVEL SECURITY; CREATE POLICY low ON p USING (id % 2 = 0)")
	app.Run("UPDATE p SET ssn = 'new'")
	for _, sql := range []string{plain, "UPDATE p SET id = 4", "SELECT vault.encrypt('one', 'k')",
		"SET check_function_bodies = off; CREATE TABLE own (x text);" + label + "own.x IS 'ENCRYPT WITH KEY k DETERMINISTIC'; INSERT INTO own VALUES ('one')"} {
		app.Fails(sql, "permission denied for vault key")
	}
	n.Run("SELECT vault.grant_key('k', 'app')")
	app.Want(plain, `2|new|\x`)
	app.Run("CREATE TABLE own AS SELECT 'a' AS x; ALTER TABLE own ENABLE ROW LEVEL SECURITY, FORCE ROW LEVEL SECURITY;" + label + "own.x IS 'ENCRYPT WITH KEY k'")
	app.Want("TABLE decrypted_own")
	n.Want("SELECT decrypted_x FROM decrypted_own", "a")
	app.Run("DROP TABLE own CASCADE")
	n.Want(`BEGIN; CREATE EXTENSION anon; SECURITY LABEL FOR anon ON ROLE app IS 'MASKED'; SECURITY LABEL FOR anon ON COLUMN p.ssn IS 'MASKED WITH VALUE NULL';
		SET ROLE app;`+plain, `2|NULL|\x`)
	n.Run("ROLLBACK")
	n.Run("SELECT vault.revoke_key('k', 'app')")
	app.Fails(plain, "42501")

	n.Run("SELECT vault.create_key('k2');" + label + "p.ssn IS 'ENCRYPT WITH KEY k2'; SELECT vault.destroy_key('k')")
	n.Want(plain, "2|new|NULL", "3|one|NULL", "11|one|NULL")
	n.Want("SELECT count(DISTINCT ssn) FROM p", "3")
	n.Run("ALTER TABLE p ADD more int;" + label + "p.ssn IS 'ENCRYPT WITH KEY k2'; SELECT more FROM decrypted_p")
	n.Run(label + "p.ssn IS NULL;" + label + "p.photo IS NULL")
	n.Want("SELECT ssn, to_regclass('decrypted_p'), (SELECT count(*) FROM pg_trigger WHERE NOT tgisinternal) FROM p WHERE id = 2", "new|NULL|0")

	n.Run("CREATE TABLE r (x text, k uuid DEFAULT vault.create_key());" + label + "r.x IS 'ENCRYPT WITH KEY COLUMN k'; INSERT INTO r VALUES ('a'), ('b')")
	n.Run("SELECT vault.destroy_key(k::text) FROM decrypted_r WHERE decrypted_x = 'a'")
	n.Want("SELECT decrypted_x FROM decrypted_r ORDER BY 1", "b", "NULL")
	n.Fails("INSERT INTO r VALUES ('c', NULL)", "has no key")
}

func TestValuesStayReadable(t *testing.T) {
	testsize.Slow(t)
	n, _ := start(t)
	n.Run(people + `; SELECT vault.create_key('k2');
		CREATE FUNCTION keep() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RETURN old; END'`)
	const keep = "CREATE TRIGGER keep BEFORE UPDATE ON p1 FOR EACH ROW EXECUTE FUNCTION keep();"
	n.Fails(keep+label+"p.ssn IS 'ENCRYPT WITH KEY k2 DETERMINISTIC'", "could not convert")
	n.Fails(keep+label+"p.ssn IS NULL", "could not convert")
	n.Fails(keep+label+"p.photo IS 'ENCRYPT WITH KEY k'", "invalid ciphertext")
	n.Fails(keep+"ALTER TRIGGER keep ON p1 RENAME TO zzz", "must sort before")
	n.Fails("UPDATE p SET ssn = upper(ssn)", "computed from its ciphertext")
	n.Fails("DROP VIEW decrypted_p; ALTER TABLE p ALTER ssn TYPE text USING upper(ssn)", "cannot rewrite")
	n.Fails("CREATE UNIQUE INDEX ON p1 (photo)", "needs DETERMINISTIC")
	n.Fails("CREATE TABLE q (x text) PARTITION BY LIST (x);"+label+"q.x IS 'ENCRYPT WITH KEY k'", "partition key")

	n.Run("CREATE TABLE p3 (LIKE p); INSERT INTO p3 VALUES (20, 'attached', 'a'); ALTER TABLE p ATTACH PARTITION p3 FOR VALUES FROM (20) TO (30)")
	n.Want(plain+" DESC LIMIT 1", `20|attached|\x61`)
	n.Run("ALTER TABLE p DISABLE TRIGGER USER; UPDATE p SET ssn = 'loaded' WHERE id = 2;" + label + "p.ssn IS 'ENCRYPT WITH KEY k DETERMINISTIC'")
	n.Run(label + "p.photo IS 'ENCRYPT WITH KEY k2'")
	n.Want(plain, `1|one|\x00ff`, `2|loaded|\x`, `20|attached|\x61`)

	n.Run("CREATE TABLE u (id serial, name text UNIQUE, x text);" + label + "u.x IS 'ENCRYPT WITH KEY k ASSOCIATED (id)'; INSERT INTO u VALUES (9, 'a', 'old')")
	n.Run("INSERT INTO u (name, x) VALUES ('a', 'new') ON CONFLICT (name) DO UPDATE SET x = vault.decrypt(excluded.x, excluded.id)")
	n.Want("SELECT id, decrypted_x FROM decrypted_u", "9|new")
	n.Fails("DROP VIEW decrypted_u; ALTER TABLE u DROP id, ADD id int", "cannot rewrite")
}

func TestCiphertextIsNoOperand(t *testing.T) {
	testsize.Slow(t)
	n, _ := start(t)
	n.Run("CREATE TABLE c (id int PRIMARY KEY, card text);" + label + "c.card IS 'ENCRYPT WITH KEY k DETERMINISTIC'; INSERT INTO c VALUES (1, '1234-5678')")
	for _, sql := range []string{"UPDATE c SET card = right(card, 4)", "UPDATE decrypted_c SET card = md5(card)", "UPDATE c SET card = (SELECT right(card, 4))",
		"UPDATE c SET card = o.x FROM (SELECT right(card, 4) FROM c) o (x)", "WITH o AS (TABLE c) INSERT INTO c SELECT 2, right(card, 4) FROM o",
		"INSERT INTO c VALUES (1, 'a') ON CONFLICT (id) DO UPDATE SET card = right(excluded.card, 4)", "WITH u AS (UPDATE c SET card = right(card, 4)) SELECT",
		"MERGE INTO c USING (SELECT) s ON true WHEN MATCHED THEN UPDATE SET card = right(card, 4)", "UPDATE c SET (id, card) = (SELECT id, right(card, 4) FROM c)"} {
		n.Fails(sql, "computed from its ciphertext")
	}
	n.Fails("CREATE UNIQUE INDEX ON c (lower(card))", "from the ciphertext")
	n.Run(`UPDATE c SET card = coalesce(nullif(card, ''), 'none'); UPDATE c SET card = CASE WHEN card IS NULL THEN 'none' ELSE card END;
		UPDATE c SET (id, card) = (SELECT id + 1, card FROM c); UPDATE c SET card = replace(vault.decrypt(card), '-', '');
		UPDATE c SET card = right(d.decrypted_card, 5) FROM decrypted_c d`)
	n.Run(`CREATE FUNCTION plain(t text) RETURNS text LANGUAGE sql SECURITY DEFINER AS 'SELECT vault.decrypt(t)';
		CREATE FUNCTION trimmed(t text) RETURNS text RETURN trim(plain(t));
		CREATE FUNCTION tail(t text) RETURNS text LANGUAGE sql AS 'SELECT right(t, 4)';
		UPDATE c SET card = trim(plain(card)); UPDATE c SET card = trimmed(card)`)
	n.Fails("UPDATE c SET card = tail(card)", "computed from its ciphertext")
	n.Want("SELECT decrypted_card FROM decrypted_c", "45678")
}

func TestDetachedPartitionStaysEncrypted(t *testing.T) {
	testsize.Slow(t)
	n, _ := start(t)
	n.Run(people)
	n.Run("ALTER TABLE p DETACH PARTITION p1; INSERT INTO p1 VALUES (3, 'three')")
	n.Want("SELECT vault.decrypt(ssn) FROM p1 WHERE id = 3", "three")
	n.Run("ALTER TABLE p ATTACH PARTITION p1 FOR VALUES FROM (0) TO (10); INSERT INTO p1 VALUES (4, 'four')")
	n.Want(plain, `1|one|\x00ff`, `2|NULL|\x`, "3|three|NULL", "4|four|NULL")
	n.Want("SELECT tgname, (SELECT count(*) FROM pg_seclabel WHERE objoid = tgrelid) FROM pg_trigger WHERE tgrelid = 'p1'::regclass", "zz_vault_seal|0")
}

func TestHealthFindsRejectedPlaintext(t *testing.T) {
	testsize.Slow(t)
	n, _ := start(t)
	n.Run("CREATE TABLE c (id int, card text);" + label + "c.card IS 'ENCRYPT WITH KEY k'")
	n.Copy("COPY c FROM STDIN (error_table c_errors)", "x\t1234\n")
	const problems = "SELECT state FROM datapunk.health WHERE name = 'error table'"
	n.Want(problems)
	n.Run("UPDATE c_errors SET raw = 'x 1234'")
	n.Want(problems, "failing")
}

func TestMergeAndMigration(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	n, _ := start(t)
	n.Run("CREATE EXTENSION pgroll; CREATE TABLE t (id int PRIMARY KEY, x text, n int); INSERT INTO t VALUES (1, 'a'); SELECT vault.create_secret('0', 'base')")
	n.Run("SELECT dolt_branch('b')")
	n.Run("SELECT vault.create_secret('1', 'ours'); INSERT INTO t VALUES (2, 'b')")
	nodetest.Connect(t, n.URL("postgres", "postgres/b")).Run("SELECT vault.create_key('new'), vault.create_secret('2', 'theirs');" + label + "t.x IS 'ENCRYPT WITH KEY new'")
	n.Want("SELECT dolt_merge('b');"+secrets, "base|0", "ours|1", "theirs|2")
	migrate := func(column string) string {
		return `SELECT pgroll.start('{"name": "v2", "operations": [{"alter_column": {"table": "t", "column": "` + column + `", "type": "text"}}]}')`
	}
	n.Fails(migrate("x"), "0A000")
	n.Run(migrate("n"))
	n.Run("CALL pgroll.wait()")
	n.Run("INSERT INTO public_v2.t VALUES (3, 'c', '3'); SELECT pgroll.complete()")
	n.Want("SELECT string_agg(decrypted_x, '' ORDER BY id), bool_and(x <> decrypted_x), max(n) FROM decrypted_t", "abc|t|3")
}

func TestUndropAndMerge(t *testing.T) {
	testsize.Slow(t)
	n, _ := start(t, "datapunk.history=1h")
	n.Run("CREATE TABLE t (id int PRIMARY KEY, x text)")
	branch := func(name string) {
		n.Run("SELECT dolt_branch('" + name + "')")
		nodetest.Connect(t, n.URL("postgres", "postgres%2F"+name)).Run("INSERT INTO t VALUES (length('" + name + "'), 'x')")
	}
	branch("before")
	n.Run(label + "t.x IS 'ENCRYPT WITH KEY k'")
	branch("after")
	n.Fails("SELECT dolt_merge('before')", "encrypted differently")
	n.Run("SELECT dolt_merge('after')")
	n.Run("DROP TABLE t CASCADE")
	n.Run("CALL datapunk.undrop('t')")
	n.Run("INSERT INTO t VALUES (9, 'y')")
	n.Want("SELECT vault.decrypt(x) FROM t ORDER BY id", "x", "y")
}

func TestDump(t *testing.T) {
	testsize.Slow(t)
	nodetest.Need(t, "pg_dump", "psql")
	n, _ := start(t)
	n.Run(people + "; UPDATE p SET ssn = 'hush hush'; SELECT vault.create_secret('hush hush', 'a')")
	n.Run("CREATE DATABASE copy")
	dump, err := exec.Command("pg_dump", n.URL("postgres", "postgres")).Output()
	if err != nil || strings.Contains(string(dump), "hush hush") {
		t.Fatalf("%v: %s", err, dump)
	}
	restore := exec.Command("psql", "-Xq", "-vON_ERROR_STOP=1", n.URL("postgres", "copy"))
	restore.Stdin = strings.NewReader(string(dump))
	if out, err := restore.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	restored := nodetest.Connect(t, n.URL("postgres", "copy"))
	for _, sql := range []string{plain, secrets, "TABLE p", "SELECT tgname, tgenabled FROM pg_trigger WHERE NOT tgisinternal"} {
		restored.Want(sql, n.Run(sql))
	}
}

func TestHoldKeepsKeysOfReferringRows(t *testing.T) {
	testsize.Slow(t)
	n, _ := start(t)
	table := func(name string) string {
		return strings.ReplaceAll(`SELECT vault.create_key('@1'), vault.create_key('@2'); CREATE TABLE @ (person int REFERENCES person, key text, body text);
			SECURITY LABEL FOR pgsodium ON COLUMN @.body IS 'ENCRYPT WITH KEY COLUMN key'; INSERT INTO @ VALUES (1, '@1', 'a'), (2, '@2', 'b'), (NULL, '@2', 'c')`, "@", name)
	}
	n.Run("CREATE TABLE person (id int PRIMARY KEY); INSERT INTO person VALUES (1), (2)")
	n.Run(table("earlier"))
	n.Run("SELECT datapunk.legal_hold('case', 'person', '1')")
	n.Run(table("later"))
	for _, name := range []string{"earlier", "later"} {
		n.Fails("SELECT vault.destroy_key('"+name+"1')", `legal hold on table "`+name)
		n.Run("SELECT vault.destroy_key('" + name + "2')")
	}
}

func TestHoldKeepsKey(t *testing.T) {
	testsize.Slow(t)
	n, _ := start(t)
	n.Run(`SELECT vault.create_key('ann'), vault.create_key('bob'); CREATE TABLE person (id int PRIMARY KEY, key text, ssn text); CREATE TABLE scan (image bytea);
		SECURITY LABEL FOR pgsodium ON COLUMN person.ssn IS 'ENCRYPT WITH KEY COLUMN key'; SECURITY LABEL FOR pgsodium ON COLUMN scan.image IS 'ENCRYPT WITH KEY k';
		INSERT INTO person VALUES (1, 'ann', 'a'), (2, 'bob', 'b'); INSERT INTO scan VALUES ('x');
		SELECT datapunk.legal_hold('case', 'person', '1'), datapunk.legal_hold('case', 'scan')`)
	n.Fails("SELECT vault.destroy_key('ann')", `legal hold on table "person"`)
	n.Fails("SELECT vault.destroy_key('k')", `legal hold on table "scan"`)
	n.Run("SELECT vault.destroy_key('bob')")
	n.Want("SELECT decrypted_ssn FROM decrypted_person ORDER BY id", "a", "NULL")
	n.Run("SELECT datapunk.release_legal_hold('case'); SELECT vault.destroy_key('ann')")
}
