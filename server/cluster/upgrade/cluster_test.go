package upgrade_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5/pgconn"

	"datapunk/cluster/link"
	"datapunk/cluster/trust"
	"datapunk/internal/clusterversion"
	"datapunk/internal/simulation"
	"datapunk/internal/testsize"
	"datapunk/server/config"
	"datapunk/server/nodetest"
)

func TestOldNodeCannotJoin(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	n := startOld(t)
	const required = "SELECT required_version, pg_read_file('FORMAT') FROM datapunk.cluster_version"
	n.Want(required, "NULL|datapunk kv 1\n")
	config, err := nodetest.ParseConfig(n.URL("postgres", "postgres"))
	nodetest.Must(t, err)
	var token string
	config.OnNotice = func(_ *pgconn.PgConn, notice *pgconn.Notice) { token = notice.Message }
	conn, err := pgconn.ConnectConfig(t.Context(), config)
	nodetest.Must(t, err)
	defer conn.Close(t.Context())
	// join applies as a binary of some cluster version does.
	join := func(version clusterversion.Version) (answer struct {
		Refusal string
		ID      int
	}) {
		nodetest.Must(t, conn.Exec(t.Context(), "CALL datapunk.token()").Close())
		cluster, err := trust.FingerprintOf(token)
		nodetest.Must(t, err)
		c, err := (&link.End{Network: simulation.Network(), Cluster: cluster}).Dial(t.Context(), fmt.Sprint(config.Host, ":", config.Port), 0, link.Join)
		nodetest.Must(t, err)
		defer c.Close()
		nodetest.Must(t, link.Send(c, map[string]any{"Token": token, "Version": version, "Address": nodetest.StalledAddress(t)}))
		nodetest.Must(t, link.Receive(c, &answer))
		return answer
	}
	if got := join(clusterversion.Previous - 1).Refusal; !strings.Contains(got, "cluster version 14") {
		t.Errorf("the refusal of a release before the last is %q", got)
	}
	old := join(clusterversion.Previous)
	n.Want("SELECT version, oldest_node FROM datapunk.cluster_version", fmt.Sprint("14|", old.ID))
	n.Run("CREATE TABLE t (id serial PRIMARY KEY, v text)")
	n.Run("CREATE TABLE tagged (tags int[]); CREATE INDEX ON tagged USING gin (tags); REINDEX TABLE tagged") // without posting lists
	n.Want(required, "1|datapunk kv 1\n")
	n.Run("CREATE MATERIALIZED VIEW m WITH (datapunk.incremental = on) AS TABLE t")
	n.Want(required, "5|datapunk kv 5\n")
	const newFeature = "SECURITY LABEL FOR datapunk_api ON TABLE t IS 'public'"
	n.Fails(newFeature, "until all nodes are upgraded")

	n.Run(fmt.Sprintf("CALL datapunk.remove_node('%d')", old.ID))
	n.Run(newFeature)
	n.Want(required, "15|datapunk kv 12\n")
	if got := join(clusterversion.Previous).Refusal; !strings.Contains(got, "cluster version 15") {
		t.Errorf("the refusal is %q", got)
	}
}

func TestFollowerRaisesFormat(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	simulation.Run(t, testFollowerRaisesFormat)
}

func testFollowerRaisesFormat(t *testing.T) {
	const patient = "datapunk.election_timeout=5s"
	leader := startOld(t, patient)
	leader.Run("CALL datapunk.token()")
	o := config.Options{Data: t.TempDir(), Listen: "127.0.0.1:0", Log: t.Output(), Join: leader.Address, Token: leader.Notices[0]}
	nodetest.Must(t, o.Set(patient))
	joined, err := nodetest.StartNode(t, o)
	nodetest.Must(t, err)
	t.Cleanup(func() { nodetest.Must(t, joined.Stop()) })
	leader.Await("SELECT state FROM datapunk.nodes", "ready", "ready")
	follower := nodetest.Connect(t, "postgres://postgres@"+joined.Addr()+"/postgres?default_transaction_read_only=on&datapunk.max_staleness=0")
	const format = readFormat + " WHERE pg_is_in_recovery()"
	follower.Want(format, "datapunk kv 1\n")

	leader.Run("CREATE TABLE t AS SELECT '' AS body")
	leader.Await("UPDATE t SET body = repeat('a', 9000) RETURNING pg_read_file('FORMAT')", "datapunk kv 2\n") // once gossip has spread
	follower.Await(format, "datapunk kv 2\n")
	leader.Run("CREATE DATABASE fresh")
	follower.Await(format, "datapunk kv 11\n")
}
