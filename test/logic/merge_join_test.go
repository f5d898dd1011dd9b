package logic

import (
	"testing"

	"datapunk/internal/invariant"
	"datapunk/server/servertest"
)

// TestLogicMerged runs the files of TestLogic with merge joins wherever they can be.
func TestLogicMerged(t *testing.T) {
	if testing.Short() && !invariant.Enabled {
		t.Skip("make test-invariants")
	}
	if *servertest.OracleURL != "" || *servertest.RewriteFiles {
		t.Skip("the files belong to TestLogic")
	}
	logicVariant(t, servertest.Start(t), map[string]string{"enable_hashjoin": "off", "enable_nestloop": "off"}, anyOrder)
}
