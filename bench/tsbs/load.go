package main

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"math"
	"math/rand/v2"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5/pgconn"
)

const (
	step       = 10 * time.Second // between two readings of a host
	chunk      = 12 * time.Hour
	insertSpan = 3 * time.Hour // the end of the data, which INSERT loads
	copyRows   = 10000
	insertRows = 500
)

var (
	origin  = time.Date(2024, 1, 1, 0, 0, 0, 0, time.UTC)
	epoch   = time.Date(2000, 1, 1, 0, 0, 0, 0, time.UTC) // of binary timestamps
	metrics = [...]string{"usage_user", "usage_system", "usage_idle", "usage_nice", "usage_iowait",
		"usage_irq", "usage_softirq", "usage_steal", "usage_guest", "usage_guest_nice"}
)

// The data is one chunk that expires, then the compressed period, then the recent one.
func period() time.Duration { return time.Duration(*hours) * time.Hour }
func keptFrom() time.Time   { return origin.Add(chunk) }
func recentFrom() time.Time { return keptFrom().Add(period()) }
func end() time.Time        { return recentFrom().Add(period()) }

type reading struct {
	time   int64 // microseconds since epoch
	host   int32
	values [len(metrics)]uint8
}

// fields calls add with the binary form of each column.
func (r reading) fields(add func([]byte)) {
	var b [8]byte
	add(binary.BigEndian.AppendUint64(b[:0], uint64(r.time)))
	add(binary.BigEndian.AppendUint32(b[:0], uint32(r.host)))
	for _, v := range r.values {
		add(binary.BigEndian.AppendUint64(b[:0], math.Float64bits(float64(v))))
	}
}

// A generator makes each metric of each host a random walk between 0 and 100, reported in whole numbers.
type generator struct {
	random *rand.Rand
	now    time.Time
	levels [][len(metrics)]float64
}

func newGenerator() *generator {
	g := &generator{rand.New(rand.NewPCG(1, 1)), origin, make([][len(metrics)]float64, *hosts)}
	for h := range g.levels {
		for m := range metrics {
			g.levels[h][m] = 100 * g.random.Float64()
		}
	}
	return g
}

// until returns the next readings, in the order of time.
func (g *generator) until(limit time.Time) (rows []reading) {
	for ; g.now.Before(limit); g.now = g.now.Add(step) {
		for h := range g.levels {
			r := reading{time: g.now.Sub(epoch).Microseconds(), host: int32(h + 1)}
			for m, level := range g.levels[h] {
				g.levels[h][m] = min(100, max(0, level+g.random.NormFloat64()))
				r.values[m] = uint8(level)
			}
			rows = append(rows, r)
		}
	}
	return rows
}

// load fills the server, and advances the policies after each chunk, so that they work beside the load of the next.
// It returns the time that COPY and INSERT took.
func (s *server) load() (copying, inserting time.Duration) {
	for statement := range strings.SplitSeq(schema, ";\n") {
		s.query(statement)
	}
	s.query(fmt.Sprintf(`INSERT INTO tags SELECT g, 'host_' || g, 'region_' || g %% 9, g %% 100, 'os_' || g %% 3, 'team_' || g %% 4
		FROM generate_series(1, %d) g`, *hosts))
	var conns []*pgconn.PgConn
	for range *workers {
		c := s.connect()
		defer c.Close(ctx)
		must(c.Prepare(ctx, "insert", insertStatement(insertRows), nil))
		conns = append(conns, c)
	}
	g := newGenerator()
	for limit := end().Add(-insertSpan); g.now.Before(limit); {
		s.advance(g.now)
		next := g.now.Add(chunk)
		if next.After(limit) {
			next = limit
		}
		copying += inBatches(conns, g.until(next), copyRows, copyBatch)
	}
	s.advance(end())
	return copying, inBatches(conns, g.until(end()), insertRows, insertBatch)
}

func inBatches(conns []*pgconn.PgConn, rows []reading, size int, send func(*pgconn.PgConn, []reading)) time.Duration {
	var next atomic.Int64
	var group sync.WaitGroup
	start := time.Now()
	for _, c := range conns {
		group.Go(func() {
			for {
				from := int(next.Add(1)-1) * size
				if from >= len(rows) {
					return
				}
				send(c, rows[from:min(from+size, len(rows))])
			}
		})
	}
	group.Wait()
	return time.Since(start)
}

func copyBatch(c *pgconn.PgConn, rows []reading) {
	data := append(make([]byte, 0, 150*len(rows)), "PGCOPY\n\xff\r\n\x00\x00\x00\x00\x00\x00\x00\x00\x00"...)
	for _, r := range rows {
		data = binary.BigEndian.AppendUint16(data, uint16(2+len(metrics)))
		r.fields(func(b []byte) { data = append(binary.BigEndian.AppendUint32(data, uint32(len(b))), b...) })
	}
	must(c.CopyFrom(ctx, bytes.NewReader(append(data, 0xff, 0xff)), "COPY cpu FROM STDIN (FORMAT binary)"))
}

func insertBatch(c *pgconn.PgConn, rows []reading) {
	data, values := make([]byte, 0, 100*len(rows)), make([][]byte, 0, (2+len(metrics))*len(rows))
	for _, r := range rows {
		r.fields(func(b []byte) {
			data = append(data, b...)
			values = append(values, data[len(data)-len(b):])
		})
	}
	if len(rows) == insertRows {
		must(c.ExecPrepared(ctx, "insert", values, []int16{1}, nil).Close())
	} else {
		must(c.ExecParams(ctx, insertStatement(len(rows)), values, nil, []int16{1}, nil).Close())
	}
}

func insertStatement(rows int) string {
	const columns = 2 + len(metrics)
	return "INSERT INTO cpu VALUES " + list(rows, func(r int) string {
		return "(" + list(columns, func(c int) string { return fmt.Sprint("$", r*columns+c+1) }) + ")"
	})
}

// advance sets the ages of the policies as if the present were now.
func (s *server) advance(now time.Time) {
	age := func(t time.Time) string { return fmt.Sprintf("'%d seconds'", int64(time.Since(t).Seconds())-60) }
	expired := now.Add(-2 * period())
	for procedure, ages := range map[string]string{
		"policy_compression":                  "'compress_after', " + age(now.Add(-period())),
		"policy_retention":                    "'drop_after', " + age(expired),
		"policy_refresh_continuous_aggregate": "'start_offset', " + age(expired.Add(-time.Hour+time.Minute)) + ", 'end_offset', " + age(now),
	} {
		s.query(fmt.Sprintf(`SELECT alter_job(job_id, config => config || jsonb_build_object(%s)) FROM timescaledb_information.jobs
			WHERE proc_name = '%s' AND job_id >= 1000`, ages, procedure))
	}
}

// settle waits until each policy has had a successful run that began after the call.
func (s *server) settle() {
	s.advance(end())
	since := s.value("SELECT now()")
	pending := fmt.Sprintf(`SELECT job_id FROM timescaledb_information.jobs LEFT JOIN timescaledb_information.job_stats USING (job_id)
		WHERE proc_name IN ('policy_compression', 'policy_retention', 'policy_refresh_continuous_aggregate')
		AND (last_run_started_at > '%s' AND last_successful_finish >= last_run_started_at) IS NOT TRUE`, since)
	for deadline := time.Now().Add(30 * time.Minute); len(s.query(pending).Rows) > 0; time.Sleep(200 * time.Millisecond) {
		if time.Now().After(deadline) {
			fail("%s: job %s does not succeed", s.name, s.value(pending))
		}
	}
}
