package logic

import (
	"flag"
	"slices"
	"strings"
	"testing"

	"datapunk/internal/testsize"
	"datapunk/server/config"
	"datapunk/server/servertest"
)

// spillRows is how many rows an operator may hold in the configuration in which
// everything spills.
const spillRows = 2

// TestLogicSpilled runs the files of TestLogic with next to no memory, and with scans in parts: sorts
// merge many runs, hash tables are divided, kept rows are on disk, several goroutines read a table. Rows whose order the statement
// does not say may come in another one.
func TestLogicSpilled(t *testing.T) {
	testsize.Slow(t)
	if *servertest.OracleURL != "" || *servertest.RewriteFiles {
		t.Skip("the files belong to TestLogic")
	}
	n := servertest.StartNode(t, config.Options{Data: t.TempDir(), Listen: "127.0.0.1:0", SpillRows: spillRows, ScanParts: 4})
	logicVariant(t, servertest.URL(n), map[string]string{"work_mem": "64"}, anyOrder)
	files, bytes := n.Temporary().Total()
	counts := n.Temporary().Counts()
	t.Logf("spilled: %v; %d files, %d bytes", counts, files, bytes)
	t.Logf("scans in parts: %d", n.Spread())
	if n.Spread() == 0 {
		t.Error("no scan was parallel")
	}
	some := strings.Contains(flag.Lookup("test.run").Value.String(), "/")
	for kind, times := range counts {
		if times == 0 && !some {
			t.Errorf("no %s spilled: the files do not reach it any more", kind)
		}
	}
	if left, err := n.Temporary().Left(); len(left) > 0 || err != nil {
		t.Errorf("temporary files are left: %v %v", left, err)
	}
	if used := n.Memory().Used(); used != 0 {
		t.Errorf("%d bytes of memory are left", used)
	}
}

// anyOrder compares as asWanted does, but for the order of rows that a statement does not
// say.
func anyOrder(b *servertest.Block, got []string) bool {
	ordered := strings.Contains(strings.Join(strings.Fields(strings.ToUpper(b.SQL)), " "), "ORDER BY")
	return asWanted(b, got) || !ordered && slices.Equal(servertest.Sorted(got), servertest.Sorted(b.Want))
}
