package kafka_fdw_test

import (
	"crypto/tls"
	"encoding/pem"
	"fmt"
	"math/big"
	"net/http"
	"net/http/httptest"
	"os/exec"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/avro"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	_ "datapunk/feature/connect/kafka_fdw"
	_ "datapunk/feature/connect/pipeline"
	_ "datapunk/feature/connect/schema_registry"
	"datapunk/internal/testsize"
	"datapunk/server/nodetest"
)

type fixture struct {
	*nodetest.Node
	t        testing.TB
	cluster  *kfake.Cluster
	producer *kgo.Client
}

func start(t *testing.T, options ...kfake.Opt) *fixture {
	t.Parallel()
	return setUp(t, options...)
}

func setUp(t testing.TB, options ...kfake.Opt) *fixture {
	f := &fixture{Node: nodetest.Start(t, "datapunk.outbound_allow=127.0.0.1"), t: t,
		cluster: kfake.MustCluster(append(options, kfake.SeedTopics(2, "events"))...)}
	t.Cleanup(f.cluster.Close)
	f.connect()
	f.Run(`CREATE EXTENSION kafka_fdw; CREATE SERVER k FOREIGN DATA WRAPPER kafka_fdw OPTIONS (brokers '` + f.cluster.ListenAddrs()[0] + `');
		CREATE FOREIGN TABLE source (id int, p int OPTIONS (metadata 'partition'), o bigint OPTIONS (metadata 'offset'),
			at timestamptz OPTIONS (metadata 'timestamp')) SERVER k OPTIONS (topic 'events');
		CREATE TABLE t (id int); SET timezone = UTC`)
	return f
}

func (f *fixture) connect(options ...kgo.Opt) {
	client, err := kgo.NewClient(append(options, kgo.SeedBrokers(f.cluster.ListenAddrs()...), kgo.DefaultProduceTopic("events"),
		kgo.RecordPartitioner(kgo.ManualPartitioner()))...)
	nodetest.Must(f.t, err)
	f.t.Cleanup(client.Close)
	f.producer = client
}

func (f *fixture) produce(records ...*kgo.Record) {
	nodetest.Must(f.t, f.producer.ProduceSync(f.t.Context(), records...).FirstErr())
}

func (f *fixture) send(partition int32, values ...string) {
	var records []*kgo.Record
	for _, v := range values {
		records = append(records, &kgo.Record{Partition: partition, Value: []byte(v)})
	}
	f.produce(records...)
}

func numbered(n int) (values []string) {
	for i := range n {
		values = append(values, fmt.Sprintf(`{"id": %d}`, i))
	}
	return values
}

const status = "SELECT state, rows_loaded, rows_rejected, lag FROM datapunk.pipelines"

func TestSelect(t *testing.T) {
	testsize.Slow(t)
	f := start(t)
	f.Want("TABLE source")
	for i, value := range []string{`junk`, `{"ID": 1, "o": 9, "a": {"b": [5]}}`, `{"id": 2}`, `{"id": "x"}`} {
		f.produce(&kgo.Record{Value: []byte(value), Timestamp: time.Date([]int{2101, 2104, 2103, 2102}[i], 1, 1, 0, 0, 0, 0, time.UTC)})
	}
	f.produce(&kgo.Record{Partition: 1, Key: []byte("k"), Headers: []kgo.RecordHeader{{Key: "h", Value: []byte("1")}, {Key: "h"}}})
	f.Run(`ALTER TABLE source ADD b int OPTIONS (field 'a.b.0'), ADD k text OPTIONS (metadata 'key'), ADD h jsonb OPTIONS (metadata 'headers')`)
	f.Fails("TABLE source", "record 0 of events/0")
	f.Want("SELECT id, o, b FROM source WHERE o > 0 AND o < 3", "1|1|5", "2|2|NULL")
	f.Want("SELECT id, k, h FROM source WHERE p = 1", `NULL|k|{"h": ["1", null]}`)
	f.Want("SELECT id FROM source WHERE at >= '2103-01-01' AND at < '2104-01-01'", "2")
	f.Want("ALTER FOREIGN TABLE source OPTIONS (on_error 'ignore'); SELECT sum(id) FROM source", "3")

	f.send(1, `1,"a,""b"`, `2,`, `3,""`, `4`, "\x00\xff")
	f.Run(`CREATE FOREIGN TABLE c (id int, s text, o int OPTIONS (metadata 'offset'), p int OPTIONS (metadata 'partition'))
			SERVER k OPTIONS (topic 'events', format 'csv');
		CREATE FOREIGN TABLE b (v bytea, o int OPTIONS (metadata 'offset')) SERVER k OPTIONS (topic 'events', format 'bytes')`)
	f.Want("SELECT id, s FROM c WHERE p = 1 AND o BETWEEN 1 AND 3", `1|a,"b`, "2|NULL", "3|")
	f.Fails("SELECT id FROM c WHERE o = 4", "missing data")
	f.Want("SELECT v FROM b WHERE o = 5", `\x00ff`)
	f.Fails("ALTER FOREIGN TABLE b OPTIONS (SET topic 'none'); TABLE b", "HV00R")
	f.Fails("ALTER SERVER k OPTIONS (password 'x')", "HV00D")
	f.Run("CREATE ROLE app; ALTER SERVER k OWNER TO app")
	f.Fails("TABLE source", "42501")
}

func TestTransactions(t *testing.T) {
	testsize.Slow(t)
	f := start(t)
	f.connect(kgo.TransactionalID("x"))
	for _, end := range []kgo.TransactionEndTry{kgo.TryCommit, kgo.TryAbort} {
		nodetest.Must(t, f.producer.BeginTransaction())
		f.send(0, numbered(3)...)
		nodetest.Must(t, f.producer.EndTransaction(t.Context(), end))
	}
	nodetest.Must(t, f.producer.BeginTransaction())
	f.send(0, "{}")
	f.Want("SELECT count(*) FROM source", "3")
	f.Run("SELECT datapunk.create_pipeline('p', 'source', 't')")
	f.Await("SELECT rows_loaded, lag FROM datapunk.pipelines", "3|1")
	f.Want("ALTER FOREIGN TABLE source OPTIONS (isolation_level 'read_uncommitted'); SELECT count(*) FROM source", "7")
}

func TestPipeline(t *testing.T) {
	testsize.Slow(t)
	f := start(t)
	values := numbered(6000)
	f.send(0, values[:3000]...)
	f.send(1, values[3000:]...)
	f.Run("SELECT datapunk.create_pipeline('p', 'source', 't', rate_limit => 20000)")
	f.Await("SELECT count(*) > 0 FROM t", "t")
	f.Restart()
	f.cluster.ShufflePartitionLeaders()
	grow := kmsg.CreatePartitionsRequest{Topics: []kmsg.CreatePartitionsRequestTopic{{Topic: "events", Count: 3}}}
	_, err := grow.RequestWith(t.Context(), f.producer)
	nodetest.Must(t, err)
	f.connect()
	f.send(2, `{"id": -1}`, "\xff")
	f.Await(status, "running|6001|1|0")
	f.Want("SELECT count(*), count(DISTINCT id) FROM t", "6001|6001")
}

func TestLostRecords(t *testing.T) {
	testsize.Slow(t)
	f := start(t)
	f.send(0, numbered(5)...)
	nodetest.Must(t, f.cluster.DeleteRecords("events", 0, 2))
	f.Run("SELECT datapunk.create_pipeline('p', 'source', 't'); SELECT datapunk.replay_pipeline('p', '0:1')")
	f.AwaitFailure("does not have offset 1")
	f.Run("SELECT datapunk.replay_pipeline('p')")
	f.Await(status, "running|3|0|0")
	nodetest.Must(t, f.cluster.DeleteTopic("events"))
	nodetest.Must(t, f.cluster.CreateTopic("events", 2, nil))
	f.AwaitFailure("recreated")
}

// TestUncleanElection has a new leader whose log diverges at offset 2, and has grown past the position.
func TestUncleanElection(t *testing.T) {
	testsize.Slow(t)
	f := start(t)
	f.send(0, numbered(3)...)
	f.Run("SELECT datapunk.create_pipeline('p', 'source', 't')")
	f.Await(status, "running|3|0|0")
	f.Restart()
	f.cluster.ControlKey(int16(kmsg.OffsetForLeaderEpoch), func(r kmsg.Request) (kmsg.Response, error, bool) {
		f.cluster.KeepControl()
		response := r.ResponseKind().(*kmsg.OffsetForLeaderEpochResponse)
		response.Topics = []kmsg.OffsetForLeaderEpochResponseTopic{{Topic: "events", Partitions: []kmsg.OffsetForLeaderEpochResponseTopicPartition{{EndOffset: 2}}}}
		return response, nil, true
	})
	f.cluster.ShufflePartitionLeaders()
	f.connect()
	f.send(0, "{}")
	f.AwaitFailure("truncated at offset 2")
	f.Run("SELECT datapunk.replay_pipeline('p', '0:2')")
	f.Await("SELECT count(*) FROM t", "5")
}

func TestCleanElection(t *testing.T) {
	testsize.Slow(t)
	f := start(t)
	f.follow("id int", "envelope 'upsert'", "id")
	for i, key := range numbered(3) {
		f.cluster.ShufflePartitionLeaders()
		f.connect()
		f.produce(keyed(key, "{}"))
		f.Await("SELECT max(id) FROM r", fmt.Sprint(i))
	}
}

func TestStalledBroker(t *testing.T) {
	testsize.Slow(t)
	f := start(t)
	f.send(0, "{}")
	var recovered atomic.Bool
	f.cluster.ControlKey(int16(kmsg.Fetch), func(kmsg.Request) (kmsg.Response, error, bool) {
		f.cluster.KeepControl()
		return nil, nil, !recovered.Load()
	})
	f.Fails("SET statement_timeout = 50; TABLE source", "57014")
	f.Run("ALTER SERVER k OPTIONS (timeout '300ms'); SELECT datapunk.create_pipeline('p', 'source', 't')")
	f.AwaitFailure("did not answer")
	recovered.Store(true)
	f.Await(status, "running|1|0|0")
	f.cluster.Close()
	f.AwaitFailure(`server "k"`)
}

func TestAuthentication(t *testing.T) {
	testsize.Slow(t)
	web := httptest.NewTLSServer(nil) // for its certificate
	web.Close()
	f := start(t, kfake.TLS(&tls.Config{Certificates: web.TLS.Certificates}), kfake.EnableSASL(), kfake.Superuser("SCRAM-SHA-512", "u", "secret"))
	f.Run(`ALTER SERVER k OPTIONS (ssl 'true', sasl_mechanism 'SCRAM-SHA-512');
		CREATE USER MAPPING FOR PUBLIC SERVER k OPTIONS (username 'u', password 'secret')`)
	f.Fails("TABLE source", "certificate")
	f.Run(fmt.Sprintf("ALTER SERVER k OPTIONS (ssl_ca '%s')", pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: web.Certificate().Raw})))
	f.Want("TABLE source")
	f.Fails("ALTER SERVER k OPTIONS (timeout '300ms'); ALTER USER MAPPING FOR PUBLIC SERVER k OPTIONS (SET password 'x'); TABLE source", "08006")
}

func TestRegistry(t *testing.T) {
	testsize.Slow(t)
	f := start(t)
	const order = `{"type": "record", "name": "o", "fields": [{"name": "id", "type": ["null", "int"]},
		{"name": "price", "type": {"type": "bytes", "logicalType": "decimal", "precision": 9, "scale": 2}},
		{"name": "tag", "type": {"type": "fixed", "name": "f", "size": 2}}, {"name": "day", "type": {"type": "int", "logicalType": "date"}}]}`
	const message = `syntax = "proto3"; import "b.proto"; import "google/protobuf/timestamp.proto";
		message A { int64 id = 1; B b = 2; google.protobuf.Timestamp t = 3; optional string s = 4; }`
	answers := map[string]string{
		"/schemas/ids/1": fmt.Sprintf(`{"schema": %q}`, order),
		"/schemas/ids/2": fmt.Sprintf(`{"schemaType": "PROTOBUF", "schema": %q,
			"references": [{"name": "b.proto", "subject": "b", "version": 1}]}`, message),
		"/schemas/ids/3":         `{"schemaType": "JSON", "schema": "{}"}`,
		"/schemas/ids/4":         `{"error_code": 40403}`,
		"/subjects/b/versions/1": `{"schema": "message B { repeated bytes x = 1; }"}`,
	}
	answers["/subjects/events-value/versions/latest"] = answers["/schemas/ids/1"]
	registry := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if _, password, _ := r.BasicAuth(); password != "secret" {
			w.WriteHeader(http.StatusUnauthorized)
			return
		}
		fmt.Fprint(w, answers[r.URL.Path])
	}))
	defer registry.Close()
	encoded, err := avro.MustParse(order).Encode(map[string]any{"id": 7, "price": big.NewRat(5, 4), "tag": []byte{1, 2}, "day": 1})
	nodetest.Must(t, err)
	const frame = "\x00\x00\x00\x00"
	f.send(0, frame+"\x01"+string(encoded), frame+"\x02\x00\x08\x08\x12\x03\x0a\x01\xff\x1a\x02\x08\x01", frame+"\x03{\"id\": 9}", frame+"\x04", "x")
	f.Run(`ALTER SERVER k OPTIONS (registry '` + registry.URL + `');
		ALTER FOREIGN TABLE source OPTIONS (format 'avro'), ADD v jsonb OPTIONS (metadata 'value');
		SELECT datapunk.create_pipeline('p', 'source', 't')`)
	f.AwaitFailure("status 401")
	f.Run("CREATE USER MAPPING FOR PUBLIC SERVER k OPTIONS (registry_username 'u', registry_password 'secret')")
	f.Await(status, "running|1|4|0")
	f.Want("ALTER FOREIGN TABLE source OPTIONS (SET format 'protobuf'); SELECT v FROM source WHERE o = 1",
		`{"b": {"x": ["\\xff"]}, "s": null, "t": "1970-01-01T00:00:01Z", "id": 8}`)
	f.Want("ALTER FOREIGN TABLE source OPTIONS (SET format 'json_schema'); SELECT id FROM source WHERE o = 2", "9")
	f.Run("IMPORT FOREIGN SCHEMA topics FROM SERVER k INTO public OPTIONS (format 'avro')")
	f.Want("SELECT id, price, tag, day FROM events WHERE _offset = 0", `7|1.25|\x0102|1970-01-02`)
}

func TestOwnRegistry(t *testing.T) {
	testsize.Slow(t)
	f := start(t)
	f.Run(`CREATE EXTENSION schema_registry; CREATE ROLE u LOGIN PASSWORD 'secret' IN ROLE pg_read_all_data;
		SELECT schema_registry.register('events-value', 'message A { optional int64 id = 1; }', 'PROTOBUF');
		CREATE USER MAPPING FOR PUBLIC SERVER k OPTIONS (registry_username 'u', registry_password 'secret')`)
	f.Run("IMPORT FOREIGN SCHEMA topics FROM SERVER k INTO public OPTIONS (format 'protobuf', registry 'http://" + f.Address + "')")
	f.send(0, "\x00\x00\x00\x00\x01\x00\x08\x07", "\x00\x00\x00\x00\x02")
	const query = "SELECT id FROM events WHERE _offset = 0 AND id > 1"
	f.Want(query, "7")
	f.Fails("TABLE events", "no protobuf schema with ID 2")
	if plan := f.Run("EXPLAIN VERBOSE " + query); !strings.Contains(plan, "Not Pushed Down: id >") {
		t.Error(plan)
	}
}

func TestKcat(t *testing.T) {
	nodetest.NeedPeers(t)
	f := start(t)
	f.Run("SELECT datapunk.create_pipeline('p', 'source', 't')")
	for _, codec := range []string{"none", "gzip", "snappy", "lz4", "zstd"} {
		kcat := exec.CommandContext(t.Context(), "kcat", "-F", "/dev/null", "-P", "-b", f.cluster.ListenAddrs()[0], "-t", "events", "-z", codec)
		kcat.Stdin = strings.NewReader(strings.Join(numbered(40000), "\n"))
		nodetest.Must(t, kcat.Run())
	}
	f.Await(status, "running|200000|0|0")
	f.Want("SELECT count(*), count(DISTINCT id) FROM source", "200000|40000")
}

func TestDecompressionIsBounded(t *testing.T) {
	testsize.Slow(t)
	f := start(t)
	f.connect(kgo.ProducerBatchCompression(kgo.ZstdCompression()))
	for range 25 {
		f.send(0, `{"id": 1}`+strings.Repeat(" ", 900_000))
	}
	var fetches atomic.Int32
	f.cluster.ControlKey(int16(kmsg.Fetch), func(kmsg.Request) (kmsg.Response, error, bool) {
		fetches.Add(1)
		return nil, nil, false
	})
	if f.Want("SELECT sum(id), count(DISTINCT o) FROM source", "25|25"); fetches.Load() < 2 {
		t.Error("all batches were decompressed at once")
	}
}
