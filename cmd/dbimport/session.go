package dbimport

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/jackc/pgx/v5/pgconn"

	"datapunk/internal/pgerr"
	"datapunk/internal/sliceutil"
)

// session is a connection to the target, or to a PostgreSQL source.
type session struct {
	ctx  context.Context
	conn *pgconn.PgConn

	isDatapunk bool
}

// settings make both sides print values alike.
const settings = `SET client_encoding = UTF8; SET timezone = UTC; SET datestyle = 'ISO, YMD'; SET intervalstyle = postgres;
	SET extra_float_digits = 3; SET bytea_output = hex; SET lc_monetary = 'C'; SET standard_conforming_strings = on; SET search_path = '';
	SET row_security = off; SET statement_timeout = 0; SET idle_in_transaction_session_timeout = 0;
	SET array_nulls = on; SET xmloption = content; SET xmlbinary = base64; SET quote_all_identifiers = off;
	SET default_transaction_isolation = 'read committed';
	SELECT set_config(name, '0', false) FROM pg_settings WHERE name IN ('transaction_timeout', 'idle_session_timeout')`

func (x *Import) connect(config *pgconn.Config) (*session, error) {
	ctx, cancel := context.WithTimeout(x.ctx, x.timeout)
	defer cancel()
	config.RuntimeParams["application_name"] = "datapunk import"
	conn, err := pgconn.ConnectConfig(ctx, config)
	if err != nil {
		return nil, err
	}
	s := &session{ctx: x.ctx, conn: conn}
	// A replication connection has only the simple protocol.
	results, err := conn.Exec(ctx, fmt.Sprintf("%s; SET lock_timeout = %d; SELECT version()", settings, x.timeout.Milliseconds())).ReadAll()
	if err == nil {
		s.isDatapunk = strings.Contains(string(results[len(results)-1].Rows[0][0]), "(Datapunk ")
	}
	return s, err
}

var firstNumber = regexp.MustCompile(`\d+`)

// version returns the major version of PostgreSQL that the server presents.
func (s *session) version() int {
	major, _ := strconv.Atoi(firstNumber.FindString(s.conn.ParameterStatus("server_version")))
	return major
}

func (s *session) close() {
	if s != nil {
		s.conn.Close(s.ctx)
	}
}

// exec runs statements until one fails.
func (s *session) exec(statements ...string) (err error) {
	for i := 0; i < len(statements) && err == nil; i++ {
		err = s.conn.Exec(s.ctx, statements[i]).Close()
	}
	return err
}

// query returns rows as text, with "" for null.
func (s *session) query(sql string, args ...string) (rows [][]string, _ error) {
	values := sliceutil.Map(args, func(arg string) []byte { return []byte(arg) })
	result := s.conn.ExecParams(s.ctx, sql, values, nil, nil, nil).Read()
	for _, row := range result.Rows {
		texts := sliceutil.Map(row, func(value []byte) string { return string(value) })
		rows = append(rows, texts)
	}
	return rows, result.Err
}

// value returns the first value of a result, or "".
func (s *session) value(sql string, args ...string) (string, error) {
	rows, err := s.query(sql, args...)
	if len(rows) == 0 {
		return "", err
	}
	return rows[0][0], err
}

// attempt runs a statement in a savepoint. It returns the server's refusal, or an error if the import cannot go on.
func (s *session) attempt(sql string) (*pgconn.PgError, error) {
	if err := s.exec("SAVEPOINT attempt"); err != nil {
		return nil, err
	}
	err := s.exec(sql, "RELEASE attempt")
	if refusal, ok := errors.AsType[*pgconn.PgError](err); ok && !transient(err) {
		return refusal, s.exec("ROLLBACK TO attempt; RELEASE attempt")
	}
	return nil, err
}

// transient reports whether an error comes from a lost connection, a restart or a conflict.
func transient(err error) bool {
	if e, ok := errors.AsType[*pgconn.PgError](err); ok {
		return slices.Contains([]string{"08", "40", "53", "57"}, e.Code[:2]) || e.Code == string(pgerr.LockNotAvailable)
	}
	_, network := errors.AsType[net.Error](err)
	return network || errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) || errors.Is(err, pgconn.ErrConnClosed) ||
		pgerr.Is(err, pgerr.ConnectionFailure)
}

// copyIn is a running COPY FROM STDIN.
type copyIn struct {
	*bufio.Writer
	pipe *io.PipeWriter
	done chan error
}

func (s *session) startCopy(table, columns string, sum *checksum) *copyIn {
	if columns != "" {
		table += " (" + columns + ")"
	}
	r, w := io.Pipe()
	c := &copyIn{bufio.NewWriterSize(io.MultiWriter(sum, w), 60<<10), w, make(chan error, 1)}
	go func() {
		_, err := s.conn.CopyFrom(s.ctx, r, "COPY "+table+" FROM STDIN")
		if e, ok := errors.AsType[*pgconn.PgError](err); ok {
			err = fmt.Errorf("%w\n  %s", err, e.Where)
		}
		r.CloseWithError(err)
		c.done <- err
	}()
	return c
}

// end completes the COPY, or aborts it and returns cause if that is not nil.
func (c *copyIn) end(cause error) error {
	if cause == nil {
		cause = c.Flush()
	}
	c.pipe.CloseWithError(cause)
	if err := <-c.done; cause == nil {
		return err
	}
	return cause
}

func (s *session) copyOut(w io.Writer, query string) error {
	_, err := s.conn.CopyTo(s.ctx, w, "COPY ("+query+") TO STDOUT")
	return err
}

func hasCode(err error, code pgerr.Code) bool {
	e, ok := errors.AsType[*pgconn.PgError](err)
	return ok && e.Code == string(code)
}
