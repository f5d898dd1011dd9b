package schedulefuzz

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"datapunk/internal/sliceutil"
)

// Transaction states of the protocol.
const (
	idle   = 'I'
	failed = 'E'
)

const (
	pollEvery   = 2 * time.Millisecond
	stepTimeout = time.Minute
	settings    = "SET search_path = schedule; SET deadlock_timeout = '10min';"
)

// server is one side of the comparison.
type server struct {
	url, settings string
	monitor       *pgconn.PgConn
	sessions      []*session
	lastError     error
}

type session struct {
	conn     *pgconn.PgConn
	prepared map[string]string // names by text
	done     chan outcome      // nil unless a statement is running
}

type outcome struct {
	text string
	err  error
}

func connect(ctx context.Context, url, own string) (_ *server, err error) {
	s := &server{url: url, settings: settings + own}
	if s.monitor, err = pgconn.Connect(ctx, url); err != nil {
		return nil, err
	}
	if err := s.run(ctx, settings+routines); err != nil {
		s.close(ctx)
		return nil, err
	}
	return s, nil
}

func (s *server) close(ctx context.Context) {
	s.disconnect(ctx)
	_ = s.monitor.Close(ctx)
}

func (s *server) run(ctx context.Context, sql string) error { return s.monitor.Exec(ctx, sql).Close() }

// reset creates the tables and opens the sessions.
func (s *server) reset(ctx context.Context, setup string, sessions int) error {
	if err := s.run(ctx, "DROP TABLE IF EXISTS child, t, other, log;"+setup); err != nil {
		return err
	}
	for len(s.sessions) < sessions {
		conn, err := pgconn.Connect(ctx, s.url)
		if err != nil {
			return err
		}
		s.sessions = append(s.sessions, &session{conn: conn, prepared: map[string]string{}})
		if err := conn.Exec(ctx, s.settings).Close(); err != nil {
			return err
		}
	}
	return nil
}

// abort ends whatever a schedule has left open.
func (s *server) abort(ctx context.Context) (err error) {
	for _, c := range s.sessions {
		if c.running() {
			s.cancel(ctx, c)
		}
	}
	for _, c := range s.sessions {
		err = errors.Join(err, c.conn.Exec(ctx, "ROLLBACK; DEALLOCATE ALL").Close())
		clear(c.prepared)
	}
	return err
}

func (s *server) disconnect(ctx context.Context) {
	for _, c := range s.sessions {
		_ = c.conn.Close(ctx)
	}
	s.sessions, s.lastError = nil, nil
}

func (s *server) cancel(ctx context.Context, c *session) {
	_ = s.run(ctx, fmt.Sprintf("SELECT pg_cancel_backend(%d)", c.conn.PID())) // if that fails, the statement times out
	<-c.done
	c.done = nil
}

// step starts a statement, and describes what becomes of it and of one that was waiting.
func (s *server) step(ctx context.Context, who int, st statement) (string, error) {
	if strings.Contains(st.sql, "nextval") {
		if err := s.run(ctx, fmt.Sprintf("SELECT setval('draw%d', %d)", who, st.draw)); err != nil {
			return "", err
		}
	}
	waiter, c := slices.IndexFunc(s.sessions, (*session).running), s.sessions[who]
	c.start(ctx, st)
	own, err := s.settle(ctx, c)
	if err != nil || waiter < 0 {
		return fmt.Sprintf("%d: %s", who, own), err
	}
	if c.running() {
		s.cancel(ctx, c)
	} else if own == "ERROR 40P01" { // a server may see a deadlock without waiting
		own = "waits"
	}
	other, err := s.settle(ctx, s.sessions[waiter])
	return fmt.Sprintf("%d: %s; %d: %s", who, own, waiter, other), err
}

// settle waits until a session's statement has ended or is blocked by another session.
func (s *server) settle(ctx context.Context, c *session) (string, error) {
	pids := sliceutil.Map(s.sessions, func(other *session) string { return fmt.Sprint(other.conn.PID()) })
	blocked := fmt.Sprintf("SELECT pg_isolation_test_session_is_blocked(%d, '{%s}')", c.conn.PID(), strings.Join(pids, ","))
	for {
		select {
		case o := <-c.done:
			c.done = nil
			if e, ok := errors.AsType[*pgconn.PgError](o.err); ok {
				s.lastError = e
				return "ERROR " + e.Code, nil
			}
			return o.text, o.err
		case <-time.After(pollEvery):
		}
		if results, err := s.monitor.Exec(ctx, blocked).ReadAll(); err != nil || string(results[0].Rows[0][0]) == "t" {
			return "waits", err
		}
	}
}

func (c *session) running() bool { return c.done != nil }

func (c *session) start(ctx context.Context, st statement) {
	done := make(chan outcome, 1)
	c.done = done
	go func() {
		ctx, cancel := context.WithTimeout(ctx, stepTimeout)
		defer cancel()
		r := c.execute(ctx, st)
		rows := sliceutil.Map(r.Rows, func(row [][]byte) string { return string(bytes.Join(row, []byte("|"))) })
		slices.Sort(rows)
		done <- outcome{fmt.Sprint(r.CommandTag, rows), r.Err}
	}()
}

func (c *session) execute(ctx context.Context, st statement) *pgconn.Result {
	if !st.prepared {
		results, err := c.conn.Exec(ctx, st.literal()).ReadAll()
		if err != nil {
			return &pgconn.Result{Err: err}
		}
		return results[len(results)-1]
	}
	const int4 = 23
	name, known := c.prepared[st.sql]
	if !known {
		name = "s" + strconv.Itoa(len(c.prepared))
		if _, err := c.conn.Prepare(ctx, name, st.sql, slices.Repeat([]uint32{int4}, len(st.args))); err != nil {
			return &pgconn.Result{Err: err}
		}
		c.prepared[st.sql] = name
	}
	args := sliceutil.Map(st.args, func(a int) []byte { return strconv.AppendInt(nil, int64(a), 10) })
	return c.conn.ExecPrepared(ctx, name, args, nil, nil).Read()
}
