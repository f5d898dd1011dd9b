package shop

import (
	"cmp"
	"context"
	"math/rand/v2"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"datapunk/internal/testsize"
	"datapunk/server/nodetest"
)

// shop is the system under test, and what its clients know.
type shop struct {
	*testing.T
	binary, keyFile, archive string
	cluster                  *nodetest.Cluster
	profilers                [3]string
	supplier                 string // its URL
	anonKey                  string
	random                   *rand.Rand // of the disturbances

	pooler   sync.RWMutex // shared by the clients' statements
	ledger   ledger
	receiver receiver
	errors   errorCounts

	owners, migrations int // so far
}

func TestShop(t *testing.T) {
	testsize.Slow(t)
	minutes, _ := strconv.Atoi(os.Getenv("SHOP_MINUTES"))
	if minutes == 0 {
		t.Skip("make shop")
	}
	seed, err := strconv.ParseUint(cmp.Or(os.Getenv("SEED"), "1"), 10, 64)
	nodetest.Must(t, err)
	s := &shop{T: t, binary: os.Getenv("DATAPUNK"), random: rand.New(rand.NewPCG(seed, 0)), ledger: ledger{ids: map[int64]bool{}}}
	s.start()
	defer s.checkLogs()
	s.install()
	var history []usage
	end := time.Now().Add(time.Duration(minutes) * time.Minute)
	for round := 1; time.Now().Before(end) && !t.Failed(); round++ {
		began := time.Now()
		if s.trade(time.Minute); t.Failed() {
			return
		}
		s.verify()
		s.purge(began)
		history = append(history, s.measure())
		t.Logf("round %d: %d orders acknowledged; %v; errors %v", round, s.ledger.endRound(s), history[round-1], s.errors.take())
	}
	if !t.Failed() {
		s.checkLevel(history)
		s.checkRestore()
	}
}

func (s *shop) start() {
	s.keyFile, s.archive = filepath.Join(s.TempDir(), "key"), s.TempDir()
	nodetest.Must(s, os.WriteFile(s.keyFile, []byte(strings.Repeat("5a", 32)), 0o600))
	s.cluster = nodetest.StartClusterWith(s.T, s.binary, func(node int) []string {
		s.profilers[node] = nodetest.FreeAddress(s)
		return []string{"--encryption-key-file", s.keyFile, "--pprof", s.profilers[node], "--memory", "1GB", "--locale", "en_US.UTF-8",
			"-c", "datapunk.row_cache_size=8MB", "-c", "datapunk.outbound_allow=127.0.0.1", "-c", "datapunk.election_timeout=2s"}
	})
}

// startNode starts a single node, and returns its URL and port.
func (s *shop) startNode(data string, flags ...string) (url, port string) {
	nodetest.StartProcess(s, func(p, _ string) []string {
		port = p
		return append([]string{s.binary, "start", "--data", data, "--listen", "127.0.0.1:" + p, "--socket", "", "--memory", "512MB"}, flags...)
	})
	return "postgres://postgres@127.0.0.1:" + port + "/postgres?sslmode=disable", port
}

func (s *shop) install() {
	hooks := httptest.NewServer(s.receiver.handler(s))
	s.Cleanup(hooks.Close)
	var port string
	s.supplier, port = s.startNode(filepath.Join(s.TempDir(), "supplier"))
	run := func(url, file string) {
		text, err := os.ReadFile(filepath.Join("testdata", file))
		nodetest.Must(s, err)
		for sql := range strings.SplitSeq(strings.NewReplacer("{supplier}", port, "{receiver}", hooks.URL).Replace(string(text)), "\n\n") {
			s.mustAt(url, sql)
		}
	}
	s.await("SELECT 'a' < 'B'", "t") // the locale is in force
	run(s.supplier, "supplier.sql")
	s.anonKey = s.must("SELECT anon_key FROM datapunk.prepare_app()")
	run(s.url("postgres"), "admin.sql")
	run(s.url(s.owner()), "schema.sql")
	s.must("ALTER SYSTEM SET datapunk.archive = '" + s.archive + "'")
	s.must("SELECT pg_reload_conf()")
	s.await("SELECT state FROM datapunk.archive_status", "archiving")
	s.await("SELECT count(*) FROM product", "500")
}

// trade runs the clients and the disturbances.
func (s *shop) trade(d time.Duration) {
	ctx, stop := context.WithCancel(s.Context())
	var clients sync.WaitGroup
	defer clients.Wait()
	defer stop()
	for _, client := range s.clients() {
		clients.Go(func() { client(ctx) })
	}
	for end := time.Now().Add(d); time.Now().Before(end) && !s.Failed(); time.Sleep(3 * time.Second) {
		s.disturb()
	}
}

// purge deletes the orders of earlier rounds, from a chunk's boundary on.
func (s *shop) purge(before time.Time) {
	limit := "timestamptz '" + before.Truncate(20*time.Second).Format(time.RFC3339) + "'"
	s.must("DELETE FROM orders WHERE placed < " + limit + "; SELECT drop_chunks('sale', " + limit + ")")
	s.ledger.retain(s.must(orderIDs))
}

func (s *shop) checkRestore() {
	s.verify()
	s.await("SELECT archived_through > '"+s.must("SELECT now()")+"' FROM datapunk.archive_status", "t")
	data := filepath.Join(s.TempDir(), "restored")
	for _, arguments := range [][]string{{"verify", s.archive}, {"restore", s.archive, "--data", data}, {"check", data}} {
		if out, err := exec.Command(s.binary, append(arguments, "--encryption-key-file", s.keyFile)...).CombinedOutput(); err != nil {
			s.Fatalf("%s: %v\n%s", arguments[0], err, out)
		}
	}
	restored, _ := s.startNode(data, "--encryption-key-file", s.keyFile)
	for _, table := range []string{"orders", "stock", "sale", "product", "demand", "spending", "turnover", "auth.users"} {
		if got, want := s.mustAt(restored, digest(table)), s.must(digest(table)); got != want {
			s.Errorf("the restored %s has %s, want %s", table, got, want)
		}
	}
}
