package main

import (
	"context"
	"fmt"
	"log"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"
)

const (
	maxSlowdown = 1.5
	// Each training period runs the workload several times, and then lets automatic indexing do a round.
	trainingPeriods, passesPerPeriod = 3, 6
)

// compareAutomatic drops the secondary indexes of one server, lets it choose its own, and compares the times.
func compareAutomatic(ctx context.Context, designed, automatic *pgx.Conn, workload string) {
	queries := slices.DeleteFunc(strings.Split(workload, ";\n"), func(sql string) bool {
		return strings.TrimSpace(sql) == "" || strings.HasPrefix(sql, "--")
	})
	mustRun(ctx, automatic, mustRun(ctx, automatic, `select 'drop index ' || string_agg(oid::regclass::text, ', ') from pg_index join pg_class on oid = indexrelid
		where relnamespace = 'public'::regnamespace and not indisunique and not relispartition`))
	configure(ctx, automatic, "auto_index = recommend", "auto_index_interval = '1s'", "auto_index_min_score = '1ms'")
	for period := range trainingPeriods {
		start := time.Now()
		for _, sql := range slices.Repeat(queries, passesPerPeriod) {
			ask(ctx, automatic, sql)
		}
		pass := time.Since(start) / passesPerPeriod
		fmt.Printf("period %d: %.0f ms a pass; %s\n", period+1, ms(pass), indexingRound(ctx, automatic, queries[0]))
	}
	fmt.Println(mustRun(ctx, automatic, "select string_agg(concat_ws(' ', action, index, reason), E'\\n') from datapunk.auto_index_log where action not in ('created', 'kept')"))
	const space = "select count(*) || ' in ' || pg_size_pretty(sum(pg_relation_size(indexrelid))) from pg_index where indrelid >= 16384 and not indisunique"
	fmt.Printf("indexes: designed %s, automatic %s\n", mustRun(ctx, designed, space), mustRun(ctx, automatic, space))
	compareTimes(ctx, [2]*pgx.Conn{designed, automatic}, queries)
}

// indexingRound turns automatic mode on until a round has ended, so that no build runs beside a measurement.
func indexingRound(ctx context.Context, c *pgx.Conn, query string) (outcome string) {
	since := mustRun(ctx, c, "select now()")
	configure(ctx, c, "auto_index = 'create'")
	ask(ctx, c, query) // the job starts with a database's first statement
	for deadline := time.Now().Add(15 * time.Minute); outcome == ""; time.Sleep(200 * time.Millisecond) {
		if time.Now().After(deadline) {
			log.Fatal("automatic indexing did not finish a round")
		}
		outcome = mustRun(ctx, c, "select min(message || ' in ' || (ended - started)) from datapunk.job_runs where message <> '' and started > '"+since+"'")
	}
	configure(ctx, c, "auto_index = recommend")
	return outcome
}

// compareTimes takes each query's best run.
func compareTimes(ctx context.Context, servers [2]*pgx.Conn, queries []string) {
	var total [2]time.Duration
	logSum, different := 0.0, 0
	for _, sql := range queries {
		best, answers := [2]time.Duration{math.MaxInt64, math.MaxInt64}, [2]string{}
		for range *runs {
			for i, c := range servers {
				took, answer := ask(ctx, c, sql)
				best[i], answers[i] = min(best[i], took), answer
			}
		}
		total[0], total[1], logSum = total[0]+best[0], total[1]+best[1], logSum+math.Log(ms(best[1])/ms(best[0]))
		if answers[0] != answers[1] {
			different++
			fmt.Println("DIFFERENT", sql)
		} else if best[1] > 3*best[0] {
			fmt.Printf("%8.2f ms designed %8.2f ms automatic  %s\n", ms(best[0]), ms(best[1]), sql)
		}
	}
	ratio, mean := ms(total[1])/ms(total[0]), math.Exp(logSum/float64(len(queries)))
	fmt.Printf("%d queries: designed %.0f ms, automatic %.0f ms, ratio %.2f, geometric mean of the ratios %.2f, %d answers different\n",
		len(queries), ms(total[0]), ms(total[1]), ratio, mean, different)
	if different > 0 || max(ratio, mean) > maxSlowdown {
		log.Fatal("the target is missed")
	}
}

func configure(ctx context.Context, c *pgx.Conn, settings ...string) {
	for _, s := range settings {
		mustRun(ctx, c, "alter system set datapunk."+s)
	}
	mustRun(ctx, c, "select pg_reload_conf()")
}

// mustRun returns a statement's first value, or "".
func mustRun(ctx context.Context, c *pgx.Conn, sql string) string {
	results, err := c.PgConn().Exec(ctx, sql).ReadAll()
	if err != nil {
		log.Fatalf("%s: %v", sql, err)
	}
	if len(results) == 0 || len(results[0].Rows) == 0 {
		return ""
	}
	return string(results[0].Rows[0][0])
}
