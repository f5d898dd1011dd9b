package chaos

import (
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"datapunk/internal/history"
	"datapunk/server/servertest"
)

// startChaos starts a cluster in the namespaces that test/chaos.sh has made.
func startChaos(t *testing.T) *chaos {
	net, dir := os.Getenv("CHAOS_NET"), os.Getenv("CHAOS_DIR")
	if net == "" {
		t.Skip("a part of make chaos")
	}
	c := &chaos{t: t, r: rand.New(rand.NewPCG(*historySeed, 0)), harms: map[string]int{}}
	binary := filepath.Join(dir, "datapunk")
	var join []string
	for i := range *chaosNodes {
		v := &victim{t: t, number: i + 1, net: net, dir: dir}
		v.start(join...)
		c.nodes = append(c.nodes, v)
		if c.nodes.well(); i == 0 {
			token, err := exec.Command(binary, "token", "--url", v.url()).Output()
			v.must(err)
			join = []string{"--join", v.host(), "--token", strings.TrimSpace(string(token))}
		}
	}
	return c
}

// TestChaos is TestHistory on three nodes under faults, or on five with distributed tables (make chaos).
func TestChaos(t *testing.T) {
	c := startChaos(t)
	for level, name := range levels {
		if *historyLevel != "" && *historyLevel != name {
			continue
		}
		p := &play{Process: servertest.Process{T: t}, level: history.Level(level), stormy: true}
		for begun := time.Now(); !t.Failed() && (p.rounds == 0 || time.Since(begun).Minutes() < *historyMinutes); {
			c.round(p)
		}
		t.Logf("%s: %d rounds, %d transactions committed, %d rolled back, %d in doubt", name, p.rounds, p.count[history.Committed], p.count[history.Aborted], p.count[history.Unknown])
	}
	logs := c.stop()
	if t.Logf("%d steps in real-time order, in %d snapshots", c.steps, c.ordered); c.steps == 0 || c.ordered == 0 {
		t.Error("the order was not checked")
	}
	if t.Logf("%d moves, %d splits", c.moves, c.splits); *servertest.Sharded && c.moves == 0 {
		t.Error("no shard has moved")
	}
	t.Logf("%d operations on registers, %d chores; %d elections, %d take-backs; %v", c.operations, c.chores,
		strings.Count(logs, "is the leader now"), strings.Count(logs, "took back"), c.harms)
}

// stop stops the nodes, checks their directories and returns their logs.
func (c *chaos) stop() (logs string) {
	for left := slices.Clone(c.nodes); len(left) > 0; { // a leader stops cleanly while it has a majority
		i := max(slices.Index(left, left.leader()), 0)
		left[i].end(syscall.SIGTERM)
		left = slices.Delete(left, i, i+1)
	}
	for _, v := range c.nodes {
		if out, err := exec.Command(filepath.Join(v.dir, "datapunk"), "check", v.path("disk", "data")).CombinedOutput(); err != nil {
			c.t.Errorf("node %d is not sound: %s", v.number, out)
		}
		logs += v.said(1 << 30)
	}
	if strings.Contains(logs, "panic") || strings.Contains(logs, "fatal error") {
		c.t.Error("a node has panicked")
	}
	return logs
}

type chaos struct {
	t                  *testing.T
	r                  *rand.Rand
	nodes              victims
	harms              map[string]int
	operations, chores int
	moves, splits      int
	steps, ordered     int64 // of all chains, and the snapshots that have checked them
	stocked            int   // the number of the last delivery that was acknowledged
}

func (c *chaos) random() *rand.Rand { return rand.New(rand.NewPCG(c.r.Uint64(), 0)) }

// calmly runs something on a node that is well, again if a late election gets in its way.
func (c *chaos) calmly(v *victim, stays bool, do func(context.Context, *pgx.Conn) error) {
	c.t.Helper()
	ctx, cancel := context.WithTimeout(c.t.Context(), time.Minute)
	defer cancel()
	var err error
	for ctx.Err() == nil {
		if conn := v.connect(ctx, stays, ""); conn != nil {
			err = do(ctx, conn)
			if conn.Close(ctx); err == nil {
				return
			}
			c.t.Logf("node %d, while all is well: %v", v.number, err)
			time.Sleep(time.Second)
		}
		c.nodes.well()
	}
	c.t.Fatalf("node %d does not serve: %v", v.number, err)
}

// session calls step with a connection until the context ends. It takes any node, unless one is given.
func (c *chaos) session(ctx context.Context, r *rand.Rand, v *victim, stays bool, patience time.Duration, step func(*pgx.Conn)) {
	for ctx.Err() == nil {
		to := v
		if to == nil {
			to = c.nodes[r.IntN(len(c.nodes))]
		}
		conn := to.connect(ctx, stays, coordinatorOption(r))
		if conn == nil {
			continue
		}
		for ctx.Err() == nil && !conn.IsClosed() {
			_ = conn.PgConn().Conn().SetDeadline(time.Now().Add(patience))
			step(conn)
		}
		_ = conn.Close(context.Background())
	}
}

// round plays on new tables through some faults, and checks what was seen and what the nodes have.
func (c *chaos) round(p *play) {
	p.rounds++
	p.first.Store(0)
	c.calmly(c.nodes[0], false, func(ctx context.Context, conn *pgx.Conn) error {
		_, err := conn.Exec(ctx, strings.Join(slices.Concat(historyTables, []string{chainTables, "CREATE TABLE IF NOT EXISTS cells (k int PRIMARY KEY, v int)",
			"CREATE TABLE IF NOT EXISTS stock (id serial PRIMARY KEY, delivery int, pad text)"}, distributeHistory()), ";"))
		return err
	})
	h, cells := &history.History{Level: p.level, Total: riches}, &registers{p: p, first: c.operations}
	var mu sync.Mutex
	var wg sync.WaitGroup
	ctx, stop := context.WithCancel(c.t.Context())
	defer wg.Wait()
	defer stop()
	for i := range 7 {
		x := &client{p: p, r: c.random(), onlyReads: i >= 5}
		if x.onlyReads && p.level == history.Serializable && !*servertest.Sharded { // a follower has no such level
			continue
		}
		wg.Go(func() {
			c.session(ctx, x.r, nil, x.onlyReads, 3*time.Second, func(conn *pgx.Conn) {
				x.conn = conn
				t := x.transaction()
				mu.Lock()
				h.Txns = append(h.Txns, t)
				mu.Unlock()
				time.Sleep(5 * time.Millisecond)
			})
		})
	}
	for i := range 21 {
		r, v := c.random(), c.nodes[i%len(c.nodes)]
		wg.Go(func() {
			if i < 3 {
				c.session(ctx, r, nil, false, time.Second, func(conn *pgx.Conn) { cells.use(conn, r, r.IntN(2) == 0, 20*time.Millisecond) })
			} else if i < 6 {
				c.session(ctx, r, v, true, 5*time.Second, func(conn *pgx.Conn) { cells.use(conn, r, false, 20*time.Millisecond) })
			} else { // these are idle when a fault begins, and ask when another node leads
				c.session(ctx, r, v, i%2 == 0, 10*time.Second, func(conn *pgx.Conn) { cells.use(conn, r, false, 3*time.Second) })
			}
		})
	}
	order, writer := &chain{chaos: c, round: p.rounds}, c.random()
	wg.Go(func() { order.write(ctx, writer) })
	for _, stays := range []bool{false, true} {
		r := c.random()
		wg.Go(func() { c.session(ctx, r, nil, stays, 3*time.Second, func(conn *pgx.Conn) { order.read(conn, r) }) })
	}
	r := c.random()
	wg.Go(func() { c.session(ctx, r, nil, false, 5*time.Second, func(conn *pgx.Conn) { c.chore(conn, r) }) })
	if *servertest.Sharded {
		r := c.random()
		wg.Go(func() { c.reshard(ctx, r) })
		for range 3 {
			r := c.random()
			wg.Go(func() { c.session(ctx, r, nil, false, 3*time.Second, func(conn *pgx.Conn) { post(conn, r, 1000) }) })
		}
	}
	for range 4 {
		time.Sleep(time.Duration(300+c.r.IntN(2500)) * time.Millisecond)
		if *servertest.Sharded { // a fault of any node stalls most transactions
			time.Sleep(3 * time.Second)
		}
		what, repair := c.nodes.harm(c.r)
		c.harms[what]++
		time.Sleep(time.Duration(200+c.r.IntN(5000)) * time.Millisecond)
		repair()
		for _, v := range c.nodes {
			v.revive()
		}
	}
	c.nodes.well()
	time.Sleep(500 * time.Millisecond)
	stop()
	wg.Wait()
	c.steps, c.ordered = c.steps+order.known.Load(), c.ordered+order.snapshots.Load()
	if c.judge(p, h, cells); *servertest.Sharded {
		c.checkLedger(p.rounds)
	}
}

// chore does what goes to the log in other ways than small commits do.
func (c *chaos) chore(conn *pgx.Conn, r *rand.Rand) {
	ctx := context.Background()
	defer time.Sleep(200 * time.Millisecond)
	var name string
	if conn.QueryRow(ctx, "SELECT gid FROM pg_prepared_xacts").Scan(&name) == nil {
		_, _ = conn.Exec(ctx, []string{"COMMIT", "ROLLBACK"}[r.IntN(2)]+" PREPARED '"+name+"'")
		return
	}
	c.chores++
	deliver := fmt.Sprintf("DELETE FROM stock WHERE delivery < %d; INSERT INTO stock (delivery, pad) SELECT %d, repeat(md5(g::text), 20) FROM generate_series(1, %d) g",
		c.chores-20, c.chores, []int{10, 2500}[r.IntN(4)/3])
	list := []string{deliver, deliver, "BEGIN;" + deliver + "; PREPARE TRANSACTION 'chore'", "BEGIN; SET LOCAL synchronous_commit = off;" + deliver + "; COMMIT",
		"DROP TABLE IF EXISTS copied; CREATE TABLE copied AS SELECT * FROM stock; ALTER TABLE copied ADD PRIMARY KEY (id)",
		"ALTER TABLE stock SET (datapunk.columnar = on)", "VACUUM stock", "REINDEX TABLE stock"}
	i := r.IntN(len(list))
	if _, err := conn.Exec(ctx, list[i]); err != nil {
		_, _ = conn.Exec(ctx, "ROLLBACK")
	} else if i < 2 {
		c.stocked = c.chores
	}
}

func (c *chaos) judge(p *play, h *history.History, cells *registers) {
	var last *history.Txn
	over := p.clock.Add(1)
	c.calmly(c.nodes[c.r.IntN(len(c.nodes))], false, func(ctx context.Context, conn *pgx.Conn) (err error) {
		// A COMMIT whose client has given up may still be on its way.
		if _, err := conn.Exec(ctx, "BEGIN; LOCK lists, registers, accounts, cells; COMMIT"); err != nil {
			return err
		}
		for k := range cellCount {
			if err := cells.read(conn, k); err != nil {
				return err
			}
		}
		last, err = p.rest(conn)
		return err
	})
	committed := p.count[history.Committed]
	for i, t := range h.Txns {
		t.ID = i + 1
		if p.count[t.Outcome]++; t.Outcome == history.Unknown {
			t.End = over
		}
	}
	if p.count[history.Committed] == committed {
		c.t.Error("no transaction was committed")
	}
	h.Txns = append(h.Txns, last)
	found := history.Check(h)
	for _, a := range found[:min(len(found), 3)] {
		c.t.Errorf("round %d of seed %d: %s", p.rounds, *historySeed, a)
	}
	c.operations += len(cells.done)
	cells.check()
	c.compare()
}

// compare wants all nodes to have the same rows. Late statements of clients that have given up may change them for a moment.
func (c *chaos) compare() {
	sql := "SELECT concat((SELECT string_agg(gid, ',') FROM pg_prepared_xacts), (SELECT sum(delivery) FROM stock)"
	for _, table := range []string{"lists", "registers", "accounts", "cells", "stock"} {
		sql += fmt.Sprintf(", (SELECT ' %s ' || count(*) || ' ' || coalesce(sum(hashtext(t::text)), 0) FROM %[1]s t)", table)
	}
	states := make([]string, len(c.nodes))
	for range 3 {
		for i, v := range c.nodes {
			var delivered int
			c.calmly(v, true, func(ctx context.Context, conn *pgx.Conn) error {
				return conn.QueryRow(ctx, sql+"), (SELECT coalesce(max(delivery), 0) FROM stock)").Scan(&states[i], &delivered)
			})
			if delivered < c.stocked {
				c.t.Errorf("node %d has lost delivery %d", v.number, c.stocked)
			}
		}
		if slices.Min(states) == slices.Max(states) {
			return
		}
		time.Sleep(2 * time.Second)
	}
	c.t.Errorf("the nodes differ:\n%s", strings.Join(states, "\n"))
}
