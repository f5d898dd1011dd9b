package shell

import (
	"os"
	"slices"
	"strings"
	"testing"
)

func TestHistoryFile(t *testing.T) {
	t.Parallel()
	path := t.TempDir() + "/history"
	if err := os.WriteFile(path, []byte(strings.Repeat("old\n", historyEntries)), 0o644); err != nil {
		t.Fatal(err)
	}
	shells := []*history{openHistory(path, t.Output()), openHistory(path, t.Output())}
	for i, entry := range []string{"SELECT\n1;", "SELECT 2;", " SELECT 3;", "ALTER ROLE a PASSWORD\n'x';", "ALTER ROLE a PASSWORD x;",
		`\c postgres://a:x@host/db`, `\set pw x`, "SELECT pgp_sym_encrypt(a, 'x');", strings.Repeat("x", historyEntryBytes+1)} {
		shells[i%2].entry = entry
		shells[i%2].finishEntry()
	}
	got := openHistory(path, t.Output()).entries
	if last := got[len(got)-3:]; len(got) > historyEntries || !slices.Equal(last, []string{"old", "SELECT\n1;", "SELECT 2;"}) {
		t.Errorf("%d entries, ending in %q", len(got), last)
	}
	if info, err := os.Stat(path); err != nil || info.Mode().Perm() != 0o600 {
		t.Errorf("%v, %v", info, err)
	}
}
