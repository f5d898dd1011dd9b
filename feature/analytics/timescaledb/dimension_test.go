package timescaledb

import (
	"testing"

	"datapunk/internal/simulation"
	"datapunk/internal/testsize"
)

func TestIntegerTime(t *testing.T) {
	testsize.Slow(t)
	n, _ := start(t)
	c := n.As("alice")
	c.Run(`CREATE TABLE m (clock bigint, v int); SELECT create_hypertable('m', by_range('clock', 100)); INSERT INTO m SELECT g, 1 FROM generate_series(0, 499) g;
		CREATE FUNCTION present() RETURNS bigint STABLE LANGUAGE sql AS 'SELECT max(clock) + 1 FROM m'`)
	c.Fails("SELECT add_retention_policy('m', 300)", "integer_now function not set")
	c.Fails("SELECT set_integer_now_func('m', 'now')", "invalid custom time function")
	n.As("bob").Fails("SELECT set_integer_now_func('m', 'present')", "must be owner")
	c.Run("SELECT set_integer_now_func('m', 'present')")
	c.Fails("SELECT set_integer_now_func('m', 'present')", "already set")
	c.Fails("SELECT add_retention_policy('m', interval '1 day')", "invalid age")
	c.Want("SELECT integer_now_func FROM timescaledb_information.dimensions", "present")
	runPolicy := func(policy string) {
		c.Run("CALL run_job(" + c.Run("SELECT "+policy+", initial_start => now() + '1 day')") + ")")
	}
	c.Run("CREATE MATERIALIZED VIEW a WITH (tsdb.continuous, tsdb.materialized_only = false) AS SELECT time_bucket(50, clock) b, sum(v) FROM m GROUP BY 1 WITH NO DATA")
	runPolicy("add_continuous_aggregate_policy('a', 1000, 120, '1 day'")
	runPolicy("add_retention_policy('m', 300")
	runPolicy("add_compression_policy('m', bigint '100'")
	c.Want("SELECT max(b), (SELECT sum(sum) FROM a) FROM ONLY a", "300|500")
	c.Want("SELECT range_start_integer, is_compressed FROM timescaledb_information.chunks ORDER BY 1", "200|t", "300|t", "400|f")
}

func TestUUIDTime(t *testing.T) {
	testsize.Slow(t)
	simulation.Run(t, testUUIDTime)
}

func testUUIDTime(t *testing.T) {
	_, c := start(t)
	c.Run(`CREATE TABLE m (id uuid PRIMARY KEY, v int); SELECT create_hypertable('m', by_range('id', interval '1 day'));
		INSERT INTO m SELECT to_uuidv7(timestamptz '2024-01-01' + g * interval '12 hours'), 1 FROM generate_series(0, 5) g`)
	c.Fails("INSERT INTO m VALUES ('ffffffff-0000-4000-8000-000000000000')", "not a version 7 UUID")
	c.Want("SELECT chunk_name, range_end FROM timescaledb_information.chunks ORDER BY 1 LIMIT 1", "m_p20240101|2024-01-02 00:00:00+00")
	c.Want("SELECT count(*) FROM m WHERE id >= to_uuidv7_boundary('2024-01-03')", "2")
	c.Run("CREATE MATERIALIZED VIEW a WITH (tsdb.continuous, tsdb.materialized_only = false) AS SELECT time_bucket('1 day', id), sum(v) FROM m GROUP BY 1 WITH NO DATA")
	c.Want("SELECT sum(sum) FROM a", "6")
	c.Want("CALL refresh_continuous_aggregate('a', NULL, '2024-01-03'); SELECT drop_chunks('m', timestamptz '2024-01-02')", "_timescaledb_internal.m_p20240101")
	c.Run("INSERT INTO m VALUES (to_uuidv7('2024-01-02'), 10); CALL refresh_continuous_aggregate('a', NULL, '2024-01-03')")
	c.Want("SELECT sum(sum), (SELECT count(*) FROM ONLY a) FROM a", "16|2")
}

func TestHashDimension(t *testing.T) {
	testsize.Slow(t)
	n, c := start(t)
	c.Run("CREATE TABLE m (ts timestamp, k int, UNIQUE (k, ts)); SELECT create_hypertable('m', 'ts', 'k', 2); GRANT INSERT ON m TO bob; ALTER TABLE m RENAME k TO device")
	n.As("bob").Run("INSERT INTO m SELECT '2024-01-04', g FROM generate_series(1, 20) g")
	c.Fails("INSERT INTO m VALUES ('2024-01-04', 1)", "23505")
	c.Fails("CREATE UNIQUE INDEX ON m (ts)", "without the column")
	c.Fails("ALTER TABLE m DROP device", "cannot drop column")
	c.Fails("SELECT add_dimension('m', by_hash('device', 2))", "already a dimension")
	c.Fails("SELECT set_number_partitions('m', 0)", "out of bounds")
	c.Run("SELECT set_number_partitions('m', 3); INSERT INTO m VALUES ('2024-02-01', 1)")
	c.Want("SELECT count(DISTINCT tableoid), (SELECT (num_dimensions, num_chunks) FROM timescaledb_information.hypertables) FROM m", "3|(2,5)")
	c.Want("SELECT column_name, num_partitions FROM timescaledb_information.dimensions ORDER BY dimension_number", "ts|NULL", "device|3")
	c.Want("SELECT count(compress_chunk(c)) FROM show_chunks('m') c", "5")
	c.Want("SELECT drop_chunks('m', date '2024-01-20')", "_timescaledb_internal.m_p20240104_h0", "_timescaledb_internal.m_p20240104_h1")
	c.Run("CREATE TABLE p (ts timestamp, id int PRIMARY KEY, k int, j json) WITH (tsdb.hypertable)")
	c.Fails("SELECT add_dimension('p', 'k', 2)", "without the column")
	c.Fails("SELECT add_dimension('p', by_range('k'))", "0A000")
	c.Want("SELECT created FROM add_dimension('p', 'id', number_partitions => 2); INSERT INTO p VALUES ('2024-01-01', 1) RETURNING id", "1")
	c.Fails("INSERT INTO p VALUES ('2025-01-01', 1)", "23505")
	restore(t, n, "postgres").Want("INSERT INTO m VALUES ('2025-01-01', 1); SELECT count(*) FROM show_chunks('m')", "6")
}

func TestDroppedHashPartReturns(t *testing.T) {
	testsize.Slow(t)
	n, c := start(t)
	alice, bob := n.As("alice"), n.As("bob")
	const insert = "INSERT INTO m SELECT '2024-01-04', g FROM generate_series(1, 20) g ON CONFLICT DO NOTHING;"
	const counts = "SELECT count(*), count(DISTINCT tableoid) FROM m"
	alice.Run(`CREATE TABLE device AS SELECT generate_series(1, 20) k; ALTER TABLE device ADD PRIMARY KEY (k);
		CREATE TABLE m (ts timestamp, k int REFERENCES device, UNIQUE (k, ts)); SELECT create_hypertable('m', 'ts', 'k', 2); GRANT INSERT ON m TO bob;` + insert)
	alice.Run("SELECT set_number_partitions('m', 3); DROP TABLE m_p20240104_h0")
	c.Run("BEGIN; TABLE m")
	bob.Run(insert)
	c.Want("COMMIT;"+counts, "20|2")
	alice.Want("SELECT show_chunks('m')", "m_p20240104_h0", "m_p20240104_h1")
	alice.Want("ALTER TABLE m_p20240104 DETACH PARTITION m_p20240104_h1;"+insert+counts, "20|2")
	alice.Want("DROP TABLE m_p20240104_h0, m_p20240104_h11;"+insert+counts, "20|3")

	alice.Run("CREATE TABLE ref (k int, ts timestamp, FOREIGN KEY (k, ts) REFERENCES m (k, ts)); ALTER TABLE m_p20240104 DETACH PARTITION m_p20240104_h0")
	bob.Run(insert)
	alice.Run("INSERT INTO ref SELECT k, ts FROM m")
	alice.Fails("DELETE FROM m_p20240104_h01", "23503")
}

func TestSerializableSeesNewHashParts(t *testing.T) {
	testsize.Slow(t)
	n, a := start(t)
	b := n.As("postgres")
	a.Run(`CREATE TABLE m (ts timestamp, k int); SELECT create_hypertable('m', 'ts', 'k', 1); INSERT INTO m VALUES ('2024-01-04', 1), ('2024-01-11', 1);
		DROP TABLE m_p20240104_h0, m_p20240111_h0`)
	a.Run("BEGIN ISOLATION LEVEL SERIALIZABLE; TABLE m")
	b.Run("BEGIN ISOLATION LEVEL SERIALIZABLE; TABLE m")
	a.Run("INSERT INTO m VALUES ('2024-01-04', 1); COMMIT")
	b.Fails("INSERT INTO m VALUES ('2024-01-11', 1); COMMIT", "40001")
}
