package node_test

import (
	"testing"

	"github.com/jackc/pgx/v5/pgproto3"

	"datapunk/internal/testsize"
	"datapunk/server/nodetest"
)

// TestDisconnect checks that a close cancels a running write, unless a Terminate precedes it, also in the same packet as the write.
func TestDisconnect(t *testing.T) {
	testsize.Slow(t)
	n := nodetest.Start(t)
	n.Run("CREATE TABLE t (a text); SELECT pg_advisory_lock(1)")
	for _, how := range []string{"pipelined", "terminated", "closed"} {
		conn, err := nodetest.Dial(t.Context(), n.URL("postgres", "postgres")+"&application_name="+how)
		nodetest.Must(t, err)
		conn.Frontend().Send(&pgproto3.Query{String: "INSERT INTO t SELECT current_setting('application_name') FROM pg_advisory_xact_lock(1)"})
		if how == "pipelined" {
			conn.Frontend().Send(&pgproto3.Terminate{})
		}
		nodetest.Must(t, conn.Frontend().Flush())
		n.Await("SELECT wait_event_type FROM pg_stat_activity WHERE application_name = '"+how+"'", "Lock")
		if how == "terminated" {
			nodetest.Must(t, conn.Close(t.Context()))
		} else {
			nodetest.Must(t, conn.Conn().Close())
		}
	}
	n.Await("SELECT application_name FROM pg_stat_activity WHERE application_name IN ('pipelined', 'terminated', 'closed') ORDER BY 1", "pipelined", "terminated")
	n.Run("SELECT pg_advisory_unlock(1)")
	n.Await("TABLE t ORDER BY 1", "pipelined", "terminated")
}
