package datacatalog_test

import (
	"io"
	"strconv"
	"testing"

	"datapunk/catalog/lastwrite"
	"datapunk/ext"
	"datapunk/internal/testsize"
	"datapunk/server/config"
	"datapunk/server/nodetest"
	"datapunk/types"
)

func TestDropForgetsLastWrite(t *testing.T) {
	testsize.Slow(t)
	running, err := nodetest.StartNode(t, config.Options{Data: t.TempDir(), Listen: "127.0.0.1:0", Log: io.Discard})
	nodetest.Must(t, err)
	t.Cleanup(func() { nodetest.Must(t, running.Stop()) })
	host, err := running.Host()
	nodetest.Must(t, err)
	inside, err := host.Connect(ext.Login{Database: "postgres"})
	nodetest.Must(t, err)
	defer inside.Close()
	connect := func(database string) *nodetest.Conn {
		return nodetest.Connect(t, "postgres://postgres@"+running.Addr()+"/"+database+"?sslmode=disable")
	}
	// load creates a table, and returns a function that checks whether it has a record.
	load := func(c *nodetest.Conn, name string) func(bool) {
		oid := func(sql string) types.OID {
			n, err := strconv.ParseUint(c.Run(sql), 10, 32)
			nodetest.Must(t, err)
			return types.OID(n)
		}
		c.Run("CREATE TABLE " + name + " AS SELECT 1")
		database, table := oid("SELECT oid FROM pg_database WHERE datname = current_database()"), oid("SELECT '"+name+"'::regclass::oid")
		return func(want bool) {
			t.Helper()
			nodetest.Must(t, inside.Do(t.Context(), func(s ext.Session) error {
				at, err := lastwrite.Read(s.Store(), database, table)
				if at != 0 != want {
					t.Errorf("the record of %s is %d", name, at)
				}
				return err
			}))
		}
	}
	c := connect("postgres")
	c.Run("CREATE DATABASE other")
	dropped, kept, other := load(c, "dropped"), load(c, "kept"), load(connect("other"), "other")
	c.Run("BEGIN; DROP TABLE dropped; ROLLBACK")
	dropped(true)
	c.Run("BEGIN; DROP TABLE dropped; SAVEPOINT s; DROP TABLE kept; ROLLBACK TO s; COMMIT")
	dropped(false)
	other(true)
	c.Run("DROP DATABASE other WITH (FORCE)")
	other(false)
	kept(true)
}
