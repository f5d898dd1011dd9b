package manual

import (
	"database/sql"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"strings"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	"datapunk/server/nodetest"
)

// fixture supplies what a page's examples expect outside the database. Tables and roles belong in the examples themselves.
type fixture struct {
	before steps
	// outcome is a query that must become true after the last example. It checks background work and results that are not printed.
	outcome string
}

// steps run once, each before the first statement that contains its key.
type steps map[string]func(*session)

const (
	lightGBMModel = root + "/feature/ml/pgml/importer/testdata/lightgbm.txt"
	salesQuery    = "SELECT 9.5 AS amount, 2026 AS year"
)

var fixtures = map[string]fixture{
	"branches":           {outcome: "SELECT price = 8 AND color IS NULL FROM item"},
	"brokers":            {steps{"CREATE SERVER": kafka(`{"id": 1, "address": {"city": "Oslo"}}`)}, "SELECT city = 'Oslo' FROM orders"},
	"configuration":      {outcome: "SELECT count(*) = 2 FROM datapunk.settings_history WHERE name = 'work_mem'"},
	"distributed-tables": {before: steps{"move_database": formCluster}},
	"file-formats":       {before: steps{"read_blob": writePDF}},
	"files":              {steps{"/data/incoming": writeWorkbookAndSales, "trips.parquet": publishFiles}, "SELECT amount = 9.5 FROM sales, people WHERE id = 9"},
	"foreign-databases":  {steps{"app.db": writeSQLite}, "SELECT body = 'hello' FROM notes"},
	"iceberg":            {before: steps{"publish_iceberg": createS3Server}},
	"ml-embeddings":      {steps{"vault:ai_key": storeAPIKey}, "SELECT embedding IS NOT NULL FROM articles"},
	"ml-models":          {steps{"load_model": writeModel}, "SELECT pgml.predict_label('churn', c) IN ('stays', 'leaves') FROM customers c"},
	"ml-monitoring":      {outcome: "SELECT min(accuracy) > 0.9 FROM pgml.accuracy('churn')"},
	"ml-training":        {outcome: "SELECT max(score) > 0.9 FROM pgml.models"},
	"mlflow":             {steps{"mlflow.runs": registerModel}, "SELECT deployed FROM pgml.trained_models WHERE name = 'price'"},
	"pg_net":             {outcome: "SELECT status_code = 200 FROM net._http_response"},
	"pipelines":          {steps{"/var/spool": writeEvents, "kafka_orders": createKafkaTable}, "SELECT kind = 'click' AND sku = 'tea' FROM events, order_lines"},
	"plugins":            {steps{"plugin.wasm": writePlugin}, "SELECT word = 'tea' FROM post_words"},
	"postgres_fdw":       {before: steps{"CREATE SERVER": startBillingServer}},
	"rebalancing":        {steps{"move_shard": formCluster}, "SELECT group_id = 3 FROM datapunk.shards WHERE first_bucket = 100"},
	"sinks":              {steps{"create_sink": kafka("{}"), "datapunk.build": insertOrder}, "SELECT max(rows_sent) > 0 FROM datapunk.sinks"},
	"tablespaces":        {steps{"/mnt/hdd": mountDisk}, "SELECT sum(cold_bytes) > 0 FROM datapunk.storage_report"},
	"tracing":            {outcome: "SELECT exported > 0 FROM datapunk.trace_status"},
	"troubleshooting":    {before: steps{"pg_database_size": createTroubles}},
	"vault":              {steps{"vault.key_file": writeVaultKey}, "SELECT ssn <> '000-12-3456' FROM people"},
	"workflows":          {outcome: "SELECT count(*) = 1 FROM receipts"},
}

func (s *session) write(path, content string) { writeFile(s.t, s.files+path, content) }

// export writes the result of a query in the format that the path implies, and returns the file's content.
func (s *session) export(query, path string) string {
	s.write(path, "")
	s.admin().Run("COPY (" + query + ") TO '" + s.files + path + "' (FORMAT auto)")
	return readFile(s.t, s.files+path)
}

func mountDisk(s *session) { s.write("/mnt/hdd/datapunk/.mounted", "") }

func writeVaultKey(s *session) { s.write("/etc/datapunk/vault.key", strings.Repeat("5a", 32)) }

func storeAPIKey(s *session) {
	writeVaultKey(s)
	s.runScript(block{code: `ALTER SYSTEM SET vault.key_file = '/etc/datapunk/vault.key';
		SELECT pg_reload_conf();
		CREATE EXTENSION supabase_vault;
		SELECT vault.create_secret('key', 'ai_key');`})
}

func writeEvents(s *session) {
	s.export("SELECT 1 AS id, 'click' AS kind, now() AS at", "/var/spool/events/1.json.gz")
}

func writeWorkbookAndSales(s *session) {
	s.export(salesQuery, "/data/sales/2026/1.parquet")
	s.write("/data/incoming/new.xlsx", "")
	s.admin().Run(s.localize(`COPY (SELECT 9 AS id, name, height, born, member, postcode FROM people LIMIT 1)
		TO '/data/incoming/new.xlsx' (FORMAT xlsx, sheet 'Members')`))
}

func publishFiles(s *session) {
	sales := s.export(salesQuery, "/sales.parquet")
	s.web.put("/trips.parquet", sales)
	s.web.put("/shop/sales/2026/1.parquet", sales)
	s.web.put("/airports.csv.gz", s.export("SELECT 'OSL' AS code, 'Oslo' AS name", "/airports.csv.gz"))
}

func createS3Server(s *session) {
	s.admin().Run(`CREATE EXTENSION s3_fdw; CREATE SERVER lake FOREIGN DATA WRAPPER s3_fdw OPTIONS (endpoint '` + s.web.URL + `');
		CREATE USER MAPPING FOR PUBLIC SERVER lake OPTIONS (access_key_id 'id', secret_access_key 'secret')`)
}

func writeModel(s *session) {
	s.write("/srv/models/churn.txt", strings.Replace(readFile(s.t, lightGBMModel), "Column_0 Column_1 Column_2", "months tickets plan", 1))
}

func writeSQLite(s *session) {
	s.write("/srv/app.db", "")
	db, err := sql.Open("sqlite3", s.files+"/srv/app.db")
	nodetest.Must(s.t, err)
	defer db.Close()
	_, err = db.Exec("CREATE TABLE notes (body TEXT); INSERT INTO notes VALUES ('hello')")
	nodetest.Must(s.t, err)
}

func writePDF(s *session) {
	const content = "BT /F 12 Tf (Descale monthly.) Tj ET"
	file, xref := "%PDF-1.4\n", "xref\n0 5\n0000000000 65535 f \n"
	for i, object := range []string{
		"<< /Type /Catalog /Pages 2 0 R >>",
		"<< /Type /Pages /Kids [3 0 R] /Count 1 >>",
		"<< /Type /Page /Parent 2 0 R /Contents 4 0 R /Resources << /Font << /F << /Subtype /Type1 /BaseFont /Helvetica >> >> >> >>",
		fmt.Sprintf("<< /Length %d >>\nstream\n%s\nendstream", len(content), content),
	} {
		xref += fmt.Sprintf("%010d 00000 n \n", len(file))
		file += fmt.Sprintf("%d 0 obj\n%s\nendobj\n", i+1, object)
	}
	s.write("/data/manuals/kitchen/kettle.pdf", fmt.Sprintf("%s%strailer\n<< /Size 5 /Root 1 0 R >>\nstartxref\n%d\n%%%%EOF\n", file, xref, len(file)))
}

// writePlugin writes a module whose export "words" emits one fixed row. Building examples/plugin would compile Go's runtime for WASI.
func writePlugin(s *session) {
	const row = `{"n": 1, "word": "tea"}`
	sized := func(content string) string { return string(rune(len(content))) + content }
	s.write("/srv/plugin.wasm", "\x00asm\x01\x00\x00\x00"+
		"\x01"+sized("\x02\x60\x02\x7f\x7f\x01\x7f\x60\x00\x00")+ // types (i32, i32) -> i32 and () -> ()
		"\x02"+sized("\x01\x08datapunk\x04emit\x00\x00")+ // imports
		"\x03"+sized("\x01\x01")+ // functions
		"\x05"+sized("\x01\x00\x01")+ // one page of memory
		"\x07"+sized("\x02\x06memory\x02\x00\x05words\x00\x01")+ // exports
		"\x0a"+sized("\x01"+sized("\x00\x41\x00\x41"+string(rune(len(row)))+"\x10\x00\x1a\x0b"))+ // emit(0, len(row))
		"\x0b"+sized("\x01\x00\x41\x00\x0b"+sized(row))) // the row, at address 0
	s.write("/var/spool/posts/1.json", `{"id": 1, "title": "tea"}`+"\n")
}

func insertOrder(s *session) { s.admin().Run("INSERT INTO orders VALUES (2, 5)") }

func kafka(message string) func(*session) { return func(s *session) { startKafka(s, message) } }

// startKafka starts a broker whose topic orders has one message.
func startKafka(s *session, message string) {
	broker, err := kfake.NewCluster(kfake.NumBrokers(1), kfake.SeedTopics(1, "orders"))
	nodetest.Must(s.t, err)
	s.t.Cleanup(broker.Close)
	address := broker.ListenAddrs()[0]
	s.addresses = append(s.addresses, "kafka1:9092,kafka2:9092", address, "broker:9092", address)
	client, err := kgo.NewClient(kgo.SeedBrokers(address), kgo.DefaultProduceTopic("orders"))
	nodetest.Must(s.t, err)
	defer client.Close()
	nodetest.Must(s.t, client.ProduceSync(s.t.Context(), kgo.StringRecord(message)).FirstErr())
}

func createKafkaTable(s *session) {
	startKafka(s, `{"id": 1, "lines": [{"sku": "tea"}]}`)
	s.admin().Run(s.localize(`CREATE EXTENSION kafka_fdw; CREATE SERVER k FOREIGN DATA WRAPPER kafka_fdw OPTIONS (brokers 'broker:9092');
		CREATE FOREIGN TABLE kafka_orders (id bigint, lines jsonb) SERVER k OPTIONS (topic 'orders')`))
}

// startBillingServer starts a second node in place of a remote PostgreSQL.
func startBillingServer(s *session) {
	remote := startNode(s.t, nil)
	nodetest.Connect(s.t, remote).Run("CREATE DATABASE billing")
	nodetest.Connect(s.t, remote+"&dbname=billing").Run(`CREATE ROLE app LOGIN PASSWORD 'secret';
		CREATE TABLE invoices (id int PRIMARY KEY, paid boolean); INSERT INTO invoices VALUES (7, false); GRANT ALL ON invoices TO app`)
	address, err := url.Parse(remote)
	nodetest.Must(s.t, err)
	s.addresses = append(s.addresses, "'db.example.com'", "'127.0.0.1', port '"+address.Port()+"'")
}

// formCluster turns the node into a cluster of one with three data groups.
func formCluster(s *session) {
	s.runScript(block{code: `ALTER SYSTEM SET datapunk.raft_groups = 3;
		SELECT pg_reload_conf();
		CALL datapunk.token();`})
}

// registerModel sends the requests by which the page's Python client logs and registers a model.
func registerModel(s *session) {
	address, err := url.Parse(s.url)
	nodetest.Must(s.t, err)
	send := func(method, path, body string) {
		request, err := http.NewRequest(method, "http://scientist:secret@"+address.Host+"/api/2.0/"+path, strings.NewReader(body))
		nodetest.Must(s.t, err)
		request.Header.Set("Content-Type", "application/json")
		response, err := http.DefaultClient.Do(request)
		nodetest.Must(s.t, err)
		defer response.Body.Close()
		var answer any
		if err := json.NewDecoder(response.Body).Decode(&answer); err != nil || response.StatusCode != http.StatusOK {
			s.t.Fatalf("%s: %s: %v, %v", path, response.Status, answer, err)
		}
	}
	send("POST", "mlflow/experiments/create", `{"name": "prices"}`)
	send("POST", "mlflow/runs/create", `{"experiment_id": "1"}`)
	run := s.admin().Run("SELECT run_id FROM mlflow.runs")
	folder := "mlflow-artifacts/artifacts/1/" + run + "/artifacts/model/"
	send("PUT", folder+"MLmodel", "flavors: {lightgbm: {data: model.lgb}}")
	send("PUT", folder+"model.lgb", readFile(s.t, lightGBMModel))
	for _, path := range []string{"registered-models/create", "model-versions/create", "registered-models/alias"} {
		send("POST", "mlflow/"+path, `{"name": "price", "source": "runs:/`+run+`/model", "version": "1", "alias": "champion"}`)
	}
}
