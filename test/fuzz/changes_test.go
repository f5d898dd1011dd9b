package fuzz

import (
	"context"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"datapunk/internal/pgerr"
	"datapunk/internal/testsize"
	"datapunk/server/servertest"
)

var pairs = flag.Int("pairs", 60, "how many pairs of changes TestChangesAtOnce tries")

// examining is what schemaLines needs in a database.
const examining = `create extension amcheck; create function rows_of(r regclass) returns text language plpgsql as $$
	declare t text; begin execute format('select array_agg(one::text order by one::text) from only %s one', r) into t; return t; end $$;`

// schemaLines says what a database has, by names alone. It fails if an index and its table disagree.
const schemaLines = `
select format('%s %s %s %s %s %s %s', oid::regclass, relkind, relpersistence, relacl, (select array_agg(o) from unnest(reloptions) o where o !~ '^datapunk'), relrowsecurity, pg_get_expr(relpartbound, oid)) from pg_class where oid >= 16384 and oid::regclass::text !~ '^pg_toast'
union all select format('%s.%s %s %s %s %s %s', attrelid::regclass, attname, format_type(atttypid, atttypmod), attnotnull, attacl, attstattarget, attinhcount)
	from pg_attribute join pg_class c on c.oid = attrelid where attrelid >= 16384 and relkind not in ('i', 'I', 't') and attnum > 0 and not attisdropped
union all select format('%s default %s', adrelid::regclass, pg_get_expr(adbin, adrelid)) from pg_attrdef
union all select format('%s %s', conrelid::regclass, pg_get_constraintdef(oid)) from pg_constraint where oid >= 16384 and connamespace <> 11
union all select pg_get_indexdef(indexrelid) from pg_index where indexrelid >= 16384 and indrelid::regclass::text !~ '^pg_toast'
union all select format('%s %s', tgenabled, pg_get_triggerdef(oid)) from pg_trigger where not tgisinternal
union all select format('%s has a trigger for a key', tgrelid::regclass) from pg_trigger where tgisinternal
union all select pg_get_ruledef(oid) from pg_rewrite where ev_class >= 16384
union all select format('%s %s %s', polrelid::regclass, polname, pg_get_expr(polqual, polrelid)) from pg_policy
union all select format('%s inherits %s', inhrelid::regclass, inhparent::regclass) from pg_inherits
union all select format('%s %s', proacl, pg_get_functiondef(oid)) from pg_proc where oid >= 16384 and probin is null
union all select format('%s %s %s %s', oid::regtype, typacl, typnotnull, typdefault) from pg_type where oid >= 16384
union all select format('%s %s', enumtypid::regtype, enumlabel) from pg_enum
union all select format('%s %s', nspname, nspacl) from pg_namespace where oid >= 16384 and nspname !~ '^pg_'
union all select pg_get_statisticsobjdef(oid) from pg_statistic_ext
union all select format('%s is published', prrelid::regclass) from pg_publication_rel
union all select format('%s: %s', pg_describe_object(classoid, objoid, objsubid), description) from pg_description where objoid >= 16384
union all select format('%s has %s', oid::regclass, rows_of(oid)) from pg_class where oid >= 16384 and relkind in ('r', 'm', 'v')
union all select concat(string_agg(bt_index_check(oid, true)::text, '')) from pg_class where oid >= 16384 and relkind = 'i' and relam = 403
order by 1`

// readChanges reads a schema, and statements that change it or its rows.
func readChanges(t *testing.T) (schema string, changes []string) {
	text, err := os.ReadFile("testdata/changes.sql")
	if err != nil {
		t.Fatal(err)
	}
	schema, list, _ := strings.Cut(strings.TrimSpace(string(text)), "\n\n")
	return schema, strings.Split(list, "\n")
}

// TestChangesAtOnce runs two changes of a schema or its rows at once: the second begins while the transaction of the first is open. What
// comes of it must be what comes of them in turn, in one order or the other. The second may fail, but not with an internal error.
func TestChangesAtOnce(t *testing.T) {
	testsize.Slow(t)
	schema, changes := readChanges(t)
	w := &workshop{t: t, url: servertest.Start(t)}
	w.admin = w.connect("postgres")
	w.must(w.admin, "create database pattern")
	maker := w.connect("pattern")
	w.must(maker, examining+schema)
	names := map[string]bool{}
	for _, name := range w.must(maker, `select relname from pg_class where oid >= 16384 union select proname from pg_proc where oid >= 16384
		union select typname from pg_type where oid >= 16384 union values ('sc'), ('col')`) {
		names[name] = true
	}
	maker.Close(context.Background())
	w.must(w.admin, "create database inturn template pattern")
	w.inTurn = w.connect("inturn")

	// Changes that name the same thing meet for sure. Others may, by what they cascade to.
	word := regexp.MustCompile(`\w+`)
	meet := func(a, b string) bool {
		return slices.ContainsFunc(word.FindAllString(a, -1), func(name string) bool { return names[name] && slices.Contains(word.FindAllString(b, -1), name) })
	}
	r := rand.New(rand.NewPCG(*servertest.Seed, 1))
	for tried := 0; tried < testsize.Rounds(*pairs); {
		a, b := changes[r.IntN(len(changes))], changes[r.IntN(len(changes))]
		if meet(a, b) || r.IntN(12) == 0 {
			tried++
			level := []string{"read committed", "repeatable read"}[r.IntN(2)]
			if fault := w.try(a, b, level); fault != "" {
				t.Errorf("%s | %s: %s\n%s", a, level, b, fault)
			}
		}
	}
}

// workshop has a node with the schema twice: as a pattern for new databases, and for changes that are undone.
type workshop struct {
	t             *testing.T
	url           string
	admin, inTurn *pgconn.PgConn
}

func (w *workshop) connect(database string) *pgconn.PgConn {
	c, err := pgconn.ParseConfig(w.url)
	if err != nil {
		w.t.Fatal(err)
	}
	c.Database, c.RuntimeParams["synchronous_commit"], c.RuntimeParams["jit"] = database, "off", "off"
	c.RuntimeParams["search_path"] = "public, s"
	conn, err := pgconn.ConnectConfig(context.Background(), c)
	if err != nil {
		w.t.Fatal(err)
	}
	return conn
}

// firstColumn runs statements, and returns the first column of what the last one gives.
func firstColumn(c *pgconn.PgConn, sql string) (lines []string, err error) {
	results, err := c.Exec(context.Background(), sql).ReadAll()
	if err != nil {
		return nil, err
	}
	for _, row := range results[len(results)-1].Rows {
		lines = append(lines, string(row[0]))
	}
	return lines, nil
}

func (w *workshop) must(c *pgconn.PgConn, sql string) []string {
	lines, err := firstColumn(c, sql)
	if err != nil {
		w.t.Fatalf("%s: %v", sql, err)
	}
	return lines
}

// after is the schema after some changes, nil if one of them fails.
func (w *workshop) after(changes ...string) []string {
	defer w.must(w.inTurn, "rollback")
	lines, _ := firstColumn(w.inTurn, "begin;"+strings.Join(changes, "")+schemaLines)
	return lines
}

// try runs one pair, and tells what is wrong with it.
func (w *workshop) try(a, b, level string) string {
	w.must(w.admin, "create database atonce template pattern")
	defer w.must(w.admin, "drop database atonce with (force)")
	first, second := w.connect("atonce"), w.connect("atonce")
	defer first.Close(context.Background())
	defer second.Close(context.Background())
	if _, err := firstColumn(first, "begin;"+a); err != nil {
		return "" // it is wrong by itself
	}
	done := make(chan error, 1)
	go func() {
		_, err := firstColumn(second, "begin isolation level "+level+"; select;"+b+"commit")
		done <- err
	}()
	for len(done) == 0 && w.must(w.admin, fmt.Sprintf("select cardinality(pg_blocking_pids(%d))", second.PID()))[0] == "0" {
		time.Sleep(200 * time.Microsecond)
	}
	w.must(first, "commit")
	failed := <-done
	if e, ok := failed.(*pgconn.PgError); failed != nil && (!ok || e.Code == string(pgerr.InternalError)) {
		return failed.Error()
	}
	got, err := firstColumn(first, schemaLines)
	if err != nil {
		return err.Error()
	}
	want := w.after(a)
	if failed == nil {
		if want = w.after(a, b); !slices.Equal(got, want) && slices.Equal(got, w.after(b, a)) {
			return ""
		}
	}
	if want == nil {
		return "both succeed, but not in turn"
	}
	return differences(want, got)
}

// differences lists the lines that only one side has.
func differences(want, got []string) string {
	var fault []string
	only := func(sign string, in, notIn []string) {
		for _, line := range in {
			if !slices.Contains(notIn, line) {
				fault = append(fault, sign+line)
			}
		}
	}
	only("missing: ", want, got)
	only("too much: ", got, want)
	return strings.Join(fault, "\n")
}

// What is set for all roles holds in new sessions, unless a database or a role says otherwise.
func TestSettingsOfAllRoles(t *testing.T) {
	w := &workshop{t: t, url: servertest.Start(t)}
	admin := w.connect("postgres")
	for _, c := range []struct{ change, value, source string }{
		{"alter role all set work_mem = '6MB'", "6144", "global"},
		{"alter database postgres set work_mem = '7MB'", "7168", "database"},
		{"alter database postgres reset all", "6144", "global"},
		{"alter role postgres reset all", "6144", "global"},
	} {
		w.must(admin, c.change)
		got := w.must(w.connect("postgres"), "select setting || ' ' || source from pg_settings where name = 'work_mem'")
		if want := c.value + " " + c.source; len(got) != 1 || got[0] != want {
			t.Errorf("after %s: %q, want %q", c.change, got, want)
		}
	}
}

// A role stays as long as anything in another database names it.
func TestRoleOfOtherDatabase(t *testing.T) {
	testsize.Slow(t)
	w := &workshop{t: t, url: servertest.Start(t)}
	admin := w.connect("postgres")
	w.must(admin, "create role guest")
	w.must(admin, "create database other")
	other := w.connect("other")
	w.must(other, "create table t (a int); create schema s; create function f() returns int return 1")
	for _, use := range []string{
		"grant usage on schema s to guest",
		"grant select (a) on t to guest",
		"grant execute on function f to guest",
		"alter default privileges grant select on tables to guest",
		`create collation c from "C"; alter collation c owner to guest`,
	} {
		w.must(other, use)
		_, err := firstColumn(admin, "drop role guest")
		if e, ok := err.(*pgconn.PgError); !ok || e.Detail != "1 object in database other" {
			t.Fatalf("after %s: %v", use, err)
		}
		w.must(other, "drop owned by guest")
	}
	w.must(admin, "drop role guest")
}
