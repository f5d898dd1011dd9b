package wasm

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"testing"

	"datapunk/server/nodetest"
)

// TestExample runs examples/plugin in a cluster, through a pipeline, a failover, and a dump that also has plv8 and pg_tle.
func TestExample(t *testing.T) {
	if os.Getenv("PLUGIN") == "" {
		t.Skip("run by make plugin")
	}
	server := httptest.NewServer(http.NotFoundHandler())
	defer server.Close()
	host, dir := server.Listener.Addr().String(), t.TempDir()
	nodetest.Must(t, os.WriteFile(dir+"/in.json", []byte(`{"title": "Hello, World"}`+"\n"), 0o600))
	script, err := os.ReadFile("../../../examples/plugin/plugin.sql")
	nodetest.Must(t, err)

	cluster := nodetest.StartCluster(t, os.Getenv("DATAPUNK"))
	c := nodetest.Connect(t, cluster.URL("postgres"))
	c.Run("ALTER SYSTEM SET datapunk.outbound_allow = '" + host + "'")
	c.Run("SELECT pg_reload_conf()")
	c.Run(fmt.Sprintf("SELECT datapunk.install_plugin('example', pg_read_binary_file('%s'), directories => '{%s}', hosts => '{%s}')", os.Getenv("PLUGIN"), dir, host))
	c.Run(string(script))
	c.Await("SHOW datapunk.outbound_allow", host)
	c.Want(fmt.Sprintf("SELECT hamming(1, 7), slug('A b!'), count_words('%s/in.json'), link_status('%s')", dir, server.URL), "2|a-b|3|404")
	c.Fails("SELECT count_words('"+dir+"/missing')", "P0001")
	c.Run(`CREATE EXTENSION plv8; CREATE EXTENSION pg_tle;
		CREATE FUNCTION js(n int) RETURNS int LANGUAGE plv8 IMMUTABLE AS 'return n * 2';
		SELECT pgtle.install_extension('a', '1', '', 'CREATE DOMAIN word AS text');
		CREATE EXTENSION a;
		SELECT pgtle.install_update_path('a', '1', '2', 'CREATE DOMAIN place AS int'), pgtle.set_default_version('a', '2');
		ALTER EXTENSION a UPDATE;
		CREATE SCHEMA a;
		CREATE TABLE a.t (n place, word word CHECK (slug(word) <> ''), d text DEFAULT slug('D'), g int GENERATED ALWAYS AS (hamming(0, js(n))) STORED);
		CREATE INDEX ON a.t (slug(word))`)
	c.Run("SELECT datapunk.create_pipeline('p', source => '" + dir + "/*.json', target => 'a.t', transform => 'SELECT w.* FROM batch, words(title) w')")
	c.Await("SELECT count(*) FROM a.t", "2")

	cluster.Fail()
	nodetest.Connect(t, cluster.URL("postgres")).Run("CREATE DATABASE restored")
	restore := exec.Command("bash", "-c", `set -o pipefail; pg_dump "$0" | psql -Xq -v ON_ERROR_STOP=1 "$1"`, cluster.URL("postgres"), cluster.URL("restored"))
	if out, err := restore.CombinedOutput(); err != nil {
		t.Fatalf("%v: %.2000s", err, out)
	}
	for _, database := range []string{"postgres", "restored"} {
		nodetest.Connect(t, cluster.URL(database)).Want("SELECT *, js(n) FROM a.t WHERE slug(word) = slug('World')", "2|world|d|1|4")
	}
}
