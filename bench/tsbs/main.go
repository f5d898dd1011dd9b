// Command tsbs loads the CPU readings of many hosts into TimescaleDB and Datapunk, and runs the kinds of query of the Time Series
// Benchmark Suite on recent and on compressed chunks. It prints how many times faster Datapunk is. See bench/tsbs.sh.
//
//	go run ./bench/tsbs [flags] TIMESCALEDB_URL DATAPUNK_URL
package main

import (
	"context"
	_ "embed"
	"errors"
	"flag"
	"fmt"
	"log"
	"math"
	"math/rand/v2"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgtype"
)

var (
	//go:embed schema.sql
	schema string

	hosts    = flag.Int("hosts", 200, "the number of hosts")
	hours    = flag.Int("hours", 24, "the length of the recent period, and of the compressed one; a multiple of 12")
	only     = flag.String("only", "", "a regular expression that selects kinds")
	budget   = flag.Duration("budget", 2*time.Second, "the time for each kind")
	workers  = flag.Int("workers", 4, "the connections that load")
	database = flag.String("database", "", "a database to keep, which is loaded only if it is new")

	ctx      = context.Background()
	cleanups []func()
)

// peerSettings are those of timescaledb-tune that a database can have, for 4 GB of memory and an SSD.
var peerSettings = []string{"work_mem = '64MB'", "maintenance_work_mem = '512MB'", "effective_cache_size = '3GB'",
	"random_page_cost = 1.1", "effective_io_concurrency = 256", "jit = off"}

func main() {
	flag.Parse()
	if flag.NArg() != 2 || *hours < 12 || *hours%12 != 0 || *hosts < 1 || *workers < 1 {
		log.Fatal("two URLs, some hosts and workers, and a multiple of 12 hours are needed")
	}
	selected := must(regexp.Compile(*only))
	servers := [2]*server{open("TimescaleDB", flag.Arg(0), peerSettings), open("Datapunk", flag.Arg(1), nil)}
	if servers[0].value("SELECT current_setting('fsync')::bool AND pg_size_bytes(current_setting('shared_buffers')) >= 2^30") != "t" {
		fmt.Println("warning: TimescaleDB has fsync off, or less than 1GB of shared_buffers")
	}
	if servers[0].loaded != servers[1].loaded {
		fail("only one server has the database %s", *database)
	}
	var loads [2][2]time.Duration
	for i, s := range servers {
		if !s.loaded {
			loads[0][i], loads[1][i] = s.load()
		}
		s.settle()
		s.query("VACUUM ANALYZE")
		s.query("CHECKPOINT")
		chunks := s.value("SELECT count(*) || ' ' || count(*) FILTER (WHERE is_compressed) FROM timescaledb_information.chunks WHERE hypertable_name = 'cpu'")
		if want := fmt.Sprint(*hours/6, *hours/12); chunks != want {
			fail("%s: the numbers of all and of compressed chunks are %s, not %s", s.name, chunks, want)
		}
	}
	fmt.Printf("%d hosts, %d rows loaded\n%-36s %14s %14s %7s\n", *hosts, *hosts*int(end().Sub(origin)/step), "", "TimescaleDB", "Datapunk", "ratio")
	printSpace(servers)
	var r report
	if !servers[0].loaded {
		r.add("load-copy", loads[0])
		r.add("load-insert", loads[1])
	}
	for i, k := range kinds {
		for j, from := range []time.Time{recentFrom(), keptFrom()} {
			if name := k.name + [...]string{" recent", " compressed"}[j]; selected.MatchString(name) {
				r.add(name, measure(servers, k, picker{rand.New(rand.NewPCG(uint64(i), uint64(j))), from}))
			}
		}
	}
	for _, s := range servers {
		s.settle()
	}
	compare(servers, "SELECT tags_id, count(*), min(time), "+list(len(metrics), func(m int) string { return "sum(" + metrics[m] + ")" })+" FROM cpu GROUP BY 1")
	compare(servers, "SELECT * FROM cpu_hourly WHERE hour >= "+literal(keptFrom()))
	fmt.Printf("equal answers; %d kinds: geometric mean %.2fx, minimum %.2fx (%s)\n", r.count, math.Exp(r.logSum/float64(r.count)), r.least, r.worst)
	cleanUp()
}

// measure returns the mean time of a kind on each server, after one statement that warms the caches.
func measure(servers [2]*server, k kind, p picker) (mean [2]time.Duration) {
	compare(servers, k.statement(p))
	var n time.Duration
	for ; n < 3 || n < 500 && mean[0]+mean[1] < *budget; n++ {
		took := compare(servers, k.statement(p))
		mean[0], mean[1] = mean[0]+took[0], mean[1]+took[1]
	}
	return [2]time.Duration{mean[0] / n, mean[1] / n}
}

// compare runs a statement on both servers, fails if the answers differ, and returns the times.
func compare(servers [2]*server, sql string) (took [2]time.Duration) {
	var answers [2][]string
	for i, s := range servers {
		start := time.Now()
		result := s.query(sql)
		took[i] = time.Since(start)
		for _, row := range result.Rows {
			answers[i] = append(answers[i], list(len(row), func(c int) string {
				if result.FieldDescriptions[c].DataTypeOID == pgtype.Float8OID && len(row[c]) > 12 {
					return strconv.FormatFloat(must(strconv.ParseFloat(string(row[c]), 64)), 'g', 10, 64)
				}
				return string(row[c])
			}))
		}
		if !strings.Contains(sql, "ORDER BY") {
			slices.Sort(answers[i])
		}
		answers[i] = append(answers[i], result.CommandTag.String())
	}
	for i := range min(len(answers[0]), len(answers[1])) {
		if answers[0][i] != answers[1][i] {
			fail("the answers differ in row %d of %s\nTimescaleDB: %s\nDatapunk:    %s", i+1, sql, answers[0][i], answers[1][i])
		}
	}
	return took
}

func printSpace(servers [2]*server) {
	chunks := `SELECT sum(total_bytes) FROM chunks_detailed_size('cpu') JOIN timescaledb_information.chunks USING (chunk_schema, chunk_name) WHERE `
	for _, part := range [][2]string{
		{"recent chunks", chunks + "NOT is_compressed"},
		{"compressed chunks", chunks + "is_compressed"},
		{"database", "SELECT pg_database_size(current_database())"},
	} {
		var mb [2]float64
		for i, s := range servers {
			mb[i] = must(strconv.ParseFloat(s.value(part[1]), 64)) / 1e6
		}
		fmt.Printf("%-36s %11.1f MB %11.1f MB %6.2fx\n", "disk space of "+part[0], mb[0], mb[1], mb[0]/mb[1])
	}
}

type report struct {
	count         int
	logSum, least float64
	worst         string
}

func (r *report) add(name string, took [2]time.Duration) {
	ratio := float64(took[0]) / float64(took[1])
	if r.count == 0 || ratio < r.least {
		r.least, r.worst = ratio, name
	}
	r.count, r.logSum = r.count+1, r.logSum+math.Log(ratio)
	fmt.Printf("%-36s %11.2f ms %11.2f ms %6.2fx\n", name, took[0].Seconds()*1000, took[1].Seconds()*1000, ratio)
}

type server struct {
	name   string
	config *pgconn.Config
	conn   *pgconn.PgConn
	loaded bool // the database existed
}

// open connects to the benchmark's database, which it creates if need be.
func open(name, url string, settings []string) *server {
	admin := &server{name: name, config: must(pgconn.ParseConfig(url))}
	admin.conn = admin.connect()
	s := &server{name: name, config: admin.config.Copy()}
	s.config.Database, s.config.RuntimeParams["timezone"] = *database, "UTC"
	if *database == "" {
		s.config.Database = fmt.Sprint("tsbs_", os.Getpid())
	}
	quoted := pgx.Identifier{s.config.Database}.Sanitize()
	err := admin.conn.Exec(ctx, "CREATE DATABASE "+quoted).Close()
	if s.loaded = *database != "" && hasCode(err, "42P04"); err != nil && !s.loaded {
		fail("%s: %v", name, err)
	}
	if *database == "" {
		cleanups = append(cleanups, func() {
			if err := admin.conn.Exec(ctx, "DROP DATABASE "+quoted+" WITH (FORCE)").Close(); err != nil {
				log.Print(err)
			}
		})
	}
	for _, setting := range settings {
		admin.query("ALTER DATABASE " + quoted + " SET " + setting)
	}
	s.conn = s.connect()
	return s
}

func (s *server) connect() *pgconn.PgConn { return must(pgconn.ConnectConfig(ctx, s.config)) }

// query runs one statement. As an application would, it repeats one that lost a conflict with a policy.
func (s *server) query(sql string) *pgconn.Result {
	for attempt := 1; ; attempt++ {
		result := s.conn.ExecParams(ctx, sql, nil, nil, nil, nil).Read()
		if result.Err == nil {
			return result
		}
		if attempt == 5 || !hasCode(result.Err, "40001", "40P01") {
			fail("%s: %.300s: %v", s.name, sql, result.Err)
		}
		fmt.Printf("%s: repeating %.40s: %v\n", s.name, sql, result.Err)
	}
}

func (s *server) value(sql string) string { return string(s.query(sql).Rows[0][0]) }

func hasCode(err error, codes ...string) bool {
	var e *pgconn.PgError
	return errors.As(err, &e) && slices.Contains(codes, e.Code)
}

func must[T any](v T, err error) T {
	if err != nil {
		fail("%v", err)
	}
	return v
}

func fail(format string, args ...any) {
	log.Printf(format, args...)
	cleanUp()
	os.Exit(1)
}

var cleanUp = sync.OnceFunc(func() {
	for _, f := range cleanups {
		f()
	}
})
