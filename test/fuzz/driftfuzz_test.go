package fuzz

import (
	"flag"
	"sync"
	"testing"

	segment "datapunk/index/column"
	"datapunk/internal/sqlfuzz"
	"datapunk/internal/testsize"
	"datapunk/internal/threshold"
	"datapunk/server/nodetest"
	"datapunk/server/servertest"
)

var driftCount = flag.Int("drift", 12, "how many queries TestDriftFuzz asks")

// TestDriftFuzz compares a node with PostgreSQL on a table of several column segments whose distributions differ. Each query runs
// often enough for its plan to be cached, under changing settings, while another session alters the table.
func TestDriftFuzz(t *testing.T) {
	if !threshold.Small {
		testsize.Nightly(t)
	}
	const perTable, runs = 60, 5
	theirs, ours := servertest.NewDatabase(t, servertest.ScratchPostgres(t), "drift"), servertest.NewDatabase(t, servertest.Start(t), "drift")
	other := servertest.Dial(t, ours.URL)
	for done := 0; done < *driftCount; done += perTable {
		seed := *servertest.Seed + uint64(done/perTable)
		d := sqlfuzz.NewDrift(seed, 2*segment.Rows+5000)
		both := func(sql ...string) { theirs.Do(sql...); ours.Do(sql...) }
		both(d.Schema(segment.Rows)...)
		both("SET TimeZone = '"+nodetest.TimeZone+"'; SET default_text_search_config = simple; SET jit = off", d.Settings())
		ours.Do("ALTER TABLE drift SET (datapunk.columnar = on)")
		both("VACUUM ANALYZE drift")
		for i := range min(perTable, *driftCount-done) {
			if i%10 == 9 {
				both(d.Change())
				ours.Do("VACUUM drift")
			}
			var concurrent sync.WaitGroup
			if sql := d.Maintenance(); i%4 == 3 {
				concurrent.Go(func() {
					if _, err := other.Try(sql); err != nil {
						t.Errorf("seed %d: %s: %v", seed, sql, err)
					}
				})
			}
			query := d.Query()
			for range runs {
				settings := d.Settings()
				if got, want := ours.Do(settings, query), theirs.Do(settings, query); got != want {
					t.Errorf("seed %d, query %d, after %s:\n%s\n got %s\nwant %s", seed, i, settings, query, servertest.Truncate(got, 300), servertest.Truncate(want, 300))
					break
				}
			}
			concurrent.Wait()
		}
		both("DROP TABLE drift")
	}
}

// TestSegmentAnswers has fixed cases of the same kinds, which need no PostgreSQL.
func TestSegmentAnswers(t *testing.T) {
	testsize.Slow(t)
	db := servertest.NewDatabase(t, servertest.Start(t), "answers")
	db.Do("CREATE EXTENSION citext", "CREATE TABLE sale (id int PRIMARY KEY, amount numeric, shop text, tag citext) WITH (datapunk.columnar = on)",
		"INSERT INTO sale SELECT g, CASE WHEN g <= 65536 THEN g ELSE g * 0.001 END, chr(97 + g % 2), (ARRAY['x', 'X', 'y'])[1 + g % 3] FROM generate_series(1, 75000) g",
		"CREATE INDEX ON sale USING bitmap (tag)", "VACUUM ANALYZE sale")
	want := func(query, rows string) {
		t.Helper()
		if got := db.Do(query); got != rows {
			t.Errorf("%s: got %q, want %q", query, got, rows)
		}
	}
	want("SELECT id FROM sale ORDER BY amount DESC LIMIT 2", "65536 65535")
	want("SELECT id FROM sale ORDER BY amount LIMIT 2 OFFSET 64", "65 65537")
	want("SELECT count(*) FROM sale WHERE tag = 'X'", "50000")
	for _, shop := range []string{"a", "a", "a", "a", "b", "a"} {
		db.Do("BEGIN", "SET LOCAL open."+shop+" = yes")
		want("SELECT min(shop), count(*) FROM sale WHERE current_setting('open.' || shop, true) = 'yes'", shop+"|37500")
		db.Do("COMMIT")
	}
}
