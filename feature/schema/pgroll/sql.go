package pgroll

import (
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	pg "github.com/pganalyze/pg_query_go/v6"
	"google.golang.org/protobuf/proto"

	"datapunk/ext"
	"datapunk/internal/pgerr"
	"datapunk/internal/retry"
	"datapunk/internal/sliceutil"
	"datapunk/sql/parser"
	"datapunk/types/safesql"
)

const maxNameLength = 63

var quote, literal = ext.QuoteName, ext.QuoteLiteral

func qualified(schema, name string) string { return quote(schema) + "." + quote(name) }

func invalid(format string, args ...any) *pgerr.Error {
	return pgerr.Newf(pgerr.InvalidParameterValue, format, args...)
}

func truncated(name string, length int) string {
	for len(name) > length {
		_, size := utf8.DecodeLastRuneInString(name)
		name = name[:len(name)-size]
	}
	return name
}

// runner runs statements until one fails, and keeps that error.
type runner struct {
	s   ext.Session
	err error
	// adopt ends the statements whose table rewrites are deferred. Only complete and rollback have it.
	adopt func() error
}

func (r *runner) fail(err error) {
	if r.err == nil {
		r.err = err
	}
}

func (r *runner) exec(statements ...string) {
	for _, sql := range statements {
		if r.err == nil {
			_, r.err = r.s.Run(ext.Query{SQL: sql, UserTables: true})
		}
	}
}

func (r *runner) query(sql string, args ...any) (rows []ext.Row) {
	if r.err == nil {
		_, r.err = r.s.Run(ext.Query{SQL: sql, Args: args, Each: func(row ext.Row) error { rows = append(rows, row); return nil }})
	}
	return rows
}

// catalog runs a constant query of the system catalogs. Definitions that it prints have qualified names.
func (r *runner) catalog(sql string, args ...any) (rows []ext.Row) {
	if r.err == nil {
		rows, r.err = r.s.System(sql, args...)
	}
	return rows
}

// deparsed returns a column of such a query that holds SQL.
func deparsed(row ext.Row, column int) string { return safesql.Unchecked(row.Text(column)).String() }

// texts returns the first column of such a query.
func (r *runner) texts(sql string, args ...any) []string {
	return sliceutil.Map(r.catalog(sql, args...), func(row ext.Row) string { return safesql.Unchecked(row.Text(0)).String() })
}

// withSettings runs fn with local values of some settings, given as names and values in turn.
func (r *runner) withSettings(fn func(), settings ...string) {
	const set = "SELECT pg_catalog.set_config($1, $2, true)"
	for pair := range slices.Chunk(settings, 2) {
		defer r.query(set, pair[0], r.s.Setting(pair[0]))
		r.query(set, pair[0], pair[1])
	}
	fn()
}

// integerSetting returns a setting in its base unit.
func integerSetting(s ext.Session, name string) int64 {
	text := s.Setting(name)
	for _, unit := range []struct {
		suffix string
		factor int64
	}{{"ms", 1}, {"s", 1000}, {"min", 60_000}, {"h", 3_600_000}, {"d", 86_400_000}, {"", 1}} {
		if n, err := strconv.ParseInt(strings.TrimSuffix(text, unit.suffix), 10, 64); err == nil {
			return n * unit.factor
		}
	}
	return 0
}

func isLockFailure(err error) bool {
	return err != nil && (pgerr.Of(err).Code == pgerr.LockNotAvailable || pgerr.Of(err).Code == pgerr.TRDeadlockDetected)
}

// withBriefLocks runs fn in a subtransaction that waits briefly for each lock. If it does not get one, it releases them all, so that
// the sessions that have queued behind it go on, and tries again after a pause.
func withBriefLocks(s ext.Session, searchPath string, fn func(*runner)) error {
	lockTimeout := time.Duration(integerSetting(s, "pgroll.lock_timeout")) * time.Millisecond
	deadline := s.Host().Now().Add(time.Duration(integerSetting(s, "pgroll.retry_timeout")) * time.Millisecond)
	pauses := retry.Policy{First: 2 * lockTimeout, Max: 20 * lockTimeout}
	for n := 0; ; n++ {
		err := s.Try(func() error {
			r := &runner{s: s}
			r.withSettings(func() { fn(r) }, "lock_timeout", fmt.Sprint(lockTimeout.Milliseconds()), "search_path", searchPath,
				"client_min_messages", "warning", "row_security", "off", "standard_conforming_strings", "on", "DateStyle", "ISO",
				"IntervalStyle", "postgres", "extra_float_digits", "3", "datapunk.rebuild_dependents", "on")
			return r.err
		})
		if !isLockFailure(err) {
			return err
		}
		if s.Host().Now().After(deadline) || !s.Host().Sleep(s.Context(), pauses.Delay(n)) {
			return pgerr.New(pgerr.LockNotAvailable, "the migration could not get its locks").
				WithHint("Look for long transactions in pg_stat_activity, or raise pgroll.retry_timeout.")
		}
	}
}

// expression is a user's SQL expression, or a query that returns one value.
type expression struct {
	text      string
	columns   []reference // unqualified names, in the order of the text
	functions []string
}

type reference struct {
	name     string
	location int
}

func parseExpression(text string) (*expression, error) {
	if _, err := parser.ParseExpr(text); err != nil {
		if query, _ := parser.Parse(text); len(query) != 1 || query[0].Node.GetSelectStmt() == nil {
			return nil, invalid("invalid expression %s: %s", literal(text)[1:], pgerr.Of(err).Message)
		}
	}
	// The text is parsed once more in parentheses, which gives known locations and shows that it cannot leave them.
	const prefix = "SELECT ("
	list, err := parser.Parse(prefix + text + "\n)")
	if err != nil || len(list) != 1 {
		return nil, invalid("invalid expression %s", literal(text)[1:])
	}
	e := &expression{text: safesql.Unchecked(text).String()}
	parser.Walk(list[0].Node, func(node proto.Message) bool {
		switch n := node.(type) {
		case *pg.ColumnRef:
			if name := n.Fields[0].GetString_(); name != nil && len(n.Fields) == 1 {
				e.columns = append(e.columns, reference{name.Sval, int(n.Location) - len(prefix)})
			}
		case *pg.FuncCall:
			e.functions = append(e.functions, n.Funcname[len(n.Funcname)-1].GetString_().GetSval())
		}
		return true
	})
	slices.SortFunc(e.columns, func(a, b reference) int { return a.location - b.location })
	e.columns = slices.Compact(e.columns)
	return e, nil
}

var identifier = regexp.MustCompile(`^(?:(?:[uU]&)?"(?:[^"]|"")*"|[\w$\x{80}-\x{10ffff}]+)`)

// over returns the expression in parentheses, with the physical names of a table's columns.
func (e *expression) over(columns columnList) string {
	text := e.text
	for _, ref := range slices.Backward(e.columns) {
		if c := columns.find(ref.name); c != nil {
			text = text[:ref.location] + quote(c.physical) + text[ref.location+len(identifier.FindString(text[ref.location:])):]
		}
	}
	return "(" + text + "\n)"
}
