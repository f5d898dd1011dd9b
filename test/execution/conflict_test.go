package execution

import (
	"testing"

	"datapunk/server/servertest"
)

// An error in computing the partition key must not be reported as a move to another partition.
func TestOnConflictReportsPartitionKeyError(t *testing.T) {
	db := servertest.Dial(t, servertest.Start(t))
	db.Do(`CREATE FUNCTION fragile(v int, seed bigint) RETURNS bigint IMMUTABLE LANGUAGE sql AS 'SELECT (1 / v)::bigint';
		CREATE OPERATOR CLASS fragile FOR TYPE int USING hash AS OPERATOR 1 =, FUNCTION 2 fragile(int, bigint);
		CREATE TABLE t (k int PRIMARY KEY) PARTITION BY HASH (k fragile);
		CREATE TABLE t0 PARTITION OF t FOR VALUES WITH (MODULUS 1, REMAINDER 0);
		INSERT INTO t VALUES (1);`)
	db.Refuses("INSERT INTO t VALUES (1) ON CONFLICT (k) DO UPDATE SET k = 0", "division by zero")
}
