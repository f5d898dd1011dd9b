package fuzz

import (
	"flag"
	"fmt"
	"testing"

	"datapunk/internal/optimization"
	"datapunk/internal/sqlfuzz"
	"datapunk/internal/testsize"
	"datapunk/server/servertest"
)

var effectsCount = flag.Int("effects", 60, "how many transactions TestEffectsFuzz compares with each reference")

// TestEffectsFuzz compares the writes and locks of functions with those on PostgreSQL, and without optimizations.
func TestEffectsFuzz(t *testing.T) {
	testsize.Slow(t)
	compare := func(t *testing.T, reference, settings string, portable bool) {
		d := duel{t: t, tables: sqlfuzz.EffectsSchema, contents: sqlfuzz.EffectsContents}
		d.sides = [2]*side{{url: fuzzNodes(t)(*servertest.Seed), schema: "sqlfuzz"}, {url: reference, schema: "sqlfuzz"}}
		d.begin()
		defer d.end()
		d.sides[1].exec(t, settings)
		g, switches, counts := sqlfuzz.NewEffects(*servertest.Seed, portable), servertest.RandomSwitches(*servertest.Seed), map[string]int{}
		for range *effectsCount {
			set := switches().SQL()
			d.sides[0].exec(t, set)
			d.compare(fmt.Sprintf("seed %d, %s", *servertest.Seed, set), g.Transaction(), true, counts)
		}
		logCounts(t, counts)
	}
	t.Run("postgres", func(t *testing.T) { // whose other joins read an input partly, or several times
		compare(t, servertest.ScratchPostgres(t), "SET enable_nestloop = off; SET enable_mergejoin = off; SET jit = off", true)
	})
	t.Run("plain", func(t *testing.T) {
		compare(t, servertest.Start(t), optimization.Switches{Disabled: optimization.All}.SQL(), false)
	})
}
