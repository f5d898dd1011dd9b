package mqtt_fdw_test

import (
	"fmt"
	"net"
	"os"
	"os/exec"
	"os/user"
	"syscall"
	"testing"

	"github.com/eclipse/paho.mqtt.golang/packets"

	_ "datapunk/feature/connect/mqtt_fdw"
	_ "datapunk/feature/connect/pipeline"
	"datapunk/server/nodetest"
)

func start(t *testing.T, persistent bool) (*nodetest.Node, *nodetest.Daemon) {
	t.Parallel()
	broker := nodetest.StartDaemon(t, func(port, directory string) []string {
		self, err := user.Current()
		nodetest.Must(t, err)
		const config = "listener %s 127.0.0.1\nallow_anonymous true\nuser %s\npersistence %t\npersistence_location %s/\n"
		nodetest.Must(t, os.WriteFile(directory+"/conf", fmt.Appendf(nil, config, port, self.Username, persistent, directory), 0o600))
		return []string{"mosquitto", "-c", directory + "/conf"}
	})
	n := nodetest.Start(t)
	n.Run(`CREATE EXTENSION mqtt_fdw; CREATE SERVER m FOREIGN DATA WRAPPER mqtt_fdw OPTIONS (broker '` + broker.Address + `', timeout '2s');
		CREATE FOREIGN TABLE source (id int, topic text OPTIONS (metadata 'topic')) SERVER m OPTIONS (topic 'e/+'); CREATE TABLE t (id int)`)
	return n, broker
}

func publish(t *testing.T, broker *nodetest.Daemon, from, to int, retain bool) {
	conn, err := net.Dial("tcp", broker.Address)
	nodetest.Must(t, err)
	defer conn.Close()
	send := func(p packets.ControlPacket) {
		nodetest.Must(t, p.Write(conn))
		_, err := packets.ReadPacket(conn)
		nodetest.Must(t, err)
	}
	send(&packets.ConnectPacket{FixedHeader: packets.FixedHeader{MessageType: packets.Connect},
		ProtocolName: "MQTT", ProtocolVersion: 4, CleanSession: true, Keepalive: 60})
	for i := from; i < to; i++ {
		send(&packets.PublishPacket{FixedHeader: packets.FixedHeader{MessageType: packets.Publish, Qos: 1, Retain: retain},
			MessageID: 1, TopicName: fmt.Sprint("e/", i), Payload: fmt.Appendf(nil, `{"id": %d}`, i)})
	}
}

func TestRetained(t *testing.T) {
	n, broker := start(t, false)
	n.Want("TABLE source")
	publish(t, broker, 0, 3000, true)
	n.Want("SELECT count(*), min(topic) FROM source", "3000|e/0")
	n.Fails("ALTER FOREIGN TABLE source OPTIONS (SET topic 'a/#/b')", "wildcard")
}

func TestPipeline(t *testing.T) {
	n, broker := start(t, true)
	publish(t, broker, 0, 50, true)
	n.Run("ALTER TABLE t ADD CONSTRAINT c CHECK (id <> 300); SELECT datapunk.create_pipeline('p', 'source', 't', on_error => 'stop')")
	n.Await("SELECT position, rows_loaded FROM datapunk.pipelines", "live|50")
	publish(t, broker, 50, 600, false)
	n.AwaitFailure("check constraint")
	broker.Stop(syscall.SIGTERM)
	broker.Start()
	n.Restart()
	n.Run("ALTER TABLE t DROP CONSTRAINT c")
	n.Await("SELECT count(DISTINCT id), count(*) FILTER (WHERE id < 50) FROM t", "600|50")
	broker.Signal(syscall.SIGSTOP)
	n.Fails("SET statement_timeout = 50; TABLE source", "57014")
	n.AwaitFailure("did not answer")
	broker.Signal(syscall.SIGCONT)
	publish(t, broker, 600, 601, false)
	n.Await("SELECT state FROM datapunk.pipelines", "running")
}

func TestLostSession(t *testing.T) {
	n, broker := start(t, false)
	n.Run("ALTER TABLE t ADD PRIMARY KEY (id); SELECT datapunk.create_pipeline('p', 'source', 't', upsert => true)")
	n.Await("SELECT position FROM datapunk.pipelines", "live")
	broker.Stop(syscall.SIGKILL)
	broker.Start()
	n.AwaitFailure("lost the session")
	n.Run("ALTER FOREIGN TABLE source OPTIONS (on_session_loss 'continue')")
	n.Await("SELECT state FROM datapunk.pipelines", "running")
	publish(t, broker, 0, 5, false)
	publish(t, broker, 0, 6, false)
	n.Await("SELECT (SELECT count(*) FROM t), rows_rejected FROM datapunk.pipelines", "6|0")
}

// breakHandshakes returns an address that passes CONNECT on to the broker, and drops the answer.
func breakHandshakes(t *testing.T, broker *nodetest.Daemon) string {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	nodetest.Must(t, err)
	t.Cleanup(func() { listener.Close() })
	go func() {
		for from, err := listener.Accept(); err == nil; from, err = listener.Accept() {
			if to, err := net.Dial("tcp", broker.Address); err == nil {
				if hello, err := packets.ReadPacket(from); err == nil && hello.Write(to) == nil {
					_, _ = packets.ReadPacket(to)
				}
				to.Close()
			}
			from.Close()
		}
	}()
	return listener.Addr().String()
}

func TestBrokenHandshake(t *testing.T) {
	for name, survives := range map[string]bool{"kept": true, "lost": false} {
		t.Run(name, func(t *testing.T) {
			n, broker := start(t, survives)
			n.Run("SELECT datapunk.create_pipeline('p', 'source', 't')")
			n.Await("SELECT position FROM datapunk.pipelines", "live")
			n.Run("SELECT datapunk.pause_pipeline('p'); ALTER SERVER m OPTIONS (SET broker '" + breakHandshakes(t, broker) + "')")
			n.Restart()
			broker.Stop(syscall.SIGTERM)
			broker.Start()
			publish(t, broker, 0, 1, true)
			n.Run("SELECT datapunk.resume_pipeline('p')")
			n.AwaitFailure(`server "m"`)
			n.Run("ALTER SERVER m OPTIONS (SET broker '" + broker.Address + "')")
			if n.Restart(); !survives {
				n.AwaitFailure("may have lost the session")
				n.Run("SELECT datapunk.replay_pipeline('p')")
			}
			n.Await("SELECT position, (SELECT count(*) FROM t) FROM datapunk.pipelines", "live|1")
		})
	}
}

func TestTLS(t *testing.T) {
	t.Parallel()
	server, client := nodetest.NewCertificate(t, "server"), nodetest.NewCertificate(t, "client")
	d := nodetest.StartDaemon(t, func(port, directory string) []string {
		self, err := user.Current()
		nodetest.Must(t, err)
		nodetest.Must(t, exec.Command("mosquitto_passwd", "-c", "-b", directory+"/passwords", "u", "secret").Run())
		config := fmt.Appendf(nil, "listener %s 127.0.0.1\nuser %s\npassword_file %s/passwords\n", port, self.Username, directory)
		config = fmt.Appendf(config, "require_certificate true\ncafile %s\ncertfile %s\nkeyfile %[2]s\n", client.File, server.File)
		nodetest.Must(t, os.WriteFile(directory+"/conf", config, 0o600))
		return []string{"mosquitto", "-c", directory + "/conf"}
	})
	n := nodetest.Start(t)
	n.Run(`CREATE EXTENSION mqtt_fdw; CREATE SERVER s FOREIGN DATA WRAPPER mqtt_fdw OPTIONS (broker '` + d.Address + `');
		CREATE USER MAPPING FOR PUBLIC SERVER s OPTIONS (username 'u', password 'wrong');
		CREATE FOREIGN TABLE f (v text) SERVER s OPTIONS (topic '$SYS/broker/version', format 'text')`)
	n.ConfigureTLS(server, client, "TABLE f")
	n.Fails("ALTER SERVER s OPTIONS (SET broker 'localhost:"+d.Port+"'); TABLE f", "match localhost")
	n.Fails("TABLE f", "not Authorized")
	n.Want("ALTER USER MAPPING FOR PUBLIC SERVER s OPTIONS (SET password 'secret'); SELECT left(v, 9) FROM f", "mosquitto")
	n.Run("CREATE TABLE t (v text); SELECT datapunk.create_pipeline('p', 'f', 't')")
	n.Await("SELECT position, rows_loaded FROM datapunk.pipelines", "live|1")
}
