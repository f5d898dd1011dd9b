package compatibility

import (
	"archive/zip"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"datapunk/ext"
	"datapunk/internal/clusterversion"
	"datapunk/internal/testsize"
	"datapunk/server/cluster/upgrade"
	"datapunk/server/nodetest"
)

// describeExtension lists the definitions and privileges of the members of extension $1, without their OIDs.
const describeExtension = `
WITH member AS (SELECT classid, objid FROM pg_depend JOIN pg_extension e ON e.oid = refobjid
    WHERE refclassid = 'pg_extension'::regclass AND deptype = 'e' AND extname = '$1'),
  rel AS (SELECT c.*, c.oid::regclass AS name FROM pg_class c JOIN member ON classid = 'pg_class'::regclass AND objid = c.oid)
SELECT translate(line, E'\n', ' ') FROM (
  SELECT pg_describe_object(classid, objid, 0) FROM member
  UNION ALL SELECT concat_ws(' ', pg_get_functiondef(p.oid), proacl) FROM pg_proc p JOIN member ON classid = 'pg_proc'::regclass AND objid = p.oid
    WHERE prokind <> 'a' AND proname <> 'upgraded_at'
  UNION ALL SELECT concat_ws(' ', nspname, nspacl) FROM pg_namespace n JOIN member ON classid = 'pg_namespace'::regclass AND objid = n.oid
  UNION ALL SELECT concat_ws(' ', name, relkind, relacl, reloptions, relrowsecurity, CASE relkind WHEN 'v' THEN pg_get_viewdef(oid) END) FROM rel
  UNION ALL SELECT concat_ws(' ', name, attnum, attname, format_type(atttypid, atttypmod), attnotnull, attacl, pg_get_expr(adbin, adrelid))
    FROM (SELECT oid, name FROM rel UNION SELECT typrelid, typrelid::regclass FROM pg_type t JOIN member ON classid = 'pg_type'::regclass AND objid = t.oid) r
    JOIN pg_attribute ON attrelid = r.oid AND attnum > 0 LEFT JOIN pg_attrdef ON (adrelid, adnum) = (attrelid, attnum)
  UNION ALL SELECT concat_ws(' ', name, conname, pg_get_constraintdef(c.oid)) FROM rel JOIN pg_constraint c ON conrelid = rel.oid
  UNION ALL SELECT pg_get_indexdef(indexrelid) FROM rel JOIN pg_index ON indrelid = rel.oid
  UNION ALL SELECT concat_ws(' ', pg_get_triggerdef(t.oid), tgenabled) FROM rel JOIN pg_trigger t ON tgrelid = rel.oid AND NOT tgisinternal
  UNION ALL SELECT concat_ws(' ', name, polname, pg_get_expr(polqual, polrelid)) FROM rel JOIN pg_policy ON polrelid = rel.oid
  UNION ALL SELECT concat_ws(' ', 'initial', pg_describe_object(classoid, objoid, objsubid), initprivs) FROM pg_init_privs JOIN member ON (classid, objid) = (classoid, objoid)
  UNION ALL SELECT concat_ws(' ', 'dumped', t::regclass, condition) FROM pg_extension, unnest(extconfig, extcondition) u (t, condition) WHERE extname = '$1'
) lines (line) ORDER BY 1`

// compareWithNew compares the extensions with migrations in the database postgres with new installations.
func compareWithNew(t *testing.T, n *nodetest.Node) {
	n.Run("CREATE DATABASE fresh TEMPLATE template0")
	old, fresh := n.As("postgres"), nodetest.Connect(t, n.URL("postgres", "fresh"))
	compared := 0
	for name := range strings.FieldsSeq(old.Run("SELECT extname FROM pg_extension ORDER BY 1")) {
		if e := ext.Find(name); e == nil || e.Migrations == nil {
			continue
		}
		query := strings.ReplaceAll(describeExtension, "$1", name)
		want := strings.Split(fresh.Run("CREATE EXTENSION "+name+"; "+query), "\n")
		old.Await(query, want...)
		compared++
	}
	if compared == 0 {
		t.Error("the database has no extension with migrations")
	}
}

func TestExtensionsOfOldReleases(t *testing.T) {
	testsize.Slow(t)
	// The fixtures of 0.5 have all extensions with migrations, and nothing else.
	t.Run("directory of 0.5", func(t *testing.T) {
		archive, err := zip.OpenReader("testdata/extensions-0.5.zip")
		nodetest.Must(t, err)
		defer archive.Close()
		dir := t.TempDir()
		nodetest.Must(t, os.CopyFS(dir, archive))
		compareWithNew(t, nodetest.StartIn(t, dir))
	})
	t.Run("dump of 0.5", func(t *testing.T) {
		nodetest.Need(t, "psql")
		n := nodetest.Start(t)
		if out, err := exec.Command("psql", "-Xq", "-v", "ON_ERROR_STOP=1", "-f", "testdata/extensions-0.5.sql", n.URL("postgres", "postgres")).CombinedOutput(); err != nil {
			t.Fatalf("%v: %s", err, out)
		}
		compareWithNew(t, n)
	})
	for _, fixture := range []string{"format-5", "format-9"} { // builds between releases made them
		t.Run("citus of "+fixture, func(t *testing.T) {
			nodetest.Need(t, "tar")
			dir := t.TempDir()
			nodetest.Must(t, exec.Command("tar", "-xzf", "../../server/node/testdata/"+fixture+".tar.gz", "-C", dir).Run())
			compareWithNew(t, nodetest.StartIn(t, dir))
		})
	}
	t.Run("timescaledb of 0.3", func(t *testing.T) {
		script, err := os.ReadFile("../../feature/analytics/timescaledb/testdata/release-0.3.sql")
		nodetest.Must(t, err)
		e := ext.Find("timescaledb")
		migrations, expand := e.Migrations, e.Expand
		reset := func() { e.Migrations, e.Expand = migrations, expand }
		t.Cleanup(reset)
		e.Migrations, e.Expand = nil, func(string) string { return expand(string(script)) }
		n := nodetest.Start(t)
		n.Run("CREATE EXTENSION timescaledb")
		n.RestartAfter(reset)
		compareWithNew(t, n)
	})
}

// A migration that the previous release lacks waits for the end of a rolling upgrade, so no code can rely on it.
func TestRequiredMigrationsAreReleased(t *testing.T) {
	for _, e := range ext.All() {
		if n := e.RequiredMigrations; n > 0 && (n > len(e.Migrations) || upgrade.Migration(e.Name, n).Since() > clusterversion.Previous) {
			t.Errorf("%s requires migration %d, which the previous release lacks", e.Name, n)
		}
	}
}

// An installation during a rolling upgrade has the current script, and gets this release's migrations afterwards.
func TestNewMigrationsAreIdempotent(t *testing.T) {
	testsize.Slow(t)
	all := map[*ext.Extension][]string{}
	reset := func() {
		for e, migrations := range all {
			e.Migrations = migrations
		}
	}
	t.Cleanup(reset)
	for _, e := range ext.All() {
		for n := len(e.Migrations); e.ScriptIsCurrent && n > 0 && upgrade.Migration(e.Name, n).Since() > clusterversion.Previous; n-- {
			if all[e] == nil {
				all[e] = e.Migrations
			}
			e.Migrations = e.Migrations[:n-1]
		}
	}
	n := nodetest.Start(t)
	for e := range all {
		n.Run("CREATE EXTENSION " + e.Name)
		all[e] = append(slices.Clip(all[e]), "CREATE TABLE public.migrated_"+e.Name+" ()") // runs in the same transaction
		t.Cleanup(func() { all[e] = all[e][:len(all[e])-1] })
	}
	n.RestartAfter(reset)
	for e := range all {
		n.Await("SELECT count(*) FROM public.migrated_"+e.Name, "0")
	}
}

func TestUnmigratedExtensionIsRefused(t *testing.T) {
	testsize.Slow(t)
	for name, statements := range map[string][]string{
		"datapunk_pipeline": {"TABLE datapunk.pipelines", "TABLE datapunk.pipeline_files", "SELECT datapunk.drop_pipeline('p')"},
		"datapunk_sink":     {"TABLE datapunk.sinks", "TABLE datapunk.sink_errors", "SELECT datapunk.drop_sink('s')", "ALTER TABLE t ALTER n TYPE text"},
		"datapunk_console":  {"TABLE datapunk.dashboards", "SELECT datapunk.save_query('q', 'SELECT 1')"},
	} {
		t.Run(name, func(t *testing.T) {
			e := ext.Find(name)
			migrations := e.Migrations
			t.Cleanup(func() { e.Migrations = migrations })
			e.Migrations = nil
			n := nodetest.Start(t)
			n.Run("CREATE EXTENSION " + name + "; CREATE TABLE t (n int PRIMARY KEY); INSERT INTO t VALUES (1); TABLE datapunk.health")
			for _, sql := range statements {
				n.Fails(sql, "has not been migrated")
			}
		})
	}
}
