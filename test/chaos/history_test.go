package chaos

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"datapunk/internal/history"
	"datapunk/internal/pgerr"
	"datapunk/internal/testsize"
	"datapunk/server/servertest"
)

var (
	historyLevel   = flag.String("level", "", "isolation level that TestHistory plays alone")
	historyMinutes = flag.Float64("minutes", 0, "how long TestHistory plays, with nodes killed now and then; 0: a moment")
	historySeed    = flag.Uint64("history-seed", 1, "which random transactions TestHistory plays")
)

var levels = []string{history.ReadCommitted: "read committed", history.RepeatableRead: "repeatable read", history.Serializable: "serializable"}

const (
	objects   = 6 // lists, and registers, that are written at a time
	lifetime  = 60
	accounted = 8 // accounts
	riches    = 100 * accounted
)

// TestHistory has several connections run random transactions, with the node killed and started again, and
// looks in what they saw for anomalies that the level forbids.
func TestHistory(t *testing.T) {
	testsize.Slow(t)
	servertest.ServeIfChild(t)
	for level, name := range levels {
		if *historyLevel != "" && *historyLevel != name {
			continue
		}
		t.Run(strings.ReplaceAll(name, " ", "-"), func(t *testing.T) {
			p := &play{Process: servertest.Process{T: t, Dir: t.TempDir(), Address: servertest.FreeAddress(t)}, level: history.Level(level)}
			p.Start()
			defer func() { p.Kill() }()
			r := rand.New(rand.NewPCG(*historySeed, uint64(level)))
			long := time.Duration(*historyMinutes * float64(time.Minute))
			for begun := time.Now(); ; {
				last := 700 * time.Millisecond
				if long > 0 {
					last = time.Duration(1+r.IntN(5)) * time.Second
				}
				p.round(r, last, p.rounds%2 == 0)
				if t.Failed() || time.Since(begun) >= long && p.rounds >= 2 && (p.count[history.Committed] >= 20 || p.rounds >= 20) { // a busy machine needs more rounds
					break
				}
			}
			t.Logf("%d rounds, %d transactions committed, %d rolled back, %d cut off by %d kills", p.rounds, p.count[history.Committed], p.count[history.Aborted], p.count[history.Unknown], p.kills)
			if p.count[history.Committed] < p.count[history.Aborted]/4 {
				t.Error("most transactions failed")
			}
		})
	}
}

// play is one level's transactions.
type play struct {
	servertest.Process
	level         history.Level
	clock         atomic.Int64 // counts what clients did
	value         atomic.Int64 // written last
	first         atomic.Int64 // the oldest object that is written still
	rounds, kills int
	count         [3]int
	stormy        bool // sessions may be ended, and disks be full
}

var historyTables = []string{"DROP TABLE IF EXISTS lists, registers, accounts",
	"CREATE TABLE lists (k int PRIMARY KEY, other int UNIQUE, seen int[])",
	"CREATE TABLE registers (k int, v int, before int, PRIMARY KEY (k)) PARTITION BY HASH (k)",
	"CREATE TABLE registers0 PARTITION OF registers FOR VALUES WITH (MODULUS 2, REMAINDER 0)",
	"CREATE TABLE registers1 PARTITION OF registers FOR VALUES WITH (MODULUS 2, REMAINDER 1)",
	"CREATE TABLE accounts (id int PRIMARY KEY, balance int)",
	fmt.Sprintf("INSERT INTO accounts SELECT g, %d FROM generate_series(1, %d) g", riches/accounted, accounted)}

// round plays on new tables for a while, and checks what was seen.
func (p *play) round(r *rand.Rand, last time.Duration, cut bool) {
	ctx := context.Background()
	p.rounds++
	p.first.Store(0)
	boss := connectWhenUp(ctx, &p.Process)
	servertest.Exec(p.T, boss, historyTables...)
	_ = boss.Close(ctx)

	h := &history.History{Level: p.level, Total: riches}
	conns := &pool{p: p, history: h, allAsync: p.rounds%4 == 1}
	defer conns.close()
	var wg sync.WaitGroup
	play, stop := context.WithTimeout(ctx, last)
	defer stop()
	for range 6 {
		r := rand.New(rand.NewPCG(r.Uint64(), 0))
		wg.Go(func() {
			for play.Err() == nil {
				conns.run(play, r, nil)
			}
		})
	}
	if cut {
		time.Sleep(last/4 + time.Duration(r.Int64N(int64(last/2))))
		p.Kill()
		p.kills++
		h.Crash = p.clock.Add(1)
		p.Start()
	}
	wg.Wait()
	for i, t := range h.Txns {
		t.ID = i + 1
		p.count[t.Outcome]++
	}
	boss = connectWhenUp(ctx, &p.Process)
	rest, err := p.rest(boss)
	if err != nil {
		p.T.Fatal(err)
	}
	h.Txns = append(h.Txns, rest)
	_ = boss.Close(ctx)
	for i, a := range history.Check(h) {
		if i == 5 {
			break
		}
		p.T.Errorf("round %d of seed %d: %s", p.rounds, *historySeed, a)
	}
}

// rest reads what there is in the end.
func (p *play) rest(conn *pgx.Conn) (*history.Txn, error) {
	t := &history.Txn{Begin: p.clock.Add(1)}
	c := &client{p: p, conn: conn, now: t}
	for k := range int(p.first.Load()) + objects {
		if err := errors.Join(c.list("SELECT k, seen FROM lists WHERE k = $1", k), c.register(k)); err != nil {
			return nil, err
		}
	}
	err := c.sum("SELECT sum(balance) FROM accounts")
	t.End = p.clock.Add(1)
	return t, err
}

// client runs transactions on a connection and notes them.
type client struct {
	p         *play
	r         *rand.Rand
	conn      *pgx.Conn
	now       *history.Txn
	onlyReads bool

	// These are for a pool's transactions.
	async  bool             // the connection's default
	recall func(history.Op) // may read an operation's object on another connection
	repeat *history.Op      // whose object is all that it reads
}

func (c *client) note(o history.Op) {
	if c.recall != nil {
		o.At = c.p.clock.Add(1)
		c.recall(o)
	}
	c.now.Ops = append(c.now.Ops, o)
}

// transaction runs one.
func (c *client) transaction() *history.Txn {
	ctx, r := context.Background(), c.r
	c.now = &history.Txn{Begin: c.p.clock.Add(1), Outcome: history.Aborted}
	begin := "BEGIN ISOLATION LEVEL " + levels[c.p.level]
	reads := r.IntN(6) == 0 || c.onlyReads
	if reads {
		begin += " READ ONLY"
	}
	_, err := c.conn.Exec(ctx, begin)
	if err == nil && c.repeat != nil {
		err = c.reread(*c.repeat)
	} else if err == nil && r.IntN(5) == 0 {
		err = c.transfer(reads)
	} else {
		for n := 1 + r.IntN(5); n > 0 && err == nil; n-- {
			err = c.step(reads)
		}
	}
	if err == nil && c.recall != nil {
		err = c.chooseCommitMode()
	}
	switch {
	case err != nil || r.IntN(20) == 0:
		_, _ = c.conn.Exec(ctx, "ROLLBACK")
	default:
		var tag pgconn.CommandTag
		tag, err = c.conn.Exec(ctx, "COMMIT")
		switch {
		case err == nil && tag.String() == "COMMIT":
			c.now.Outcome = history.Committed
		case err != nil && (servertest.SQLState(err) == "" || fatal(err) || servertest.SQLState(err) == string(pgerr.TransactionResolutionUnknown)):
			c.now.Outcome = history.Unknown
		}
	}
	c.now.End = c.p.clock.Add(1)
	if s := servertest.SQLState(err); c.p.stormy && (fatal(err) || c.now.Outcome == history.Unknown || s == string(pgerr.DiskFull) || s == string(pgerr.CannotConnectNow)) {
		return c.now
	} else if s != "" && s != string(pgerr.TRSerializationFailure) && s != string(pgerr.TRDeadlockDetected) {
		c.p.T.Errorf("%v: %v", c.now, err)
	}
	return c.now
}

// fatal tells whether an error has ended its session.
func fatal(err error) bool {
	var e *pgconn.PgError
	return errors.As(err, &e) && e.Severity == "FATAL"
}

// key picks an object; now and then the oldest one is written no more, and a new one is there.
func (c *client) key() int {
	if c.r.IntN(objects*lifetime) == 0 {
		c.p.first.Add(1)
	}
	return int(c.p.first.Load()) + c.r.IntN(objects)
}

// step reads or writes one object, or several.
func (c *client) step(reads bool) error {
	k, r := c.key(), c.r
	switch n := r.IntN(10); {
	case n == 0:
		return c.list("SELECT k, seen FROM lists WHERE other = $1", k)
	case n == 1:
		return c.list("SELECT k, seen FROM lists WHERE k BETWEEN $1 AND $1 + 2", k, k+1, k+2)
	case n == 2 && !reads:
		return c.list("SELECT k, seen FROM lists WHERE k = $1 FOR "+[...]string{"UPDATE", "SHARE", "NO KEY UPDATE", "KEY SHARE"}[r.IntN(4)], k)
	case n < 5 || reads && n < 8:
		return c.list("SELECT k, seen FROM lists WHERE k = $1", k)
	case n == 5 || reads:
		return c.register(k)
	case n == 6:
		if err := c.register(k); err != nil {
			return err
		}
		return c.write(k)
	case n == 7:
		return c.write(k)
	}
	return c.add(k)
}

// list reads lists: those of the keys named, or that of the argument.
func (c *client) list(sql string, k int, more ...int) error {
	rows, err := c.conn.Query(context.Background(), sql, k)
	if err != nil {
		return err
	}
	found := map[int][]int{}
	for rows.Next() {
		var key int
		var seen []int
		if err := rows.Scan(&key, &seen); err != nil {
			return err
		}
		found[key] = seen
	}
	if err := rows.Err(); err != nil {
		return err
	}
	for _, key := range append([]int{k}, more...) {
		c.note(history.Op{Kind: history.List, Key: key, Seen: found[key]})
	}
	return nil
}

func (c *client) add(k int) error {
	value := int(c.p.value.Add(1))
	tag, err := c.conn.Exec(context.Background(), "UPDATE lists SET seen = seen || $2::int WHERE k = $1", k, value)
	if err == nil && tag.RowsAffected() == 0 {
		_, err = c.conn.Exec(context.Background(), "INSERT INTO lists VALUES ($1, $1, ARRAY[$2::int]) ON CONFLICT (k) DO UPDATE SET seen = lists.seen || $2::int", k, value)
	}
	if err == nil {
		c.note(history.Op{Kind: history.Append, Key: k, Value: value})
	}
	return err
}

func (c *client) register(k int) error {
	var v int
	err := c.conn.QueryRow(context.Background(), "SELECT v FROM registers WHERE k = $1", k).Scan(&v)
	if err == nil || errors.Is(err, pgx.ErrNoRows) {
		c.note(history.Op{Kind: history.Register, Key: k, Value: v})
		return nil
	}
	return err
}

func (c *client) write(k int) error {
	value, before := int(c.p.value.Add(1)), 0
	err := c.conn.QueryRow(context.Background(), "INSERT INTO registers VALUES ($1, $2, 0) ON CONFLICT (k) DO UPDATE SET before = registers.v, v = $2 RETURNING before", k, value).Scan(&before)
	if err == nil {
		c.note(history.Op{Kind: history.Write, Key: k, Value: value, Before: before})
	}
	return err
}

func (c *client) sum(sql string) error {
	var sum int
	err := c.conn.QueryRow(context.Background(), sql).Scan(&sum)
	if err == nil {
		c.note(history.Op{Kind: history.Sum, Value: sum})
	}
	return err
}

// transfer moves money between accounts, or only counts it: in one statement, or if all of them read the
// same snapshot in several.
func (c *client) transfer(reads bool) error {
	ctx, r := context.Background(), c.r
	if err := c.sum("SELECT sum(balance) FROM accounts"); err != nil {
		return err
	}
	if !reads {
		pair := r.Perm(accounted)[:2]
		if r.IntN(2) == 0 {
			slices.Sort(pair)
		}
		amount := 1 + r.IntN(9)
		for i, a := range pair {
			if _, err := c.conn.Exec(ctx, "UPDATE accounts SET balance = balance + $2 WHERE id = $1", a+1, amount*(1-2*i)); err != nil {
				return err
			}
		}
	}
	if c.p.level == history.ReadCommitted {
		return c.sum("SELECT sum(balance) FROM accounts")
	}
	total := 0
	for a := range accounted {
		var balance int
		if err := c.conn.QueryRow(ctx, "SELECT balance FROM accounts WHERE id = $1", a+1).Scan(&balance); err != nil {
			return err
		}
		total += balance
	}
	c.note(history.Op{Kind: history.Sum, Value: total})
	return nil
}

// connectWhenUp connects to the node as soon as it accepts connections.
func connectWhenUp(ctx context.Context, p *servertest.Process) *pgx.Conn {
	for ctx.Err() == nil {
		conn, err := pgx.Connect(ctx, "postgres://postgres@"+p.Address+"/postgres?sslmode=disable")
		if err == nil {
			return conn
		}
		time.Sleep(5 * time.Millisecond)
	}
	return nil
}
