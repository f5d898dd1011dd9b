// Package clientcopy imports and exports data files as a client of a node: it reads and writes them itself, and rows travel by COPY.
// The command line and the console share it.
package clientcopy

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5/pgconn"

	"datapunk/ingest/format"
	"datapunk/internal/pgerr"
	"datapunk/internal/sliceutil"
)

// optionFlag is a flag that sets the option of the same name, with underscores.
type optionFlag struct {
	name, usage string
	boolean     bool
}

func defineOptions(flags *flag.FlagSet, list []optionFlag) format.Options {
	options := format.Options{}
	for _, f := range list {
		define := flags.Func
		if f.boolean {
			define = flags.BoolFunc
		}
		define(f.name, f.usage, func(value string) error {
			options[strings.ReplaceAll(f.name, "-", "_")] = value
			return nil
		})
	}
	return options
}

var namedArgument = regexp.MustCompile(`\w+ =>`)

// Describe words an error for the shell, with its detail and hint. Options in the hint become flags.
func Describe(err error) string {
	e, ok := errors.AsType[*pgerr.Error](err)
	if server, is := errors.AsType[*pgconn.PgError](err); is {
		e = &pgerr.Error{Message: server.Message, Detail: server.Detail, Hint: server.Hint}
	} else if !ok {
		return err.Error()
	}
	hint := namedArgument.ReplaceAllStringFunc(e.Hint, func(s string) string {
		return "--" + strings.NewReplacer("delim =>", "delimiter", " =>", "", "_", "-").Replace(s)
	})
	if strings.HasSuffix(hint, "the type text.") {
		hint = strings.ReplaceAll(hint, "'", "")
	}
	if strings.Contains(hint, "the alias") || strings.Contains(hint, `\copy`) { // advice for SQL
		hint = ""
	}
	return strings.Join(slices.DeleteFunc([]string{e.Message, e.Detail, hint}, func(s string) bool { return s == "" }), "\n  ")
}

// session is a connection for the length of a command.
type session struct {
	ctx  context.Context
	conn *pgconn.PgConn
}

// query returns rows as text, with "" for null.
func (s session) query(sql string, args ...string) (rows [][]string, err error) {
	values := sliceutil.Map(args, func(arg string) []byte { return []byte(arg) })
	result := s.conn.ExecParams(s.ctx, sql, values, nil, nil, nil)
	for result.NextRow() {
		row := sliceutil.Map(result.Values(), func(value []byte) string { return string(value) })
		rows = append(rows, row)
	}
	_, err = result.Close()
	return rows, err
}

func (s session) exec(sql string) error { return s.conn.Exec(s.ctx, sql).Close() }

func (s session) interrupt() error { return Interrupted(s.ctx) }

// Interrupted returns an error if ctx has ended.
func Interrupted(ctx context.Context) error {
	if ctx.Err() != nil {
		return pgerr.New(pgerr.QueryCanceled, "interrupted")
	}
	return nil
}

// qualified parses a table's name as SQL does, and returns it quoted.
func (s session) qualified(name string) (string, error) {
	rows, err := s.query("SELECT string_agg(quote_ident(part), '.') FROM unnest(parse_ident($1)) part", name)
	if err != nil {
		return "", err
	}
	return rows[0][0], nil
}

// Counted returns a number with its noun.
func Counted(n int64, noun string) string {
	if n == 1 {
		return "1 " + noun
	}
	return fmt.Sprintf("%d %ss", n, noun)
}
