package postgres_fdw_test

import (
	"os"
	"os/exec"
	"syscall"
	"testing"

	"datapunk/server/nodetest"
)

// Both a crash and a restore move the slot back, but only a restore changes the log.
func TestRestoredSource(t *testing.T) {
	t.Parallel()
	p, n := nodetest.StartPostgres(t, "wal_level=logical"), nodetest.Start(t)
	far := p.Connect("postgres")
	data := far.Run("CREATE TABLE a (id int PRIMARY KEY); CREATE TABLE b (id int PRIMARY KEY); SHOW data_directory")
	n.Run(`CREATE EXTENSION postgres_fdw; CREATE SERVER s FOREIGN DATA WRAPPER postgres_fdw OPTIONS (host '127.0.0.1', port '` + p.Port + `', dbname 'postgres');
		CREATE USER MAPPING FOR postgres SERVER s;` + importSource + createMirror)
	verified(t, n)
	const advance = "SELECT pg_logical_emit_message(true, '', repeat('x', 100000));"
	restart := func(whileDown func(), sql string) {
		n.Run("SELECT datapunk.pause_pipeline('p')")
		n.Await("SELECT state FROM datapunk.jobs", "paused")
		p.Stop(syscall.SIGQUIT)
		whileDown()
		p.Start()
		far = p.Connect("postgres")
		far.Run(sql)
		n.Run("SELECT datapunk.resume_pipeline('p')")
	}
	backUp := func() { nodetest.Must(t, exec.Command("cp", "-a", data, data+".copy").Run()) }
	restore := func() {
		nodetest.Must(t, os.RemoveAll(data))
		nodetest.Must(t, os.Rename(data+".copy", data))
	}
	for _, c := range []struct{ lost, added string }{
		{lost: "INSERT INTO a VALUES (1)"},
		{lost: "INSERT INTO a VALUES (2)", added: "INSERT INTO a VALUES (3); COMMIT;"},
		{lost: advance, added: "INSERT INTO a VALUES (4); COMMIT;"},
	} {
		t.Log(c)
		far.Run("INSERT INTO b SELECT count(*) FROM b")
		verified(t, n)
		restart(backUp, c.lost)
		n.Run("SELECT datapunk.resync_pipeline('p', 'a')")
		verified(t, n)
		restart(restore, c.added+advance+advance+advance)
		n.AwaitFailure("has other transactions")
		n.Run("SELECT datapunk.resync_pipeline('p', 'a')") // which is not enough
		n.AwaitFailure("has other transactions")
		n.Run("SELECT datapunk.resync_pipeline('p')")
		verified(t, n)
	}
}
