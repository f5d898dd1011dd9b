// Command orders asks random questions that join five to twelve tables of a skewed catalog of films (schema.sql). It runs each as the
// planner would, and in random orders of its joins, which hints force. The planner's may take no more than ten times as long as the best.
//
//	go run ./bench/orders [-load] [-questions 30] [-orders 30] [-seed 1] URL
package main

import (
	"context"
	_ "embed"
	"flag"
	"fmt"
	"log"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
)

//go:embed schema.sql
var schema string

var (
	load      = flag.Bool("load", false, "make the tables first")
	questions = flag.Int("questions", 30, "how many")
	orders    = flag.Int("orders", 30, "random orders of each one's joins")
	seed      = flag.Uint64("seed", 1, "which ones")
)

// part is a table of a question. It is joined to one before it; a question has any of its conditions, or none.
type part struct {
	alias, table, to, on string
	conditions           []string
}

var parts = []part{
	{"t", "title", "", "", []string{"t.year > 2015", "t.year BETWEEN 1950 AND 1960", "t.name LIKE '%mal%'", "t.year = 2001"}},
	{"kd", "kind", "t", "kd.id = t.kind_id", []string{"kd.name = 'film'", "kd.name IN ('game', 'short')"}},
	{"c", "credit", "t", "c.title_id = t.id", []string{"c.note = '(voice)'", "c.note IS NULL"}},
	{"p", "person", "c", "p.id = c.person_id", []string{"p.gender = 'f' AND p.name LIKE 'An%'", "p.born < 1930", "p.name LIKE '%tom%'"}},
	{"r", "role", "c", "r.id = c.role_id", []string{"r.name = 'director'", "r.name = 'actor'"}},
	{"tc", "title_company", "t", "tc.title_id = t.id", []string{"tc.produced"}},
	{"co", "company", "tc", "co.id = tc.company_id", []string{"co.country = 'us'", "co.country = 'se'", "co.name LIKE '%ab%'"}},
	{"tk", "title_keyword", "t", "tk.title_id = t.id", nil},
	{"k", "keyword", "tk", "k.id = tk.keyword_id", []string{"k.word = 'murder-1'", "k.word LIKE 'sequel-%'", "k.word IN ('love-700', 'war-5', 'space-3')"}},
	{"f", "fact", "t", "f.title_id = t.id", []string{"f.value = 'horror'", "f.value IN ('german', 'french')"}},
	{"tp", "topic", "f", "tp.id = f.topic_id", []string{"tp.name IN ('genre', 'language')"}},
	{"f2", "fact", "t", "f2.title_id = t.id AND f2.topic_id = 4", []string{"f2.value > '8.5'", "f2.value < '3.0'"}},
}

// question makes one, and tells its tables. Most have a condition, or the rows of a popular film would be millions.
func question(r *rand.Rand) (sql string, list []part) {
	var from, where []string
	for size := 5 + r.IntN(len(parts)-4); len(list) < size; {
		p := parts[r.IntN(len(parts))]
		if has(list, p.alias) || p.to != "" && !has(list, p.to) {
			continue
		}
		if list, from = append(list, p), append(from, p.table+" "+p.alias); p.on != "" {
			where = append(where, p.on)
		}
		if p.conditions != nil && r.IntN(5) > 0 {
			where = append(where, p.conditions[r.IntN(len(p.conditions))])
		}
	}
	return fmt.Sprintf("SELECT min(t.name), count(*) FROM %s WHERE %s", strings.Join(from, ", "), strings.Join(where, " AND ")), list
}

func has(list []part, alias string) bool {
	return slices.ContainsFunc(list, func(p part) bool { return p.alias == alias })
}

// order is a hint for a random one in which each table has a condition with one before it.
func order(r *rand.Rand, list []part) string {
	var joined []part
	var names []string
	for len(joined) < len(list) {
		p := list[r.IntN(len(list))]
		if !has(joined, p.alias) && (joined == nil || has(joined, p.to) || slices.ContainsFunc(joined, func(q part) bool { return q.to == p.alias })) {
			joined, names = append(joined, p), append(names, p.alias)
		}
	}
	return "/*+ Leading(" + strings.Join(names, " ") + ") */ "
}

// ask gives the shorter of two times and the answer, or the limit and none.
func ask(c *pgx.Conn, sql string, limit time.Duration) (best time.Duration, answer string) {
	const cancelled = "57014"
	do(c, fmt.Sprint("SET statement_timeout = ", limit.Milliseconds()+1))
	best = limit
	for range 2 {
		from := time.Now()
		results, err := c.PgConn().Exec(context.Background(), sql).ReadAll()
		if e, ok := err.(*pgconn.PgError); ok && e.Code == cancelled {
			break
		} else if err != nil {
			log.Fatal(sql, ": ", err)
		}
		best, answer = min(best, time.Since(from)), fmt.Sprintf("%s", results[0].Rows)
	}
	return best, answer
}

func do(c *pgx.Conn, sql string) {
	if _, err := c.Exec(context.Background(), sql); err != nil {
		log.Fatal(err)
	}
}

func main() {
	flag.Parse()
	c, err := pgx.Connect(context.Background(), flag.Arg(0))
	if err != nil {
		log.Fatal(err)
	}
	if *load {
		do(c, schema)
		do(c, "VACUUM ANALYZE")
	}
	do(c, "LOAD 'pg_hint_plan'")
	const tooLong, tooSlow = 5 * time.Second, 10
	logs, worst, compared := 0.0, 0.0, 0.0
	fmt.Printf("%6s %10s %10s %7s\n", "tables", "planner ms", "best ms", "ratio")
	for n := range *questions {
		r := rand.New(rand.NewPCG(*seed, uint64(n)))
		sql, list := question(r)
		own, want := ask(c, sql, tooLong)
		best, hint := own, ""
		for range *orders {
			tried := order(r, list)
			took, answer := ask(c, tried+sql, min(best, tooLong/tooSlow))
			if answer != "" && want != "" && answer != want {
				log.Fatalf("%s%s gives %s, not %s", tried, sql, answer, want)
			}
			if answer != "" && took < best {
				best, hint = took, tried
			}
		}
		if want == "" && hint == "" {
			fmt.Printf("%6d no order ends in time\n%s\n", len(list), sql)
			continue
		}
		compared++
		ratio := float64(own) / float64(best)
		logs, worst = logs+math.Log(ratio), max(worst, ratio)
		if fmt.Printf("%6d %10.1f %10.1f %6.1fx\n", len(list), own.Seconds()*1000, best.Seconds()*1000, ratio); ratio > 3 {
			fmt.Println(hint + sql)
		}
	}
	if fmt.Printf("geometric mean %.2fx, at worst %.1fx\n", math.Exp(logs/compared), worst); worst >= tooSlow {
		log.Fatal("a plan takes ten times as long as another")
	}
}
