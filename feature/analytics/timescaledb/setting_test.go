package timescaledb

import (
	"strings"
	"testing"

	"datapunk/internal/testsize"
	"datapunk/server/nodetest"
)

func TestFixedSettings(t *testing.T) {
	testsize.Slow(t)
	n, c := start(t)
	for _, sql := range []string{
		"SET timescaledb.enable_skipscan = @",
		"SELECT set_config('TimescaleDB.enable_skipscan', '@', false)",
		"ALTER ROLE bob SET timescaledb.enable_skipscan = @",
		"ALTER DATABASE postgres SET timescaledb.enable_skipscan = @",
		"ALTER SYSTEM SET timescaledb.enable_skipscan = @",
		"CREATE OR REPLACE FUNCTION f() RETURNS int SET timescaledb.enable_skipscan = @ RETURN 1",
		"ALTER FUNCTION f SET timescaledb.enable_skipscan = @",
	} {
		c.Fails(strings.Replace(sql, "@", "off", 1), "0A000")
		c.Run(strings.Replace(sql, "@", "yes", 1))
	}
	c.Run("SELECT f(), set_config('timescaledb.enable_skipscan', '', false), set_config('timescaledb.stats_max_chunks', NULL, false)")

	url := func(database, value string) string {
		return n.URL("bob", database) + "&options=-c%20timescaledb.enable_skipscan%3D" + value
	}
	if conn, err := nodetest.Dial(t.Context(), url("postgres", "off")); err == nil {
		conn.Close(t.Context())
		t.Error("the startup option was accepted")
	} else if !strings.Contains(err.Error(), "0A000") {
		t.Error(err)
	}
	nodetest.Connect(t, url("postgres", "on")).Want("SHOW timescaledb.enable_skipscan", "on")
	nodetest.Connect(t, url("template1", "off")).Run("SET timescaledb.enable_skipscan = 7") // without the extension
}

// Release 0.4 accepted any value in a function's SET clause, so its dumps may have one.
func TestFixedSettingInDump(t *testing.T) {
	testsize.Slow(t)
	n, c := start(t)
	c.Run("SET check_function_bodies = off; CREATE FUNCTION f() RETURNS int SET timescaledb.enable_skipscan = off RETURN 1")
	n.As("postgres").Want("SELECT f()", "1")
}

func TestFixedSettingInConfiguration(t *testing.T) {
	testsize.Slow(t)
	n := nodetest.Start(t, "timescaledb.enable_skipscan=off", "timescaledb.enable_chunk_append=on")
	n.Run("CREATE EXTENSION timescaledb")
	n.Want("SELECT detail FROM datapunk.health WHERE name = 'timescaledb setting'", "timescaledb.enable_skipscan has no effect in database postgres")
}
