package timescaledb_test

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/url"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"datapunk/internal/testsize"
	"datapunk/server/nodetest"
)

const (
	stepsPerHistory  = 20
	historiesPerDump = 100
	maxFailures      = 3
)

// TestHistories plays random histories, and compares the hypertable, the aggregates and the success of each step with a model.
// SEED is the first, and HISTORIES their number.
func TestHistories(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	count := 200
	if testing.Short() {
		count = 25
	}
	playHistories(t, nodetest.Start(t).URL("postgres", "postgres"), datapunkRules, count)
}

// TestHistoriesOnTimescaleDB plays the same on the peer, which shows that the model has its rules. It needs a superuser.
func TestHistoriesOnTimescaleDB(t *testing.T) {
	peer := os.Getenv("TIMESCALEDB_URL")
	if peer == "" {
		t.Skip("make timescaledb runs this, with TIMESCALEDB_URL")
	}
	t.Parallel()
	playHistories(t, peer, timescaleRules, 200)
}

func playHistories(t *testing.T, address string, r rules, count int) {
	nodetest.Need(t, "pg_dump", "psql")
	number := func(name string, usual int) int64 {
		n, err := strconv.ParseInt(cmp.Or(os.Getenv(name), fmt.Sprint(usual)), 10, 64)
		nodetest.Must(t, err)
		return n
	}
	first, total := number("SEED", 0), number("HISTORIES", count)
	var next, failures atomic.Int64
	var players sync.WaitGroup
	for i := range 2 {
		p := &player{t: t, rules: r, address: address, admin: nodetest.Connect(t, address), prefix: fmt.Sprintf("histories_%d_%d", os.Getpid(), i)}
		t.Cleanup(p.dropDatabase)
		nodetest.Must(t, p.newDatabase(func(string) error {
			return p.exec("CREATE EXTENSION IF NOT EXISTS timescaledb",
				"CREATE FUNCTION now_int4() RETURNS int4 LANGUAGE sql STABLE AS 'SELECT 10000'",
				"CREATE FUNCTION now_int8() RETURNS int8 LANGUAGE sql STABLE AS 'SELECT 10000::int8'")
		}))
		players.Go(func() {
			for n := next.Add(1) - 1; n < total && failures.Load() < maxFailures; n = next.Add(1) - 1 {
				h := newHistory(uint64(first+n), stepsPerHistory, (first+n)%historiesPerDump == 1)
				if played, err := p.play(h); err != nil {
					failures.Add(1)
					h.steps = h.steps[:played]
					err = p.shrink(h, err)
					t.Errorf("SEED=%d HISTORIES=1\n%s-- %v", first+n, h.script(), err)
				}
			}
		})
	}
	players.Wait()
}

// A player has a database on one server. It implements observer.
type player struct {
	t                         *testing.T
	rules                     rules
	admin                     *nodetest.Conn
	address, prefix, database string
	databases                 int
	conn                      *pgconn.PgConn

	history *history
	storage map[string]string // what to read for the stored rows of each aggregate
	cache   map[string][]row  // of stored, for one step
	ranges  []span
	err     error // of the observer
}

func (p *player) url(database string) string {
	u, err := url.Parse(p.address)
	nodetest.Must(p.t, err)
	u.Path = "/" + database
	return u.String()
}

// newDatabase moves to a new database. fill gets the URL of the former one.
func (p *player) newDatabase(fill func(former string) error) (err error) {
	former := *p
	defer former.dropDatabase()
	p.databases++
	p.database, p.conn = fmt.Sprint(p.prefix, "_", p.databases), nil
	if _, err = p.admin.Try("CREATE DATABASE " + p.database); err == nil {
		p.conn, err = nodetest.Dial(p.t.Context(), p.url(p.database))
	}
	if err != nil {
		return err
	}
	return cmp.Or(p.exec("SET timezone = UTC; SET client_min_messages = error; SET synchronous_commit = off; SET jit = off"), fill(p.url(former.database)))
}

func (p *player) dropDatabase() {
	if p.conn != nil {
		p.conn.Close(context.Background())
		if _, err := p.admin.Try("DROP DATABASE " + p.database + " WITH (FORCE)"); err != nil {
			p.t.Error(err)
		}
	}
}

func (p *player) restore(former string) error {
	copyAll := func() error {
		const script = `set -o pipefail; pg_dump "$0" | psql -Xq -v ON_ERROR_STOP=1 -o /dev/null "$1"`
		if out, err := exec.CommandContext(p.t.Context(), "bash", "-c", script, former, p.url(p.database)).CombinedOutput(); err != nil {
			return fmt.Errorf("%w: %s", err, out)
		}
		return nil
	}
	if p.rules == datapunkRules {
		return copyAll()
	}
	return cmp.Or(p.exec("CREATE EXTENSION IF NOT EXISTS timescaledb", "SELECT timescaledb_pre_restore()"), copyAll(), p.exec("SELECT timescaledb_post_restore()"))
}

func (p *player) exec(statements ...string) (err error) {
	for i := 0; err == nil && i < len(statements); i++ {
		_, err = p.query(statements[i])
	}
	return err
}

func (p *player) query(sql string) ([][][]byte, error) {
	ctx, cancel := context.WithTimeout(p.t.Context(), 2*time.Minute)
	defer cancel()
	results, err := p.conn.Exec(ctx, sql).ReadAll()
	if err != nil {
		return nil, err
	}
	return results[0].Rows, nil
}

// numbers returns up to four columns as rows.
func (p *player) numbers(sql string) (rows []row, _ error) {
	result, err := p.query(sql)
	for _, texts := range result {
		var values [4]int64
		for i, text := range texts {
			if values[i], err = strconv.ParseInt(string(text), 10, 64); err != nil {
				return nil, err
			}
		}
		rows = append(rows, row{values[0], values[1], values[2], values[3]})
	}
	return sorted(rows), err
}

func (p *player) read(relation string) ([]row, error) {
	return p.numbers("SELECT " + p.history.number("t") + ", k, n, s FROM " + relation)
}

func (p *player) stored(aggregate string) []row {
	if _, known := p.cache[aggregate]; !known {
		rows, err := p.read(p.storage[aggregate])
		p.cache[aggregate], p.err = rows, cmp.Or(p.err, err)
	}
	return p.cache[aggregate]
}

func (p *player) chunks() []span { return p.ranges }

func (p *player) readChunks(relation string) error {
	start, end := p.history.number("range_start"), p.history.number("range_end")
	if p.history.isInteger() {
		start, end = start+"_integer", end+"_integer"
	}
	rows, err := p.numbers(fmt.Sprintf("SELECT %s, %s FROM timescaledb_information.chunks WHERE hypertable_schema || '.' || hypertable_name = '%s'",
		start, end, cmp.Or(p.storage[relation], "public.m")))
	p.ranges = nil
	for _, r := range rows {
		p.ranges = append(p.ranges, span{r.time, r.key})
	}
	return err
}

func (p *player) setUp(h *history) error {
	p.history, p.storage = h, map[string]string{}
	err := p.exec("DROP MATERIALIZED VIEW IF EXISTS upper", "DROP TABLE IF EXISTS m CASCADE", "DROP TABLE IF EXISTS devices")
	if err := cmp.Or(err, p.exec(h.setup...)); err != nil {
		return err
	}
	rows, err := p.query("SELECT view_name, materialization_hypertable_schema || '.' || materialization_hypertable_name FROM timescaledb_information.continuous_aggregates")
	for _, r := range rows {
		if p.storage[string(r[0])] = string(r[1]); p.rules == datapunkRules {
			p.storage[string(r[0])] = "ONLY " + string(r[0])
		}
	}
	return err
}

// play returns the number of steps up to the first difference from the model.
func (p *player) play(h *history) (int, error) {
	if err := p.setUp(h); err != nil {
		return 0, err
	}
	m := newModel(h, p.rules, p)
	for i, s := range h.steps {
		if err := p.playStep(m, s); err != nil {
			if !p.rules.refreshesUnboundedBigint && h.timeType == "int8" && strings.Contains(err.Error(), "timestamp out of range") {
				return i, nil
			}
			return i + 1, err
		}
	}
	return len(h.steps), nil
}

func (p *player) playStep(m *model, s step) (err error) {
	if p.cache, p.err = map[string][]row{}, nil; s.chunks != "" {
		p.err = p.readChunks(s.chunks)
	}
	if s.sql == nil {
		err = p.newDatabase(p.restore)
	} else if err = p.exec(s.sql...); s.cleanup != "" {
		p.err = cmp.Or(p.err, p.exec(s.cleanup))
	}
	if err := compare("the last step", nil, err, nil, s.apply(m)); err != nil {
		return err
	}
	rows, err := p.read("(SELECT t, k, 1 AS n, v AS s FROM m) m")
	p.err = cmp.Or(p.err, compare("m", rows, err, m.table(), true))
	for _, a := range m.aggregates {
		if a.realTime {
			p.err = cmp.Or(p.err, compare("the storage of "+a.name, p.stored(a.name), nil, a.stored(), true))
		}
		rows, err := p.read(a.name)
		want, ok := m.read(a)
		p.err = cmp.Or(p.err, compare(a.name, rows, err, want, ok))
	}
	return p.err
}

func compare(what string, got []row, err error, want []row, succeeds bool) error {
	var refusal *pgconn.PgError
	switch {
	case err != nil && (succeeds || !errors.As(err, &refusal) || refusal.Code == "XX000"):
		return fmt.Errorf("%s fails: %w", what, err)
	case err == nil && !succeeds:
		return fmt.Errorf("%s should fail", what)
	case err == nil && !slices.Equal(got, sorted(want)):
		without := func(rows, others []row) []row {
			return slices.DeleteFunc(sorted(rows), func(r row) bool { return slices.Contains(others, r) })
		}
		return fmt.Errorf("%s has %d rows (time, key, count, sum) for %d; it lacks %v, and should not have %v", what, len(got), len(want), without(want, got), without(got, want))
	}
	return nil
}

// shrink removes the steps without which a history still fails, and returns its error.
func (p *player) shrink(h *history, failure error) error {
	for i := len(h.steps) - 2; i >= 0; i-- {
		shorter := *h
		shorter.steps = slices.Delete(slices.Clone(h.steps), i, i+1)
		if played, err := p.play(&shorter); err != nil {
			h.steps, failure = shorter.steps[:played], err
			i = min(i, played-1)
		}
	}
	return failure
}

func (h *history) script() string {
	lines := []string{"SET timezone = UTC"}
	if h.isInteger() {
		lines = append(lines, fmt.Sprintf("CREATE FUNCTION now_%s() RETURNS %[1]s LANGUAGE sql STABLE AS 'SELECT 10000::%[1]s'", h.timeType))
	}
	lines = append(lines, h.setup...)
	for _, s := range h.steps {
		if lines = append(lines, s.sql...); s.sql == nil {
			lines = append(lines, "-- dump, and restore into a new database")
		} else if s.cleanup != "" {
			lines = append(lines, s.cleanup)
		}
	}
	return strings.Join(lines, ";\n") + ";\n"
}

// TestRefreshOverRealTime has the answers of TimescaleDB.
func TestRefreshOverRealTime(t *testing.T) {
	c := nodetest.Start(t).As("postgres")
	c.Run(`CREATE EXTENSION timescaledb; CREATE TABLE m (t int, v int) WITH (tsdb.hypertable, tsdb.partition_column = 't');
		CREATE MATERIALIZED VIEW a WITH (tsdb.continuous, tsdb.materialized_only = false) AS SELECT time_bucket(10, t) t, sum(v) FROM m GROUP BY 1 WITH NO DATA;
		CREATE MATERIALIZED VIEW upper WITH (tsdb.continuous) AS SELECT time_bucket(20, t) t, sum(sum) FROM a GROUP BY 1 WITH NO DATA;
		INSERT INTO m SELECT g, 1 FROM generate_series(0, 59) g`)
	c.Run("CALL refresh_continuous_aggregate('a', NULL, 10); CALL refresh_continuous_aggregate('upper', NULL, NULL)")
	c.Want("TABLE upper", "0|20")
	c.Run("CALL refresh_continuous_aggregate('upper', 0, 100)")
	c.Want("TABLE upper ORDER BY 1", "0|20", "20|20", "40|20")
}
