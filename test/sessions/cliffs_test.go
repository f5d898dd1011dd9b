package sessions

import (
	"bufio"
	"context"
	"os"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"datapunk/server/servertest"
)

// A scenario is a statement whose work is in proportion to a number.
type scenario struct {
	name          string
	n             int
	setup, timed  string
	seconds, heap float64 // of one run, the least of several
}

const (
	tenfold = 10
	// slack is how much faster than the work time and memory may grow: caches are left, and logarithms are there.
	slack = 3
	// Less than this is noise.
	leastSeconds = 0.02
	leastHeap    = 4 << 20
)

// TestCliffs runs each line of testdata/cliffs with a number and with ten times as much, and fails where processor
// time or memory grow much faster. Both are of one run on one machine, so that nothing depends on how fast it is.
// It is for make cliffs: CLIFFS=1 runs all, CLIFFS=text those whose names have the text.
func TestCliffs(t *testing.T) {
	only := os.Getenv("CLIFFS")
	if only == "" {
		t.Skip("make cliffs")
	}
	files, err := filepath.Glob("../../testdata/cliffs/*.txt")
	if err != nil || len(files) == 0 {
		t.Fatal("no scenarios: ", err)
	}
	url := servertest.Start(t)
	for _, file := range files {
		for _, s := range scenarios(t, file) {
			if only != "1" && !strings.Contains(s.name, only) {
				continue
			}
			t.Run(strings.TrimSuffix(filepath.Base(file), ".txt")+"/"+s.name, func(t *testing.T) {
				small, large := s, s
				large.n *= tenfold
				small.run(t, url, 3)
				large.run(t, url, 2)
				seconds := large.seconds / max(small.seconds, leastSeconds)
				heap := large.heap / max(small.heap, leastHeap)
				t.Logf("%6d: %.3f s, %.0f MB; tenfold: %.1f times the time, %.1f times the memory", s.n, small.seconds, small.heap/(1<<20), seconds, heap)
				if seconds > tenfold*slack || heap > tenfold*slack {
					t.Errorf("ten times the work takes %.1f times as long and %.1f times as much memory", seconds, heap)
				}
			})
		}
	}
}

// scenarios reads a file of lines: name | number | what is made before | what is measured. $n is the number; statements
// behind ;; are sent on their own, as VACUUM must be.
func scenarios(t *testing.T, file string) (list []scenario) {
	f, err := os.Open(file)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	lines := bufio.NewScanner(f)
	for lines.Scan() {
		line := strings.TrimSpace(lines.Text())
		if line == "" || strings.HasPrefix(line, "#") {
			continue
		}
		parts := strings.Split(line, " | ")
		if len(parts) != 4 {
			t.Fatalf("%s: %d parts: %s", file, len(parts), line)
		}
		n, err := strconv.Atoi(strings.TrimSpace(parts[1]))
		if err != nil {
			t.Fatalf("%s: %v", file, err)
		}
		list = append(list, scenario{name: strings.TrimSpace(parts[0]), n: n, setup: parts[2], timed: parts[3]})
	}
	if err := lines.Err(); err != nil {
		t.Fatal(err)
	}
	return list
}

// run measures the scenario a few times, each in a new schema.
func (s *scenario) run(t *testing.T, url string, times int) {
	t.Helper()
	for i := range times {
		conn := servertest.ConnectRaw(t, url)
		s.exec(t, conn, "set client_min_messages = error; drop schema if exists cliff cascade; create schema cliff; set search_path = cliff; set statement_timeout = '2min'")
		s.exec(t, conn, s.setup)
		runtime.GC()
		allocated, used := allocated(), processor()
		s.exec(t, conn, s.timed)
		seconds, heap := (processor() - used).Seconds(), allocatedSince(allocated)
		if i == 0 || seconds < s.seconds {
			s.seconds = seconds
		}
		if i == 0 || heap < s.heap {
			s.heap = heap
		}
		conn.Close(context.Background())
	}
}

func (s *scenario) exec(t *testing.T, conn *pgconn.PgConn, sql string) {
	t.Helper()
	for sql := range strings.SplitSeq(strings.ReplaceAll(sql, "$n", strconv.Itoa(s.n)), " ;; ") {
		if _, err := conn.Exec(context.Background(), sql).ReadAll(); err != nil {
			t.Fatalf("%d: %s: %v", s.n, sql, err)
		}
	}
}

func allocated() uint64 {
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	return m.TotalAlloc
}

func allocatedSince(before uint64) float64 { return float64(allocated() - before) }

// processor is the time of the processors that this process has had.
func processor() time.Duration {
	var u syscall.Rusage
	_ = syscall.Getrusage(syscall.RUSAGE_SELF, &u)
	return time.Duration(u.Utime.Nano() + u.Stime.Nano())
}
