// Command forms looks for holes in the planner. It asks two servers random questions, each through views, joins and partitions and with
// its values written in one of several ways. It prints those that take the second server much longer, and fails if an answer differs.
//
//	go run ./bench/forms [-grammar few] [-seed 1] [-count 3000] [-rows 60000] [-loaded] [-churn] POSTGRESQL_URL DATAPUNK_URL
package main

import (
	"context"
	"embed"
	"errors"
	"flag"
	"fmt"
	"log"
	"math"
	"math/rand/v2"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"datapunk/internal/sliceutil"
)

var (
	//go:embed schema.sql
	schema string
	//go:embed churn.sql
	changes string
	//go:embed *.txt
	grammars embed.FS

	which  = flag.String("grammar", "few", "few.txt and writes.txt have questions for their times, layers.txt for their answers")
	runs   = flag.Int("runs", 8, "how often each is asked; the last two count, since both servers plan otherwise after five")
	seed   = flag.Uint64("seed", 1, "which questions are asked")
	count  = flag.Int("count", 3000, "how many")
	rows   = flag.Int("rows", 60000, "of each table; with a few thousand, more answers are compared and no time tells much")
	loaded = flag.Bool("loaded", false, "the tables are there from an earlier run")
	churn  = flag.Bool("churn", false, "delete and update many rows first, without VACUUM or ANALYZE")
)

// A question is slow if it takes so many times as long, and so much longer: to read a table whole takes more than that.
const slowRatio, slowMillis = 3, 4

func main() {
	flag.Parse()
	ctx := context.Background()
	var servers []*pgconn.PgConn
	for _, url := range flag.Args() {
		c, err := pgconn.Connect(ctx, url)
		if err != nil {
			log.Fatal(err)
		}
		setup := []string{strings.Replace(schema, ":rows", strconv.Itoa(*rows), 1), "vacuum analyze", "set search_path = forms; set statement_timeout = '2s'; set jit = off"}
		if *loaded {
			setup = setup[2:]
		}
		if *churn {
			setup = append(setup, "set statement_timeout = 0", strings.ReplaceAll(changes, ":rows", strconv.Itoa(*rows)), "set statement_timeout = '2s'")
		}
		for _, sql := range setup {
			if err := c.Exec(ctx, sql).Close(); err != nil {
				log.Fatal(err)
			}
		}
		servers = append(servers, c)
	}
	if len(servers) != 2 {
		log.Fatal("two URLs are needed")
	}
	g := grammar{rand.New(rand.NewPCG(*seed, 0)), map[string][]string{}}
	g.read("few")
	g.read(*which)
	logs, compared, slow, different := 0.0, 0, 0, 0
	for range *count {
		q := g.question()
		first, want := q.ask(ctx, servers[0], slowMillis)
		if first > 10*slowMillis { // it needs more rows than it seems to, or has a hole there too
			continue
		}
		second, got := q.ask(ctx, servers[1], 50*slowMillis)
		logs, compared = logs+math.Log(second/first), compared+1
		switch {
		case got != want:
			different++
			fmt.Printf("%s %q\n  first  %.200s\n  second %.200s\n", q.sql, q.params, want, got)
		case first <= slowMillis && second > slowRatio*first && second > first+slowMillis:
			slow++
			fmt.Printf("%6.1f %7.1f  %s %q\n", first, second, q.sql, q.params)
		}
	}
	fmt.Printf("%d questions compared: geometric mean of the ratios %.2f, %d slow, %d answers different\n", compared, math.Exp(logs/float64(compared)), slow, different)
	if different > 0 {
		log.Fatal("answers differ")
	}
}

// grammar has the lines that each name stands for. In its file a name is followed by them; 3× before one makes it thrice as likely.
// {name} in a line stands for any of that name's, and «type value» for a value.
type grammar struct {
	*rand.Rand
	lines map[string][]string
}

// read adds the names of a file, in place of earlier definitions.
func (g grammar) read(file string) {
	forms, err := grammars.ReadFile(file + ".txt")
	if err != nil {
		log.Fatal(err)
	}
	name := ""
	for line := range strings.Lines(string(forms)) {
		switch text := strings.TrimSpace(line); {
		case text == "" || text[0] == '#':
		case line[0] == ' ':
			times := 1
			if number, rest, weighed := strings.Cut(text, "× "); weighed {
				times, _ = strconv.Atoi(number)
				text = rest
			}
			g.lines[name] = append(g.lines[name], slices.Repeat([]string{text}, times)...)
		default:
			name, g.lines[text] = text, nil
		}
	}
}

var (
	reference = regexp.MustCompile(`\{[a-z]+\}`)
	value     = regexp.MustCompile(`«(\S+) ([^»]*)»`)
)

func (g grammar) expand(name string) string {
	lines := g.lines[strings.Trim(name, "{}")]
	return reference.ReplaceAllStringFunc(lines[g.IntN(len(lines))], g.expand)
}

// question is a statement, which is prepared if it has parameters.
type question struct {
	sql    string
	params [][]byte
}

// question makes one whose values are literals, parameters, subqueries or computed.
func (g grammar) question() (q question) {
	way := g.IntN(6)
	q.sql = value.ReplaceAllStringFunc(g.expand("question"), func(text string) string {
		parts := value.FindStringSubmatch(text)
		typ, literal := parts[1], "'"+parts[2]+"'"
		switch {
		case way < 2:
			q.params = append(q.params, []byte(parts[2]))
			return fmt.Sprintf("$%d::%s", len(q.params), typ)
		case way == 2:
			return fmt.Sprintf("(select %s::%s)::%[2]s", literal, typ)
		case way == 3:
			return fmt.Sprintf("(%s || '')::%s", literal, typ)
		case typ == "int":
			return parts[2]
		}
		return literal + "::" + typ
	})
	return q
}

// ask gives the milliseconds that a question takes, and its rows or the code of its error. It stops at a run of over ten times most.
func (q question) ask(ctx context.Context, c *pgconn.PgConn, most float64) (millis float64, answer string) {
	must := func(sql string) {
		if err := c.Exec(ctx, sql).Close(); err != nil {
			log.Fatalf("%v after %s %q", err, q.sql, q.params)
		}
	}
	defer must("deallocate all")
	if q.params != nil {
		if _, err := c.Prepare(ctx, "q", q.sql, nil); err != nil {
			return 1, written(&pgconn.Result{Err: err})
		}
	}
	millis = math.Inf(1)
	for run := range *runs {
		must("begin")
		start, result := time.Now(), &pgconn.Result{}
		if q.params != nil {
			result = c.ExecPrepared(ctx, "q", q.params, nil, nil).Read()
		} else if all, err := c.Exec(ctx, q.sql).ReadAll(); err != nil {
			result.Err = err
		} else {
			result = all[0]
		}
		took := time.Since(start).Seconds() * 1000
		must("rollback")
		if answer = written(result); took > 10*most {
			return took, answer
		} else if run >= *runs-2 {
			millis = min(millis, took)
		}
	}
	return millis, answer
}

// written is a result as text, its rows in the order of their bytes.
func written(r *pgconn.Result) string {
	if e := (*pgconn.PgError)(nil); errors.As(r.Err, &e) {
		return "error " + e.Code
	} else if r.Err != nil {
		return r.Err.Error()
	}
	rows := sliceutil.Map(r.Rows, func(row [][]byte) string { return fmt.Sprintf("%q", row) })
	slices.Sort(rows)
	return fmt.Sprint(r.CommandTag, rows)
}
