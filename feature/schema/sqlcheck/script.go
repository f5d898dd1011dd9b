package sqlcheck

import (
	"cmp"
	"slices"
	"strings"
	"unicode/utf8"

	pg "github.com/pganalyze/pg_query_go/v6"

	"datapunk/catalog"
	"datapunk/ext"
	"datapunk/ext/engine/dryrun"
	"datapunk/internal/budget"
	"datapunk/internal/pgerr"
	"datapunk/sql/parser"
	"datapunk/types"
)

const (
	maxScriptBytes = 4 << 20
	maxFindings    = 100_000

	levelError, levelWarning, levelInfo = "error", "warning", "info"
)

// location identifies a statement by its number and its first character, both from 1.
type location struct{ number, position int }

// checker checks one script.
type checker struct {
	session  ext.Session
	run      dryrun.Session
	original catalog.Snapshot // before the script
	at       location
	routines map[types.OID]location // that the script has defined
	rows     []ext.Row
}

func checkSQL(s ext.Session, args ext.Row) (_ []ext.Row, err error) {
	script := args.Text(0)
	if len(script) > maxScriptBytes {
		return nil, pgerr.Newf(pgerr.ProgramLimitExceeded, "script is longer than %d MB", maxScriptBytes>>20)
	}
	if err := budget.Check(2 * parser.TreeBytes * int64(len(script))); err != nil {
		return nil, err
	}
	c := &checker{session: s, at: location{position: 1}, routines: map[types.OID]location{}}
	if c.run, err = dryrun.Open(s); err != nil {
		return nil, err
	}
	defer c.run.Close()
	if c.original, err = c.run.Catalog(); err != nil {
		return nil, err
	}
	if err := c.checkScript(script); err != nil {
		return nil, err
	}
	slices.SortStableFunc(c.rows, func(a, b ext.Row) int { return cmp.Compare(a.Int(0), b.Int(0)) })
	return c.rows, s.Context().Err()
}

func (c *checker) checkScript(script string) error {
	spans, err := split(script)
	if err != nil { // an unterminated quote, which the parser reports with its position
		spans = []span{{0, len(script)}}
	}
	offset := 0
	for _, s := range spans {
		c.at, offset = location{c.at.number + 1, c.at.position + utf8.RuneCountInString(script[offset:s.start])}, s.start
		sql, list, err := c.run.Parse(script[s.start:s.end])
		if err != nil {
			c.reportError(err)
		}
		for i := range list {
			if err := c.checkStatement(sql, &list[i]); err != nil {
				return err
			}
		}
		if err := c.session.Context().Err(); err != nil {
			return err
		}
		if len(c.rows) > maxFindings {
			return pgerr.Newf(pgerr.ProgramLimitExceeded, "script has more than %d findings", maxFindings)
		}
	}
	return c.checkRoutines()
}

func (c *checker) checkStatement(sql string, st *parser.Statement) error {
	before, err := c.run.Catalog()
	if err != nil {
		return err
	}
	if query := queryOf(st.Node); query != nil && executes(st.Node) {
		c.lint(sql, query)
	}
	effects, err := c.run.Run(sql, st)
	for _, notice := range effects.Notices {
		c.report(warningIf(notice.Severity == "WARNING"), "notice", notice)
	}
	if err != nil {
		if c.reportError(err); st.Node.GetDoStmt() != nil && dryrun.Skipped(err) {
			c.checkBlock(st.Node.GetDoStmt())
		}
		return nil
	}
	after, err := c.run.Catalog()
	switch {
	case err != nil:
		return err
	case st.Node.GetCreateFunctionStmt() != nil:
		c.noteRoutine(before, after)
	case !parser.IsQuery(st.Node) && st.Node.GetExecuteStmt() == nil && st.Node.GetPrepareStmt() == nil:
		c.reportEffects(st.Node, effects, before, after)
	}
	return nil
}

// lint reports what is valid but probably unintended. Errors are left to the run.
func (c *checker) lint(sql string, query *pg.Node) {
	b, err := c.run.Binder(sql)
	if err != nil {
		return
	}
	if command := unfilteredStatement(query); command != "" && b.Settings.Setting(safeUpdatesSetting) == "on" {
		c.report(levelError, "missing_where", errNoWhere(command))
	} else if command != "" {
		c.report(levelWarning, "missing_where", finding("%s without WHERE affects every row", command).WithHint("Write WHERE true if that is intended."))
	}
	b.Infer = true
	if bound, err := b.Query(query); err == nil {
		findCrossJoins(b, bound, func(left, right string) {
			c.report(levelWarning, "cross_join", finding(`no condition joins "%s" and "%s"`, left, right).WithHint("Write CROSS JOIN if that is intended."))
		})
	}
}

// finding returns a message without a SQLSTATE.
func finding(format string, args ...any) *pgerr.Error { return pgerr.Newf("", format, args...) }

func warningIf(risky bool) string {
	if risky {
		return levelWarning
	}
	return levelInfo
}

func (c *checker) report(level, rule string, e *pgerr.Error) {
	c.rows = append(c.rows, ext.Row{int64(c.at.number), c.at.position + max(e.Position-1, 0), level, rule,
		ext.NullIf(string(e.Code), ""), e.Message, ext.NullIf(strings.TrimSpace(e.Detail+"\n"+e.Hint), "")})
}

func (c *checker) reportError(err error) {
	if e := pgerr.Of(err); dryrun.Skipped(e) {
		c.report(levelInfo, "unchecked", e)
	} else {
		c.report(levelError, ruleOf(e), e)
	}
}

// ruleOf classifies an error by the name of its condition.
func ruleOf(e *pgerr.Error) string {
	kind, _, _ := strings.Cut(e.Code.Condition(), "_")
	switch {
	case e.Code == pgerr.SyntaxError:
		return "syntax"
	case e.Code == pgerr.InsufficientPrivilege:
		return "privilege"
	case e.Code == pgerr.DatatypeMismatch, e.Code == pgerr.CannotCoerce, kind == "indeterminate",
		strings.HasPrefix(string(e.Code), "22") && e.Position > 0, strings.HasPrefix(e.Message, "operator does not exist"):
		return "type"
	case kind == "undefined", kind == "duplicate", kind == "ambiguous", e.Code == pgerr.InvalidSchemaName:
		return "name"
	}
	return "invalid"
}
