package timescaledb

import (
	"strings"
	"testing"

	"datapunk/internal/testsize"
)

func TestOverloadsDoNotCapturePolicies(t *testing.T) {
	testsize.Slow(t)
	n, c := start(t)
	alice := n.As("alice")
	c.Run(sales + `CREATE TABLE m (t int NOT NULL); SELECT create_hypertable('m', by_range('t', 10));
		CREATE FUNCTION present() RETURNS int STABLE RETURN 0; SELECT set_integer_now_func('m', 'present')`)
	for _, policy := range []struct{ kind, call, name string }{{"FUNCTION", "SELECT", "retention"}, {"FUNCTION", "SELECT", "compression"}, {"PROCEDURE", "CALL", "columnstore"}} {
		name := "_" + policy.name + "_policy"
		for ageType, arguments := range map[string]string{"text": "'sale', '100 years'", "interval": "'sale', interval '100 years'", "int2": "'m', 5::int2", "int4": "'m', 5", "int8": "'m', 5::int8"} {
			call, planted := policy.call+" add"+name+"("+arguments+")", policy.kind+" add"+name+"(regclass, "+ageType+")"
			c.Run(call + ";" + policy.call + " remove" + name + "(" + strings.Split(arguments, ",")[0] + ")")
			alice.Run("CREATE " + planted + map[string]string{"FUNCTION": " RETURNS void"}[policy.kind] + " LANGUAGE sql AS ''")
			c.Fails(call, "not unique")
			alice.Run("DROP " + planted)
		}
	}
}

func TestAgeIgnoresIntervalStyle(t *testing.T) {
	testsize.Slow(t)
	n, c := start(t)
	c.Run(sales + daily + "; SET intervalstyle = sql_standard")
	c.Run("SELECT add_continuous_aggregate_policy('daily', interval '3 days', -interval '26 hours' - interval '1 day', '1 day', initial_start => now() + '1 day')")
	n.As("postgres").Want("SELECT (config->>'end_offset')::interval FROM timescaledb_information.jobs WHERE hypertable_name = 'daily'", "-1 days -26:00:00")
}
