package compatibility

import (
	"archive/zip"
	"os"
	"testing"

	"datapunk/server/nodetest"
)

// TestDefinitionsOf05 checks that what release 0.5 has stored by other rules gives no wrong answer. See testdata/release-0.5.sql.
func TestDefinitionsOf05(t *testing.T) {
	archive, err := zip.OpenReader("testdata/release-0.5.zip")
	nodetest.Must(t, err)
	defer archive.Close()
	dir := t.TempDir()
	nodetest.Must(t, os.CopyFS(dir, archive))
	n := nodetest.StartIn(t, dir)

	for _, sql := range []string{"SELECT gross FROM item", "SELECT item FROM item", "DELETE FROM item WHERE gross = 2"} {
		n.Fails(sql, "0A000")
	}
	n.Want("SELECT net, (SELECT gross FROM book) FROM item", "1|3")
	n.Want("SELECT count(gross) FROM ONLY item", "0")
	n.Want("ALTER TABLE book ALTER gross SET EXPRESSION AS (2 * net); SELECT gross FROM item", "2")

	c := nodetest.Connect(t, n.URL("postgres", "english"))
	c.Run("SET enable_seqscan = off; SET enable_sort = off")
	for _, query := range []string{
		"SELECT w FROM t ORDER BY a", "SELECT w FROM t ORDER BY d", "SELECT w FROM part ORDER BY a",
		`SELECT w FROM t WHERE a < ARRAY['"D"'::jsonb] ORDER BY w`, `SELECT w FROM t WHERE d < ROW('"D"')::doc ORDER BY w`,
		`SELECT w FROM part WHERE a >= ARRAY['"a"'::jsonb] ORDER BY w`,
		"SELECT t.w FROM t JOIN part USING (a) ORDER BY a",
	} {
		c.Want(query, "a", "B", "c")
	}
	c.Want(`SELECT w FROM t WHERE a = ARRAY['"B"'::jsonb] AND d = ROW('"B"')::doc`, "B")
	c.Run("INSERT INTO part TABLE part")
	c.Want("SELECT count FROM groups", "2", "2", "2")
	if lowest, err := c.Try("SELECT min[1] ->> 0 FROM lowest"); err == nil && lowest != "a" {
		t.Errorf("the lowest is %s", lowest)
	}
	c.Want("REFRESH MATERIALIZED VIEW lowest; SELECT min[1] ->> 0 FROM lowest", "a")
}
