package nats_fdw_test

import (
	"fmt"
	"os"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/nats-io/nats.go"

	_ "datapunk/feature/connect/nats_fdw"
	_ "datapunk/feature/connect/pipeline"
	"datapunk/server/nodetest"
)

type fixture struct {
	*nodetest.Node
	t      *testing.T
	server *nodetest.Daemon
	conn   *nats.Conn
}

func start(t *testing.T, flags ...string) *fixture {
	t.Parallel()
	f := &fixture{t: t, server: nodetest.StartDaemon(t, func(port, directory string) []string {
		return append([]string{"nats-server", "-a", "127.0.0.1", "-p", port, "-js", "-sd", directory, "--auth", "secret"}, flags...)
	})}
	conn, err := nats.Connect(f.server.Address, nats.Token("secret"), nats.MaxReconnects(-1), nats.ReconnectWait(20*time.Millisecond))
	nodetest.Must(t, err)
	t.Cleanup(conn.Close)
	f.Node, f.conn = nodetest.Start(t), conn
	f.create()
	f.Run(`CREATE EXTENSION nats_fdw; CREATE SERVER n FOREIGN DATA WRAPPER nats_fdw OPTIONS (servers '` + f.server.Address + `', timeout '3s');
		CREATE USER MAPPING FOR PUBLIC SERVER n OPTIONS (token 'secret'); CREATE TABLE t (id int);
		CREATE FOREIGN TABLE source (id int, seq bigint OPTIONS (metadata 'sequence'), subject text OPTIONS (metadata 'subject'))
			SERVER n OPTIONS (stream 'S', subject 'e.a')`)
	return f
}

func (f *fixture) create() {
	f.request("$JS.API.STREAM.CREATE.S", `{"name": "S", "subjects": ["e.>"]}`)
}

func (f *fixture) request(subject, body string) {
	_, err := f.conn.Request(subject, []byte(body), time.Minute)
	nodetest.Must(f.t, err)
}

// send publishes a range of IDs, and then a message of another subject.
func (f *fixture) send(from, to int) {
	for i := from; i < to; i++ {
		nodetest.Must(f.t, f.conn.Publish("e.a", fmt.Appendf(nil, `{"id": %d}`, i)))
	}
	f.request("e.b", "junk")
}

const status = "SELECT state, rows_loaded, lag FROM datapunk.pipelines"

func TestSelect(t *testing.T) {
	f := start(t)
	f.Want("TABLE source")
	f.send(0, 5000)
	for range 20 {
		f.request("e.a", "{}"+strings.Repeat(" ", 1_000_000))
	}
	f.send(0, 1)
	f.Want("SELECT count(*), count(DISTINCT id) FROM source", "5021|5000")
	f.Want("ALTER FOREIGN TABLE source OPTIONS (DROP subject); SELECT * FROM source WHERE seq = 5000", "4999|5000|e.a")
	f.Fails("TABLE source", "record 5001 of S")
	f.Fails("ALTER FOREIGN TABLE source OPTIONS (SET stream 'none'); TABLE source", "HV00R")
	f.Fails("DROP USER MAPPING FOR PUBLIC SERVER n; TABLE source", "Authorization")
}

func TestLimitedPulls(t *testing.T) {
	config := t.TempDir() + "/conf"
	nodetest.Must(t, os.WriteFile(config, []byte("jetstream { limits { max_request_batch: 7 } }"), 0o600))
	f := start(t, "-c", config)
	f.send(0, 20)
	f.Want("SELECT count(*) FROM source", "20")
}

func TestJetStream(t *testing.T) {
	f := start(t)
	f.send(0, 5000)
	f.Run("SELECT datapunk.create_pipeline('p', 'source', 't', rate_limit => 2000)")
	f.Await("SELECT count(*) > 0 FROM t", "t")
	f.Restart()
	f.server.Signal(syscall.SIGSTOP)
	f.Fails("SET statement_timeout = 50; TABLE source", "57014")
	f.AwaitFailure("did not answer")
	f.server.Stop(syscall.SIGKILL)
	f.server.Start()
	f.Await(status, "running|5000|0")
	f.send(5000, 5010)
	f.Await("SELECT count(*), count(DISTINCT id) FROM t", "5010|5010")

	f.Run("SELECT datapunk.pause_pipeline('p')")
	f.request("$JS.API.STREAM.DELETE.S", "")
	f.create()
	f.send(0, 6000)
	f.Run("SELECT datapunk.resume_pipeline('p')")
	f.AwaitFailure("recreated")
	f.request("$JS.API.STREAM.PURGE.S", "")
	f.Run("SELECT datapunk.replay_pipeline('p', '7')")
	f.AwaitFailure("no longer has sequence 8")
}

func TestCore(t *testing.T) {
	f := start(t)
	f.Run("ALTER FOREIGN TABLE source OPTIONS (DROP stream); SELECT datapunk.create_pipeline('p', 'source', 't')")
	f.Fails("TABLE source", "no stored messages")
	f.Await("SELECT position FROM datapunk.pipelines", "live")
	f.send(0, 100)
	f.Await(status, "running|100|0")
	f.server.Signal(syscall.SIGSTOP)
	f.AwaitFailure("did not answer")
	f.server.Signal(syscall.SIGCONT)
	f.Await(status, "running|100|0")
}

func TestTLS(t *testing.T) {
	t.Parallel()
	server, client := nodetest.NewCertificate(t, "server"), nodetest.NewCertificate(t, "client")
	d := nodetest.StartDaemon(t, func(port, directory string) []string {
		return []string{"nats-server", "-a", "127.0.0.1", "-p", port, "-js", "-sd", directory, "--user", "u", "--pass", "secret",
			"--tlsverify", "--tlscert", server.File, "--tlskey", server.File, "--tlscacert", client.File}
	})
	n := nodetest.Start(t)
	n.Run(`CREATE EXTENSION nats_fdw; CREATE SERVER s FOREIGN DATA WRAPPER nats_fdw OPTIONS (servers '` + d.Address + `');
		CREATE USER MAPPING FOR PUBLIC SERVER s; CREATE FOREIGN TABLE f (id int) SERVER s OPTIONS (stream 'S')`)
	n.ConfigureTLS(server, client, "TABLE f")
	n.Fails("ALTER SERVER s OPTIONS (SET servers 'localhost:"+d.Port+"'); TABLE f", "match localhost")
	n.Fails("TABLE f", "Authorization")
	n.Fails("ALTER USER MAPPING FOR PUBLIC SERVER s OPTIONS (username 'u', password 'secret'); TABLE f", `stream "S" does not exist`)
}

func TestStalledServerInList(t *testing.T) {
	f := start(t)
	f.Run("ALTER SERVER n OPTIONS (SET servers '" + nodetest.StalledAddress(t) + "," + f.server.Address + "')")
	for range 5 { // they are tried in random order
		f.Want("TABLE source")
	}
}

func TestSubjectLimit(t *testing.T) {
	for _, first := range []string{"e.a", "e.b"} { // the gap is at the start of the stream, or in its middle
		t.Run(first, func(t *testing.T) {
			f := start(t)
			f.request("$JS.API.STREAM.DELETE.S", "")
			f.request("$JS.API.STREAM.CREATE.S", `{"name": "S", "subjects": ["e.>"], "max_msgs_per_subject": 1}`)
			for _, subject := range []string{first, "e.a", "e.a"} { // what is gone before the pipeline exists is no loss
				f.request(subject, `{"id": 0}`)
			}
			f.Run("SELECT datapunk.create_pipeline('p', 'source', 't')")
			f.Await(status, "running|1|0")
			f.Run("SELECT datapunk.pause_pipeline('p')")
			for id := range 3 {
				f.request("e.a", fmt.Sprintf(`{"id": %d}`, id))
			}
			f.request("e.c", "junk")
			f.Run("SELECT datapunk.resume_pipeline('p')")
			f.Await(status, "running|2|0")
			f.Want("SELECT e::text LIKE '%sequences 4 to 5%' FROM t_errors e", "t")
		})
	}
}

func TestDeletedMessages(t *testing.T) {
	f := start(t)
	f.send(0, 1)
	f.Run("SELECT datapunk.create_pipeline('p', 'source', 't')")
	f.Await(status, "running|1|0")
	f.Run("SELECT datapunk.pause_pipeline('p')")
	f.request("e.a", "{}")
	f.request("$JS.API.STREAM.MSG.DELETE.S", `{"seq": 3}`)
	f.Run("SELECT datapunk.resume_pipeline('p')")
	f.Await("SELECT e::text LIKE '%sequences 3 to 3%' FROM t_errors e", "t")
}

func TestStatusHeader(t *testing.T) {
	f := start(t)
	_, err := f.conn.RequestMsg(&nats.Msg{Subject: "e.a", Header: nats.Header{"Status": {"503"}}}, time.Minute)
	nodetest.Must(t, err)
	f.Want("ALTER FOREIGN TABLE source OPTIONS (format 'text'); SELECT seq FROM source", "1")
}
