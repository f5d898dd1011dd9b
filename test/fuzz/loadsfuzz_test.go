package fuzz

import (
	"bytes"
	"cmp"
	"context"
	"flag"
	"fmt"
	"net/url"
	"slices"
	"strings"
	"testing"
	"time"

	"datapunk/internal/optimization"
	"datapunk/internal/sqlfuzz"
	"datapunk/internal/testsize"
	"datapunk/internal/threshold"
	"datapunk/server/nodetest"
	"datapunk/server/servertest"
)

var (
	loadSeeds = flag.Int("loads", 0, "how many seeds TestLoadsFuzz runs; by default 1, or 6 in a small build")
	loadUnit  = flag.Int("load-unit", 0, "TestLoadsFuzz loads 70 to 300 times so many rows; by default 1000, or 1 in a small build")
	loadTrace = flag.Bool("trace-loads", false, "log the statements of TestLoadsFuzz")
)

// TestLoadsFuzz loads and changes tables of 70,000 to 300,000 rows in a node and in PostgreSQL. After each step it compares
// their contents, read from the rows and from the segments, and the answers to some queries. A small build uses a
// thousandth of the rows.
func TestLoadsFuzz(t *testing.T) {
	testsize.Slow(t)
	unit, seeds, queries := 1000, 1, 2
	if threshold.Small {
		unit, seeds, queries = 1, 6, 12
	}
	unit, seeds = cmp.Or(*loadUnit, unit), cmp.Or(*loadSeeds, seeds)
	server := servertest.ScratchPostgres(t)
	for seed := *servertest.Seed; seed < *servertest.Seed+uint64(seeds); seed++ {
		t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) {
			f := &loadFuzzer{T: t, node: servertest.StartRestartable(t, nil), switches: servertest.RandomSwitches(seed), contents: map[string][][]byte{}}
			f.theirs = servertest.NewDatabase(t, server, fmt.Sprintf("loads_%d_%d", unit, seed))
			f.theirs.Do(loadSession, "SET work_mem = '256MB'; SET jit = off; SET enable_nestloop = off; SET max_parallel_workers_per_gather = 0")
			servertest.Dial(t, servertest.URL(f.node.Node)).Do("CREATE DATABASE loads")
			f.connect()
			for i, step := range sqlfuzz.Loads(seed, unit, queries) {
				f.step = fmt.Sprintf("step %d (%s)", i, step.Name)
				f.run(step)
			}
		})
	}
}

var loadSession = "SET TimeZone = '" + nodetest.TimeZone + "'"

// keepsLinear are the optimizations without which some queries take quadratic time.
var keepsLinear = optimization.Of(optimization.SemiJoin, optimization.HashedSubplan)

type loadFuzzer struct {
	*testing.T
	node         *servertest.Restartable
	ours, theirs *servertest.Client
	switches     func() optimization.Switches
	step         string
	contents     map[string][][]byte // PostgreSQL's tables, until it runs the next action
}

func (f *loadFuzzer) connect() {
	u, _ := url.Parse(servertest.URL(f.node.Node))
	u.Path = "loads"
	f.ours = servertest.Dial(f.T, u.String())
	f.ours.Do(loadSession)
}

func (f *loadFuzzer) trace(sql string) {
	if *loadTrace {
		f.Logf("%s: %s;", f.step, sql)
	}
}

func (f *loadFuzzer) run(step sqlfuzz.Step) {
	for _, a := range step.Actions {
		f.act(a)
	}
	if step.Restart {
		f.node.Restart()
		f.connect()
	}
	for _, table := range step.Tables {
		if f.contents[table] == nil {
			f.contents[table] = f.lines(f.theirs, "SELECT * FROM "+table, false)
		}
		for _, segments := range []string{"off", "on"} {
			f.ours.Do("SET datapunk.columnar = " + segments)
			if diff := lineDifference(f.lines(f.ours, "SELECT * FROM "+table, false), f.contents[table]); diff != "" {
				f.Fatalf("%s: contents of %s with datapunk.columnar = %s: %s", f.step, table, segments, diff)
			}
		}
	}
	for _, q := range step.Queries {
		switches := f.switches()
		switches.Disabled, switches.Forced = switches.Disabled.Without(keepsLinear), switches.Forced.Without(keepsLinear)
		settings := q.Settings + "; " + switches.SQL()
		f.trace(settings + "; " + q.SQL)
		want := f.lines(f.theirs, q.SQL, q.Ordered)
		f.ours.Do(settings, fmt.Sprint("SET statement_timeout = ", testsize.Timeout(time.Minute).Milliseconds()))
		step := f.step
		f.step += " after " + settings
		if diff := lineDifference(f.lines(f.ours, q.SQL, q.Ordered), want); diff != "" {
			f.Errorf("%s:\n%s\n%s", f.step, q.SQL, diff)
		}
		f.step = step
		f.ours.Do("RESET ALL; " + loadSession)
	}
	if step.Check {
		f.ours.Do("CALL datapunk.check()")
		f.ours.Want("SELECT * FROM datapunk.corruption", "")
	}
}

func (f *loadFuzzer) act(a sqlfuzz.Action) {
	targets, writer := []*servertest.Client{f.theirs, f.ours}, f.theirs
	switch a.Target {
	case sqlfuzz.OnlyDatapunk:
		targets, writer = targets[1:], f.ours
	case sqlfuzz.OnlyPostgreSQL:
		targets = targets[:1]
	}
	if a.Target != sqlfuzz.OnlyDatapunk {
		clear(f.contents)
	}
	if a.Target != sqlfuzz.OnlyPostgreSQL {
		f.trace(strings.TrimSpace(a.Input + " " + a.SQL))
	}
	statements := []string{a.SQL}
	if a.Generates {
		result := f.theirs.Conn.ExecParams(context.Background(), a.SQL, nil, nil, nil, nil).Read()
		f.check(f.theirs, a.SQL, result.Err)
		statements = nil
		for _, row := range result.Rows {
			statements = append(statements, string(row[0]))
		}
	}
	var input []byte
	if a.Input != "" {
		input = f.output(writer, a.Input)
	}
	for _, e := range targets {
		for _, sql := range statements {
			var err error
			if a.Input != "" {
				_, err = e.Conn.CopyFrom(context.Background(), bytes.NewReader(input), sql)
			} else {
				_, err = e.Try(sql)
			}
			f.check(e, sql, err)
		}
	}
}

func (f *loadFuzzer) check(e *servertest.Client, sql string, err error) {
	if err != nil {
		f.Fatalf("%s in %s: %v\n%s", f.step, map[*servertest.Client]string{f.ours: "Datapunk", f.theirs: "PostgreSQL"}[e], err, servertest.Truncate(sql, 4000))
	}
}

func (f *loadFuzzer) output(e *servertest.Client, copyTo string) []byte {
	var out bytes.Buffer
	_, err := e.Conn.CopyTo(context.Background(), &out, copyTo)
	f.check(e, copyTo, err)
	return out.Bytes()
}

// lines returns the rows of a query in COPY's text format, sorted unless their order matters.
func (f *loadFuzzer) lines(e *servertest.Client, query string, ordered bool) [][]byte {
	lines := slices.Collect(bytes.Lines(f.output(e, "COPY ("+query+") TO STDOUT")))
	if !ordered {
		slices.SortFunc(lines, bytes.Compare)
	}
	return lines
}

// lineDifference describes the first difference between two results, if there is one.
func lineDifference(got, want [][]byte) string {
	for i := range min(len(got), len(want)) {
		if !bytes.Equal(got[i], want[i]) {
			return fmt.Sprintf("row %d of %d (want %d) is\n%s, want\n%s", i+1, len(got), len(want), servertest.Truncate(string(got[i]), 1500), servertest.Truncate(string(want[i]), 1500))
		}
	}
	if len(got) != len(want) {
		return fmt.Sprintf("%d rows, want %d", len(got), len(want))
	}
	return ""
}
