package main

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"math"
	"os"
	"strings"
	"time"

	_ "github.com/duckdb/duckdb-go/v2"
	_ "github.com/jackc/pgx/v5/stdlib"
)

// engine is a database that has the tables t and, with its first rows, small.
type engine struct{ db *sql.DB }

type engines struct {
	datapunk, duck, postgres engine
	rows                     map[string]float64 // by table
	postgresScan             float64            // its nanoseconds per row for count(*); it is not asked about faster cases
}

// result has the nanoseconds per row of a case. Those of a peer are 0 if it has no equal, or was not asked.
type result struct {
	label                    string
	common                   bool
	datapunk, duck, postgres float64
	differs                  bool // from PostgreSQL's answer
}

// A case that takes longer than slowQuery on t, by its time on small, stays on small.
const slowQuery = 150 * time.Millisecond

func connect(ctx context.Context, datapunk, postgres, duckScript string) (*engines, error) {
	e := &engines{rows: map[string]float64{}}
	var errs [3]error
	const unprepared = " default_query_exec_mode=simple_protocol" // as DuckDB's queries are
	e.datapunk.db, errs[0] = sql.Open("pgx", datapunk+unprepared)
	e.postgres.db, errs[1] = sql.Open("pgx", postgres+unprepared)
	e.duck.db, errs[2] = sql.Open("duckdb", "?threads=2&integer_division=true")
	script, err := os.ReadFile(duckScript)
	if err = errors.Join(err, errors.Join(errs[:]...)); err != nil {
		return nil, err
	}
	if _, err := e.duck.db.ExecContext(ctx, string(script)); err != nil {
		return nil, err
	}
	for _, table := range []string{"t", "small"} {
		var rows float64
		if err := e.datapunk.db.QueryRowContext(ctx, "SELECT count(*) FROM "+table).Scan(&rows); err != nil {
			return nil, err
		}
		e.rows[table] = rows
	}
	_, took, err := e.postgres.fastest(ctx, "SELECT count(*) FROM t")
	e.postgresScan = float64(took) / e.rows["t"]
	return e, err
}

// measure times the first variant of a case that Datapunk accepts.
func (e *engines) measure(ctx context.Context, c sweepCase) (r result, err error) {
	for _, v := range c.variants {
		if r, err = e.measureVariant(ctx, v); err == nil {
			r.label, r.common = v.label, c.common
			break
		}
	}
	return r, err
}

func (e *engines) measureVariant(ctx context.Context, v variant) (r result, err error) {
	on := func(query, table string) string { return strings.ReplaceAll(query, " t ", " "+table+" ") }
	table := "small"
	smallAnswer, probe, err := e.datapunk.fastest(ctx, on(v.query, table))
	if err != nil {
		return r, err
	} else if float64(probe)*e.rows["t"]/e.rows[table] < float64(2*slowQuery) { // t is read in parallel
		table = "t"
	}
	perRow := func(on engine, query string) (string, float64, error) {
		answer, took, err := on.fastest(ctx, query)
		return answer, float64(took) / e.rows[table], err
	}
	answer := smallAnswer
	if r.datapunk = float64(probe) / e.rows[table]; table == "t" {
		if answer, r.datapunk, err = perRow(e.datapunk, on(v.query, table)); err != nil {
			return r, err
		}
	}
	_, r.duck, _ = perRow(e.duck, on(v.duckQuery, table)) // an error says that it has no equal
	if r.duck != 0 && r.datapunk <= e.postgresScan {
		return r, nil
	}
	// PostgreSQL reads t only if it might win there, where its parallel workers can double its speed.
	expected, took, err := e.postgres.ask(ctx, on(v.query, "small"))
	r.postgres, r.differs = float64(took)/e.rows["small"], v.exact && smallAnswer != expected
	if err == nil && r.postgres < 3*r.datapunk {
		expected, r.postgres, err = perRow(e.postgres, on(v.query, table))
		r.differs = r.differs || v.exact && answer != expected
	}
	if err != nil && r.duck != 0 {
		return result{datapunk: r.datapunk, duck: r.duck}, nil
	}
	return r, err
}

// fastest returns a query's answer, and the least time of two to four runs, of which the first may have to fill caches.
func (e engine) fastest(ctx context.Context, query string) (answer string, least time.Duration, err error) {
	least = math.MaxInt64
	for run, total := 0, time.Duration(0); run < 2 || run < 4 && total < slowQuery/3; run++ {
		var took time.Duration
		if answer, took, err = e.ask(ctx, query); err != nil {
			return "", 0, err
		}
		least, total = min(least, took), total+took
	}
	return answer, least, nil
}

// ask runs a query that returns one row, and returns its values as one text.
func (e engine) ask(ctx context.Context, query string) (answer string, took time.Duration, err error) {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	start := time.Now()
	rows, err := e.db.QueryContext(ctx, query)
	if err != nil {
		return "", 0, err
	}
	defer rows.Close()
	columns, err := rows.Columns()
	values, places := make([]any, len(columns)), make([]any, len(columns))
	for i := range values {
		places[i] = &values[i]
	}
	for err == nil && rows.Next() {
		err = rows.Scan(places...)
	}
	return fmt.Sprint(values...), time.Since(start), errors.Join(err, rows.Err())
}
