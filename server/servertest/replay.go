package servertest

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"datapunk/server/config"
	"datapunk/server/nodetest"
)

// Replayed returns the release whose logic files and manual the tests are playing, or "" for those of this source.
// test/replay.sh runs today's tests in that release's tree.
func Replayed() string { return os.Getenv("DATAPUNK_REPLAY") }

// Differs reports an unexpected result of the block at a line of a file. In a replay it prints a record for
// test/replay.sh, which compares the records with the list of intended differences.
func Differs(t testing.TB, file string, line int, sql, got, want string) {
	t.Helper()
	details := fmt.Sprintf("%s\ngot\n  %s\nwant\n  %s", sql, indent(got), indent(want))
	if Replayed() == "" {
		t.Errorf("%s:%d: %s", file, line, details)
		return
	}
	sorted := func(text string) []string { return slices.Sorted(strings.SplitSeq(text, "\n")) }
	query := strings.Join(strings.Fields(strings.ToLower(sql)), " ")
	if strings.HasPrefix(query, "select") && !strings.Contains(query, "order by") &&
		slices.Equal(sorted(got), sorted(want)) {
		return // no release has promised an order
	}
	fmt.Printf("DIFFERS %s %s:%d\n  %s\n", Replayed(), strings.TrimPrefix(file, "../../"), line, indent(details))
}

func indent(text string) string { return strings.ReplaceAll(text, "\n", "\n  ") }

// startForReplay starts the built command, and returns its URL once it accepts sessions.
func startForReplay(t testing.TB, o config.Options) string {
	var flags []string
	for name, value := range o.Settings {
		flags = append(flags, "-c", name+"="+value)
	}
	d := nodetest.StartProcess(t, func(port, _ string) []string {
		return append([]string{Binary(t), "start", "--data", o.Data, "--listen", "127.0.0.1:" + port, "--socket", ""}, flags...)
	})
	url := "postgres://postgres@" + d.Address + "/postgres?sslmode=disable"
	for end := time.Now().Add(time.Minute); ; time.Sleep(20 * time.Millisecond) { // it listens while it starts up
		conn, err := pgconn.Connect(t.Context(), url)
		if err == nil {
			nodetest.Must(t, conn.Close(t.Context()))
			return url
		} else if time.Now().After(end) {
			t.Fatal(err)
		}
	}
}
