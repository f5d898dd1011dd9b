package cli

import (
	"bufio"
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/signal"
	"slices"
	"strings"
	"sync/atomic"
	"unicode/utf8"

	"github.com/jackc/pgx/v5/pgconn"
	"golang.org/x/term"

	"datapunk/internal/pgerr"
	"datapunk/sql/parser"
)

const shellHelp = `Statements end with ; at the end of a line.
  \d        list tables
  \d NAME   list the columns of a table
  \r        discard the unfinished statement
  \q        quit
  \set ON_ERROR_STOP on|off   end a script at its first error
`

// nearby says how a node of this machine is found, where PostgreSQL's variables (PGHOST, PGPORT, PGUSER, PGDATABASE) do not: by the
// socket of the service, by that of a node that somebody started, or by TCP.
func nearby() string {
	var words []string
	for _, w := range []struct{ variable, word string }{{"PGHOST", "host=/run/datapunk,/tmp,localhost"}, {"PGUSER", "user=postgres"}, {"PGDATABASE", "dbname=postgres"}} {
		if os.Getenv(w.variable) == "" {
			words = append(words, w.word)
		}
	}
	return strings.Join(words, " ")
}

// sql is a small shell, for those without psql.
func sql(args []string) error {
	flags := flag.NewFlagSet("sql", flag.ContinueOnError)
	if err := flags.Parse(args); err != nil {
		return err
	}
	url := nearby()
	switch flags.NArg() {
	case 0:
	case 1:
		url = flags.Arg(0)
	default:
		return errors.New("sql takes one URL")
	}
	config, err := pgconn.ParseConfig(url)
	if err != nil {
		return err
	}
	s := &shell{out: os.Stdout, errors: os.Stderr, interactive: term.IsTerminal(int(os.Stdin.Fd()))}
	config.OnNotice = func(_ *pgconn.PgConn, n *pgconn.Notice) { fmt.Fprintf(s.errors, "%s:  %s\n", n.Severity, n.Message) }
	ctx := context.Background()
	if s.conn, err = pgconn.ConnectConfig(ctx, config); err != nil {
		return err
	}
	defer s.conn.Close(ctx)
	// Ctrl-C stops the statement, and a script, but not the shell.
	interrupts := make(chan os.Signal, 1)
	signal.Notify(interrupts, os.Interrupt)
	go func() {
		for range interrupts {
			s.interrupted.Store(true)
			s.conn.CancelRequest(ctx)
		}
	}()
	if !s.interactive {
		in := bufio.NewReader(os.Stdin)
		return s.run(ctx, func(string) (string, error) {
			line, err := in.ReadString('\n')
			if err == io.EOF && line != "" {
				err = nil
			}
			return strings.TrimSuffix(line, "\n"), err
		})
	}
	fmt.Printf("datapunk sql, connected to %s. \\? for help, \\q to quit.\n", config.Database)
	editor := newLineEditor(os.Stdin, os.Stdout)
	return s.run(ctx, func(prompt string) (string, error) {
		// The terminal is raw only while a line is edited, so that output and Ctrl-C
		// work as usual between.
		old, err := term.MakeRaw(int(os.Stdin.Fd()))
		if err != nil {
			return "", err
		}
		defer term.Restore(int(os.Stdin.Fd()), old)
		return editor.readLine(prompt)
	})
}

// shell reads statements and prints what they give.
type shell struct {
	conn        *pgconn.PgConn
	out, errors io.Writer
	interactive bool
	stopOnError bool
	failures    int
	interrupted atomic.Bool // by SIGINT
}

// run returns an error if a statement of a script has failed.
func (s *shell) run(ctx context.Context, read func(prompt string) (string, error)) error {
	if err := s.loop(ctx, read); err != nil || s.interactive || s.failures == 0 {
		return err
	}
	return fmt.Errorf("%d of the script's commands failed", s.failures)
}

func (s *shell) loop(ctx context.Context, read func(prompt string) (string, error)) error {
	var text strings.Builder
	for before := 0; s.interactive || !s.stopOnError || s.failures == before; {
		if before = s.failures; s.conn.IsClosed() {
			return errors.New("the connection was lost")
		}
		prompt := "=> "
		if text.Len() > 0 {
			prompt = "-> "
		}
		line, err := read(prompt)
		switch {
		case !s.interactive && s.interrupted.Load(): // the signal may also have cut the input short
			return errInterrupted
		case err == errInterrupted:
			text.Reset()
			continue
		case err == io.EOF:
			if !s.interactive && text.Len() > 0 { // a script's last statement needs no semicolon
				s.statement(ctx, text.String())
			}
			return nil
		case err != nil:
			return err
		}
		trimmed := strings.TrimSpace(line)
		if strings.HasPrefix(trimmed, `\`) && !inQuotes(text.String()) {
			switch trimmed {
			case `\q`:
				return nil
			case `\r`, `\reset`:
				text.Reset()
			default:
				s.command(ctx, trimmed)
			}
			continue
		}
		if text.Len() == 0 && trimmed == "" {
			continue
		}
		text.WriteString(line + "\n")
		if strings.Contains(line, ";") && endsWith(text.String(), ";") && !incomplete(text.String()) {
			s.statement(ctx, text.String())
			text.Reset()
		}
	}
	return nil
}

// inQuotes reports whether a text ends within a string, a quoted name or a comment.
func inQuotes(text string) bool {
	return !endsWith(text+`0\`, `?\`) // a parser would stop at an earlier syntax error
}

// endsWith reports whether a text has a suffix once its comments are removed and its constants are question marks.
func endsWith(text, suffix string) bool {
	return strings.HasSuffix(parser.Redact(text, false, len(text)), suffix)
}

// incomplete reports whether a text ends within a string, a comment or a BEGIN ATOMIC.
func incomplete(text string) bool {
	_, err := parser.Parse(text)
	return err != nil && (strings.HasPrefix(pgerr.Of(err).Message, "unterminated ") || pgerr.Of(err).Message == "syntax error at end of input")
}

func (s *shell) command(ctx context.Context, line string) {
	word, rest, _ := strings.Cut(line, " ")
	rest = strings.TrimSuffix(strings.TrimSpace(rest), ";")
	switch {
	case word == `\d` && rest == "":
		s.statement(ctx, "SELECT schemaname AS schema, tablename AS name FROM pg_tables WHERE schemaname NOT IN ('pg_catalog', 'information_schema') ORDER BY 1, 2")
	case word == `\d`:
		s.statement(ctx, "SELECT attname AS column, format_type(atttypid, atttypmod) AS type, attnotnull AS not_null FROM pg_attribute WHERE attrelid = '"+
			strings.ReplaceAll(rest, "'", "''")+"'::regclass AND attnum > 0 AND NOT attisdropped ORDER BY attnum")
	case word == `\?`:
		fmt.Fprint(s.out, shellHelp)
	case word != `\set` || !s.set(rest):
		s.failures++
		fmt.Fprintf(s.errors, "invalid command %s\nTry \\? for help.\n", line)
	}
}

// set runs \set, and reports whether its arguments are valid.
func (s *shell) set(arguments string) bool {
	name, value, _ := strings.Cut(arguments, " ")
	value = strings.ToLower(strings.Trim(value, " '"))
	on := slices.Contains([]string{"", "on", "true", "yes", "1"}, value)
	valid := name == "ON_ERROR_STOP" && (on || slices.Contains([]string{"off", "false", "no", "0"}, value))
	if valid {
		s.stopOnError = on
	}
	return valid
}

func (s *shell) statement(ctx context.Context, text string) {
	results := s.conn.Exec(ctx, text)
	for results.NextResult() {
		r := results.ResultReader()
		var head []string
		for _, f := range r.FieldDescriptions() {
			head = append(head, f.Name)
		}
		var rows [][]string
		for r.NextRow() {
			row := make([]string, len(head))
			for i, v := range r.Values() {
				row[i] = string(v)
			}
			rows = append(rows, row)
		}
		tag, err := r.Close()
		if err != nil {
			break // told below
		}
		if head != nil {
			s.table(head, rows)
		} else {
			fmt.Fprintln(s.out, tag)
		}
	}
	if err := results.Close(); err != nil {
		s.failures++
		var e *pgconn.PgError
		if !errors.As(err, &e) {
			fmt.Fprintln(s.errors, err)
			return
		}
		fmt.Fprintf(s.errors, "%s:  %s\n", e.Severity, e.Message)
		for _, part := range [][2]string{{"DETAIL", e.Detail}, {"HINT", e.Hint}} {
			if part[1] != "" {
				fmt.Fprintf(s.errors, "%s:  %s\n", part[0], part[1])
			}
		}
	}
}

// table prints rows in columns.
func (s *shell) table(head []string, rows [][]string) {
	width := make([]int, len(head))
	for _, row := range append([][]string{head}, rows...) {
		for i, v := range row {
			width[i] = max(width[i], utf8.RuneCountInString(v))
		}
	}
	line := func(row []string) {
		var b strings.Builder
		for i, v := range row {
			if i > 0 {
				b.WriteString(" | ")
			}
			b.WriteString(v + strings.Repeat(" ", width[i]-utf8.RuneCountInString(v)))
		}
		fmt.Fprintln(s.out, strings.TrimRight(b.String(), " "))
	}
	line(head)
	var rule []string
	for _, w := range width {
		rule = append(rule, strings.Repeat("-", w))
	}
	fmt.Fprintln(s.out, strings.Join(rule, "-+-"))
	for _, row := range rows {
		line(row)
	}
	plural := "s"
	if len(rows) == 1 {
		plural = ""
	}
	fmt.Fprintf(s.out, "(%d row%s)\n", len(rows), plural)
}
