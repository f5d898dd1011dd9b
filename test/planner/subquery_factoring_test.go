package planner

import (
	"testing"

	"datapunk/server/config"
	"datapunk/server/servertest"
)

// TestCorrelationInEachArm checks that a subquery is hashed if all arms of an OR repeat its equality with the outer row.
func TestCorrelationInEachArm(t *testing.T) {
	c := servertest.NewQueryClient(t, config.Options{})
	c.Want("", "create table t as select g, nullif(g % 500, 7) k from generate_series(1, 3000) g", "analyze t")
	const query = "select sum((select count(*) from t i where i.k = t.k and i.g < 700 or i.k = t.k and i.g > 2900)) from t"
	c.Want("hashed SubPlan", "explain (analyze, verbose) "+query)
	c.Want(c.Query("select count(*) from t join t i using (k) where i.g < 700 or i.g > 2900"), query)
}
