package fileinfo_test

import (
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"testing"

	_ "datapunk/feature/connect/file_fdw"
	_ "datapunk/feature/connect/fileinfo"
	"datapunk/server/nodetest"
)

func TestFilesAndURLs(t *testing.T) {
	dir := t.TempDir()
	web := httptest.NewServer(http.FileServer(http.Dir(dir)))
	defer web.Close()
	n := nodetest.Start(t, "datapunk.outbound_allow="+web.Listener.Addr().String())
	in := strings.NewReplacer("$DIR", dir, "$URL", web.URL).Replace
	n.Run(`CREATE TABLE t (i int, b bool, n numeric(30,2), f float8, s text, d date, c time, ts timestamp, tz timestamptz, y bytea, u uuid, a int[]);
		INSERT INTO t VALUES (1, true, -1234567890123456789012.50, 1e-30, E' <a>,"_x0041_\r\n\x01ä', '2024-02-29', '23:59:01', '1999-12-31 01:02:03.5',
			now(), '\x00ff', gen_random_uuid(), '{1,NULL}');
		INSERT INTO t (i, n, d) VALUES (2, -1.28, '1850-01-01'); CREATE TABLE back (LIKE t); CREATE EXTENSION file_fdw;
		CREATE SERVER files FOREIGN DATA WRAPPER file_fdw; CREATE ROLE datapunk_outbound; CREATE ROLE ann LOGIN`)
	for _, name := range strings.Fields("csv.gz tsv.xz ndjson.lz4 parquet parquet.zip arrow arrows.zst avro avro.gz xlsx xlsx.gz") {
		n.Want(in("COPY t TO '$DIR/t."+name+"' (FORMAT auto); TRUNCATE back; COPY back FROM '$URL/t."+name+"'; TABLE back"), n.Run("TABLE t"))
	}
	n.Want(in("COPY back FROM '$DIR/t.csv.gz' (FORMAT csv, HEADER); SELECT count(*) FROM back"), "4")
	n.Want(in(`CREATE FOREIGN TABLE every (i int, file text) SERVER files OPTIONS (filename '$DIR/t.*', format 'auto', filename_column 'file');
		ANALYZE every; SELECT count(*), count(DISTINCT file) FROM every WHERE i = 2`), "11|11")
	n.Want(in(`CREATE FOREIGN TABLE web () INHERITS (back) SERVER files OPTIONS (filename '$URL/t.csv.gz?key=secret', format 'csv', header 'on');
		SELECT sum(i) FROM web`), "3")
	n.Want("EXPLAIN (COSTS off) TABLE web", "Foreign Scan on web", in("  Foreign File: $URL/t.csv.gz"))

	nodetest.Must(t, os.WriteFile(dir+"/dirty", []byte("My report\n\ni;s\n1;a\n2\n3;<p>b&amp c\n"), 0o600))
	n.Want(in(`SELECT format, compression, encoding, delimiter, skip, header, columns->0->>'type', row_count, bad_lines->0->'line'
		FROM datapunk.sniff('$DIR/dirty')`), "csv|NULL|utf-8|;|2|t|bigint|2|5")
	n.Want(in("SELECT size, datapunk.extract_text(content, 'text/html') FROM read_blob('$DIR/dirty')"), "34|My report i;s 1;a 2 3;\nb& c")
	n.Want(in("SELECT left(content, 3) FROM read_text('$DIR/t.csv.gz')"), "i,b")
	n.Fails(in("COPY back (i, s) FROM '$DIR/dirty' (FORMAT csv, DELIMITER ';')"), "line 1")
	n.Want(in("COPY back (i, s) FROM '$DIR/dirty' (FORMAT csv_auto, error_table 'e'); SELECT line_no, raw FROM e"), "5|2")

	ann, query := n.As("ann"), in("SELECT sum(i) FROM read_avro('$URL/t.avro')")
	ann.Fails(query, "datapunk_outbound")
	n.Run("GRANT datapunk_outbound TO ann; GRANT USAGE ON FOREIGN SERVER files TO ann; GRANT CREATE ON SCHEMA public TO ann")
	ann.Want(query, "3")
	ann.Fails(in("SELECT FROM datapunk.sniff('$DIR/dirty')"), "pg_read_server_files")
	ann.Fails(in("SELECT FROM read_blob(ARRAY['$URL/dirty', '$DIR/dirty'])"), "pg_read_server_files")
	ann.Fails(in("CREATE FOREIGN TABLE x (path text) SERVER files OPTIONS (filename '$DIR/*', format 'blob')"), "pg_read_server_files")
	ann.Fails(in("COPY (SELECT 1) TO '$URL/x.csv'"), "0A000")
}
