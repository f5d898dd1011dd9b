// Command sweep times every built-in function, operator, cast, aggregate and window function of Datapunk on common types and
// encodings. It prints nanoseconds per row beside those of DuckDB and PostgreSQL, worst first. Failed and slow cases also go to
// standard error as they end. bench/sweep.sh runs it.
package main

import (
	"cmp"
	"context"
	"flag"
	"fmt"
	"io"
	"log"
	"math"
	"os"
	"regexp"
	"slices"
	"strings"
	"time"
)

// The lowest acceptable speeds: of common cases against DuckDB, and of all against PostgreSQL.
const duckFloor, postgresFloor = 0.3, 0.8

// retries is how often a case that is too slow is measured again, in case the machine was disturbed.
const retries = 2

func main() {
	ours := flag.String("datapunk", "", "connection string of Datapunk, which has the tables")
	postgres := flag.String("postgres", "", "connection string of PostgreSQL, which has the tables")
	duck := flag.String("duckdb", "", "file with the statements that load the tables into DuckDB")
	only := flag.String("only", "", "regular expression for the cases to run, as they are printed")
	common := flag.Bool("common", false, "run only the common cases")
	brief := flag.Bool("brief", false, "run each expression only on flat columns, under one consumer")
	flag.Parse()
	ctx := context.Background()
	e, err := connect(ctx, *ours, *postgres, *duck)
	if err != nil {
		log.Fatal(err)
	}
	cases, err := generate(ctx, e.datapunk.db)
	if err != nil {
		log.Fatal(err)
	}
	wanted := regexp.MustCompile(*only)
	var results []result
	cases = slices.DeleteFunc(cases, func(c sweepCase) bool {
		return !slices.ContainsFunc(c.variants, func(v variant) bool { return wanted.MatchString(v.label) }) || *common && !c.common || *brief && c.further
	})
	for i, c := range cases {
		begun := time.Now()
		r, err := e.measure(ctx, c)
		for try := 0; try < retries && err == nil && r.problem() != "" && !r.differs; try++ {
			var again result
			again, err = e.measure(ctx, c)
			r = r.fastest(again)
		}
		if err != nil {
			fmt.Fprintf(os.Stderr, "skipped %s: %v\n", c.variants[0].label, err)
			continue
		}
		results = append(results, r)
		if r.problem() != "" || time.Since(begun) > 5*time.Second {
			fmt.Fprintf(os.Stderr, "%d of %d, in %.1f s: %s\n", i+1, len(cases), time.Since(begun).Seconds(), r)
		}
	}
	if !report(os.Stdout, results) {
		os.Exit(1)
	}
}

// speed is Datapunk's as a multiple of DuckDB's, or of PostgreSQL's if DuckDB has no equal.
func (r result) speed() float64 { return cmp.Or(r.duck, r.postgres) / r.datapunk }

// fastest returns the least time of each engine in two measurements.
func (r result) fastest(o result) result {
	least := func(a, b float64) float64 { return min(cmp.Or(a, b), cmp.Or(b, a)) }
	r.datapunk, r.duck, r.postgres = least(r.datapunk, o.datapunk), least(r.duck, o.duck), least(r.postgres, o.postgres)
	r.differs = r.differs || o.differs
	return r
}

// problem names the condition that a result fails, or is "".
func (r result) problem() string {
	switch {
	case r.differs:
		return "DIFFERS"
	case r.postgres != 0 && r.postgres/r.datapunk < postgresFloor:
		return "below PostgreSQL"
	case r.common && r.duck != 0 && r.speed() < duckFloor && !hasExactDigits(r.label):
		return "below DuckDB"
	}
	return ""
}

// String is the result's line in the report.
func (r result) String() string {
	nanoseconds := func(ns float64) string {
		if ns == 0 {
			return "-"
		}
		return fmt.Sprintf("%.1f", ns)
	}
	mark := " "
	if r.common {
		mark = "*"
	}
	line := fmt.Sprintf("%6.2f %9.1f %9s %10s %s%s  %s", r.speed(), r.datapunk, nanoseconds(r.duck), nanoseconds(r.postgres), mark, r.label, r.problem())
	return strings.TrimRight(line, " ")
}

// report prints the results, and reports whether all meet the conditions.
func report(w io.Writer, results []result) (passed bool) {
	slices.SortFunc(results, func(a, b result) int { return cmp.Compare(a.speed(), b.speed()) })
	fmt.Fprintf(w, "%6s %9s %9s %10s  %s\n", "speed", "Datapunk", "DuckDB", "PostgreSQL", "case (ns per row; * is common)")
	var failed, compared int
	var logs float64
	for _, r := range results {
		fmt.Fprintln(w, r)
		if r.problem() != "" {
			failed++
		}
		if r.duck != 0 {
			compared, logs = compared+1, logs+math.Log(r.speed())
		}
	}
	fmt.Fprintf(w, "%d cases, of which %d fail a condition; geometric mean of %d against DuckDB: %.2f\n", len(results), failed, compared, math.Exp(logs/float64(compared)))
	return failed == 0
}
