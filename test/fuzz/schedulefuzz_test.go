package fuzz

import (
	"flag"
	"os"
	"testing"

	"datapunk/internal/testsize"
	"datapunk/server/servertest"
	"datapunk/test/fuzz/schedulefuzz"
)

var (
	scheduleCount  = flag.Int("schedules", 200, "how many schedules TestScheduleFuzz plays")
	scheduleTarget = flag.String("target", "", "URL of a running server for TestScheduleFuzz, instead of this build")
)

// TestScheduleFuzz compares random interleavings of transactions with PostgreSQL.
func TestScheduleFuzz(t *testing.T) {
	testsize.Nightly(t)
	t.Parallel()
	reference, seed := servertest.ScratchPostgres(t), *servertest.Seed
	for _, part := range []struct {
		layout schedulefuzz.Layout
		tenths int
	}{{schedulefuzz.Ordinary, 6}, {schedulefuzz.Partitioned, 3}, {schedulefuzz.Distributed, 1}} {
		t.Run(string(part.layout), func(t *testing.T) {
			url := *scheduleTarget
			if url == "" && part.layout == schedulefuzz.Distributed {
				leader, _, _ := servertest.StartCluster(t, map[string]string{"datapunk.election_timeout": "5s"}, "CREATE EXTENSION citus")
				url = leader.URL()
			} else if url == "" {
				url = servertest.Start(t)
			}
			f, err := schedulefuzz.New(t.Context(), reference, url, part.layout)
			if err != nil {
				t.Fatal(err)
			}
			defer f.Close(t.Context())
			f.FixedKeys = part.layout == schedulefuzz.Distributed && os.Getenv("ORGANIZATION") == "insertion"
			for range max(*scheduleCount*part.tenths/10, 1) {
				f.Settings = servertest.RandomSwitches(seed)().SQL()
				if err := f.Run(t.Context(), seed); err != nil {
					t.Fatal(err)
				}
				seed++
			}
			if t.Logf("%+v", f.Stats); f.Schedules >= 20 && f.Waits == 0 {
				t.Error("no statement has waited")
			}
		})
	}
}
