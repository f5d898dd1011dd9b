package s3_fdw_test

import (
	"fmt"
	"testing"

	_ "datapunk/feature/connect/s3_fdw"
	"datapunk/server/nodetest"
)

func TestObjects(t *testing.T) {
	store := nodetest.StartS3(t)
	n := nodetest.Start(t, "datapunk.outbound_allow="+store.Address)
	n.Fails("SELECT FROM read_csv('s3://bucket/a.csv')", "no foreign server")
	n.Run(fmt.Sprintf(`CREATE EXTENSION s3_fdw; CREATE ROLE ann LOGIN;
		CREATE SERVER lake FOREIGN DATA WRAPPER s3_fdw OPTIONS (endpoint 'http://%s', scope 's3://bucket/in');
		CREATE USER MAPPING FOR postgres SERVER lake OPTIONS (access_key_id '%s', secret_access_key '%s');
		COPY (SELECT 1 AS i) TO 's3://bucket/in/y=1/a b+ä%%.parquet'; COPY (SELECT 2 AS i) TO 's3://bucket/in/y=2/x/b.parquet';
		COPY (SELECT 3 AS i) TO 's3://bucket/in/c.csv.gz'; COPY (SELECT 3 AS i WHERE false) TO 's3://bucket/in/empty.json';
		COPY (SELECT i, repeat('x', 1000) FROM generate_series(1, 20000) i) TO 's3://bucket/in/large.csv';
		CREATE FOREIGN TABLE f (i int, y int) SERVER lake OPTIONS (filename 's3://bucket/in/**/*.parquet'); ANALYZE f;
		CREATE TABLE t (i int); COPY t FROM 's3://bucket/in/c.csv.gz' (FORMAT csv, HEADER); COPY t FROM 's3://bucket/in/*/*.parquet';
		COPY t FROM 's3://bucket/in/empty.json'`, store.Address, nodetest.S3AccessKey, nodetest.S3SecretKey))
	n.Want("TABLE f", "1|1", "2|2")
	n.Want("TABLE t ORDER BY 1", "1", "3")
	n.Fails("COPY (SELECT 1 / (20000 - i), repeat('x', 1000) FROM generate_series(1, 20000) i) TO 's3://bucket/in/large.csv'", "22012")
	n.Want("SELECT count(*), sum(i) FROM read_csv('s3://bucket/in/large.csv')", "20000|200010000")
	n.Fails("SELECT FROM read_csv('s3://bucket/in/none')", "58P01")
	n.Fails("SELECT FROM read_csv('s3://bucket/inner/a')", "no foreign server")
	n.Fails("SELECT FROM read_csv('s3://bucket/in/../a')", "invalid S3 URL")

	ann, query := n.As("ann"), "SELECT i FROM read_csv('s3://bucket/in/c.csv.gz')"
	ann.Fails(query, "no foreign server")
	n.Run("GRANT USAGE ON FOREIGN SERVER lake TO ann")
	ann.Fails(query, "403")
	ann.Run("CREATE USER MAPPING FOR ann SERVER lake OPTIONS (access_key_id 'tester', secret_access_key 'wrong')")
	ann.Fails(query, "SignatureDoesNotMatch")
	ann.Run("ALTER USER MAPPING FOR ann SERVER lake OPTIONS (SET secret_access_key '" + nodetest.S3SecretKey + "')")
	ann.Want(query, "3")
}
