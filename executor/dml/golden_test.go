package dml_test

import (
	"testing"

	"datapunk/executor/exectest"
	"datapunk/internal/testsize"
)

// TestChanges checks the writer's stages: defaults, constraints, indexes, foreign keys, ON CONFLICT and MERGE. The answers in the file are those of PostgreSQL 15.
func TestChanges(t *testing.T) {
	testsize.Slow(t)
	exectest.RunFile(t, "testdata/changes.txt")
}
