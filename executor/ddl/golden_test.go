package ddl_test

import (
	"testing"

	"datapunk/executor/exectest"
	"datapunk/internal/testsize"
)

// TestStatements checks the results of DDL on tables with rows. The answers in the file are those of PostgreSQL 15.
func TestStatements(t *testing.T) {
	testsize.Slow(t)
	exectest.RunFile(t, "testdata/statements.txt")
}
