package logic

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5/pgconn"

	"datapunk/catalog/system"
	"datapunk/internal/testsize"
	"datapunk/server/config"
	"datapunk/server/servertest"
)

// members are what the catalogs say of an extension's objects, in an order that their numbers have no part in.
const members = `
create temp view member as select classid, objid from pg_depend
  where refclassid = 'pg_extension'::regclass and deptype = 'e' and refobjid = (select oid from pg_extension where extname = '$1');
select 'extension', extname, extversion, extrelocatable, obj_description(oid, 'pg_extension') from pg_extension where extname = '$1';
select 'member', pg_describe_object(classid, objid, 0) from member order by pg_describe_object(classid, objid, 0) collate "C";
select 'function', oid::regprocedure, prolang, procost, prorows, provariadic::regtype, prosupport, prokind, prosecdef, proleakproof, proisstrict, proretset,
    provolatile, proparallel, pg_get_function_arguments(oid), pg_get_function_result(oid), case when prolang <> 14 then prosrc end, probin, proconfig, proacl
  from pg_proc where oid in (select objid from member where classid = 'pg_proc'::regclass) order by oid::regprocedure::text collate "C";
select 'type', oid::regtype, typlen, typbyval, typtype, typcategory, typispreferred, typdelim, typinput, typoutput, typreceive, typsend, typmodin, typmodout,
    typanalyze, typsubscript, typalign, typstorage, typnotnull, typbasetype::regtype, typcollation, typdefault, typarray::regtype
  from pg_type where oid in (select objid from member where classid = 'pg_type'::regclass) order by oid::regtype::text collate "C";
select 'operator', oid::regoperator, oprkind, oprcanmerge, oprcanhash, oprresult::regtype, oprcom::regoperator, oprnegate::regoperator, oprcode, oprrest, oprjoin
  from pg_operator where oid in (select objid from member where classid = 'pg_operator'::regclass) order by oid::regoperator::text collate "C";
select 'cast', castsource::regtype s, casttarget::regtype t, castfunc::regprocedure, castcontext, castmethod
  from pg_cast where oid in (select objid from member where classid = 'pg_cast'::regclass) order by castsource::regtype::text collate "C", casttarget::regtype::text collate "C";
select 'class', opcname, amname, opfname, opcintype::regtype, opcdefault, opckeytype::regtype
  from pg_opclass c join pg_am a on a.oid = opcmethod join pg_opfamily f on f.oid = opcfamily
  where c.oid in (select objid from member where classid = 'pg_opclass'::regclass) order by 2, 3;
select 'strategy', opfname, amname, amoplefttype::regtype, amoprighttype::regtype, amopstrategy, amoppurpose, amopopr::regoperator
  from pg_amop p join pg_opfamily f on f.oid = amopfamily join pg_am a on a.oid = opfmethod
  where f.oid in (select objid from member where classid = 'pg_opfamily'::regclass)
  order by 2, 3, amoplefttype::regtype::text collate "C", amoprighttype::regtype::text collate "C", 6;
select 'support', opfname, amname, amproclefttype::regtype, amprocrighttype::regtype, amprocnum, amproc
  from pg_amproc p join pg_opfamily f on f.oid = amprocfamily join pg_am a on a.oid = opfmethod
  where f.oid in (select objid from member where classid = 'pg_opfamily'::regclass)
  order by 2, 3, amproclefttype::regtype::text collate "C", amprocrighttype::regtype::text collate "C", 6;
select 'aggregate', aggfnoid::regprocedure, aggkind, aggtransfn, aggfinalfn, aggcombinefn, aggsortop::regoperator, aggtranstype::regtype, agginitval
  from pg_aggregate where aggfnoid in (select objid from member where classid = 'pg_proc'::regclass) order by aggfnoid::regprocedure::text collate "C"`

// TestExtensions makes each extension of ext in a database of its own, and compares what the catalogs have of it then with
// ext/NAME/testdata/catalog.txt. With -oracle and -rewrite PostgreSQL writes these files.
func TestExtensions(t *testing.T) {
	testsize.Slow(t)
	url := *servertest.OracleURL
	if url == "" {
		url = servertest.Start(t)
	}
	controls := extensionFiles("*/*.control")
	if len(controls) == 0 {
		t.Fatal("no extensions")
	}
	for _, control := range controls {
		name := strings.TrimSuffix(filepath.Base(control), ".control")
		if name == system.BtreeGist { // whose operator classes are no members by a script
			continue
		}
		t.Run(name, func(t *testing.T) {
			skipIfOracleLacks(t, filepath.Dir(control))
			got := catalogOf(t, url, name)
			file := filepath.Join(filepath.Dir(control), "testdata", "catalog.txt")
			if *servertest.RewriteFiles {
				if err := os.WriteFile(file, []byte(got), 0o644); err != nil {
					t.Fatal(err)
				}
			}
			text, err := os.ReadFile(file)
			if err != nil {
				t.Fatal(err)
			}
			lines, want := strings.Split(got, "\n"), strings.Split(string(text), "\n")
			for i := range max(len(lines), len(want)) {
				if i >= len(lines) || i >= len(want) || lines[i] != want[i] {
					t.Fatalf("%s:%d\ngot\n  %s\nwant\n  %s", file, i+1, strings.Join(lines[min(i, len(lines)):min(i+3, len(lines))], "\n  "), strings.Join(want[min(i, len(want)):min(i+3, len(want))], "\n  "))
				}
			}
		})
	}
}

// skipIfOracleLacks skips a test if it runs against an oracle that cannot install the extensions of a folder.
func skipIfOracleLacks(t *testing.T, folder string) {
	if *servertest.OracleURL == "" {
		return
	}
	controls, _ := filepath.Glob(filepath.Join(folder, "*.control"))
	for _, control := range controls {
		name := strings.TrimSuffix(filepath.Base(control), ".control")
		found := servertest.ConnectRaw(t, *servertest.OracleURL).ExecParams(t.Context(), "SELECT 1 FROM pg_available_extensions WHERE name = $1", [][]byte{[]byte(name)}, nil, nil, nil).Read()
		if found.Err != nil {
			t.Fatal(found.Err)
		}
		if len(found.Rows) == 0 {
			t.Skipf("the oracle lacks the extension %s", name)
		}
	}
}

// catalogOf makes an extension and reads the catalogs.
func catalogOf(t *testing.T, url, name string) string {
	ctx := context.Background()
	run := func(database string, statements ...string) []*pgconn.Result {
		config, err := pgconn.ParseConfig(url)
		if err != nil {
			t.Fatal(err)
		}
		config.Database = database
		conn, err := pgconn.ConnectConfig(ctx, config)
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close(ctx)
		var last []*pgconn.Result
		for _, sql := range statements {
			if last, err = conn.Exec(ctx, sql).ReadAll(); err != nil {
				t.Fatalf("%.60s: %v", sql, err)
			}
		}
		return last
	}
	database := "with_" + strings.ReplaceAll(name, "-", "_")
	run("postgres", `create database `+database)
	defer run("postgres", `drop database `+database)
	var out strings.Builder
	for _, result := range run(database, `create extension "`+name+`" cascade`, strings.ReplaceAll(members, "$1", name)) {
		for _, row := range result.Rows {
			for i, field := range row {
				if i > 0 {
					out.WriteByte('|')
				}
				out.Write(field)
			}
			out.WriteByte('\n')
		}
	}
	return out.String()
}

// TestExtensionFiles installs extensions from a directory, and makes other versions of them.
func TestExtensionFiles(t *testing.T) {
	dir := t.TempDir()
	for name, text := range map[string]string{
		"base.control":  "default_version = '1' # the first\nrelocatable = true\nsuperuser = false\n",
		"base--1.sql":   "create function base() returns int language sql as 'select 1';",
		"stock.control": "comment = 'what''s there'\ndefault_version = '1.2'\nrequires = 'base'\nschema = stock\n",
		"stock--1.0.sql": "\\echo Use \"CREATE EXTENSION stock\" to load this file. \\quit\n" +
			"create table item (id serial primary key, name text);\ninsert into item (name) values ('own');\n" +
			"select pg_extension_config_dump('item', 'where id > 1'); select pg_extension_config_dump('item_id_seq', '');\n" +
			"create function home() returns text language sql as $$select '@extschema@' || base()$$;\ncreate function old() returns int language sql as 'select 0';",
		"stock--1.0--1.1.sql":   "drop function old(); create or replace function home() returns text language sql as $$select 'new'$$;",
		"stock--1.1--1.2.sql":   "alter table item add column n int default 5; create view items as select * from item;",
		"stock--1.2--9.sql":     "create table left_behind (a int); select 1/0;",
		"pin.control":           "default_version = '1'\nrequires = 'base'\nno_relocate = 'base'",
		"pin--1.sql":            "create function pinned() returns text language sql as $$select '@extschema:base@'$$;",
		"greedy.control":        "default_version = '1'\nrelocatable = true",
		"greedy--1.sql":         "create or replace function theirs() returns int language sql as 'select 2';",
		"greedy--2.sql":         "create table if not exists mine (a int);",
		"broken.control":        "default_version = '1'\nwhat = 'ever'",
		"circle.control":        "default_version = '1'\nrequires = 'other'",
		"circle--1.sql":         "",
		"other.control":         "default_version = '1'\nrequires = 'circle'",
		"other--1.sql":          "",
		"stock--1.0.control":    "comment = 'ignored'",
		"pgcrypto.control":      "default_version = '1.3'\nmodule_pathname = '$libdir/pgcrypto'",
		"no-script-yet.control": "default_version = '3'",
	} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	url := servertest.StartWith(t, config.Options{Data: t.TempDir(), Listen: "127.0.0.1:0", Settings: map[string]string{"extension_control_path": dir + ":$system"}})
	ctx := context.Background()
	conn, err := pgconn.Connect(ctx, url)
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close(ctx)
	for _, step := range []struct{ sql, want string }{
		{"create extension pgcrypto", ""},
		{"create extension stock", "42704 required extension \"base\" is not installed"},
		{"create extension stock version '1.0' cascade", ""},
		{"select stock.home(), stock.old(), (select string_agg(name, ',') from stock.item)", "stock1|0|own"},
		{"select extversion, extrelocatable, extconfig::regclass[], extcondition from pg_extension where extname = 'stock'", "1.0|f|{stock.item,stock.item_id_seq}|{\"where id > 1\",\"\"}"},
		{"drop table stock.item", "2BP01 cannot drop table stock.item because extension stock requires it"},
		{"drop extension base", "2BP01 cannot drop extension base because other objects depend on it"},
		{"select path from pg_extension_update_paths('stock') where source = '1.0' and target = '1.2'", "1.0--1.1--1.2"},
		{"select version from pg_available_extension_versions where name = 'stock' and not installed and superuser and schema = 'stock'", "1.1"},
		{"alter extension stock update", ""},
		{"select stock.home(), n, to_regproc('stock.old') from stock.items", "new|5|"},
		{"alter extension stock update to '9'", "22012 division by zero"},
		{"select extversion, to_regclass('stock.left_behind') from pg_extension where extname = 'stock'", "1.2|"},
		{"alter extension stock set schema public", "0A000 extension \"stock\" does not support SET SCHEMA"},
		{"create schema away; alter extension base set schema away; create extension pin; select pinned()", "away"},
		{"alter extension base set schema public", `0A000 cannot SET SCHEMA of extension "base" because other extensions prevent it`},
		{"drop extension pin; alter extension base set schema public", ""},
		{"create function theirs() returns int language sql as 'select 1'; create table mine (a int)", ""},
		{"create extension greedy", "55000 function theirs() is not a member of extension \"greedy\""},
		{"create extension greedy version '2'", "55000 table mine is not a member of extension \"greedy\""},
		{"create extension broken", "42601 unrecognized parameter \"what\" in file \"broken.control\""},
		{"create extension circle cascade", "42P19 cyclic dependency detected between extensions \"circle\" and \"other\""},
		{"create extension \"no-script-yet\"", "22023 extension \"no-script-yet\" has no installation script nor update path for version \"3\""},
		{"create role plain; grant create on schema public to plain; set role plain; create extension greedy", "42501 permission denied to create extension \"greedy\""},
		{"reset role; drop extension base cascade; select to_regclass('stock.item'), to_regnamespace('stock')", "|stock"},
	} {
		got := ""
		if results, err := conn.Exec(ctx, step.sql).ReadAll(); err != nil {
			e := err.(*pgconn.PgError)
			got = e.Code + " " + e.Message
		} else if rows := results[len(results)-1].Rows; len(rows) > 0 {
			for i, field := range rows[0] {
				if i > 0 {
					got += "|"
				}
				got += string(field)
			}
		}
		if got != step.want {
			t.Errorf("%s\ngot  %s\nwant %s", step.sql, got, step.want)
		}
	}
}

// extensionFiles returns the paths that match a pattern in ext and in the areas of feature.
func extensionFiles(pattern string) []string {
	ports, _ := filepath.Glob("../../ext/" + pattern)
	features, _ := filepath.Glob("../../feature/*/" + pattern)
	return append(ports, features...)
}
