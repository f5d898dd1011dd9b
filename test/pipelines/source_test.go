package pipelines

import (
	"context"
	"fmt"
	"log"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"syscall"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	"datapunk/server/nodetest"
)

// TestMain runs a Kafka broker if the arguments are: broker PORT DIRECTORY.
func TestMain(m *testing.M) {
	if len(os.Args) != 4 || os.Args[1] != "broker" {
		os.Exit(m.Run())
	}
	port, _ := strconv.Atoi(os.Args[2])
	if _, err := kfake.NewCluster(kfake.Ports(port), kfake.DataDir(os.Args[3]), kfake.SyncWrites(), kfake.SeedTopics(3, "in", "out")); err != nil {
		log.Fatal(err)
	}
	select {}
}

// source has rows (id, v). The pipeline of its name loads them into the table of its name.
type source struct {
	name, setup string
	from, rows  string // what the pipeline reads, and the same as an item of FROM
	// write adds the nth batch. Its errors do not count, since the source itself has the expected rows.
	write  func(n int) error
	daemon *nodetest.Daemon // nil for files
	crash  syscall.Signal
}

const batchSize = 10

func messages(n int) (all [][]byte) {
	for i := range batchSize {
		all = append(all, fmt.Appendf(nil, "{\"id\": %d, \"v\": 0}\n", n*batchSize+i))
	}
	return all
}

// changes returns a transaction for a SQL database. It never writes the same row twice.
func changes(n int) string {
	return fmt.Sprintf(`BEGIN; INSERT INTO d.t VALUES (%[1]d, 0), (%[1]d + 1, 0), (%[1]d + 2, 0); UPDATE d.t SET v = v + 1 WHERE id = 0;
		DELETE FROM d.t WHERE id = %[1]d - 99; COMMIT`, n*batchSize)
}

const remoteTable = "CREATE SCHEMA d; CREATE TABLE d.t (id int PRIMARY KEY, v int); INSERT INTO d.t VALUES (0, 0)"

func foreignSource(name, server, user, table string) *source {
	return &source{name: name, from: name + "_source", rows: name + "_source", crash: syscall.SIGKILL,
		setup: fmt.Sprintf(`CREATE EXTENSION %[1]s_fdw; CREATE SERVER %[1]s FOREIGN DATA WRAPPER %[1]s_fdw OPTIONS (%[2]s);
			CREATE USER MAPPING FOR PUBLIC SERVER %[1]s %[3]s; CREATE FOREIGN TABLE %[1]s_source (id int, v int) SERVER %[1]s OPTIONS (%[4]s)`,
			name, server, user, table)}
}

// fileSource appends several batches to each file.
func fileSource(t *testing.T) *source {
	directory := t.TempDir()
	pattern := filepath.Join(directory, "*.ndjson")
	return &source{name: "files", from: pattern, rows: "read_json('" + pattern + "')", write: func(n int) error {
		file, err := os.OpenFile(filepath.Join(directory, fmt.Sprint(n/5, ".ndjson")), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
		if err != nil {
			return err
		}
		defer file.Close()
		_, err = file.Write(slices.Concat(messages(n)...))
		return err
	}}
}

func kafkaSource(t *testing.T) *source {
	broker := nodetest.StartDaemon(t, func(port, directory string) []string { return []string{os.Args[0], "broker", port, directory} })
	client, err := kgo.NewClient(kgo.SeedBrokers(broker.Address), kgo.DefaultProduceTopic("in"), kgo.DisableIdempotentWrite(),
		kgo.RecordDeliveryTimeout(time.Second), kgo.MetadataMinAge(100*time.Millisecond))
	nodetest.Must(t, err)
	t.Cleanup(client.Close)
	s := foreignSource("kafka", "brokers '"+broker.Address+"'", "", "topic 'in'")
	s.daemon, s.write = broker, func(n int) error {
		var records []*kgo.Record
		for _, m := range messages(n) {
			records = append(records, &kgo.Record{Key: m, Value: m})
		}
		return client.ProduceSync(t.Context(), records...).FirstErr()
	}
	return s
}

func mariadbSource(t *testing.T) *source {
	m := nodetest.StartMariaDB(t, "--log-bin=log", "--binlog-format=ROW", "--sync-binlog=1")
	m.Run(remoteTable)
	s := foreignSource("mysql", "host '127.0.0.1', port '"+m.Port+"'", "OPTIONS (username 'root')", "dbname 'd', table_name 't'")
	s.daemon, s.write = m.Daemon, func(n int) error {
		_, err := m.Try(changes(n))
		return err
	}
	return s
}

func postgresSource(t *testing.T) *source {
	p := nodetest.StartPostgres(t, "wal_level=logical")
	p.Connect("postgres").Run(remoteTable)
	s := foreignSource("postgres", "host '127.0.0.1', dbname 'postgres', port '"+p.Port+"'", "", "schema_name 'd', table_name 't'")
	s.daemon, s.crash, s.write = p.Daemon, syscall.SIGQUIT, func(n int) error {
		_, err := query(t.Context(), p.Address, changes(n))
		return err
	}
	return s
}

// query runs statements in a new session, and returns the first value of the last.
func query(ctx context.Context, address, sql string) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, 30*time.Second)
	defer cancel()
	conn, err := pgconn.Connect(ctx, "postgres://postgres@"+address+"/postgres?sslmode=disable")
	if err != nil {
		return "", err
	}
	defer conn.Close(ctx)
	results, err := conn.Exec(ctx, sql).ReadAll()
	if err != nil || len(results[len(results)-1].Rows) == 0 {
		return "", err
	}
	return string(results[len(results)-1].Rows[0][0]), nil
}
