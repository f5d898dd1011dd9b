package protocol

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5/pgproto3"

	"datapunk/server/servertest"
)

// TestPortalParts reads the rows of portals that Bind made in parts: by Execute with a limit, and by FETCH and MOVE.
// A number stands for Execute with that limit, and s for "portal suspended".
func TestPortalParts(t *testing.T) {
	ctx := context.Background()
	url := servertest.Start(t)
	if *servertest.OracleURL != "" {
		url = *servertest.OracleURL
	}
	conn := servertest.Connect(t, url)
	if _, err := conn.Exec(ctx, "DROP TABLE IF EXISTS portal_parts; CREATE TABLE portal_parts(g int); INSERT INTO portal_parts SELECT generate_series(1, 4)"); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct{ sql, steps, want string }{
		{"SELECT generate_series(1, 3)", "2 2 2", "1 2 s 3 SELECT 1 SELECT 0"},
		{"SELECT generate_series(1, 3)", "3 0", "1 2 3 s SELECT 0"},
		{"UPDATE portal_parts SET g = g + 100 RETURNING g", "3 0 0", "101 102 103 s 104 UPDATE 1 UPDATE 0"},
		{"UPDATE portal_parts SET g = g + 100 RETURNING g", "0 0", "101 102 103 104 UPDATE 4 UPDATE 0"},
		{"UPDATE portal_parts SET g = g + 100", "1 1", "UPDATE 4 55000"},
		{"WITH d AS (DELETE FROM portal_parts RETURNING g) SELECT * FROM d", "3 3", "1 2 3 s 4 SELECT 1"},
		{"EXECUTE four", "3 3", "1 2 3 s 4 SELECT 1"},
		{"FETCH 3 FROM declared", "2 2", "1 2 s 3 FETCH 1"},
		{"SHOW work_mem", "2 2", "4MB SHOW SHOW"},
		{"SELECT generate_series(1, 6)", "FETCH_2_FROM_p 2 MOVE_1_IN_p 1", "1 2 FETCH 2 3 4 s MOVE 1 6 s"},
		{"SELECT generate_series(1, 6)", "1 FETCH_BACKWARD_1_FROM_p", "1 s 55000"},
		{"EXECUTE four", "FETCH_2_FROM_p 9", "1 2 FETCH 2 3 4 SELECT 2"},
		{"DELETE FROM portal_parts", "FETCH_2_FROM_p", "XX000"},
		{"SELECT generate_series(1, 6)", "2 SELECT_1/0 2 FETCH_2_FROM_p", "1 2 s 22012 25P02 25P02"},
		{"SELECT generate_series(1, 6)", "2 CLOSE_p SELECT_1/0 2 FETCH_2_FROM_p", "1 2 s CLOSE CURSOR 22012 34000 25P02"},
		{"SELECT generate_series(1, 6)", "2 CLOSE_p 2 2 FETCH_2_FROM_p", "1 2 s CLOSE CURSOR 34000 34000 25P02"},
		{"SELECT generate_series(1, 6)", "2 ROLLBACK 2", "1 2 s ROLLBACK 34000"},
		{"SELECT generate_series(1, 6)", "2 SAVEPOINT_s SELECT_1/0 ROLLBACK_TO_s 2 CLOSE_p 2", "1 2 s SAVEPOINT 22012 ROLLBACK 3 4 s CLOSE CURSOR 34000"},
		{"SELECT 1/g FROM generate_series(0,1) g", "2 2", "22012 25P02"},
		{"COMMIT", "2 2", "COMMIT 34000"},
		{"ROLLBACK", "SELECT_1/0 2 2", "22012 25P02 25P02"},
	} {
		t.Run(strings.ReplaceAll(c.sql, " ", "_")+"/"+c.steps, func(t *testing.T) {
			if _, err := conn.Exec(ctx, "BEGIN; DEALLOCATE ALL; DECLARE declared CURSOR FOR SELECT generate_series(1, 9); PREPARE four AS SELECT generate_series(1, 4)"); err != nil {
				t.Fatal(err)
			}
			defer conn.Exec(ctx, "ROLLBACK")
			wire := conn.PgConn().Frontend()
			var got []string
			answer := func() {
				if err := wire.Flush(); err != nil {
					t.Fatal(err)
				}
				for {
					m, err := wire.Receive()
					if err != nil {
						t.Fatal(err)
					}
					switch m := m.(type) {
					case *pgproto3.DataRow:
						got = append(got, string(m.Values[0]))
					case *pgproto3.CommandComplete:
						got = append(got, string(m.CommandTag))
					case *pgproto3.PortalSuspended:
						got = append(got, "s")
					case *pgproto3.ErrorResponse:
						got = append(got, m.Code)
					case *pgproto3.ReadyForQuery:
						return
					}
				}
			}
			wire.Send(&pgproto3.Parse{Query: c.sql})
			wire.Send(&pgproto3.Bind{DestinationPortal: "p"})
			for _, step := range strings.Fields(c.steps) {
				limit := uint32(0)
				if _, err := fmt.Sscan(step, &limit); err != nil {
					wire.Send(&pgproto3.Sync{})
					answer()
					wire.Send(&pgproto3.Query{String: strings.ReplaceAll(step, "_", " ")})
				} else {
					wire.Send(&pgproto3.Execute{Portal: "p", MaxRows: limit})
					wire.Send(&pgproto3.Sync{})
				}
				answer()
			}
			if text := strings.Join(got, " "); text != c.want {
				t.Errorf("got %s, want %s", text, c.want)
			}
		})
	}
}
