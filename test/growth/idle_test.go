package growth

import (
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"testing"

	"datapunk/catalog/desc"
	"datapunk/ext/engine"
	"datapunk/internal/testsize"
	"datapunk/server/nodetest"
)

// Work on all databases loads only those that have something for it.
func TestIdleDatabasesStayUnloaded(t *testing.T) {
	testsize.Slow(t)
	dir, settings := t.TempDir(), map[string]string{"datapunk.metrics_public": "on"}
	n, conn := startNode(t, dir, settings)
	defer func() { nodetest.Must(t, n.Stop()) }()
	conn.Run("CREATE ROLE worker LOGIN; CREATE ROLE unused")
	in := func(database, sql string) {
		conn.Run("CREATE DATABASE " + database)
		nodetest.Connect(t, urlOf(n, database)).Run(sql)
	}
	for i := range 10 {
		in(fmt.Sprint("idle", i), "CREATE TABLE t AS SELECT md5(i::text) FROM generate_series(1, 5000) i; CREATE INDEX ON t (md5)")
	}
	in("checked", "CREATE TABLE t AS SELECT 1 AS i; SELECT datapunk.add_quality_check('empty', 'TABLE t'), datapunk.run_quality_check('empty')")
	in("queued", "CREATE EXTENSION pgmq; SELECT pgmq.create('orders')")
	nodetest.Must(t, n.Stop())
	n, conn = startNode(t, dir, settings)
	check := func(work string) {
		t.Helper()
		loaded := engine.HostOf(hostOf(t, n)).Catalogs().Loaded()
		if i := slices.IndexFunc(loaded, func(d *desc.Database) bool { return strings.HasPrefix(d.Name, "idle") }); i >= 0 {
			t.Fatalf("%s has loaded %s", work, loaded[i].Name)
		}
	}
	check("the start")

	conn.Want("SELECT detail FROM datapunk.health WHERE detail ~ 'in database'", "empty failed in database checked")
	check("datapunk.health")
	conn.Run("ALTER ROLE unused RENAME TO renamed")
	check("renaming a role")
	idleSize := conn.Run("SELECT pg_database_size('idle0')")
	check("pg_database_size")

	response, err := http.Get("http://" + n.Addr() + "/metrics")
	nodetest.Must(t, err)
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	nodetest.Must(t, err)
	for _, part := range []string{`pg_database_size_bytes{datname="idle0"`, `datname="queued",queue="orders"`} {
		if !strings.Contains(string(body), part) {
			t.Errorf("the metrics lack %s", part)
		}
	}
	check("a scrape")

	nodetest.Connect(t, urlOf(n, "idle0")).Want("SELECT pg_database_size('idle0')::float8 / "+idleSize+" BETWEEN 0.8 AND 1.25", "t")
}
