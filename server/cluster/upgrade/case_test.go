package upgrade_test

import (
	"archive/zip"
	"os"
	"testing"

	"datapunk/internal/simulation"
	"datapunk/internal/testsize"
	"datapunk/server/nodetest"
)

const (
	caseRules  = `SELECT upper('é' COLLATE "C")`
	readFormat = "SELECT pg_read_file('FORMAT')"
)

// startOld starts a node on a directory of format 1, in which a binary of cluster version 12 has run testdata/old.sql.
func startOld(t *testing.T, settings ...string) *nodetest.Node {
	archive, err := zip.OpenReader("testdata/old.zip")
	nodetest.Must(t, err)
	defer archive.Close()
	dir := t.TempDir()
	nodetest.Must(t, os.CopyFS(dir, archive))
	return nodetest.StartIn(t, dir, settings...)
}

func connect(t *testing.T, n *nodetest.Node, database string) *nodetest.Conn {
	return nodetest.Connect(t, n.URL("postgres", database))
}

func TestOldDatabaseKeepsCaseRules(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	n := startOld(t)
	n.Run("CREATE DATABASE copied TEMPLATE words")
	n.Want(readFormat, "datapunk kv 1\n")
	branch := func(c *nodetest.Conn) {
		c.Run("CREATE TABLE t ()")
		c.Run("SELECT dolt_commit('-m', 'first')")
		c.Run("SELECT dolt_branch('b')")
	}
	branch(connect(t, n, "words"))
	n.Want(readFormat, "datapunk kv 3\n")
	n.Run("CREATE TABLE ordered (id int PRIMARY KEY) WITH (datapunk.organization = insertion)")
	n.Want(readFormat, "datapunk kv 7\n")
	n.Run("CREATE DATABASE fresh")
	n.Want(readFormat, "datapunk kv 11\n")
	branch(connect(t, n, "fresh"))
	n.Restart()
	n.Run("CREATE DATABASE second TEMPLATE fresh")
	for _, database := range []string{"fresh", "fresh/b", "second"} {
		connect(t, n, database).Want(caseRules, "é")
	}
	for _, database := range []string{"words", "words/b", "copied"} {
		c := connect(t, n, database)
		c.Fails("INSERT INTO word VALUES ('É')", "word_folded")
		c.Want(`SET enable_seqscan = off; SELECT lower(w), w ILIKE 'é', w ~* 'é', w COLLATE mine ~* 'é' FROM word WHERE folded(w) = 'é'`, "é|t|f|t")
		c.Run(`CREATE DOMAIN early AS text COLLATE "en-US-x-icu" CHECK (VALUE < 'B'); CREATE FUNCTION is_early(x text) RETURNS bool RETURN x < 'B'`)
		c.Want(`SELECT 'å' < 'z' COLLATE "nb-NO-x-icu", to_regcollation('"en_US.utf8"')`, "t|NULL") // the order of earlier releases
		c.Want(`SELECT is_early(x), nullif('a', x || 'x') < 'B' FROM (SELECT 'a'::early) t (x)`, "t|f")
	}
}

func TestNewDirectoryExcludesOldBinaries(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	simulation.Run(t, testNewDirectoryExcludesOldBinaries)
}

func testNewDirectoryExcludesOldBinaries(t *testing.T) {
	n := nodetest.Start(t)
	n.Want(readFormat, "datapunk kv 11\n")
	n.Run("CALL datapunk.token()")
	n.Want("SELECT required_version FROM datapunk.cluster_version", "14")
}
