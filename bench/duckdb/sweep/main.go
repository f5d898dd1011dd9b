// Command sweep times every built-in function, operator, cast, aggregate and window function of Datapunk on common types and
// encodings. It prints nanoseconds per row beside those of DuckDB and PostgreSQL, worst first. bench/sweep.sh runs it.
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
)

// The lowest acceptable speeds: of common cases against DuckDB, and of all against PostgreSQL.
const duckFloor, postgresFloor = 0.3, 0.8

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
	for _, c := range cases {
		if !slices.ContainsFunc(c.variants, func(v variant) bool { return wanted.MatchString(v.label) }) || *common && !c.common || *brief && c.further {
			continue
		}
		r, err := e.measure(ctx, c)
		if err != nil {
			fmt.Fprintf(os.Stderr, "skipped %s: %v\n", c.variants[0].label, err)
			continue
		}
		results = append(results, r)
	}
	if !report(os.Stdout, results) {
		os.Exit(1)
	}
}

// speed is Datapunk's as a multiple of DuckDB's, or of PostgreSQL's if DuckDB has no equal.
func (r result) speed() float64 { return cmp.Or(r.duck, r.postgres) / r.datapunk }

// problem names the condition that a result fails, or is "".
func (r result) problem() string {
	switch {
	case r.differs:
		return "DIFFERS"
	case r.postgres != 0 && r.postgres/r.datapunk < postgresFloor:
		return "below PostgreSQL"
	case r.common && r.duck != 0 && r.speed() < duckFloor:
		return "below DuckDB"
	}
	return ""
}

// report prints the results, and reports whether all meet the conditions.
func report(w io.Writer, results []result) (passed bool) {
	slices.SortFunc(results, func(a, b result) int { return cmp.Compare(a.speed(), b.speed()) })
	nanoseconds := func(ns float64) string {
		if ns == 0 {
			return "-"
		}
		return fmt.Sprintf("%.1f", ns)
	}
	fmt.Fprintf(w, "%6s %9s %9s %10s  %s\n", "speed", "Datapunk", "DuckDB", "PostgreSQL", "case (ns per row; * is common)")
	var failed, compared int
	var logs float64
	for _, r := range results {
		mark := " "
		if r.common {
			mark = "*"
		}
		line := fmt.Sprintf("%6.2f %9.1f %9s %10s %s%s  %s", r.speed(), r.datapunk, nanoseconds(r.duck), nanoseconds(r.postgres), mark, r.label, r.problem())
		fmt.Fprintln(w, strings.TrimRight(line, " "))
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
