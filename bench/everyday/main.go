// Command everyday runs statements as people write them every day (statements.sql) on two servers in turn, each undone afterwards, and
// prints how long each took at best, and the ratio.
//
//	go run ./bench/everyday [-runs 3] [-only text] POSTGRESQL_URL DATAPUNK_URL
package main

import (
	"context"
	_ "embed"
	"flag"
	"fmt"
	"log"
	"math"
	"regexp"
	"strconv"
	"strings"
	"time"

	"github.com/jackc/pgx/v5/pgconn"
)

var (
	//go:embed schema.sql
	schema string
	//go:embed statements.sql
	statements string

	runs = flag.Int("runs", 3, "how often each statement is run")
	only = flag.String("only", "", "statements with this text alone")
)

func main() {
	flag.Parse()
	ctx := context.Background()
	var servers []*pgconn.PgConn
	for _, url := range flag.Args() {
		c, err := pgconn.Connect(ctx, url)
		if err != nil {
			log.Fatal(err)
		}
		if _, err := c.Exec(ctx, schema+"set statement_timeout = '1min'").ReadAll(); err != nil {
			log.Fatal(err)
		}
		servers = append(servers, c)
	}
	if len(servers) != 2 {
		log.Fatal("two URLs are needed")
	}
	fmt.Printf("%10s %10s %7s  %s\n", "first ms", "second ms", "ratio", "statement")
	sum, n, slow := 0.0, 0, 0
	for line := range strings.Lines(statements) {
		line = strings.TrimSpace(line)
		if line == "" || strings.HasPrefix(line, "--") || !strings.Contains(line, *only) {
			continue
		}
		sql := written(line)
		best := [2]float64{math.Inf(1), math.Inf(1)}
		for range *runs {
			for i, c := range servers {
				best[i] = min(best[i], run(ctx, c, sql))
			}
		}
		ratio, note := best[1]/best[0], ""
		sum, n = sum+math.Log(ratio), n+1
		if ratio > 3 && best[1]-best[0] > 2 {
			slow, note = slow+1, "  SLOW"
		}
		fmt.Printf("%10.1f %10.1f %7.2f  %.100s%s\n", best[0], best[1], ratio, line, note)
	}
	fmt.Printf("%d statements: geometric mean of the ratios %.2f, %d above 3\n", n, math.Exp(sum/float64(n)), slow)
}

var repeated = regexp.MustCompile(`\{\{(\d+)\|(.*?)\}\}`)

// written is a statement with its long lists.
func written(line string) string {
	return repeated.ReplaceAllStringFunc(line, func(text string) string {
		m := repeated.FindStringSubmatch(text)
		n, _ := strconv.Atoi(m[1])
		list := make([]string, n)
		for i := range list {
			list[i] = strings.ReplaceAll(m[2], "#", strconv.Itoa(i+1))
		}
		return strings.Join(list, ",")
	})
}

// run gives the milliseconds that a statement takes. It is undone, unless no transaction may have it.
func run(ctx context.Context, c *pgconn.PgConn, sql string) float64 {
	exec := func(sql string) {
		if _, err := c.Exec(ctx, sql).ReadAll(); err != nil {
			log.Fatalf("%.200s: %v", sql, err)
		}
	}
	if alone := strings.HasPrefix(sql, "vacuum"); !alone {
		exec("begin")
		defer exec("rollback")
	}
	from := time.Now()
	exec(sql)
	return float64(time.Since(from).Microseconds()) / 1000
}
