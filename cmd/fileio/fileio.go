// Package fileio implements datapunk import and export for data files. Files are opened by the client, and rows travel by COPY.
package fileio

import (
	"context"
	"errors"
	"flag"
	"regexp"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5/pgconn"

	"datapunk/ingest/format"
	"datapunk/internal/pgerr"
)

// ParseFlags parses flags before, between and after the operands, which it returns. A Boolean flag may be followed by true or false.
func ParseFlags(flags *flag.FlagSet, args []string) (operands []string, err error) {
	for flags.Parse(args) == nil {
		rest := flags.Args()
		if len(rest) == 0 {
			return operands, nil
		}
		before := len(args) - len(rest) - 1
		if before < 0 || rest[0] != "true" && rest[0] != "false" || flags.Set(strings.TrimLeft(args[before], "-"), rest[0]) != nil {
			operands = append(operands, rest[0])
		}
		args = rest[1:]
	}
	return nil, errors.New("invalid flags")
}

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
	values := make([][]byte, len(args))
	for i, arg := range args {
		values[i] = []byte(arg)
	}
	result := s.conn.ExecParams(s.ctx, sql, values, nil, nil, nil)
	for result.NextRow() {
		var row []string
		for _, value := range result.Values() {
			row = append(row, string(value))
		}
		rows = append(rows, row)
	}
	_, err = result.Close()
	return rows, err
}

func (s session) exec(sql string) error { return s.conn.Exec(s.ctx, sql).Close() }

func (s session) interrupt() error {
	if s.ctx.Err() != nil {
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

func quoteName(name string) string { return `"` + strings.ReplaceAll(name, `"`, `""`) + `"` }
