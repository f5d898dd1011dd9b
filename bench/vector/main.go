// Command vector measures the build and the searches of a vector index on servers given as NAME=CONNINFO. For each workload it widens the
// search until recall@10 reaches 0.95. Ratios are to the first server. Rows are replaced on the last one only, since that takes pgvector long.
package main

import (
	"bytes"
	"context"
	"flag"
	"fmt"
	"log"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/jackc/pgx/v5/pgconn"
)

var (
	rows     = flag.Int("rows", 200_000, "vectors")
	dims     = flag.Int("dims", 768, "dimensions")
	clusters = flag.Int("clusters", 400, "clusters")
	method   = flag.String("method", "hnsw", "hnsw or ivfflat")
	replace  = flag.Bool("replace", true, "measure again after replacing half of the rows")
)

type server struct {
	name string
	conn *pgconn.PgConn
	*data
}

func must[T any](v T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return v
}

func (s server) exec(format string, args ...any) {
	must(s.conn.Exec(context.Background(), fmt.Sprintf(format, args...)).ReadAll())
}

func (s server) load(rows int) {
	must(s.conn.CopyFrom(context.Background(), bytes.NewReader(s.copyData(rows)), "COPY item FROM STDIN (FORMAT binary)"))
	s.exec("VACUUM ANALYZE item")
	s.exec("CHECKPOINT")
}

var firstRates = map[string]float64{}

func (s server) report(work string, count int, since time.Time, detail string) {
	rate := float64(count) / time.Since(since).Seconds()
	if firstRates[work] == 0 {
		firstRates[work] = rate
	}
	fmt.Printf("%-9s %-22s %8.0f/s  ratio %5.2f  %s\n", s.name, work, rate, rate/firstRates[work], detail)
}

func (s server) recall(sql string, truth [][]int) float64 {
	hits := 0
	for i, q := range s.queries {
		result := s.conn.ExecParams(context.Background(), sql, [][]byte{appendVector(nil, q)}, nil, []int16{1}, nil).Read()
		for _, row := range must(result.Rows, result.Err) {
			if slices.Contains(truth[i], must(strconv.Atoi(string(row[0])))) {
				hits++
			}
		}
	}
	return float64(hits) / float64(10*len(s.queries))
}

func (s server) search(work, where string, truth [][]int) {
	setting, widths := "hnsw.ef_search", []int{20, 30, 40, 60, 100, 200, 400, 1000}
	if *method == "ivfflat" {
		setting, widths = "ivfflat.probes", []int{1, 2, 4, 8, 16, 32, 64}
	}
	sql, detail := "SELECT id FROM item "+where+" ORDER BY v <-> $1 LIMIT 10", "recall by "+setting+":"
	for _, width := range widths {
		s.exec("SET %s = %d", setting, width)
		recall := s.recall(sql, truth)
		if detail += fmt.Sprintf(" %d %.3f;", width, recall); recall >= 0.95 {
			break
		}
	}
	start, count := time.Now(), 0
	for ; time.Since(start) < 2*time.Second; count += len(s.queries) {
		s.recall(sql, truth)
	}
	s.report(work, count, start, detail)
}

func main() {
	flag.Parse()
	s := server{data: newData(*rows, *dims, *clusters)}
	all, filtered := s.truth(1), s.truth(100)
	for _, arg := range flag.Args() {
		name, conninfo, _ := strings.Cut(arg, "=")
		s.name, s.conn = name, must(pgconn.Connect(context.Background(), conninfo))
		s.exec("CREATE EXTENSION IF NOT EXISTS vector; DROP TABLE IF EXISTS item; CREATE TABLE item (id int PRIMARY KEY, v vector(%d))", *dims)
		s.load(*rows)
		start := time.Now()
		s.exec("CREATE INDEX ON item USING %s (v vector_l2_ops)", *method)
		s.report("build", *rows, start, "")
		s.exec("CHECKPOINT; SET enable_seqscan = off; SET jit = off; SET %s.iterative_scan = relaxed_order", *method)
		s.search("search", "", all)
		s.search("search, 1 % filter", "WHERE id % 100 = 0", filtered)
	}
	if *replace {
		half, start := copy(s.vectors, s.draw(*rows/2)), time.Now()
		s.exec("DELETE FROM item WHERE id < %d", half)
		s.load(half)
		s.report("replace", half, start, "")
		s.search("search after that", "", s.truth(1))
	}
}
