package main

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"time"

	"github.com/jackc/pgx/v5"
)

// state is what a node takes; sizes are in MB, the heap's without the cache of rows.
type state struct {
	goroutines, sessions, locks int
	heap, resident, disk        int
}

func (s state) String() string {
	return fmt.Sprintf("%4d goroutines, %3d sessions, %4d locks, heap %4d MB, resident %4d MB, disk %5d MB", s.goroutines, s.sessions, s.locks, s.heap, s.resident, s.disk)
}

// grown tells what is more than it was, beyond what chance does.
func (s state) grown(before state) error {
	switch {
	case s.goroutines > before.goroutines+8:
		return fmt.Errorf("goroutines have grown from %d to %d", before.goroutines, s.goroutines)
	case s.heap > before.heap*5/4+16:
		return fmt.Errorf("the heap has grown from %d to %d MB", before.heap, s.heap)
	case s.disk > before.disk*3/2+64:
		return fmt.Errorf("the directory has grown from %d to %d MB", before.disk, s.disk)
	}
	return nil
}

// measure asks the node, by a connection that does not count; collected is after a garbage collection.
func measure(ctx context.Context, collected bool) (s state, err error) {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	conn, err := pgx.Connect(ctx, *url)
	if err != nil {
		return s, err
	}
	defer conn.Close(ctx)
	if err := conn.QueryRow(ctx, `SELECT (SELECT count(*) FROM pg_stat_activity WHERE pid <> pg_backend_pid()), (SELECT count(*) FROM pg_locks WHERE pid <> pg_backend_pid())`).
		Scan(&s.sessions, &s.locks); err != nil {
		return s, err
	}
	profile, err := profiled("goroutine?debug=1")
	if err != nil {
		return s, err
	}
	if s.goroutines, err = number(profile, `total (\d+)`); err != nil {
		return s, err
	}
	heap := "heap?debug=1"
	if collected {
		heap += "&gc=1"
		if _, err = profiled(heap); err != nil { // the profile lags a collection behind the heap's size
			return s, err
		}
	}
	if profile, err = profiled(heap); err != nil {
		return s, err
	}
	if s.heap, err = number(profile, `# HeapAlloc = (\d+)`); err != nil {
		return s, err
	}
	s.heap -= rowCache(profile)
	status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", *pid))
	if err != nil {
		return s, err
	}
	s.resident, err = number(status, `VmRSS:\s*(\d+)`)
	s.heap, s.resident = s.heap>>20, s.resident>>10
	size := int64(0)
	filepath.WalkDir(*data, func(_ string, d fs.DirEntry, err error) error {
		if err == nil && d.Type().IsRegular() {
			if info, err := d.Info(); err == nil { // else it is gone
				size += info.Size()
			}
		}
		return nil
	})
	s.disk = int(size >> 20)
	return s, err
}

func profiled(profile string) ([]byte, error) {
	answer, err := http.Get("http://" + *pprof + "/debug/pprof/" + profile)
	if err != nil {
		return nil, err
	}
	defer answer.Body.Close()
	return io.ReadAll(answer.Body)
}

// rowCache is what the cache of rows takes, which fills a share of the machine's memory in time and is
// no leak. The profile is exact if its rate is far below the cache's pieces of 256 KB.
func rowCache(heap []byte) (sum int) {
	for _, site := range bytes.Split(heap, []byte("\n\n")) {
		if bytes.Contains(site, []byte("kv/mvcc.(*cacheShard)")) {
			n, _ := number(site, `(?m)^\d+: (\d+) \[`)
			sum += n
		}
	}
	return sum
}

func number(text []byte, pattern string) (int, error) {
	found := regexp.MustCompile(pattern).FindSubmatch(text)
	if found == nil {
		return 0, fmt.Errorf("there is no %s", pattern)
	}
	return strconv.Atoi(string(found[1]))
}

// rest looks at the books and the node when the clients have left. Sessions may take a moment to end.
func rest(ctx context.Context) (s state, err error) {
	conn, err := pgx.Connect(ctx, *url)
	if err != nil {
		return s, err
	}
	var sum, orphans int64
	err = conn.QueryRow(ctx, "SELECT (SELECT sum(balance) FROM account), (SELECT count(*) FROM line WHERE item NOT IN (SELECT id FROM item))").Scan(&sum, &orphans)
	if err == nil && (sum != 0 || orphans != 0) {
		err = fmt.Errorf("the books do not balance: accounts %d, lines without item %d", sum, orphans)
	}
	for _, sql := range []string{"VACUUM", "CHECKPOINT"} {
		if err == nil {
			_, err = conn.Exec(ctx, sql)
		}
	}
	conn.Close(ctx)
	if err != nil {
		return s, err
	}
	for range 30 {
		time.Sleep(time.Second)
		if s, err = measure(ctx, true); err != nil || s.sessions+s.locks == 0 {
			return s, err
		}
	}
	return s, fmt.Errorf("nobody is there, and there are %v", s)
}
