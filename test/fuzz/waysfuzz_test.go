package fuzz

import (
	"context"
	"flag"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"datapunk/internal/optimization"
	"datapunk/internal/sqlfuzz"
	"datapunk/internal/testsize"
	"datapunk/server/servertest"
)

var (
	waysCount   = flag.Int("ways", 150, "how many random statements TestWaysFuzz asks")
	waysTables  = flag.Bool("tables", false, "TestWaysFuzz prints how the tables of the seed are made, and asks nothing")
	waysLasting = flag.Bool("lasting", false, "TestWaysFuzz prints the statements that change its tables for good")
	waysShared  = flag.Bool("shared", false, "TestWaysFuzz asks three nodes, which share all that they can")
	waysSlow    = flag.Float64("slower", 0, "TestWaysFuzz also reports statements that take so many times as long as on PostgreSQL")
)

// TestWaysFuzz asks a node and a PostgreSQL statements for which there are many plans. The node's settings make it take now these
// and now those. Each statement is asked with three sets of constants, since the node keeps its plan.
func TestWaysFuzz(t *testing.T) {
	testsize.Slow(t)
	const ofSchema, ofSettings, variants = 500, 10, 3
	if *waysTables {
		fmt.Println(strings.Join(sqlfuzz.NewWays(*servertest.Seed).Schema(), ";\n") + ";")
		return
	}
	theirs, nodes := fuzzSides(t)
	if *waysShared {
		a, _, _ := servertest.StartCluster(t, map[string]string{"datapunk.distribute": "always", "datapunk.election_timeout": "10s"})
		nodes = func(uint64) string { return a.URL() }
		defer func() { t.Logf("the other nodes did %d shares", a.Node.Shared()) }()
	}
	counts := map[string]int{}
	for done := 0; done < *waysCount; done += ofSchema {
		seed := *servertest.Seed + uint64(done/ofSchema)
		w := sqlfuzz.NewWays(seed)
		d := duel{t: t, tables: w.Schema(), limit: 300 * time.Millisecond, sides: [2]*side{{url: nodes(seed), schema: "sqlfuzz"}, {url: theirs, schema: "sqlfuzz"}}}
		d.begin()
		d.sides[1].exec(t, "SET jit = off; SET max_parallel_workers_per_gather = 0") // its workers lose rows when they run again under another LIMIT
		settings, switches := "", servertest.RandomSwitches(seed)
		for i := range min(ofSchema, *waysCount-done) {
			if i%ofSettings == 0 {
				settings = w.Settings()
				if set := switches(); set != (optimization.Switches{}) {
					settings += "; " + set.SQL()
				}
				d.hindered = settings != "RESET ALL"
			}
			for _, sql := range w.Lasting() {
				d.sides[0].exec(t, "RESET ALL")
				d.lasting(seed, sql)
			}
			d.sides[0].exec(t, settings)
			where := fmt.Sprintf("seed %d, %s", seed, settings)
			statement, change := w.Statement()
			for variant, last := 0, ""; variant < variants && statement.String() != last; variant++ {
				last = statement.String()
				if !d.compare(where, statement, change, counts) || !d.hindered && d.slower(where, statement, change) || d.sides[0].took+d.sides[1].took > d.limit/5 {
					break
				}
				if variant == 0 && !change {
					d.repeated(where, last)
				}
				w.Vary()
			}
		}
		d.lasting(seed, "ROLLBACK")
		d.end()
	}
	logCounts(t, counts)
}

// repeated has the node run a prepared query several times, for which it may use the same operators. They have to give the same rows.
func (d *duel) repeated(where, sql string) {
	s := d.sides[0]
	if s.conn.TxStatus() != 'I' { // an error would end the transaction
		return
	}
	ctx := context.Background()
	if _, err := s.conn.Prepare(ctx, "again", sql, nil); err != nil {
		return
	}
	defer s.conn.Deallocate(ctx, "again")
	var first []string
	for run := range 3 {
		result := s.conn.ExecPrepared(ctx, "again", nil, nil, nil).Read()
		var rows []string
		for i := range result.Rows {
			rows = append(rows, printed(result.Rows[i:i+1]))
		}
		slices.Sort(rows)
		if run == 0 {
			first = rows
		}
		if result.Err == nil && !slices.Equal(rows, first) {
			d.t.Errorf("%s: run %d gives %d rows, not %d, or others:\n%s", where, run+1, len(rows), len(first), sql)
			return
		}
	}
}

// lasting runs a statement on both sides that is not undone.
func (d *duel) lasting(seed uint64, sql string) {
	if *servertest.Sharded { // which refuses that level across groups
		sql = strings.ReplaceAll(sql, "SERIALIZABLE", "REPEATABLE READ")
	}
	if *waysLasting {
		fmt.Println(sql + ";")
	}
	ours, theirs := d.both(func(s *side) []string {
		s.conn.Exec(context.Background(), "SET statement_timeout = 0; SET client_min_messages = error").ReadAll()
		return (&servertest.Block{Head: "statement", SQL: sql}).Run(context.Background(), s.conn, &s.notices)
	})
	if code, _ := servertest.ErrorOf(theirs); code != "" || !slices.Equal(ours, theirs) {
		d.t.Fatalf("seed %d: %s: %v, want %v", seed, sql, ours, theirs)
	}
}

func (s *side) exec(t *testing.T, sql string) {
	t.Helper()
	if _, err := s.conn.Exec(context.Background(), sql).ReadAll(); err != nil {
		t.Fatalf("%s: %v", sql, err)
	}
}

// slower reports the statement that was just asked, shortened, if the node took far longer for it, again and again.
func (d *duel) slower(where string, statement *sqlfuzz.Part, change bool) bool {
	const noticed = 5 * time.Millisecond
	slow := func() bool {
		ours, theirs := d.sides[0].took, d.sides[1].took
		return *waysSlow > 0 && ours > noticed && float64(ours) > *waysSlow*float64(theirs)
	}
	again := func() bool {
		for range 2 {
			if _, _, kind := d.ask(statement.String(), change); kind != "" || !slow() {
				return false
			}
		}
		return true
	}
	if !slow() || !again() {
		return false
	}
	enough := time.Now().Add(shortening)
	statement.Shorten(100, func() bool { return time.Now().Before(enough) && again() })
	d.ask(statement.String(), change)
	d.t.Errorf("%s: slow, %v beside %v:\n%s", where, d.sides[0].took, d.sides[1].took, statement)
	return true
}
