package fuzz

import (
	"context"
	"flag"
	"fmt"
	"io"
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5/pgconn"

	"datapunk/internal/sqlfuzz"
	"datapunk/internal/testsize"
	"datapunk/server/config"
	"datapunk/server/node"
	"datapunk/server/nodetest"
	"datapunk/server/servertest"
)

var seriesCount = flag.Int("series", 10, "how many series of changes TestChangesFuzz makes")

// partitionedExclusion matches constraints that PostgreSQL accepts only from version 17.
var partitionedExclusion = regexp.MustCompile(`constraint p2?_\w exclude`)

// compressAll does nothing on PostgreSQL, nor to a table with pending trigger events.
const compressAll = `do $$declare r regclass; begin
	for r in select oid from pg_class where relkind in ('r', 'm') and relpersistence <> 't' and relnamespace = 'public'::regnamespace loop
		begin execute format('alter table %%s set (datapunk.compressed = %v)', r); exception when invalid_parameter_value or object_in_use then end;
	end loop; end$$;`

// TestChangesFuzz makes series of random changes to tables that have rows, here and on PostgreSQL. Each change must fail on both or
// on neither, and both must have the same afterwards, also when the node has been started again. In every other series the tables
// have segments, and in two of three they are compressed and decompressed now and then.
func TestChangesFuzz(t *testing.T) {
	testsize.Slow(t)
	c := &comparison{workshop: workshop{t: t}, oracle: servertest.ScratchPostgres(t), options: config.Options{Data: t.TempDir(), Listen: "127.0.0.1:0", Log: io.Discard}}
	c.options.Settings, c.options.Locale = nodetest.WithOrganization(nil), nodetest.Locale
	c.start()
	defer func() { c.node.Stop() }()
	r := rand.New(rand.NewPCG(*servertest.Seed, 2))
	for n := range testsize.Rounds(*seriesCount) {
		series := sqlfuzz.Changes(r, 30)
		for range 6 {
			series = slices.Insert(series, r.IntN(len(series)), []string{"commit; begin;", "commit; begin;", "set enable_seqscan = off;", "rollback; begin;"}[r.IntN(4)])
		}
		for range 2 * (n % 3) {
			series = slices.Insert(series, r.IntN(len(series)), fmt.Sprintf(compressAll, r.IntN(4) > 0))
		}
		series = slices.DeleteFunc(series, partitionedExclusion.MatchString)
		fault := c.compare(series)
		for step := 8; step > 0 && fault != ""; step /= 2 {
			for i := len(series) - step; i >= 0; i -= step {
				shorter := slices.Delete(slices.Clone(series), i, i+step)
				if still := c.compare(shorter); still != "" {
					series, fault = shorter, still
				}
			}
		}
		if fault != "" {
			t.Errorf("segments %v: %s\n%s", c.options.Segments, strings.Join(series, " "), fault)
		}
		c.options.Segments = n%2 == 0
		c.start()
	}
}

// comparison has PostgreSQL, and a node that is started again and again.
type comparison struct {
	workshop
	oracle  string
	options config.Options
	node    *node.Node
}

func (c *comparison) start() {
	var err error
	if c.node != nil {
		err = c.node.Stop()
	}
	if err == nil {
		c.node, err = node.Start(context.Background(), c.options)
	}
	if err != nil {
		c.t.Fatal(err)
	}
}

// compare plays a series on both servers, and tells the first difference.
func (c *comparison) compare(series []string) string {
	want := c.play(c.oracle, series)
	got := c.play(servertest.URL(c.node), series)
	c.start()
	c.url = servertest.URL(c.node)
	again := c.connect("changes")
	defer again.Close(context.Background())
	want, got = append(want, want[len(want)-1]), append(got, c.outcome(again, schemaLines))
	for i := range want {
		if fault := differences(want[i], got[i]); fault != "" {
			return fault
		}
	}
	return ""
}

// play gives what each statement answers in a new database, and at last what that has.
func (c *comparison) play(url string, series []string) (answers [][]string) {
	c.url = url
	admin := c.connect("postgres")
	defer admin.Close(context.Background())
	c.must(admin, "drop database if exists changes with (force)")
	c.must(admin, "create database changes")
	conn := c.connect("changes")
	defer conn.Close(context.Background())
	c.must(conn, examining+sqlfuzz.Changed)
	c.must(conn, "begin")
	for _, sql := range series {
		c.must(conn, "savepoint s")
		answers = append(answers, c.outcome(conn, sql))
		switch conn.TxStatus() {
		case 'E':
			c.must(conn, "rollback to s")
		case 'I': // the commit has failed
			c.must(conn, "begin")
		}
	}
	return append(answers, c.outcome(conn, "commit"), c.outcome(conn, schemaLines))
}

// outcome is the first column of an answer, or that it failed. Of several things that are wrong each server may name another.
func (c *comparison) outcome(conn *pgconn.PgConn, sql string) []string {
	lines, err := firstColumn(conn, sql)
	if e, ok := err.(*pgconn.PgError); ok && (c.url == c.oracle || !strings.HasPrefix(e.Code, "XX")) {
		return []string{"an error"}
	} else if ok {
		return []string{e.Error()}
	} else if err != nil {
		c.t.Fatalf("%s: %v", sql, err)
	}
	return lines
}
