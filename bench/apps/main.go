// Command apps asks two servers the questions of applications (queries.sql, or random ones), each in turn on both, and prints how
// long each took at best, the ratio, and how wrong the second one's estimates were. Answers must be equal.
//
//	go run ./bench/apps [-load] [-runs 5] [-only text] [-random 300 -seed 1] POSTGRESQL_URL DATAPUNK_URL
package main

import (
	"context"
	"embed"
	"encoding/json"
	"flag"
	"fmt"
	"log"
	"math"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"
)

//go:embed *.sql
var files embed.FS

var (
	load = flag.Bool("load", false, "make the tables first")
	runs = flag.Int("runs", 5, "how often each question is asked, after once")
	only = flag.String("only", "", "questions with this text alone")
	some = flag.Int("random", 0, "ask so many random questions, and print those alone that take more than three times as long")
	seed = flag.Uint64("seed", 1, "which random questions")
	auto = flag.Bool("autoindex", false, "both servers are Datapunk; replace the second one's secondary indexes by automatic ones")
	most = flag.Duration("most", 30*time.Second, "after which a question is given up")
)

func main() {
	flag.Parse()
	ctx := context.Background()
	read := func(name string) string {
		text, err := files.ReadFile(name)
		if err != nil {
			log.Fatal(err)
		}
		return string(text)
	}
	var servers []*pgx.Conn
	for _, url := range flag.Args() {
		c, err := pgx.Connect(ctx, url)
		if err != nil {
			log.Fatal(err)
		}
		servers = append(servers, c)
		if *load {
			from := time.Now()
			if _, err := c.Exec(ctx, read("schema.sql")); err != nil {
				log.Fatal(err)
			}
			if _, err := c.Exec(ctx, "vacuum analyze"); err != nil {
				log.Fatal(err)
			}
			fmt.Printf("loaded in %.0f s\n", time.Since(from).Seconds())
		}
	}
	if len(servers) != 2 {
		log.Fatal("two URLs are needed")
	}
	for _, c := range servers {
		if _, err := c.Exec(ctx, fmt.Sprintf("set statement_timeout = %d", most.Milliseconds())); err != nil {
			log.Fatal(err)
		}
	}
	if *auto {
		compareAutomatic(ctx, servers[0], servers[1], read("queries.sql"))
		return
	}
	fmt.Printf("%10s %10s %7s %8s  %s\n", "first ms", "second ms", "ratio", "q-error", "question")
	sum, n, slow, wrong := 0.0, 0, 0, 0
	list := strings.Split(read("queries.sql"), ";\n")
	if *some > 0 {
		list = questions(*seed, *some)
	}
	for _, sql := range list {
		if sql = strings.TrimSpace(sql); sql == "" || strings.HasPrefix(sql, "--") || !strings.Contains(sql, *only) {
			continue
		}
		best := [2]time.Duration{math.MaxInt64, math.MaxInt64}
		var answers [2]string
		for run := range *runs + 1 {
			for i, c := range servers {
				took, answer := ask(ctx, c, sql)
				if answers[i] = answer; run > 0 || took > time.Second {
					best[i] = min(best[i], took)
				}
			}
			if run > 0 && best[0]+best[1] > 2*time.Second {
				break
			}
		}
		note := ""
		late := [2]bool{strings.Contains(answers[0], "SQLSTATE 57014"), strings.Contains(answers[1], "SQLSTATE 57014")}
		if late[0] && late[1] {
			continue
		}
		if answers[0] != answers[1] && !late[0] && !late[1] {
			note, wrong = "  DIFFERENT", wrong+1
		}
		ratio := float64(best[1]) / float64(best[0])
		sum, n = sum+math.Log(ratio), n+1
		if ratio > 3 && (*some == 0 || best[1]-best[0] > 2*time.Millisecond) {
			slow++
			note += "  SLOW"
		}
		if *some > 0 && note == "" {
			continue
		}
		fmt.Printf("%10.2f %10.2f %7.2f %8.1f  %s%s\n", ms(best[0]), ms(best[1]), ratio, qerror(ctx, servers[1], sql), sql, note)
	}
	fmt.Printf("%d questions: geometric mean of the ratios %.2f, %d above 3, %d answers different\n", n, math.Exp(sum/float64(n)), slow, wrong)
	if wrong > 0 {
		os.Exit(1)
	}
}

func ms(d time.Duration) float64 { return float64(d.Microseconds()) / 1000 }

// ask runs a question, and gives its rows in the order of their texts unless it orders them itself.
func ask(ctx context.Context, c *pgx.Conn, sql string) (time.Duration, string) {
	from := time.Now()
	results, err := c.PgConn().Exec(ctx, sql).ReadAll()
	took := time.Since(from)
	if err != nil {
		return took, err.Error()
	}
	var rows []string
	for _, r := range results[len(results)-1].Rows {
		var b strings.Builder
		for _, v := range r {
			fmt.Fprintf(&b, "%s|", v)
		}
		rows = append(rows, b.String())
	}
	if !strings.Contains(strings.ToLower(sql), "order by") {
		slices.Sort(rows)
	}
	return took, strings.Join(rows, "\n")
}

// qerror is by what factor the worst estimate of a plan's rows was wrong.
func qerror(ctx context.Context, c *pgx.Conn, sql string) float64 {
	type node struct {
		Rows   float64 `json:"Plan Rows"`
		Actual float64 `json:"Actual Rows"`
		Loops  float64 `json:"Actual Loops"`
		Type   string  `json:"Node Type"`
		Plans  []node
	}
	var plans []struct{ Plan node }
	results, err := c.PgConn().Exec(ctx, "explain (analyze, format json) "+sql).ReadAll()
	if err != nil || json.Unmarshal(results[0].Rows[0][0], &plans) != nil {
		return math.NaN()
	}
	worst := 1.0
	var walk func(n node, cut bool)
	walk = func(n node, cut bool) {
		cut = cut || n.Type == "Limit" // what is below was not read whole
		if a, e := max(n.Actual, 1), max(n.Rows, 1); n.Loops > 0 && !cut {
			worst = max(worst, a/e, e/a)
		}
		for _, p := range n.Plans {
			walk(p, cut)
		}
	}
	walk(plans[0].Plan, false)
	return worst
}
