package timescaledb

import (
	"testing"

	"datapunk/internal/simulation"
	"datapunk/internal/testsize"
	"datapunk/server/nodetest"
)

func TestCompression(t *testing.T) {
	testsize.Slow(t)
	simulation.Run(t, testCompression)
}

func testCompression(t *testing.T) {
	n, _ := start(t)
	c := n.As("alice")
	const layout = "SELECT attname, segmentby_column_index, orderby_column_index, orderby_asc, orderby_nullsfirst FROM timescaledb_information.compression_settings"
	c.Run(`CREATE TABLE m (ts timestamp, "K" int, v int); SELECT create_hypertable('m', 'ts');
		INSERT INTO m SELECT timestamp '2024-01-04' + g * interval '1 minute', g % 4, 1 FROM generate_series(0, 20000) g`)
	c.Want("SELECT compression_enabled, current_setting('timescaledb.license') FROM timescaledb_information.hypertables", "f|timescale")
	c.Fails("ALTER TABLE m SET (timescaledb.compress, timescaledb.compress_segmentby = 'missing')", "missing")
	c.Run(`ALTER TABLE m SET (timescaledb.compress, timescaledb.compress_segmentby = '"K"', timescaledb.compress_orderby = 'v nulls first')`)
	c.Want(layout, "K|1|NULL|NULL|NULL", "v|NULL|1|t|t", "ts|NULL|2|f|t")
	n.As("bob").Fails("SELECT compress_chunk('m_p20240104')", "must be owner")
	c.Fails("SELECT compress_chunk('m')", "not a chunk")
	c.Want("SELECT compress_chunk('m_p20240104')", "m_p20240104")
	c.Fails("SELECT compress_chunk('m_p20240104', if_not_compressed => false)", "already compressed")
	c.Want(`SELECT total_chunks, number_compressed_chunks, after_compression_total_bytes < before_compression_total_bytes FROM hypertable_columnstore_stats('m')`, "2|1|t")
	c.Fails("ALTER TABLE m SET (timescaledb.compress = false)", "has compressed chunks")
	c.Run("ALTER TABLE m SET (timescaledb.segmentby = '')")
	c.Want("SELECT chunk, segmentby FROM timescaledb_information.chunk_compression_settings", `m_p20240104|"K"`)
	c.Want("CALL convert_to_columnstore('m_p20240104', recompress => true); SELECT segmentby FROM timescaledb_information.chunk_compression_settings", "NULL")

	// A policy folds in changed rows, and converts a chunk as earlier releases compressed it.
	c.Run("UPDATE m SET v = 2 WHERE ts < '2024-01-04 00:10'; ALTER TABLE m_p20240111 SET (datapunk.columnar = on)")
	c.Want("SELECT count(*) FROM timescaledb_information.chunks WHERE is_compressed", "2")
	c.Run("SELECT add_compression_policy('m', '1 day', initial_start => now(), schedule_interval => '100 ms')")
	c.Await("SELECT sum(compressed_rows), sum(changed_rows) FROM show_chunks('m') c, datapunk.compression(c)", "20001|0")
	c.Run("SELECT remove_compression_policy('m')")
	c.Run("SELECT decompress_chunk(c) FROM show_chunks('m') c; ALTER TABLE m_p20240111 SET (datapunk.columnar = on); CALL convert_to_rowstore('m_p20240111', false)")
	c.Want("ALTER TABLE m SET (timescaledb.compress = false); SELECT sum(v) FROM m", "20011")
	c.Want(layout)
	c.Fails("SELECT compress_chunk('m_p20240104')", "not enabled")
	c.Fails("SELECT add_compression_policy('m', '1 day')", "not enabled")
}

func TestCompressedAggregate(t *testing.T) {
	testsize.Slow(t)
	n, c := start(t)
	c.Run(sales + daily + "; ALTER MATERIALIZED VIEW daily SET (timescaledb.compress)")
	c.Run("CALL run_job(" + c.Run("SELECT add_compression_policy('daily', interval '1 day', initial_start => now() + '1 day')") + ")")
	c.Want("SELECT compressed_rows FROM datapunk.compression('daily')", "4")
	c.Run("INSERT INTO sale VALUES ('2024-01-01', 10); SELECT drop_chunks('sale', date '2024-01-03')")
	c.Want(sums, "11 2 4 8")
	c.Want("SELECT compress_chunk(c) FROM show_chunks('daily') c;"+refreshAll+";"+sums, "11 2 4 8")
	restore(t, n, "postgres").Want(sums, "11 2 4 8")
}

func TestParametersInOtherClauses(t *testing.T) {
	testsize.Slow(t)
	_, c := start(t)
	const layout = "SELECT segmentby, orderby FROM timescaledb_information.hypertable_compression_settings WHERE hypertable = 'sale'::regclass"
	c.Run(sales + daily + "; ALTER MATERIALIZED VIEW daily SET (tsdb.materialized_only = false)")
	c.Want("ALTER TABLE sale SET (tsdb.segmentby = amount), SET (tsdb.orderby = ts);"+layout, "amount|ts")
	c.Want("ALTER TABLE sale RESET (tsdb.segmentby, timescaledb.compress_orderby);"+layout, "NULL|ts DESC")
	c.Want("ALTER MATERIALIZED VIEW daily RESET (tsdb.materialized_only); SELECT materialized_only FROM timescaledb_information.continuous_aggregates", "t")
	for _, sql := range []string{"ALTER TABLE sale RESET (tsdb.compress)", "CREATE INDEX ON sale (amount) WITH (timescaledb.transaction_per_chunk)",
		"CREATE TABLE t WITH (tsdb.hypertable) AS TABLE sale"} {
		c.Fails(sql, "0A000")
	}
}

// Statements lock chunks in the order of show_chunks, also if the older ones were created later.
func TestCompressingAllChunksUnderWriters(t *testing.T) {
	testsize.Slow(t)
	n, c := start(t)
	writer := n.As("postgres")
	c.Run("CREATE TABLE m (ts timestamp) WITH (tsdb.hypertable); INSERT INTO m VALUES ('2024-01-11'); INSERT INTO m VALUES ('2024-01-04')")
	c.Run("BEGIN; SELECT compress_chunk(c) FROM (SELECT show_chunks('m') LIMIT 1) oldest (c)")
	done := make(chan error)
	go func() {
		_, err := writer.Try("UPDATE m SET ts = ts")
		done <- err
	}()
	n.Await("SELECT count(*) FROM pg_locks WHERE NOT granted", "1")
	c.Run("SELECT compress_chunk(c) FROM show_chunks('m') c; COMMIT")
	nodetest.Must(t, <-done)
}
