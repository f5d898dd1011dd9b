package timescaledb

import "testing"

func TestImportState(t *testing.T) {
	n, c := start(t)
	c.Run(`CREATE TABLE m (day date, v int) WITH (tsdb.hypertable, tsdb.partition_column = 'day', tsdb.chunk_interval = '10 days');
		CREATE MATERIALIZED VIEW a WITH (tsdb.continuous) AS SELECT time_bucket('2 days', day, date '1970-01-01') AS day, sum(v) FROM m GROUP BY 1 WITH NO DATA;
		CREATE FUNCTION at(days int) RETURNS int8 RETURN days * 86400000000; GRANT ALL ON a, m TO bob`)
	const chunk = "SELECT _timescaledb_functions.import_chunk('m', at(3), at(8), now()) IS NULL"
	n.As("bob").Fails(chunk, "42501")
	c.Want(chunk, "f")
	c.Want(chunk, "t")
	c.Want("SELECT range_start::date, range_end::date FROM timescaledb_information.chunks WHERE hypertable_name = 'm'", "1970-01-04|1970-01-09")

	// The chunk of the first three days was dropped, and day 6 has changed.
	c.Run(`INSERT INTO m SELECT date '1970-01-01' + g, 1 FROM generate_series(3, 7) g;
		INSERT INTO a SELECT date '1970-01-01' + g, 100 FROM generate_series(0, 6, 2) g`)
	const state = "SELECT _timescaledb_functions.import_state('a', to_jsonb(ARRAY[[at(0), at(3) - 1], [at(6), at(6)]]), to_jsonb(ARRAY[[at(3), at(8)]]))"
	n.As("bob").Fails(state, "must be owner")
	c.Fails("SELECT _timescaledb_functions.import_state('a', '[[1]]', '[]')", "two times")
	c.Fails("SELECT _timescaledb_functions.import_state('m', '[]', '[]')", "not a continuous aggregate")
	c.Run(state + "; CALL refresh_continuous_aggregate('a', NULL, NULL)")
	c.Want("SELECT sum FROM a ORDER BY day", "100", "100", "100", "2")
	c.Run("REFRESH MATERIALIZED VIEW a")
	c.Want("SELECT sum FROM a ORDER BY day", "100", "100", "2", "2")
}
