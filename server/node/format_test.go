package node

import (
	"archive/tar"
	"compress/gzip"
	"context"
	"errors"
	"flag"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"testing"

	"github.com/jackc/pgx/v5"

	"datapunk/internal/crypt"
	"datapunk/internal/testsize"
	"datapunk/server/config"
	"datapunk/server/maintenance/offline"
)

var writeFormat = flag.Bool("write-format", false, "make the fixture of the format on disk anew, which only a new format version may")

// fixture is a data directory as version 1 of the format writes it. It stays as it is:
// every later version must open it.
const fixture = "testdata/format-1.tar.gz"

// fixtureSQL made it.
var fixtureSQL = []string{
	"CREATE ROLE reader LOGIN",
	"CREATE TABLE types (id int PRIMARY KEY, b bool, s smallint, l bigint, f4 real, f8 double precision, n numeric(30, 10), t text, v varchar(10), c char(5), y bytea, " +
		"d date, ti time, tz timetz, ts timestamp, tt timestamptz, iv interval, u uuid, j json, jb jsonb, a int[], ta text[], o oid, nm name)",
	"INSERT INTO types VALUES (1, true, -7, 9000000000, 1.5, -2.25, 12345678901234567890.0123456789, 'text', 'var', 'ch', '\\x00ff', '2020-02-29', '12:34:56.789', '12:34:56+02', " +
		"'2020-01-02 03:04:05.678901', '2020-01-02 03:04:05+00', '1 year 2 mons 3 days 04:05:06', '00112233-4455-6677-8899-aabbccddeeff', '{\"a\": [1, null]}', '{\"b\": 2.50}', '{{1,2},{3,NULL}}', '{x,NULL}', 42, 'nom')",
	"INSERT INTO types (id) VALUES (2)",
	"CREATE TABLE item (k text COLLATE \"C\", n numeric, z serial, note text DEFAULT 'none', up text GENERATED ALWAYS AS (upper(note)) STORED, PRIMARY KEY (k, n))",
	"INSERT INTO item SELECT 'k' || g % 7, g FROM generate_series(1, 500) g",
	"CREATE INDEX item_note ON item (lower(note), n DESC NULLS LAST) INCLUDE (z) WHERE n > 10",
	"CREATE UNIQUE INDEX item_z ON item (z)",
	"ALTER TABLE item ADD COLUMN late date DEFAULT '2021-01-01'",
	"UPDATE item SET note = 'changed' WHERE n % 10 = 0",
	"DELETE FROM item WHERE n % 9 = 0",
	"CREATE TABLE child (id int GENERATED ALWAYS AS IDENTITY, k text, n numeric, CHECK (n > 0), FOREIGN KEY (k, n) REFERENCES item ON DELETE CASCADE)",
	"INSERT INTO child (k, n) SELECT k, n FROM item WHERE n < 50",
	"CREATE VIEW summary AS SELECT i.k, count(*) AS items, max(c.id) AS last FROM item i LEFT JOIN child c USING (k, n) GROUP BY i.k",
	"COMMENT ON TABLE item IS 'things'",
	"GRANT SELECT ON summary TO reader",
	"ALTER TABLE item RENAME COLUMN note TO remark",
	"ANALYZE",
	"CREATE DATABASE other",
}

// fixtureWant is what it must answer.
var fixtureWant = [][2]string{
	{"SELECT x::text FROM types x WHERE id = 1", `(1,t,-7,9000000000,1.5,-2.25,12345678901234567890.0123456789,text,var,"ch   ","\\x00ff",2020-02-29,12:34:56.789,12:34:56+02,"2020-01-02 03:04:05.678901","2020-01-02 03:04:05+00","1 year 2 mons 3 days 04:05:06",00112233-4455-6677-8899-aabbccddeeff,"{""a"": [1, null]}","{""b"": 2.50}","{{1,2},{3,NULL}}","{x,NULL}",42,nom)`},
	{"SELECT count(*) || ' ' || sum(n) || ' ' || sum(z) || ' ' || count(DISTINCT up) || ' ' || max(late) FROM item", "445 111390 111390 2 2021-01-01"},
	{"SELECT count(*) || ' ' || min(z) FROM item WHERE lower(remark) = 'changed' AND n > 10", "44 20"},
	{"SELECT k || ' ' || items || ' ' || last FROM summary ORDER BY k LIMIT 1", "k0 64 7"},
	{"SELECT nextval('item_z_seq')::text", "501"},
	{"SELECT obj_description('item'::regclass) || ' ' || has_table_privilege('reader', 'summary', 'select')", "things true"},
	{"SELECT n_distinct::text FROM pg_stats WHERE tablename = 'item' AND attname = 'k'", "7"},
	{"SELECT string_agg(datname, ' ' ORDER BY datname) FROM pg_database", "other postgres template0 template1"},
	{"SELECT pg_read_file('FORMAT')", "datapunk kv 1\n"},
	{"UPDATE types SET t = repeat('t', 9000) RETURNING 'moved'", "moved"},
	{"SELECT length(t) || pg_read_file('FORMAT') FROM types", "9000datapunk kv 2\n"},
}

func TestFormat(t *testing.T) {
	testsize.Slow(t)
	testFixture(t, fixture, fixtureSQL, fixtureWant)
}

// TestFormat2 has large values: compressed and not, in sstables and in the WAL.
func TestFormat2(t *testing.T) {
	testsize.Slow(t)
	testFixture(t, "testdata/format-2.tar.gz", []string{
		"CREATE TABLE doc (id int PRIMARY KEY, body text, raw text STORAGE EXTERNAL, n int)",
		"INSERT INTO doc SELECT g, repeat(g::text, 9000), repeat('r', 5000 + g), 0 FROM generate_series(1, 4) g",
		"CHECKPOINT",
		"UPDATE doc SET body = repeat('x', 7000) WHERE id = 2",
		"DELETE FROM doc WHERE id = 3",
	}, [][2]string{
		{"UPDATE doc SET n = n + 1 RETURNING n::text", "1"},
		{"SELECT string_agg(concat_ws(' ', right(body, 2), length(body), length(raw)), ', ' ORDER BY id) FROM doc", "11 9000 5001, xx 7000 5002, 44 9000 5004"},
		{"SELECT pg_read_file('FORMAT')", "datapunk kv 2\n"},
	})
}

// TestFormat3 has pins and forks: of live and dropped storages, with large values, in sstables and in the WAL.
func TestFormat3(t *testing.T) {
	testsize.Slow(t)
	testFixture(t, "testdata/format-3.tar.gz", []string{
		"CREATE TABLE doc (id int PRIMARY KEY, body text); CREATE TABLE gone AS SELECT 7 AS a",
		"INSERT INTO doc SELECT g, repeat(g::text, 9000) FROM generate_series(1, 4) g",
		"SELECT dolt_commit('-m', 'first'), dolt_tag('v1')",
		"SELECT dolt_branch('old')",
		"UPDATE doc SET body = 'short' WHERE id = 2; DROP TABLE gone",
		"CHECKPOINT",
		"SELECT dolt_commit('-m', 'second')",
		"DELETE FROM doc WHERE id = 3",
		"SELECT dolt_reset('--hard')",
		"DELETE FROM doc WHERE id = 4",
		"VACUUM",
	}, [][2]string{
		{"SELECT string_agg(id || ' ' || length(body), ', ' ORDER BY id) FROM doc", "1 9000, 2 5, 3 9000"},
		{"SELECT string_agg(from_id || ' ' || length(from_body) || ' ' || diff_type, ', ') FROM dolt_diff('old', 'main', 'doc')", "2 9000 modified, 4 9000 removed"},
		{"SELECT from_a::text FROM dolt_diff('v1', 'HEAD', 'gone')", "7"},
		{"SELECT string_agg(message, ' ') FROM dolt_log", "second first"},
		{"SELECT pg_read_file('FORMAT')", "datapunk kv 3\n"},
	})
}

// TestFormatEncrypted has files with two data keys.
func TestFormatEncrypted(t *testing.T) {
	testsize.Slow(t)
	testEncrypted(t, "testdata/format-3-encrypted.tar.gz")
}

func TestFormat4(t *testing.T) {
	testsize.Slow(t)
	testEncrypted(t, "testdata/format-4.tar.gz")
}

// TestFormat5 is a cluster of one node with two data groups. Its rows pin the hash of each kind of key.
func TestFormat5(t *testing.T) {
	testsize.Slow(t)
	testFixture(t, "testdata/format-5.tar.gz", []string{
		"CREATE EXTENSION citus",
		"ALTER SYSTEM SET datapunk.raft_groups = 2",
		"SELECT pg_reload_conf()",
		"CALL datapunk.token()",
		"CREATE TABLE account (id int PRIMARY KEY, name text UNIQUE); CREATE TABLE event (name text, n numeric); CREATE INDEX ON event (n)",
		"SELECT create_distributed_table('account', 'id'), create_distributed_table('event', 'name')",
		"INSERT INTO account SELECT g, 'n' || g FROM generate_series(1, 100) g; INSERT INTO event SELECT name, id FROM account",
		"DELETE FROM account WHERE id > 90",
	}, [][2]string{
		{"SELECT pg_read_file('groups/2/FORMAT')", "datapunk kv 5\n"}, // the migration of citus raises that of the main directory
		{"SELECT count(*) || ' ' || sum(n) FROM account JOIN event USING (name)", "90 4095"},
		{"WITH i AS (INSERT INTO account SELECT g FROM generate_series(1, 91) g ON CONFLICT DO NOTHING RETURNING id) SELECT sum(id)::text FROM i", "91"},
		{"WITH i AS (INSERT INTO account SELECT -n, name FROM event ON CONFLICT DO NOTHING RETURNING id) SELECT count(*)::text FROM i", "10"},
		{"WITH u AS (UPDATE event SET n = -n RETURNING n) SELECT sum(n)::text FROM u", "-5050"},
		{"SELECT string_agg(group_id || ' ' || state, ', ') FROM datapunk.raft_groups", "0 leader, 1 leader, 2 leader"},
	})
}

// TestFormat6 is a cluster of one node whose catalog needs cluster version 6.
func TestFormat6(t *testing.T) {
	testsize.Slow(t)
	testFixture(t, "testdata/format-6.tar.gz", []string{
		"CALL datapunk.token()",
		"CREATE VIEW required AS SELECT required_version FROM datapunk.cluster_version",
	}, [][2]string{
		{"SELECT required_version::text FROM required", "6"},
		{"SELECT pg_read_file('FORMAT')", "datapunk kv 6\n"},
	})
}

// TestFormat7 has tables in insertion order: by default, converted and partitioned, in sstables and in the WAL.
func TestFormat7(t *testing.T) {
	testsize.Slow(t)
	testFixture(t, "testdata/format-7.tar.gz", []string{
		"CREATE TABLE converted (id int PRIMARY KEY, note text UNIQUE)",
		"INSERT INTO converted VALUES (3, 'c'), (1, 'a'), (2, 'b')",
		"ALTER TABLE converted SET (datapunk.organization = insertion)",
		"SET datapunk.default_organization = insertion",
		"CREATE TABLE member (name text PRIMARY KEY, team int REFERENCES converted ON DELETE CASCADE)",
		"INSERT INTO member VALUES ('Zoe', 1), ('Max', 2), ('Ada', 3)",
		"CREATE TABLE parted (id int PRIMARY KEY) PARTITION BY RANGE (id)",
		"CHECKPOINT",
		"UPDATE member SET name = 'Eve' WHERE team = 1",
	}, [][2]string{
		{"SELECT pg_read_file('FORMAT')", "datapunk kv 7\n"},
		{"INSERT INTO converted VALUES (1), (0) ON CONFLICT (id) DO NOTHING RETURNING id::text", "0"},
		{"SELECT string_agg(concat(id, note), ' ') FROM converted", "3c 1a 2b 0"},
		{"DELETE FROM converted WHERE note = 'b' RETURNING id::text", "2"},
		{"SELECT string_agg(name || team, ' ') FROM member", "Eve1 Ada3"},
		{"SELECT set_config('datapunk.show_organization', 'always', false)", "always"},
		{"SELECT reloptions::text FROM pg_class WHERE relname = 'parted'", "{datapunk.organization=insertion}"},
	})
}

// TestFormat8 has compressed tables with every layout of a column and every kind of field, and changes to them.
func TestFormat8(t *testing.T) {
	testsize.Slow(t)
	testFixture(t, "testdata/format-8.tar.gz", []string{
		"CREATE TABLE reading (device text, at timestamp, v float8, r real, ok bool, s smallint, n numeric, i interval, z timetz, gone int, " +
			"noise bigint, PRIMARY KEY (device, at))",
		"CREATE INDEX ON reading (at DESC) INCLUDE (s)",
		"INSERT INTO reading SELECT 'd' || g % 3, timestamp '2020-01-01' + g * interval '1 s', hashint4(g) % 9000 / 100.0, g % 700 / 10.0, g % 2 = 0, " +
			"nullif(g % 9, 0), g / 7.0, g * interval '1 day', '12:00+02', g, hashint4(g) % 1000 * 1000 FROM generate_series(1, 3000) g",
		"ALTER TABLE reading DROP gone",
		"ALTER TABLE reading SET (datapunk.compressed)",
		"CREATE TABLE sorted (id int PRIMARY KEY, k int) WITH (datapunk.segmentby = k, datapunk.orderby = 'id DESC')",
		"INSERT INTO sorted SELECT g, g % 2 FROM generate_series(1, 6) g",
		"ALTER TABLE sorted SET (datapunk.compressed)",
		"CHECKPOINT",
		"DELETE FROM sorted WHERE id = 4",
		"UPDATE reading SET s = 100 WHERE at = '2020-01-01 00:00:02'",
	}, [][2]string{
		{"SELECT pg_read_file('FORMAT')", "datapunk kv 8\n"},
		{"SELECT string_agg(id::text, ' ') FROM sorted", "6 2 5 3 1"},
		{"INSERT INTO sorted VALUES (2), (4) ON CONFLICT DO NOTHING RETURNING id::text", "4"},
		{"SELECT compressed_rows || ' ' || changed_rows FROM datapunk.compression('reading')", "3000 1"},
		{"SELECT s::text FROM reading WHERE at > '2020-01-01 00:00:01' ORDER BY at LIMIT 1", "100"},
		{"SELECT count(*)::text FROM reading JOIN generate_series(1, 3000) g ON (device, at) = ('d' || g % 3, timestamp '2020-01-01' + g * interval '1 s') " +
			"WHERE (v, r, ok, n, i, z, noise) = ((hashint4(g) % 9000 / 100.0)::float8, (g % 700 / 10.0)::real, g % 2 = 0, g / 7.0, g * interval '1 day', '12:00+02'::timetz, " +
			"hashint4(g) % 1000 * 1000)", "3000"},
	})
}

func testEncrypted(t *testing.T, fixture string) {
	testFixtureWith(t, crypt.Source{Command: "printf %064d 7"}, fixture, []string{
		"CREATE TABLE doc AS SELECT g AS id, md5(g::text) AS body FROM generate_series(1, 100) g",
		"CHECKPOINT",
		"CALL datapunk.rotate_encryption_key()",
		"DELETE FROM doc WHERE id > 90",
		"CHECKPOINT",
		"DELETE FROM doc WHERE id > 80",
	}, [][2]string{
		{"SELECT count(*)::text FROM doc WHERE body = md5(id::text)", "80"},
		{"SELECT concat_ws(' ', plaintext_files, pg_read_file('FORMAT')) FROM datapunk.encryption_status", "0 datapunk kv 4\n"},
	})
}

// TestFormat9 has two data groups after two-phase commits and a move, with large values and a GIN index in their shards.
func TestFormat9(t *testing.T) {
	testsize.Slow(t)
	testFixture(t, "testdata/format-9.tar.gz", []string{
		"CREATE EXTENSION citus",
		"ALTER SYSTEM SET datapunk.raft_groups = 2",
		"SELECT pg_reload_conf()",
		"CALL datapunk.token()",
		"CREATE TABLE doc (id int PRIMARY KEY, tags int[], body text); CREATE INDEX ON doc USING gin (tags)",
		"SELECT create_distributed_table('doc', 'id', shard_count => 4)",
		"INSERT INTO doc SELECT g, ARRAY[g % 3], (SELECT string_agg(md5(n::text), '') FROM generate_series(1, 500) n) FROM generate_series(1, 12) g",
		"SELECT datapunk.move_shard('doc', 0, 2)",
		"DELETE FROM doc WHERE id > 9",
	}, [][2]string{
		{"SELECT pg_read_file('groups/2/FORMAT')", "datapunk kv 9\n"},
		{"SELECT set_config('enable_seqscan', 'off', false)", "off"},
		{"SELECT sum(id) || ' ' || sum(length(body)) FROM doc WHERE tags @> '{0}'", "18 48000"},
		{"SELECT datapunk.move_shard('doc', 0, 1)::text", ""},
		{"WITH u AS (UPDATE doc SET id = -id RETURNING *) SELECT sum(id) || ' ' || count(DISTINCT body) FROM u", "-45 1"},
	})
}

// TestFormat10 has an index that depends on the case rules of its database.
func TestFormat10(t *testing.T) {
	testsize.Slow(t)
	file := t.TempDir() + "/days.csv" // its database reads files as a new one does
	if err := os.WriteFile(file, []byte("day\n03/04/2026\n25/04/2026\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	testFixture(t, "testdata/format-10.tar.gz", []string{
		`CREATE TABLE word (w text COLLATE "C"); CREATE UNIQUE INDEX ON word (lower(w)); INSERT INTO word VALUES ('ÉA')`,
	}, [][2]string{
		{"SELECT pg_read_file('FORMAT')", "datapunk kv 10\n"},
		{"INSERT INTO word VALUES ('Éa'), ('éa') ON CONFLICT DO NOTHING RETURNING w", "éa"},
		{"SELECT min(day)::text FROM read_csv('" + file + "')", "2026-04-03"},
	})
}

// TestFormat11 has rows under the values of a dropped primary key, and composite values that lack an attribute.
func TestFormat11(t *testing.T) {
	testsize.Slow(t)
	testFixture(t, "testdata/format-11.tar.gz", []string{
		"CREATE TYPE spot AS (x int); CREATE TABLE job (old text PRIMARY KEY, id int NOT NULL, at spot); CREATE UNIQUE INDEX by_id ON job (id)",
		"INSERT INTO job VALUES ('b', 1, '(1)'), ('a', 2, '(2)')",
		"ALTER TABLE job DROP old, ADD PRIMARY KEY USING INDEX by_id; ALTER TYPE spot ADD ATTRIBUTE y int",
		"INSERT INTO job VALUES (0, '(0,0)')",
	}, [][2]string{
		{"SELECT pg_read_file('FORMAT')", "datapunk kv 11\n"},
		{"INSERT INTO job VALUES (1) ON CONFLICT (id) DO UPDATE SET id = 3 RETURNING at::text", "(1,)"},
		{"SELECT string_agg(id || ' ' || at, ' ') FROM job", "2 (2,) 3 (1,) 0 (0,0)"},
	})
}

// TestFormat12 is a cluster of one node whose catalog needs cluster version 15, with segments that have the version of their writer.
func TestFormat12(t *testing.T) {
	testsize.Slow(t)
	testFixture(t, "testdata/format-12.tar.gz", []string{
		"CALL datapunk.token()",
		"GRANT EXECUTE ON PROCEDURE datapunk.acknowledge_findings TO pg_monitor",
		"CREATE TABLE sale (discount numeric) WITH (datapunk.columnar = on); INSERT INTO sale VALUES (0), (NULL), (2)",
		"VACUUM sale",
		"CALL datapunk.acknowledge_findings()",
	}, [][2]string{
		{"SELECT required_version || ' ' || pg_read_file('FORMAT') FROM datapunk.cluster_version", "15 datapunk kv 12\n"},
		{"SELECT sum(discount) || ' ' || (SELECT rows FROM datapunk.segments) FROM sale", "2 3"},
		{"SELECT string_agg(state, ' ') FROM datapunk.health WHERE name IN ('scrubber', 'upgrade')", "ok"},
	})
}

// indexFixtureSQL has made both fixtures of index methods.
const indexFixtureSQL = `CREATE TABLE t (id int PRIMARY KEY, s text); INSERT INTO t SELECT g, repeat(md5(g::text), 3) FROM generate_series(1, 300) g;
	CREATE INDEX hashed ON t USING hash (s); CREATE INDEX ranges ON t USING brin (id, s); ALTER DATABASE postgres SET enable_seqscan = off`

// TestFormatIndexEntries has a hash and a BRIN index with the entries of format 10, which -write-format cannot make again.
func TestFormatIndexEntries(t *testing.T) {
	testsize.Slow(t)
	if *writeFormat {
		return
	}
	const lookup = "SELECT string_agg(id::text, ' ' ORDER BY id) FROM t WHERE s IN (repeat(md5('7'), 3), 'new')"
	run := func(sql string) [2]string { return [2]string{sql, ""} }
	testFixture(t, "testdata/format-11-index-entries.tar.gz", nil, [][2]string{
		run("UPDATE t SET s = 'new' WHERE id = 9"),
		{lookup, "7 9"},
		{"SELECT (pg_relation_size('hashed') > 16384 AND pg_relation_size('ranges') > 16384)::text", "true"},
		run("REINDEX INDEX hashed"), run("REINDEX INDEX CONCURRENTLY ranges"), run("CHECKPOINT"),
		{lookup, "7 9"},
		{"SELECT (pg_relation_size('hashed') <= 16384 AND pg_relation_size('ranges') = 8192)::text", "true"},
	})
}

// TestFormatIndexMethods pins hashes, range summaries, labels and signatures.
func TestFormatIndexMethods(t *testing.T) {
	testsize.Slow(t)
	testFixture(t, "testdata/format-11-index-methods.tar.gz", []string{
		indexFixtureSQL,
		"CREATE EXTENSION bloom; CREATE INDEX ON t USING bloom (s)",
		"CREATE FUNCTION reversed(int, int) RETURNS int IMMUTABLE RETURN btint4cmp($2, $1)",
		"CREATE OPERATOR CLASS reversed_ops FOR TYPE int USING btree AS OPERATOR 1 >, FUNCTION 1 reversed(int, int)",
		"CREATE UNIQUE INDEX ON t (id reversed_ops)", "VACUUM t",
	}, [][2]string{
		{"SELECT id::text FROM t WHERE s = repeat(md5('7'), 3)", "7"},
		{"SELECT count(*)::text FROM t WHERE s < '1'", "28"},
	})
}

// TestEncryptionRaisesFormat starts an old directory with a key.
func TestEncryptionRaisesFormat(t *testing.T) {
	testsize.Slow(t)
	if !*writeFormat {
		testFixtureWith(t, crypt.Source{Command: "printf %064d 7"}, fixture, nil, [][2]string{{"SELECT pg_read_file('FORMAT')", "datapunk kv 4\n"}})
	}
}

// testFixture opens a directory that fixtureSQL has made, queries it and checks it.
func testFixture(t *testing.T, fixture string, fixtureSQL []string, fixtureWant [][2]string) {
	testFixtureWith(t, crypt.Source{}, fixture, fixtureSQL, fixtureWant)
}

func testFixtureWith(t *testing.T, key crypt.Source, fixture string, fixtureSQL []string, fixtureWant [][2]string) {
	ctx := context.Background()
	o := config.Options{Data: filepath.Join(t.TempDir(), "data"), Listen: "127.0.0.1:0", Encryption: key}
	with := func(fn func(*pgx.Conn)) {
		n, err := Start(ctx, o)
		if err != nil {
			t.Fatal(err)
		}
		conn, err := pgx.Connect(ctx, "postgres://postgres@"+n.Addr()+"/postgres?sslmode=disable&timezone=UTC")
		if err != nil {
			t.Fatal(err)
		}
		fn(conn)
		conn.Close(ctx)
		if err := n.Stop(); err != nil {
			t.Fatal(err)
		}
	}
	if *writeFormat {
		with(func(conn *pgx.Conn) {
			for _, sql := range fixtureSQL {
				if _, err := conn.Exec(ctx, sql, pgx.QueryExecModeSimpleProtocol); err != nil {
					t.Fatalf("%s: %v", sql, err)
				}
			}
		})
		if err := pack(o.Data, fixture); err != nil {
			t.Fatal(err)
		}
		if err := os.RemoveAll(o.Data); err != nil {
			t.Fatal(err)
		}
	}
	if err := unpack(fixture, o.Data); err != nil {
		t.Fatal(err)
	}
	with(func(conn *pgx.Conn) {
		for _, q := range fixtureWant {
			var got string
			if err := conn.QueryRow(ctx, q[0]).Scan(&got); err != nil && (q[1] != "" || !errors.Is(err, pgx.ErrNoRows)) || got != q[1] {
				t.Errorf("%s\n got  %s, %v\n want %s", q[0], got, err, q[1])
			}
		}
	})
	keys, err := crypt.Load(ctx, o.Data, key)
	if err != nil {
		t.Fatal(err)
	}
	defer crypt.Mount(o.Data, keys).Unmount()
	err = Check(ctx, o.Data, func(string, float64) {}, func(format string, args ...any) { t.Errorf(format, args...) })
	if err != nil && !errors.Is(err, offline.ErrPlaced) {
		t.Fatal(err)
	}
}

// TestFormatSegments opens a directory whose column segments have the first form of their directory's value, all in one storage. Rows
// have changed since they were made. It reads them, renews them, and checks them.
func TestFormatSegments(t *testing.T) {
	testsize.Slow(t)
	o := config.Options{Data: filepath.Join(t.TempDir(), "data"), Listen: "127.0.0.1:0"}
	if err := unpack("testdata/format-1-segments.tar.gz", o.Data); err != nil {
		t.Fatal(err)
	}
	n, err := Start(t.Context(), o)
	if err != nil {
		t.Fatal(err)
	}
	conn, err := pgx.Connect(t.Context(), "postgres://postgres@"+n.Addr()+"/postgres?sslmode=disable")
	if err != nil {
		t.Fatal(err)
	}
	for _, segment := range []string{"300 4", "297 0"} {
		var got string
		err := conn.QueryRow(t.Context(), "SELECT concat_ws(' ', count(kind), sum(price), sum(share)::numeric(8,3), max(note), sum(took), "+
			"(SELECT rows || ' ' || changed_rows FROM datapunk.segments)) FROM sale").Scan(&got)
		if want := "222 1934.75 42.429 note 99 12:22:30 " + segment; err != nil || got != want {
			t.Errorf("got  %s, %v\nwant %s", got, err, want)
		}
		if _, err := conn.Exec(t.Context(), "VACUUM sale"); err != nil {
			t.Fatal(err)
		}
	}
	if conn.Close(t.Context()); n.SegmentScans() != 2 {
		t.Errorf("%d scans read segments", n.SegmentScans())
	}
	if err := errors.Join(n.Stop(), Check(t.Context(), o.Data, func(string, float64) {}, t.Errorf)); err != nil {
		t.Fatal(err)
	}
}

func pack(dir, file string) error {
	out, err := os.Create(file)
	if err != nil {
		return err
	}
	defer out.Close()
	z := gzip.NewWriter(out)
	w := tar.NewWriter(z)
	err = w.AddFS(os.DirFS(dir))
	return errors.Join(err, w.Close(), z.Close())
}

func unpack(file, dir string) error {
	in, err := os.Open(file)
	if err != nil {
		return err
	}
	defer in.Close()
	z, err := gzip.NewReader(in)
	if err != nil {
		return err
	}
	r := tar.NewReader(z)
	for {
		h, err := r.Next()
		if err == io.EOF {
			return nil
		}
		if err != nil {
			return err
		}
		path := filepath.Join(dir, filepath.FromSlash(h.Name))
		if h.Typeflag == tar.TypeDir {
			if err := os.MkdirAll(path, 0o755); err != nil {
				return err
			}
			continue
		}
		if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
			return err
		}
		data, err := io.ReadAll(r)
		if err != nil {
			return err
		}
		if err := os.WriteFile(path, data, fs.FileMode(h.Mode)|0o600); err != nil {
			return err
		}
	}
}
