package servertest

import (
	"testing"

	"datapunk/internal/invariant"
)

// TestLogicMerged runs the files of TestLogic with merge joins wherever they can be.
func TestLogicMerged(t *testing.T) {
	if testing.Short() && !invariant.Enabled {
		t.Skip("make test-invariants")
	}
	if *oracle != "" || *rewrite {
		t.Skip("the files belong to TestLogic")
	}
	logicVariant(t, Start(t), map[string]string{"enable_hashjoin": "off", "enable_nestloop": "off"}, anyOrder)
}
