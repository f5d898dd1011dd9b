package pipeline_test

import (
	"testing"
)

const ledger = "SELECT records_read, records_loaded, rows_rejected, records_filtered, rows_loaded FROM datapunk.pipelines"

const skipSevens = `CREATE FUNCTION skip() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RETURN NULL; END';
	CREATE TRIGGER skip BEFORE INSERT ON t FOR EACH ROW WHEN (new.id % 7 = 0) EXECUTE FUNCTION skip();`

func TestLedgerOfExpandingTransform(t *testing.T) {
	n, s := startFiles(t, `, transform => $$SELECT e::int AS id, '2026-01-31' AS day, NULL AS n FROM batch, jsonb_array_elements(ids) e$$`)
	n.Run(skipSevens + "ALTER TABLE t ADD day date, ADD n int")
	s.put("a.json", `[{"ids": [1, 2, 3]}, {"ids": []}, {"ids": [7, 14]}, {"ids": [4, 21]}, {"ids": [5, -1]}, {"ids": [6]}]`)
	n.Await(ledger, "6|3|1|2|5")
	n.Want("SELECT records_read, records_loaded, rejected, records_filtered, rows FROM datapunk.copy_history", "6|3|1|2|5")
	n.Want("SELECT array_agg(id ORDER BY id), min(day) FROM t", "{1,2,3,4,6}|2026-01-31")
}
