package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"slices"
	"sort"
	"strings"
	"sync"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
)

const (
	accounts = 1000
	items    = 20000
	// patience is how long anything may take before it is stuck.
	patience = 2 * time.Minute
)

func fill(ctx context.Context) error {
	conn, err := pgx.Connect(ctx, *url)
	if err != nil {
		return err
	}
	defer conn.Close(ctx)
	_, err = conn.Exec(ctx, fmt.Sprintf(`CREATE TABLE account (id int PRIMARY KEY, balance bigint NOT NULL DEFAULT 0);
INSERT INTO account SELECT generate_series(1, %d);
CREATE TABLE item (id int PRIMARY KEY, n int, note text);
CREATE INDEX item_n ON item (n);
CREATE TABLE line (item int REFERENCES item ON DELETE CASCADE, n int);
CREATE INDEX line_item ON line (item);
CREATE TABLE heap (a int, b text)`, accounts))
	return err
}

// work is what the clients of a shift share.
type work struct {
	until time.Time

	mu         sync.Mutex
	terminated map[uint32]bool // by another client
	done       map[string]int
}

func (w *work) String() string {
	var list []string
	for name, n := range w.done {
		list = append(list, fmt.Sprintf("%s %d", name, n))
	}
	sort.Strings(list)
	return "done:     " + strings.Join(list, ", ")
}

func (w *work) did(name string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.done[name]++
}

type client struct {
	*work
	*rand.Rand
	name string
	conn *pgx.Conn
	gone bool // it has cut its own connection
}

func newClient(w *work, i int, seed uint64) *client {
	return &client{work: w, Rand: rand.New(rand.NewPCG(seed, uint64(i))), name: fmt.Sprintf("c%d", i)}
}

// chores are what clients do, how often, and the errors that are the fate of such work beside those that
// can meet any: deadlocks, and being terminated.
var chores = []struct {
	name   string
	weight int
	do     func(*client, context.Context) error
	fate   string
}{
	{"transfers", 30, (*client).transfer, ""},
	{"changes", 30, (*client).change, "23505 23503"},
	{"audits", 3, (*client).audit, ""},
	{"tables", 5, (*client).tables, ""},
	{"temporary tables", 3, (*client).temporary, ""},
	{"indexes", 1, (*client).indexes, "42P07"},
	{"copies", 4, (*client).copies, ""},
	{"cursors", 8, (*client).cursors, ""},
	{"statements", 8, (*client).statements, ""},
	{"cancels", 4, (*client).cancel, "57014"},
	{"disconnects", 3, (*client).disconnect, ""},
	{"terminations", 1, (*client).terminate, ""},
}

func (c *client) toil(ctx context.Context) error {
	total := 0
	for _, m := range chores {
		total += m.weight
	}
	defer func() {
		if c.conn != nil {
			c.conn.Close(ctx)
		}
	}()
	for time.Now().Before(c.until) {
		if c.conn == nil {
			var err error
			if c.conn, err = pgx.Connect(ctx, *url+"&application_name=soak"); err != nil {
				return fmt.Errorf("connecting: %w", err)
			}
		}
		n, k := c.IntN(total), 0
		for ; n >= chores[k].weight; k++ {
			n -= chores[k].weight
		}
		m := chores[k]
		if err := c.one(ctx, m.do, m.fate); err != nil {
			return fmt.Errorf("%s, %s: %w", c.name, m.name, err)
		}
		c.did(m.name)
	}
	return nil
}

// one does a chore and judges its error.
func (c *client) one(ctx context.Context, do func(*client, context.Context) error, fate string) error {
	soon, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	err := do(c, soon)
	var refused *pgconn.PgError
	switch {
	case err == nil:
	case ctx.Err() != nil:
		return ctx.Err()
	case soon.Err() != nil:
		return fmt.Errorf("stuck: %w", err)
	case errors.As(err, &refused):
		if !strings.Contains("40P01 40001 "+fate, refused.Code) && !(refused.Code == "57P01" && c.wasTerminated()) {
			return err
		}
	case !c.gone && !c.wasTerminated():
		return fmt.Errorf("connection lost: %w", err)
	}
	if c.gone || c.conn.IsClosed() || c.wasTerminated() {
		c.conn.Close(ctx)
		c.conn, c.gone = nil, false
		return nil
	}
	if c.conn.PgConn().TxStatus() != 'I' {
		_, err = c.conn.Exec(ctx, "ROLLBACK")
		if err != nil && c.wasTerminated() {
			c.conn = nil
			return nil
		}
		return err
	}
	return nil
}

func (c *client) wasTerminated() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.terminated[c.conn.PgConn().PID()]
}

// run sends statements one after another, by the simple protocol.
func (c *client) run(ctx context.Context, list ...string) error {
	for _, sql := range list {
		if _, err := c.conn.PgConn().Exec(ctx, sql).ReadAll(); err != nil {
			return fmt.Errorf("%s: %w", sql, err)
		}
	}
	return nil
}

// transfer moves money, sometimes to the wrong account first.
func (c *client) transfer(ctx context.Context) error {
	tx, err := c.conn.Begin(ctx)
	if err != nil {
		return err
	}
	from, to, amount := c.IntN(accounts)+1, c.IntN(accounts)+1, c.IntN(100)
	const pay = "UPDATE account SET balance = balance + $2 WHERE id = $1"
	if _, err := tx.Exec(ctx, pay, from, -amount); err != nil {
		return err
	}
	if c.IntN(3) == 0 {
		inner, err := tx.Begin(ctx)
		if err != nil {
			return err
		}
		if _, err := inner.Exec(ctx, pay, c.IntN(accounts)+1, amount); err != nil {
			return err
		}
		if err := inner.Rollback(ctx); err != nil {
			return err
		}
	}
	if _, err := tx.Exec(ctx, pay, to, amount); err != nil {
		return err
	}
	if c.IntN(10) == 0 {
		return tx.Rollback(ctx)
	}
	return tx.Commit(ctx)
}

// change writes to the items.
func (c *client) change(ctx context.Context) error {
	id := c.IntN(items)
	var err error
	switch c.IntN(6) {
	case 0:
		_, err = c.conn.Exec(ctx, "INSERT INTO item VALUES ($1, $2, $3)", id, c.IntN(1000), strings.Repeat("x", c.IntN(300)))
	case 1:
		_, err = c.conn.Exec(ctx, "INSERT INTO item SELECT g, g % 100, 'many' FROM generate_series($1::int, $1::int + 50) g ON CONFLICT (id) DO UPDATE SET n = item.n + 1, note = excluded.note", id)
	case 2:
		_, err = c.conn.Exec(ctx, "UPDATE item SET n = n + 1 WHERE id BETWEEN $1 AND $2", id, id+c.IntN(20))
	case 3:
		_, err = c.conn.Exec(ctx, "UPDATE item SET note = note || 'y' WHERE n = $1 AND length(note) < 300", c.IntN(1000))
	case 4:
		_, err = c.conn.Exec(ctx, "DELETE FROM item WHERE id BETWEEN $1 AND $2", id, id+c.IntN(40))
	case 5:
		_, err = c.conn.Exec(ctx, "INSERT INTO line SELECT id, $1 FROM item WHERE id BETWEEN $1 AND $1 + 5", id)
	}
	return err
}

// audit adds the balances up.
func (c *client) audit(ctx context.Context) error {
	var sum int64
	if err := c.conn.QueryRow(ctx, "SELECT sum(balance) FROM account").Scan(&sum); err != nil {
		return err
	}
	if sum != 0 {
		return fmt.Errorf("the balances add up to %d", sum)
	}
	return nil
}

// tables makes, changes and drops a table of its own.
func (c *client) tables(ctx context.Context) error {
	t := c.name + "_t"
	list := []string{
		"DROP TABLE IF EXISTS " + t,
		"CREATE TABLE " + t + " (a int PRIMARY KEY, b text, c serial)",
		"INSERT INTO " + t + " SELECT g, 'b' || g FROM generate_series(1, 500) g",
		"CREATE INDEX ON " + t + " (b)",
		"ALTER TABLE " + t + " ADD COLUMN d int DEFAULT 5, ALTER COLUMN b TYPE varchar(20)",
		"CREATE INDEX CONCURRENTLY ON " + t + " (d)",
		"BEGIN", "TRUNCATE " + t, "INSERT INTO " + t + " VALUES (1)", []string{"COMMIT", "ROLLBACK"}[c.IntN(2)],
		"ALTER TABLE " + t + " DROP COLUMN d",
		"DROP TABLE " + t,
	}
	return c.run(ctx, list[:len(list)-c.IntN(2)]...) // the next time drops it too
}

// temporary makes tables that end with the transaction or the session.
func (c *client) temporary(ctx context.Context) error {
	return c.run(ctx, "DROP TABLE IF EXISTS pg_temp.mine", "CREATE TEMP TABLE mine AS SELECT g FROM generate_series(1, 1000) g", "CREATE INDEX ON mine (g)",
		"BEGIN", "CREATE TEMP TABLE brief (a int) ON COMMIT DROP", "INSERT INTO brief SELECT g FROM mine", "COMMIT")
}

// indexes makes an index beside the writers, and drops the one that may be left from before.
func (c *client) indexes(ctx context.Context) error {
	x := c.name + "_x"
	return c.run(ctx, "DROP INDEX CONCURRENTLY IF EXISTS "+x, "CREATE INDEX CONCURRENTLY "+x+" ON item (n, id)", "DROP INDEX CONCURRENTLY "+x)
}

// copies fills the heap, reads it, and empties it now and then.
func (c *client) copies(ctx context.Context) error {
	n := 0
	_, err := c.conn.CopyFrom(ctx, pgx.Identifier{"heap"}, []string{"a", "b"}, pgx.CopyFromFunc(func() ([]any, error) {
		if n++; n > 1000 {
			return nil, nil
		}
		return []any{n, c.name}, nil
	}))
	if err != nil {
		return err
	}
	if _, err := c.conn.PgConn().CopyTo(ctx, io.Discard, "COPY (SELECT * FROM heap LIMIT 5000) TO STDOUT (FORMAT csv)"); err != nil {
		return err
	}
	if c.IntN(20) == 0 {
		return c.run(ctx, "TRUNCATE heap")
	}
	return nil
}

// cursors reads in parts, in a transaction or beyond it.
func (c *client) cursors(ctx context.Context) error {
	if c.IntN(2) == 0 {
		return c.run(ctx, "BEGIN", "DECLARE c SCROLL CURSOR FOR SELECT * FROM item ORDER BY n", "FETCH 100 FROM c", "MOVE BACKWARD 50 FROM c", "FETCH 10 FROM c", "COMMIT")
	}
	list := []string{"CLOSE ALL", "BEGIN", "DECLARE h CURSOR WITH HOLD FOR SELECT * FROM item WHERE n < 50", "FETCH 10 FROM h", "COMMIT", "FETCH 100 FROM h"}
	return c.run(ctx, list...)
}

// statements prepares, executes and forgets.
func (c *client) statements(ctx context.Context) error {
	name := fmt.Sprintf("s%d", c.IntN(1000000))
	if _, err := c.conn.Prepare(ctx, name, "SELECT i.id, count(l.n) FROM item i LEFT JOIN line l ON l.item = i.id WHERE i.id BETWEEN $1 AND $2 GROUP BY 1"); err != nil {
		return err
	}
	for range 5 {
		id := c.IntN(items)
		if _, err := c.conn.Exec(ctx, name, id, id+10); err != nil {
			return err
		}
	}
	return c.conn.Deallocate(ctx, name)
}

// cancel starts something long and thinks better of it.
func (c *client) cancel(ctx context.Context) error {
	long := []string{"SELECT pg_sleep(1)", "SELECT count(*) FROM item a, item b WHERE a.n <> b.n", "UPDATE item SET n = n + (SELECT count(*) FROM item x WHERE x.note > item.note)"}
	ended, asked := make(chan struct{}), make(chan error, 1)
	pg, after := c.conn.PgConn(), time.Duration(1+c.IntN(50))*time.Millisecond
	go func() {
		tick := time.NewTicker(after) // a request that comes before the statement has no effect
		defer tick.Stop()
		var err error
		for err == nil {
			select {
			case <-tick.C:
				err = pg.CancelRequest(ctx)
			case <-ended:
				asked <- nil
				return
			}
		}
		asked <- err
	}()
	err := c.run(ctx, long[c.IntN(len(long))])
	close(ended)
	return errors.Join(err, <-asked)
}

// disconnect goes without a word: in a transaction, in the middle of an answer or of a COPY.
func (c *client) disconnect(ctx context.Context) error {
	c.gone = true
	socket := c.conn.PgConn().Conn()
	switch c.IntN(3) {
	case 0:
		if err := c.run(ctx, "BEGIN", "UPDATE account SET balance = balance + 1 WHERE id = 1", "SELECT pg_advisory_lock(1)"); err != nil {
			return err
		}
	case 1:
		rows, err := c.conn.Query(ctx, "SELECT * FROM item a, item b")
		if err == nil {
			rows.Next()
		}
	case 2:
		n := 0
		_, err := c.conn.CopyFrom(ctx, pgx.Identifier{"heap"}, []string{"a", "b"}, pgx.CopyFromFunc(func() ([]any, error) {
			if n++; n == 5000 {
				socket.Close()
			}
			return []any{n, "lost"}, nil
		}))
		return err
	}
	return socket.Close()
}

// terminate ends another client's session.
func (c *client) terminate(ctx context.Context) error {
	rows, err := c.conn.Query(ctx, "SELECT pid FROM pg_stat_activity WHERE application_name = 'soak' AND pid <> pg_backend_pid()")
	if err != nil {
		return err
	}
	others, err := pgx.CollectRows(rows, pgx.RowTo[int32])
	if err != nil || len(others) == 0 {
		return err
	}
	slices.Sort(others)
	victim := others[c.IntN(len(others))]
	c.mu.Lock()
	c.terminated[uint32(victim)] = true
	c.mu.Unlock()
	_, err = c.conn.Exec(ctx, "SELECT pg_terminate_backend($1)", victim)
	return err
}
