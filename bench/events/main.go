// Command events prints the rows of schema.sql for COPY: 180 days of product events in time order, with random keys.
package main

import (
	"bufio"
	"flag"
	"fmt"
	"log"
	"math"
	"math/rand/v2"
	"os"
	"time"
)

func main() {
	rows := flag.Uint64("rows", 3_000_000, "number of events")
	flag.Parse()
	r, out := rand.New(rand.NewPCG(1, 2)), bufio.NewWriter(os.Stdout)
	skewed := func(n int) int { return int(float64(n) * r.Float64() * r.Float64()) }
	oneOf := func(list ...string) string { return list[skewed(len(list))] }
	start, gap := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC), 180*24*time.Hour/time.Duration(*rows)
	for i := range *rows {
		id := fmt.Sprintf("%016x%016x", r.Uint64(), r.Uint64())
		at := start.Add(time.Duration(i)*gap + time.Duration(r.Int64N(int64(gap))))
		kind, amount := oneOf("view", "click", "search", "purchase", "signup", "error"), `\N`
		if kind == "purchase" {
			amount = fmt.Sprintf("%.2f", 1+60*r.ExpFloat64())
		}
		fmt.Fprintf(out, "%s-%s-%s-%s-%s\t%s\t%d\t%d\t%s\t%s\t%v\t%s\t", id[:8], id[8:12], id[12:16], id[16:20], id[20:],
			at.Format("2006-01-02 15:04:05.000000+00"), skewed(200_000), r.IntN(1000), kind,
			oneOf("US", "IN", "DE", "BR", "GB", "FR", "JP", "CA", "MX", "ES", "PL", "SE"), math.Exp(4+r.NormFloat64()), amount)
		fmt.Fprintf(out, `{"plan": %q, "bytes": %d, "client": {"os": %q, "version": %d}}`+"\n",
			oneOf("free", "pro", "team", "enterprise"), skewed(100_000), oneOf("android", "ios", "windows", "macos", "linux"), r.IntN(30))
	}
	if err := out.Flush(); err != nil {
		log.Fatal(err)
	}
}
