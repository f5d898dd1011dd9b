package servertest

import (
	"flag"

	"datapunk/internal/optimization"
)

// The values of the flags that several packages of tests share. RegisterFlags describes them.
var (
	OracleURL      = new(string)
	RewriteFiles   = new(bool)
	Seed           = new(uint64(1))
	Sharded        = new(bool)
	UseResultCache = new(bool)

	historyBinary string
	fixedSwitches *optimization.Switches
)

// RegisterFlags declares the shared flags. A package that wants them has the line
//
//	var _ = servertest.RegisterFlags()
func RegisterFlags() bool {
	flag.StringVar(OracleURL, "oracle", "", "URL of a PostgreSQL server to run the tests against, or to compare with")
	flag.BoolVar(RewriteFiles, "rewrite", false, "write the server's results into the test files")
	flag.Uint64Var(Seed, "seed", 1, "seed of the random tests")
	flag.BoolVar(Sharded, "sharded", false, "use distributed tables in TestChaos, TestSQLFuzz and TestWaysFuzz, and run TestPlacedLogic")
	flag.BoolVar(UseResultCache, "result-cache", false, "run TestLogicResultCache, and the differential fuzzers with the result cache")
	flag.StringVar(&historyBinary, "history-binary", "", "server that a Process runs, instead of the test's own binary")
	flag.Func("disabled", "the optimizations that the fuzzers switch off, instead of random ones", func(list string) error {
		disabled, err := optimization.All.Parse(list)
		fixedSwitches = &optimization.Switches{Disabled: disabled}
		return err
	})
	return true
}
