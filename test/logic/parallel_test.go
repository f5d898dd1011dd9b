package logic

import (
	"testing"

	"datapunk/internal/invariant"
	"datapunk/server/config"
	"datapunk/server/servertest"
)

// TestLogicSpread runs the files of TestLogic with everything in parts that can be: several goroutines
// read a table, join its rows and filter them. The rows come in the same order all the same.
func TestLogicSpread(t *testing.T) {
	if testing.Short() && !invariant.Enabled {
		t.Skip("make test-invariants")
	}
	if *servertest.OracleURL != "" || *servertest.RewriteFiles {
		t.Skip("the files belong to TestLogic")
	}
	n := servertest.StartNode(t, config.Options{Data: t.TempDir(), Listen: "127.0.0.1:0", ScanParts: 4})
	logicVariant(t, servertest.URL(n), nil, asWanted)
	if n.Spread() == 0 {
		t.Error("nothing was done in parts")
	}
}
