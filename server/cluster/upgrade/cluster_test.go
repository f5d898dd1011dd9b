package upgrade_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5/pgconn"

	"datapunk/cluster/link"
	"datapunk/cluster/trust"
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
	// join applies as a binary of version 1 does.
	join := func() (answer struct {
		Refusal string
		ID      int
	}) {
		nodetest.Must(t, conn.Exec(t.Context(), "CALL datapunk.token()").Close())
		cluster, err := trust.FingerprintOf(token)
		nodetest.Must(t, err)
		c, err := (&link.End{Network: simulation.Network(), Cluster: cluster}).Dial(t.Context(), fmt.Sprint(config.Host, ":", config.Port), 0, link.Join)
		nodetest.Must(t, err)
		defer c.Close()
		nodetest.Must(t, link.Send(c, map[string]string{"Token": token, "Address": nodetest.StalledAddress(t)}))
		nodetest.Must(t, link.Receive(c, &answer))
		return answer
	}
	old := join()
	n.Want("SELECT version, oldest_node FROM datapunk.cluster_version", fmt.Sprint("1|", old.ID))
	n.Run(`CREATE TABLE t (id serial PRIMARY KEY, v text NOT NULL CHECK (v <> '')); CREATE VIEW v AS TABLE t; CREATE ROLE r IN ROLE pg_monitor;
		GRANT ALL ON t TO r; CREATE EXTENSION pg_trgm; INSERT INTO t VALUES (1, 'a'); ANALYZE t`)
	const incremental = "CREATE MATERIALIZED VIEW m WITH (datapunk.incremental = on) AS TABLE t"
	for _, sql := range []string{incremental, "CREATE EXTENSION anon", "SELECT datapunk.add_expectation('t', 'e', 'id > 0', severity => 'reject')"} {
		n.Fails(sql, "until all nodes are upgraded")
	}
	for _, sql := range []string{"ALTER DATABASE postgres SET datapunk.compatibility = 18", "ALTER SYSTEM SET datapunk.compatibility = 18"} {
		n.Fails(sql, "until all nodes are upgraded")
	}
	latest := config.Copy()
	latest.RuntimeParams["datapunk.compatibility"] = "18"
	if _, err := pgconn.ConnectConfig(t.Context(), latest); err == nil || !strings.Contains(err.Error(), "until all nodes are upgraded") {
		t.Errorf("connecting at level 18: %v", err)
	}
	n.Run(`CREATE TYPE pair AS (a int); CREATE TABLE rewritten (id int PRIMARY KEY, p pair); INSERT INTO rewritten VALUES (1, '(1)');
		ALTER TABLE rewritten DROP CONSTRAINT rewritten_pkey; ALTER TYPE pair ADD ATTRIBUTE b int`)
	n.Run("CREATE DATABASE mixed")
	connect(t, n, "mixed").Want(caseRules, "É")
	n.Want(required, "1|datapunk kv 1\n")

	n.Run(fmt.Sprintf("CALL datapunk.remove_node('%d')", old.ID))
	n.Run(incremental)
	n.Want(required, "5|datapunk kv 5\n")
	if got := join().Refusal; !strings.Contains(got, "cluster version 5") {
		t.Errorf("the refusal is %q", got)
	}
	n.Run("CREATE DATABASE upgraded")
	connect(t, n, "upgraded").Want(caseRules, "é")
	n.Want(required, "14|datapunk kv 11\n")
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
