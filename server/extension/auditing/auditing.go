// Package auditing reports a session's statements to an ext.Auditor.
package auditing

import (
	"cmp"
	"slices"
	"strings"

	pg "github.com/pganalyze/pg_query_go/v6"

	"datapunk/executor/op"
	"datapunk/ext"
	"datapunk/internal/pgerr"
	"datapunk/sql/parser"
	"datapunk/sql/stmt"
	"datapunk/types/format"
	"datapunk/types/vector"
)

// Env is what this package needs from its session.
type Env struct {
	// Audited is the session as the auditor sees it.
	Audited ext.AuditSession

	// Auditor returns who observes what the session is about to run, or nil.
	Auditor func() ext.Auditor
	// Executions counts the open ones.
	Executions func() int
}

// Frame is the innermost client's statement or utility statement.
type Frame struct {
	Text string
	// Parameterized is set if its constants were made parameters.
	Parameterized bool
	// Executions counts those that were open before it.
	Executions int

	utility *ext.AuditedUtility // nil for a query
}

// State is a session's.
type State struct {
	Frame
	unreported []*op.Duty
}

// Enter makes a frame the innermost until leave is called.
func (x *State) Enter(env *Env, frame Frame) (leave func()) {
	outer := x.Frame
	x.Frame = frame
	x.Executions = env.Executions()
	return func() { x.Frame = outer }
}

// Terminated returns a statement with its semicolon if it is the only one of a text.
func Terminated(statement, whole string) string {
	if strings.Trim(whole, "; \t\r\n") == statement {
		return whole
	}
	return statement
}

// Utility runs a utility statement, which may turn auditing on or off.
func (x *State) Utility(env *Env, sql string, st *parser.Statement, run func() (string, error)) (tag string, err error) {
	var u *ext.AuditedUtility
	if a := env.Auditor(); a != nil {
		u = describe(sql, st)
		defer x.Enter(env, Frame{Text: u.Text, utility: u})()
		if err := a.BeforeUtility(env.Audited, u); err != nil && !u.Transactional {
			return "", err
		}
	}
	if tag, err = run(); err != nil {
		return "", err
	}
	a := env.Auditor()
	if a == nil {
		return tag, nil
	}
	if u == nil {
		u = describe(sql, st)
	}
	if u.Tag == "???" {
		u.Tag = tag
	}
	if err := a.AfterUtility(env.Audited, u); err != nil && !u.Transactional {
		return "", err
	}
	return tag, nil
}

func describe(sql string, st *parser.Statement) *ext.AuditedUtility {
	level := stmt.LevelOf(stmt.SelectInto(st.Node), func(string) *pg.Node { return nil })
	return &ext.AuditedUtility{Tag: stmt.LogTag(st.Node), Text: Terminated(cmp.Or(st.Text, sql), sql), Level: stmt.LogLevelNames[level],
		Transactional: st.Node.GetTransactionStmt() != nil}
}

// ObserveDDL returns what adds an object to the running utility statement, or nil.
func (x *State) ObserveDDL() func(tag, objectType, identity string) {
	u := x.utility
	if u == nil {
		return nil
	}
	return func(tag, objectType, identity string) {
		u.Objects = append(u.Objects, ext.AuditedObject{Tag: tag, Type: objectType, Identity: identity})
	}
}

// Parameters implements ext.AuditedQuery.Parameters.
func Parameters(f *format.Context, params []*vector.Vector) func() []string {
	return func() []string {
		values := make([]string, len(params))
		for i, v := range params {
			if v != nil && !v.Null(0) {
				values[i] = string(format.AppendText(nil, f, v, 0))
			}
		}
		return values
	}
}

// AfterTriggers returns a duty that runs report after a statement's pending triggers. If one of them fails, ReportRemaining does.
func (x *State) AfterTriggers(env *op.Env, report func() error) *op.Duty {
	duty := &op.Duty{Env: env}
	duty.Run = func([]byte) error {
		at := slices.Index(x.unreported, duty)
		if at < 0 {
			return nil
		}
		x.unreported = slices.Delete(x.unreported, at, at+1)
		return report()
	}
	x.unreported = append(x.unreported, duty)
	return duty
}

// ReportRemaining is for the end of the client's statement.
func (x *State) ReportRemaining() (err error) {
	for len(x.unreported) > 0 {
		err = cmp.Or(x.unreported[0].Run(nil), err)
	}
	return err
}

// Unforged returns a notice as the server log gets it, where RAISE must not pass for an audit record.
func Unforged(e *pgerr.Error) *pgerr.Error {
	if !strings.HasPrefix(e.Message, "AUDIT:") {
		return e
	}
	marked := *e
	marked.Message = "(user message) " + e.Message
	return &marked
}
