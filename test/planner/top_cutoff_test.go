package planner

import (
	"testing"

	"datapunk/internal/testsize"
	"datapunk/server/servertest"
)

// TestTopCutoff compares top-N queries on scattered values, with ties and nulls, between segments and the row store.
func TestTopCutoff(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	db := servertest.StartWithSettings(t, "", nil)
	db.Do(`CREATE TABLE scattered USING columnar AS SELECT id, nullif(hashint4(id) % 3000, 7) AS v, 'k' || id % 3 AS k FROM generate_series(1, 40000) id`)
	db.Do("VACUUM ANALYZE scattered")
	db.Do("UPDATE scattered SET v = 5000 WHERE id = 39000")
	for _, order := range []string{"v", "v DESC", "v NULLS FIRST", "v DESC NULLS LAST"} {
		sql := "SELECT string_agg(t::text, ' ') FROM (SELECT * FROM scattered WHERE k <> 'k1' ORDER BY " + order + ", id DESC LIMIT 9) t"
		db.Do("SET datapunk.columnar = off")
		want := db.Do(sql)
		db.Do("RESET datapunk.columnar")
		if got := db.Do(sql); got != want {
			t.Errorf("ORDER BY %s: %s, want %s", order, got, want)
		}
	}
}
