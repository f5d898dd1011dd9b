package scrub_test

import (
	"strings"
	"testing"
	"time"

	"datapunk/internal/simulation"
	"datapunk/server/nodetest"
)

// The branch early was made from a commit of release 0.5, in which the index by_discount has zeros.
func TestOldCommitBringsBackIndex(t *testing.T) {
	needsRealSizes(t)
	simulation.Run(t, func(t *testing.T) {
		const (
			zeros = "SELECT count(*) FROM sale WHERE discount = 0 AND id > 65000"
			ended = "SELECT count(*) FROM datapunk.health WHERE detail = 'the check after the upgrade has not ended'"
		)
		n := start05(t, "release", "datapunk.scrub_share=0", "autovacuum=off", "autovacuum_naptime=3600")
		usesIndex := func(c *nodetest.Conn, query string) bool {
			return strings.Contains(c.Run("EXPLAIN "+query), "by_discount")
		}
		heals := func(c *nodetest.Conn) {
			t.Helper()
			c.Want(zeros, "0")
			time.Sleep(time.Minute)
			if c.Want(zeros, "0"); !usesIndex(c, zeros) {
				t.Error("the index is not used again")
			}
		}
		connect := func(database string) *nodetest.Conn { return nodetest.Connect(t, n.URL("postgres", database)) }
		early := connect("postgres/early")
		heals(early)
		early.Run("SELECT dolt_reset('--hard')")
		heals(early)
		early.Run("SELECT dolt_branch('old', 'HEAD')")
		heals(connect("postgres/old"))

		// A sound index is checked once, and not again for a later commit or after a restart.
		connect("sound").Run("SELECT dolt_branch('new')")
		for range 2 {
			c := connect("sound/new")
			c.Want(ended, "0")
			c.Run("SET enable_seqscan = off")
			c.Explains("SELECT * FROM small WHERE price + 1 = 1", "small_expr_idx")
			n.Restart()
		}
	})
}
