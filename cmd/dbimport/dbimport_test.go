package dbimport_test

import (
	"context"
	"flag"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"datapunk/cmd/dbimport"
	"datapunk/internal/testsize"
	"datapunk/server/nodetest"
)

// target is a database to import into.
type target struct {
	*nodetest.Conn
	t          *testing.T
	url, stdin string
}

// localeC is the option of newTarget for the locale of nodetest.StartPostgres. An import cannot change that of a database in use.
const localeC = "TEMPLATE template0 LOCALE 'C'"

func newTarget(t *testing.T, n *nodetest.Node, database string, options ...string) target {
	n.Run("CREATE DATABASE " + database + " " + strings.Join(options, " "))
	url := n.URL("postgres", database)
	return target{nodetest.Connect(t, url+"&timezone=UTC"), t, url, ""}
}

func (d target) try(ctx context.Context, source string, args ...string) (string, error) {
	var out strings.Builder
	x, flags := &dbimport.Import{Target: d.url, In: strings.NewReader(d.stdin), Out: &out}, flag.NewFlagSet("", flag.PanicOnError)
	x.Flags(flags)
	_ = flags.Parse(args)
	err := x.Run(ctx, source)
	return out.String(), err
}

func (d target) imports(source string, args ...string) string {
	d.t.Helper()
	out, err := d.try(d.t.Context(), source, args...)
	nodetest.Must(d.t, err)
	return out
}

func (d target) refuses(want, source string, args ...string) {
	d.t.Helper()
	if _, err := d.try(d.t.Context(), source, args...); err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "secret") {
		d.t.Errorf("got %v, want %s", err, want)
	}
}

// follow runs --follow in the background, and waits for a table to appear.
func (d target) follow(source, table string) (stop func()) {
	ctx, cancel := context.WithCancel(d.t.Context())
	var running sync.WaitGroup
	running.Go(func() {
		if _, err := d.try(ctx, source, "--follow"); err != nil && ctx.Err() == nil {
			d.t.Error(err)
		}
	})
	d.t.Cleanup(running.Wait)
	d.Await("SELECT to_regclass('"+table+"')", table)
	return func() { cancel(); running.Wait() }
}

func (d target) reports(out string, parts ...string) {
	d.t.Helper()
	for _, part := range parts {
		if !strings.Contains(out, part) {
			d.t.Fatalf("%q is not in:\n%s", part, out)
		}
	}
}

func file(t *testing.T, content string) string {
	path := filepath.Join(t.TempDir(), "dump.sql")
	nodetest.Must(t, os.WriteFile(path, []byte(content), 0o600))
	return path
}

func (d target) checkShop(out string) {
	d.reports(out, "trigger noted", "procedure fill", "view sounds", "ON UPDATE", "FULLTEXT", "differs: the collation ignored case", "NUL characters", "Customer.born")
	if strings.Count(out, "not imported") != 4 || strings.Count(out, "verified") != 4 {
		d.t.Error(out)
	}
	d.Want("TABLE Customer ORDER BY ID", "1|é€|it's, old|2000-02-29|2024-01-01 00:00:00.5+00", "2|b|NULL|NULL|NULL")
	d.Want(`SELECT * FROM "odd ""one" WHERE xmin_ > 0`, "18446744073709551615|f|1000000001|p,q|😀\uFFFD\t\n\\N|\\x00ff275c|1.5|1e+20|2024|"+
		"-100:00:00.5|2020-01-10 00:00:00|{\"a\": null, \"b\": [100, \"\uFFFD\\n\"]}|POINT(1 2)|7")
	d.Want(`SELECT body, raw FROM "odd ""one" WHERE xmin_ IS NULL`, `|\x`)
	d.Want("SELECT * FROM big LEFT JOIN totals USING (id) ORDER BY 1", "1|é€!|10.00", "9|NULL|NULL")
	d.Want("INSERT INTO customer DEFAULT VALUES RETURNING id, name, kind, seen IS NULL", `50|a\b|new|f`)
	d.Want("INSERT INTO orders DEFAULT VALUES RETURNING *", "8|NULL|-1.50|-3.00")
	d.Want(`INSERT INTO "odd ""one" DEFAULT VALUES RETURNING one, bits`, "t|0000000101")
	d.Want("SELECT obj_description('customer'::regclass), col_description('customer'::regclass, 1)", "people|it's; the key")
	d.Fails("UPDATE customer SET name = 'first' || id", "23505")
	d.Fails("UPDATE customer SET kind = 'x'", "23514")
	d.Fails("UPDATE orders SET price = 1000", "23514")
	d.Fails("UPDATE orders SET customer = 9", "23503")
}

func TestScripts(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	d := newTarget(t, nodetest.Start(t), "d")
	d.checkShop(d.imports("testdata/shop.sql"))
	const table = "CREATE TABLE t (a int, b decimal(3, 1));\n"
	for script, want := range map[string]string{
		table + "INSERT INTO t VALUES (1, 1), (2, '":               "truncated",
		table + "INSERT INTO t VALUES (1, 1)":                      "truncated",
		"-- MariaDB dump 10.19\n" + table:                          "truncated",
		table + "INSERT INTO t VALUES (1, 1), (1);":                "line 2: a row of t has 1 values",
		"SET sql_mode = NO_BACKSLASH_ESCAPES; INSERT t VALUES (1)": "NO_BACKSLASH_ESCAPES",
		table + "INSERT INTO t VALUES ('\xe9', 1);":                "SET NAMES",
		table + "INSERT INTO t VALUES (1, now());":                 "not a constant",
		table + "INSERT INTO t VALUES ('x', 1);":                   "22P02",
		table + "INSERT INTO t VALUES (1, 1.25);":                  "verification of t failed",
		table + "INSERT INTO orders VALUES (1);":                   "no CREATE TABLE",
		"DROP TABLE orders; CREATE TABLE orders (a int);":          "already exists",
		"--\n-- PostgreSQL database dump\n--\n" + table:            "psql",
	} {
		d.refuses(want, file(t, script))
	}
	d.Want("SELECT to_regclass('t'), count(*) FROM orders", "NULL|3")
	d.refuses("percent-encoded", "mysql://me:secret%zz@127.0.0.1/d")

	d.reports(d.imports(file(t, "SET NAMES latin1; USE a; CREATE TABLE t (id int NOT NULL, up int, s text); CREATE TABLE T (x int);"+
		"INSERT INTO t VALUES (1, 5, '\x80'); INSERT INTO t (id) VALUES (2); ALTER TABLE t ADD PRIMARY KEY (id), ADD FOREIGN KEY (up) REFERENCES t (id);"+
		"ALTER TABLE t MODIFY id int NOT NULL AUTO_INCREMENT, AUTO_INCREMENT = 7; CREATE INDEX i ON t (up); UPDATE t SET up = 1;"+
		"USE b; CREATE TABLE t (y int)"), "--schema=s"), "NOT VALID", `renamed to "t_2"`, "count only", "UPDATE t SET")
	d.Want("INSERT INTO s.t DEFAULT VALUES RETURNING id, (SELECT max(s) FROM s.t), 'b.t'::regclass, 's.t_i'::regclass", "7|€|b.t|s.t_i")
}

func TestAcceptCase(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	d := newTarget(t, nodetest.Start(t), "d")
	out := d.imports(file(t, "CREATE TABLE t (s text); CREATE VIEW v AS SELECT s = 'a' AS a FROM t;"), "--accept=case")
	d.reports(out, "changed: the collation ignored case", "differs: compares text with regard to case")
}

func TestLostValuesDiffer(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	n := nodetest.Start(t)
	dump := file(t, `CREATE TABLE t (s text, d date, e enum('low', 'high')); INSERT INTO t VALUES ('a\0b', '1999-00-00', 'low');`)
	d := newTarget(t, n, "d")
	d.reports(d.imports(dump), "differs: NUL characters", "differs: partial and invalid dates", "differs: enum becomes text")
	d = newTarget(t, n, "accepted")
	if out := d.imports(dump, "--accept=case,expressions,values"); strings.Contains(out, "differs:") {
		t.Error(out)
	}
}

func TestSRIDIsKept(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	n := nodetest.Start(t)
	for srid, want := range map[string]string{"00000000": "POINT(1 2)", "e6100000": "SRID=4326;POINT(1 2)"} {
		dump := file(t, "CREATE TABLE t (g point); INSERT INTO t VALUES (0x"+srid+"0101000000000000000000f03f0000000000000040);")
		d := newTarget(t, n, "d"+srid)
		if out := d.imports(dump); strings.Contains(out, "differs:") {
			t.Error(out)
		}
		d.Want("TABLE t", want)
	}
}

func TestANSIQuotes(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	d := newTarget(t, nodetest.Start(t), "d")
	d.imports(file(t, `CREATE TABLE "t" ("s" char(3), "g" text AS (concat("s", '"')), PRIMARY KEY ("s"), CHECK ("s" <> 'bad'));
		CREATE VIEW "v" AS SELECT "g" FROM "t"; INSERT INTO "t" ("s") VALUES ('a');`))
	d.Want("TABLE v", `a"`)
	d.Fails("INSERT INTO t VALUES ('a')", "23505")
	d.Fails("INSERT INTO t VALUES ('bad')", "23514")
}

func TestAcceptsByContent(t *testing.T) {
	path := filepath.Join(t.TempDir(), "backup")
	for content, want := range map[string]bool{"-- MySQL dump 10.13": true, "/*M!999999 */": true, "a\n-- MySQL dump": false, "": false} {
		if nodetest.Must(t, os.WriteFile(path, []byte(content), 0o600)); dbimport.Accepts(path) != want {
			t.Errorf("%q: want %t", content, want)
		}
	}
}

func TestIncompleteDumpsDiffer(t *testing.T) {
	n := nodetest.Start(t)
	const timestamps = "CREATE TABLE t (seen timestamp); INSERT INTO t VALUES ('2024-01-01 12:00:00');"
	d := newTarget(t, n, "d")
	d.reports(d.imports(file(t, timestamps)), "differs: the dump names no time zone")
	d.reports(d.imports(file(t, `CREATE TABLE "u" ("n" int);`)), "differs: a dump made with --compatible")
	d = newTarget(t, n, "zoned")
	d.reportsNoDifference(d.imports(file(t, "SET time_zone = '+00:00';"+timestamps)))
}
