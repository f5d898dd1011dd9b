package connection

import (
	"testing"

	"datapunk/internal/testsize"
)

func TestClassify(t *testing.T) {
	testsize.Slow(t)
	for want, texts := range map[probeKind][]string{
		probePure: {`/* monitor */ SELECT NOT pg_catalog."pg_is_in_recovery" ( ) AS primary;`, "select * from PG_IS_IN_RECOVERY()",
			"values (pg_is_in_recovery()::int)", "select pg_promote(wait => true)"},
		probeReading: {"select pg_is_in_recovery(), count(*) from t", "begin; select pg_is_in_recovery(); commit",
			"select now() - pg_last_xact_replay_timestamp()"},
		probeSetup: {"BEGIN", "start transaction read only", "SET extra_float_digits = 3; SET application_name = 'x'"},
		probeOrdinary: {"select 1", "select 'pg_is_in_recovery()'", "select own.pg_is_in_recovery()", "select pg_is_in_recovery(",
			"select pg_is_in_recovery() into t", "select pg_is_in_recovery(); delete from t", "begin read write", "begin; select 1",
			"with d as (delete from t) select pg_is_in_recovery()"},
	} {
		for _, sql := range texts {
			if got := classifyProbe(sql); got != want {
				t.Errorf("%s: kind %d, want %d", sql, got, want)
			}
		}
	}
}
