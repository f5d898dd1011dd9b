package scan_test

import (
	"testing"

	"datapunk/executor/exectest"
	"datapunk/internal/testsize"
)

// TestScans checks that sequential, index and bitmap scans return the same rows. The answers in the file are those of PostgreSQL 15.
func TestScans(t *testing.T) {
	testsize.Slow(t)
	exectest.RunFile(t, "testdata/scans.txt")
}
