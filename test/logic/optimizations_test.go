package logic

import (
	"maps"
	"math/rand/v2"
	"os"
	"regexp"
	"strings"
	"testing"

	"datapunk/internal/optimization"
	"datapunk/internal/testsize"
	"datapunk/server/nodetest"
	"datapunk/server/servertest"
)

// TestLogicUnoptimized runs the logic files with all optimizations off.
func TestLogicUnoptimized(t *testing.T) {
	testsize.Slow(t)
	logicSwitched(t, optimization.Switches{Disabled: optimization.All})
}

// TestLogicFallbacks runs them with all fallbacks forced.
func TestLogicFallbacks(t *testing.T) {
	testsize.Slow(t)
	logicSwitched(t, optimization.Switches{Forced: optimization.WithFallback})
}

// TestLogicRandomSwitches runs them with the subsets of -seed.
func TestLogicRandomSwitches(t *testing.T) {
	testsize.Nightly(t)
	r := rand.New(rand.NewPCG(*servertest.Seed, 0))
	logicSwitched(t, optimization.Switches{
		Disabled: optimization.All.Sample(r, 0.5),
		Forced:   optimization.WithFallback.Sample(r, 0.5),
	})
}

func logicSwitched(t *testing.T, s optimization.Switches) {
	if *servertest.OracleURL != "" || *servertest.RewriteFiles {
		t.Skip("the files belong to TestLogic")
	}
	t.Log(s.SQL())
	settings := map[string]string{
		optimization.DisabledSetting: s.Disabled.String(),
		optimization.ForcedSetting:   s.Forced.String(),
	}
	logicVariant(t, servertest.Start(t), settings, func(b *servertest.Block, got []string) bool {
		code, _ := servertest.ErrorOf(got)
		return anyOrder(b, got) || code == "" && strings.HasPrefix(strings.ToUpper(b.SQL), "EXPLAIN")
	})
}

var needsLine = regexp.MustCompile(`(?m)^# Needs ([a-z, -]+): `)

// keepNeeded exempts from the switches the optimizations that a file names in a line "# Needs NAMES: REASON".
func keepNeeded(t *testing.T, file string, settings map[string]string) map[string]string {
	if _, switched := settings[optimization.DisabledSetting]; !switched {
		return settings
	}
	text, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	settings = maps.Clone(settings)
	for _, line := range needsLine.FindAllSubmatch(text, -1) {
		needed, err := optimization.All.Parse(string(line[1]))
		if err != nil {
			t.Fatal(err)
		}
		for name, list := range settings {
			set, _ := optimization.All.Parse(list)
			settings[name] = set.Without(needed).String()
		}
	}
	return settings
}

func TestOptimizationSettings(t *testing.T) {
	n := nodetest.Start(t)
	n.Run(`CREATE TABLE t (id int PRIMARY KEY); CREATE ROLE visitor;
		CREATE FUNCTION joins() RETURNS bool LANGUAGE plpgsql AS $$DECLARE plan text; BEGIN
			EXPLAIN (FORMAT JSON) SELECT a.id FROM t a LEFT JOIN t b USING (id) INTO plan;
			RETURN plan LIKE '%Join Type%';
		END$$`)
	n.Want("SELECT joins()", "f")
	n.Want("SET LOCAL datapunk.disabled_optimizations = 'Unused-Removal'; SELECT joins()", "t")
	n.Want("SELECT joins()", "f")
	n.Want("SET LOCAL datapunk.disabled_optimizations = 'all, -unused-removal'; SELECT joins()", "f")
	n.Want("ALTER FUNCTION joins SET datapunk.disabled_optimizations = 'all'; SELECT joins()", "t")
	n.Fails("SET datapunk.disabled_optimizations = 'zone-map'", "22023")
	n.Fails("SET datapunk.forced_fallbacks = 'zone-maps'", "22023")
	n.Fails("SET ROLE visitor; SET datapunk.forced_fallbacks = 'all'", "42501")
}

func TestFullJoinWithoutFolding(t *testing.T) {
	n := nodetest.Start(t, "datapunk.disabled_optimizations=constant-folding")
	n.Run("CREATE TABLE a AS SELECT interval '1 day' AS span")
	n.Want("SELECT count(*) FROM a FULL JOIN (SELECT NULL::interval AS n FROM a) s ON a.span = s.n", "2")
}
