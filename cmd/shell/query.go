package shell

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgproto3"
)

// Transaction states of the protocol.
const (
	idle          = 'I'
	inTransaction = 'T'
	failed        = 'E'
)

// receiver consumes the results of a query. Write gets the data of COPY TO STDOUT.
type receiver interface {
	io.Writer
	begin(columns []column)
	add(row []cell) error
	end(tag string) error
}

// queryError is an error of the server, with the text to which its position refers.
type queryError struct {
	*pgconn.PgError
	sql string
}

func (s *Shell) exec(sql string, to receiver) error { return s.exchange(sql, to, s.copyFromInput) }

// exchange runs a simple query. It reads the messages itself, because pgconn's Exec does not handle COPY, which any query may
// start. copyIn supplies the data of COPY FROM STDIN.
func (s *Shell) exchange(sql string, to receiver, copyIn func(io.Writer) error) error {
	s.setRunning(s.conn.PgConn)
	defer s.setRunning(nil)
	if s.interrupted.Load() {
		return errInterrupted
	}
	_ = s.conn.write(&pgproto3.Query{String: sql}) // on failure it has closed the connection, which receiving reports
	var queryErr, outputErr error
	awaitCopy := func() {}
	defer func() { awaitCopy() }()
	for {
		message, err := s.conn.ReceiveMessage(s.ctx)
		if err != nil {
			return err
		}
		switch m := message.(type) {
		case *pgproto3.ReadyForQuery:
			return cmp.Or(outputErr, queryErr)
		case *pgproto3.ErrorResponse:
			queryErr = queryError{pgconn.ErrorResponseToPgError(m), sql}
		case *pgproto3.CopyInResponse:
			awaitCopy()
			awaitCopy = s.conn.startCopy(copyIn)
		default:
			if outputErr != nil {
				continue
			}
			if outputErr = deliver(m, to); errors.Is(outputErr, syscall.EPIPE) && !s.interactive && s.out == s.stdout {
				s.cancel()
				outputErr = fatalError{outputErr}
			}
		}
	}
}

func deliver(message pgproto3.BackendMessage, to receiver) (err error) {
	switch m := message.(type) {
	case *pgproto3.RowDescription:
		columns := make([]column, len(m.Fields))
		for i, f := range m.Fields {
			columns[i] = column{string(f.Name), f.DataTypeOID}
		}
		to.begin(columns)
	case *pgproto3.DataRow:
		err = to.add(cells(m.Values))
	case *pgproto3.CopyOutResponse:
		_, err = to.Write(nil)
	case *pgproto3.CopyData:
		_, err = to.Write(m.Data)
	case *pgproto3.CommandComplete:
		err = to.end(string(m.CommandTag))
	}
	return err
}

// query returns the whole result of one of the shell's own queries.
func (s *Shell) query(sql string) (*table, error) {
	t := &table{}
	err := s.exec(sql, t)
	if e, ok := errors.AsType[queryError](err); ok {
		err = e.PgError // the user has not written this text
	}
	return t, err
}

// send runs a statement of the user, and prints its results.
func (s *Shell) send(sql string) error {
	return s.observe(sql, func() error {
		return s.print(func(p *printer) error { return s.exec(sql, p) })
	})
}

// observe surrounds a statement with its echo, timing, result variables and notifications.
func (s *Shell) observe(sql string, run func() error) error {
	if s.variables["ECHO"] == "queries" {
		fmt.Fprintln(s.stdout, sql)
	}
	start, paged := time.Now(), s.stdout.paging
	err := run()
	s.variables["ERROR"], s.variables["SQLSTATE"] = strconv.FormatBool(err != nil), "00000"
	if e, ok := errors.AsType[queryError](err); ok {
		s.variables["SQLSTATE"] = e.Code
	}
	notes := io.Writer(s.stdout)
	if s.style.isData() || s.style.format == "plain" {
		notes = s.stderr
	}
	for _, n := range s.conn.notifications {
		payload := ""
		if n.Payload != "" {
			payload = ` with payload "` + n.Payload + `"`
		}
		fmt.Fprintf(notes, "Asynchronous notification \"%s\"%s received from server process with PID %d.\n", n.Channel, payload, n.PID)
	}
	if s.conn.notifications = nil; s.timing {
		fmt.Fprintf(notes, "Time: %.3f ms\n", (time.Since(start)-(s.stdout.paging-paged)).Seconds()*1000)
	}
	return err
}

// report prints an error or a notice as psql does.
func (s *Shell) report(err error) {
	e, ok := errors.AsType[queryError](err)
	if _, connecting := errors.AsType[*pgconn.ConnectError](err); connecting || !ok && !errors.As(err, &e.PgError) {
		fmt.Fprintf(s.stderr, "%s%v\n", s.input.position(), err)
		return
	}
	code := ""
	if s.variables["VERBOSITY"] == "verbose" {
		code = e.Code + ": "
	}
	fmt.Fprintf(s.stderr, "%s%s:  %s%s\n", s.input.position(), e.Severity, code, e.Message)
	if s.variables["VERBOSITY"] == "terse" {
		return
	}
	fmt.Fprint(s.stderr, cmp.Or(pointAt(e.sql, int(e.Position)), pointAt(e.InternalQuery, int(e.InternalPosition))))
	for _, part := range [][2]string{{"DETAIL", e.Detail}, {"HINT", e.Hint}, {"QUERY", e.InternalQuery}, {"CONTEXT", e.Where}} {
		if part[1] != "" {
			fmt.Fprintf(s.stderr, "%s:  %s\n", part[0], part[1])
		}
	}
}

// pointAt shows the line of a statement that has a character position, which counts from 1, and a caret under it.
func pointAt(sql string, position int) string {
	const shown, margin = 60, 10
	text := []rune(strings.ReplaceAll(sql, "\t", " "))
	if sql == "" || position < 1 || position > len(text)+1 {
		return ""
	}
	lines := strings.Split(string(text[:position-1]), "\n")
	tail, _ := cutAny(string(text[position-1:]), "\r\n")
	before, after := []rune(lines[len(lines)-1]), []rune(tail)
	prefix, suffix := fmt.Sprintf("LINE %d: ", len(lines)), ""
	if keep := max(shown-len(before), margin); len(after) > keep {
		after, suffix = after[:keep], "..."
	}
	if excess := len(before) + len(after) - shown; excess > 0 {
		before, prefix = before[excess:], prefix+"..."
	}
	return prefix + string(slices.Concat(before, after)) + suffix + "\n" + blanks(width(prefix+string(before))) + "^\n"
}
