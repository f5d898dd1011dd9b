package fuzz

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"runtime"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"datapunk/internal/sqlfuzz"
	"datapunk/internal/testsize"
	"datapunk/server/servertest"
)

var nestedCount = flag.Int("nested", 12, "how many forms TestNestedFuzz puts into themselves")

// TestNestedFuzz puts random forms into themselves, ever deeper, until they are refused. Whatever the form, the answer
// comes within the timeout and in bounded memory, and is a result or an error that says what is wrong.
func TestNestedFuzz(t *testing.T) {
	testsize.Slow(t)
	const (
		timeout = 2 * time.Second
		late    = 3 * time.Second // of CPU time, to notice the timeout and clean up
		most    = 2 << 30
	)
	url := servertest.Start(t)
	var peak atomic.Uint64
	stop := make(chan struct{})
	defer close(stop)
	go func() {
		for {
			select {
			case <-stop:
				return
			case <-time.After(20 * time.Millisecond):
				var m runtime.MemStats
				runtime.ReadMemStats(&m)
				peak.Store(max(peak.Load(), m.HeapInuse+m.StackInuse))
			}
		}
	}()
	ctx := context.Background()
	refused := 0
	for seed := *servertest.Seed; seed < *servertest.Seed+uint64(*nestedCount); seed++ {
		g := sqlfuzz.New(seed)
		s := &side{url: url, schema: "nesting"}
		s.connect(t)
		for _, sql := range append([]string{"SET statement_timeout = 0", "DROP SCHEMA IF EXISTS nesting CASCADE", "CREATE SCHEMA nesting"}, g.Schema()...) {
			if _, err := s.conn.Exec(ctx, sql).ReadAll(); err != nil {
				t.Fatalf("%s: %v", sql, err)
			}
		}
		if _, err := s.conn.Exec(ctx, fmt.Sprintf("SET statement_timeout = %d", timeout.Milliseconds())).ReadAll(); err != nil {
			t.Fatal(err)
		}
		nest := g.Nest()
		for levels, done := 10, false; levels <= 100_000 && !done; levels *= 10 {
			peak.Store(0)
			checkCPU := testsize.LimitCPU(t, time.Duration(runtime.GOMAXPROCS(0))*timeout+late)
			_, err := s.conn.Exec(ctx, nest(levels)).ReadAll()
			checkCPU(fmt.Sprintf("seed %d, %d levels: %s", seed, levels, nest(1)))
			var e *pgconn.PgError
			switch {
			case peak.Load() > most:
				t.Errorf("seed %d: %d levels took %d MB: %s", seed, levels, peak.Load()>>20, nest(1))
			case err == nil:
			case !errors.As(err, &e) || strings.HasPrefix(e.Code, "XX"):
				t.Errorf("seed %d: %d levels: %v: %s", seed, levels, err, nest(1))
			}
			if done = err != nil; done {
				refused++
			}
		}
		s.conn.Close(ctx)
	}
	t.Logf("%d of %d forms were refused at some depth", refused, *nestedCount)
}
