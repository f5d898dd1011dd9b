package app_test

import (
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/jackc/pgx/v5"

	"datapunk/cmd/app"
	"datapunk/server/nodetest"
)

type project struct {
	*nodetest.Node
	t      *testing.T
	folder string
}

func newProject(t *testing.T) *project { return &project{nodetest.Start(t), t, t.TempDir()} }

// write takes paths and contents in turn.
func (p *project) write(files ...string) {
	for i := 0; i < len(files); i += 2 {
		path := filepath.Join(p.folder, files[i])
		nodetest.Must(p.t, os.MkdirAll(filepath.Dir(path), 0o755))
		nodetest.Must(p.t, os.WriteFile(path, []byte(files[i+1]), 0o644))
	}
}

// command returns the output and the error, without the project's folder.
func (p *project) command(run func(*app.Project, *pgx.ConnConfig, *strings.Builder) error) string {
	var out strings.Builder
	config, _ := pgx.ParseConfig(p.URL("postgres", "postgres"))
	opened, err := app.Open(p.folder)
	if err == nil {
		err = run(opened, config, &out)
	}
	if err != nil {
		out.WriteString("error: " + err.Error())
	}
	return strings.ReplaceAll(out.String(), p.folder+"/", "")
}

func (p *project) migrate() string {
	return p.command(func(a *app.Project, config *pgx.ConnConfig, out *strings.Builder) error {
		return a.Migrate(p.t.Context(), config, true, out)
	})
}

func (p *project) wantMigrate(part string) {
	p.t.Helper()
	if got := p.migrate(); !strings.Contains(got, part) {
		p.t.Fatalf("got\n%s\nwant\n%s", got, part)
	}
}

func TestEachScriptIsAppliedOnce(t *testing.T) {
	p := newProject(t)
	p.write("supabase/migrations/2_first.sql", "\ufeffCREATE TABLE t (n int);\r\nSELECT set_config('search_path', '', false);\r\nCREATE ROLE r; SET ROLE r",
		"supabase/migrations/10_second.sql", "\\restrict abc\nINSERT INTO t VALUES (1);\nCOPY t FROM stdin;\n2\n\\.\nINSERT INTO t VALUES (3);\n\\unrestrict abc\n",
		"supabase/migrations/10_second.down.sql", "DROP TABLE t",
		"supabase/migrations/20270101_empty.sql", "-- nothing",
		"supabase/migrations/README.md", "text",
		"supabase/seed.sql", "INSERT INTO t VALUES (4)")
	var runs sync.WaitGroup
	for range 3 {
		runs.Go(func() {
			if got := p.migrate(); strings.Contains(got, "error") {
				t.Error(got)
			}
		})
	}
	runs.Wait()
	p.Want("SELECT string_agg(n::text, ',' ORDER BY n) FROM t", "1,2,3,4")
	p.Want("SELECT string_agg(version || name, ',' ORDER BY version) FROM supabase_migrations.schema_migrations", "10second,2first,20270101empty")

	p.write("supabase/migrations/20270101_empty.sql", "-- another comment\n")
	if got := p.migrate(); got != "the database is up to date\n" {
		t.Error(got)
	}
	p.write("supabase/migrations/20270101_empty.sql", "DROP TABLE t", "supabase/seed.sql", "INSERT INTO t VALUES (5)")
	p.wantMigrate("20270101_empty.sql has changed since it was applied, and is not applied again\nwarning: supabase/seed.sql has changed")
	p.Want("SELECT count(*) FROM t", "4")
}

func TestFailedScriptLeavesNothing(t *testing.T) {
	p := newProject(t)
	p.write("1_a.sql", "CREATE TABLE t (n int);\n\n-- comment\nINSERT INTO t\n  SELECT missing;", "2_b.sql", "CREATE TABLE u ()")
	p.wantMigrate(`1_a.sql:5: ERROR: column "missing" does not exist`)
	p.Want("SELECT to_regclass('t') IS NULL AND to_regclass('u') IS NULL", "t")
	p.write("1_a.sql", "CREATE TABLE t (n int UNIQUE DEFERRABLE INITIALLY DEFERRED); INSERT INTO t VALUES (1), (1)")
	p.wantMigrate("1_a.sql: at commit: ERROR: duplicate key")
	p.write("1_a.sql", "BEGIN; CREATE TABLE t (n int); CREATE INDEX CONCURRENTLY ON t (n); COMMIT")
	p.wantMigrate("cannot run inside a transaction block")
	p.write("1_a.sql", "CREATE TABLE t (n int); BEGIN; ROLLBACK")
	p.wantMigrate("cannot roll back")
	p.write("1_a.sql", "BEGIN; CREATE TABLE t (n int); SAVEPOINT s; DROP TABLE t; ROLLBACK TO s; COMMIT")
	p.wantMigrate("applied 1_a.sql\napplied 2_b.sql\n")
	p.Want("SELECT count(*) FROM t", "0")
}

func TestScriptContinuesAfterWhatItCommitted(t *testing.T) {
	p := newProject(t)
	const start = `CREATE SCHEMA s; SET search_path = s; CREATE TYPE e AS ENUM ('a'); CREATE TABLE t (id serial, v e); COMMIT;
		ALTER TYPE e ADD VALUE 'b'; INSERT INTO t (v) VALUES ('b'); CREATE INDEX CONCURRENTLY i ON t (v); INSERT INTO t (v) VALUES ('a');`
	p.write("migrations/1.sql", start+"SELECT 1 / 0")
	p.wantMigrate("Its first 8 statements are committed")
	p.write("migrations/1.sql", strings.Replace(start, "'b'", "'c'", 2))
	p.wantMigrate("has changed within the first 8 statements")
	p.write("migrations/1.sql", start)
	p.wantMigrate("applied migrations/1.sql")
	p.Want("SELECT string_agg(v::text, ',' ORDER BY id), min(id), (SELECT count(*) FROM supabase_migrations.unfinished) FROM s.t", "b,a|1|0")
}

func TestDivisionCannotEndLocalSettings(t *testing.T) {
	p := newProject(t)
	const rest = "; CREATE TABLE t (n int); CREATE INDEX CONCURRENTLY ON s.t (n); CREATE TABLE u ()"
	for _, local := range []string{"SET /* now */ LOCAL search_path = s", "SELECT set_config('search_path', 's', true)"} {
		p.write("1.sql", "CREATE SCHEMA s;\n"+local+rest)
		p.wantMigrate("would end the local setting of line 2")
	}
	p.write("1.sql", "CREATE SCHEMA s; SET LOCAL lock_timeout = '1min'; COMMIT; SELECT set_config('search_path', 's', false)"+rest+"; CREATE ROLE r; SET SESSION AUTHORIZATION r")
	p.wantMigrate("applied 1.sql")
	p.Want("SELECT count(*) FROM s.u", "0")
}

func TestUnclearFoldersAreRefused(t *testing.T) {
	p := newProject(t)
	for want, files := range map[string][]string{
		"has no migrations":              {"notes.txt", ""},
		"tables.sql has no version":      {"tables.sql", ""},
		"have the same version":          {"1_b.sql", ""},
		"2.sql:3: a section that undoes": {"2.sql", "-- migrate:up\nCREATE TABLE u ();\n-- migrate:down\nDROP TABLE u;"},
		"2.sql:1: a section that undoes": {"2.sql", "-- +goose Down\r\nDROP TABLE u;"},
		"must be directly in":            {"2_b/migration.sql", ""},
		`2.sql:2: \i is a command`:       {"2.sql", "SELECT 1;\n\\i other.sql"},
		"2.sql is not text in UTF-8":     {"2.sql", "SELECT 'caf\xe9'"},
		`matches "./seeds/*.sql"`:        {"config.toml", "[db.seed]\nsql_paths = ['./seeds/*.sql']", "migrations/1.sql", ""},
		"config.toml: toml: line 1: ":    {"config.toml", "[db"},
	} {
		if p.folder = t.TempDir(); files[0] != "notes.txt" {
			p.write("1_a.sql", "CREATE TABLE t ()")
		}
		p.write(files...)
		p.wantMigrate(want)
	}
	p.Want("SELECT to_regclass('t') IS NULL", "t")
}

func TestChangeWithinAConstantIsNoticed(t *testing.T) {
	p := newProject(t)
	p.write("1_a.sql", "SELECT 'a b -- c'")
	p.wantMigrate("applied")
	for _, changed := range []string{"SELECT 'ab -- c'", "SELECT 'a b -- d'"} {
		p.write("1_a.sql", changed)
		p.wantMigrate("has changed since")
	}
	p.write("1_a.sql", "/* why */ SELECT\r\n  'a b -- c';\n")
	p.wantMigrate("up to date")
}
