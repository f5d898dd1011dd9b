package servertest

import (
	"testing"

	"datapunk/server/config"
)

// TestCorrelationInEachArm checks that a subquery is hashed if all arms of an OR repeat its equality with the outer row.
func TestCorrelationInEachArm(t *testing.T) {
	c := newColumnClient(t, config.Options{})
	c.want("", "create table t as select g, nullif(g % 500, 7) k from generate_series(1, 3000) g", "analyze t")
	const query = "select sum((select count(*) from t i where i.k = t.k and i.g < 700 or i.k = t.k and i.g > 2900)) from t"
	c.want("hashed SubPlan", "explain (analyze, verbose) "+query)
	c.want(c.ask("select count(*) from t join t i using (k) where i.g < 700 or i.g > 2900"), query)
}
