package connection

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"time"

	"datapunk/ext/secret"
	"datapunk/internal/pgerr"
	"datapunk/server/monitor/serverlog"
	"datapunk/server/pgwire"
	"datapunk/server/session/message"
	"datapunk/sql/redact"
	"datapunk/sql/stmt"
	"datapunk/types"
)

// loggedSession is a tracked session whose statements and errors go to the server's log as its settings say.
type loggedSession struct {
	Tracked
	server *Server
	client *serverlog.Client
	idle   bool // it waits for the client, who was told so
}

// Status is what the client is told when nothing is left to do (pgwire.Session).
func (l *loggedSession) Status() byte {
	l.idle = true
	return l.Tracked.Status()
}

// activity is what the log's prefix shows of the session.
func (l *loggedSession) activity() string {
	if _, activity := l.Running(); !l.idle && activity != "" {
		return activity
	}
	switch l.Tracked.Status() {
	case 'T':
		return "idle in transaction"
	case 'E':
		return "idle in transaction (aborted)"
	}
	return "idle"
}

// log writes a line about a connection without a session.
func (c *client) log(tag, text string) {
	c.Log.Write(&serverlog.Line{Error: &pgerr.Error{Severity: "LOG", Message: text}, Client: c.logClient, Tag: tag, Virtual: 1})
}

// Refused logs why a client got no session (pgwire.Backend).
func (c *client) Refused(user, database string, e *pgerr.Error) {
	c.logClient.User, c.logClient.Database = user, database
	phase := "authentication"
	if c.authorized {
		phase = "startup"
	}
	c.Log.Write(&serverlog.Line{Error: e, Client: c.logClient, Tag: phase, Virtual: 1})
}

func portOf(c *serverlog.Client) string {
	if c.Port == "" {
		return ""
	}
	return " port=" + c.Port
}

// log writes a line of the session's.
func (l *loggedSession) log(e *pgerr.Error, statement string) {
	l.client.User, l.client.Database, l.client.Application = l.Names()
	line := &serverlog.Line{Error: e, Client: l.client, Tag: l.activity(), Statement: statement, Verbosity: l.Logging().Verbosity}
	if !l.client.Gone {
		line.Query = l.QueryID()
		line.XID, line.Virtual = l.Transaction(e.Severity == "" || e.Severity == "ERROR" || e.Severity == "FATAL", l.idle)
	}
	l.server.Log.Write(line)
}

// OnErrorSent logs an error or notice that the client is told.
func (l *loggedSession) OnErrorSent(e *pgerr.Error) {
	want := l.Logging()
	severity := message.Severity(e.Severity)
	if severity < want.Messages {
		return
	}
	statement := ""
	if !l.idle && severity >= want.Statements && !l.HidesStatement() {
		statement, _ = l.Running()
	}
	l.log(l.redactError(e, statement))
}

// run does one step of a client's, and logs it where that is wanted: a statement before it runs by its kind, and all
// steps afterwards by the time they took. text gives what there is to show; that of a portal is known when it is bound.
func (l *loggedSession) run(step step, runs bool, text func() (sql, detail string), do func() error) error {
	want := l.Logging()
	if !want.Times() {
		l.idle = false
		if err := do(); err != nil || !l.Logging().Times() {
			return err
		}
		sql, detail := text() // of a SET, which has changed that
		l.timed(step.String(), false, l.Took(), sql, detail)
		return nil
	}
	what := step.String()
	sql, detail := text()
	shown := runs && want.Kind > stmt.None && l.Kind(sql) <= want.Kind
	if shown {
		sql, detail := l.redactStatement(sql, detail)
		l.log(&pgerr.Error{Severity: "LOG", Message: what + ": " + sql, Detail: detail}, "")
	}
	l.idle = false
	begin := time.Now()
	if err := do(); err != nil {
		return err
	}
	took := time.Since(begin)
	if sql == "" {
		sql, detail = text()
	}
	l.timed(what, shown, took, sql, detail)
	return nil
}

// timed logs how long a step took, and its text if that is wanted and was not shown before.
func (l *loggedSession) timed(what string, shown bool, took time.Duration, sql, detail string) {
	wanted, whole := l.Wants(took)
	if !wanted {
		return
	}
	e := &pgerr.Error{Severity: "LOG", Message: fmt.Sprintf("duration: %.3f ms", float64(took.Microseconds())/1000)}
	if whole && !shown {
		sql, detail := l.redactStatement(sql, detail)
		e.Message += "  " + what + ": " + sql
		e.Detail = detail
	}
	l.log(e, "")
}

// step names a message in the log. Its text is only built for a line that is written.
type step struct {
	what, name string
	named      bool
}

func named(what, name string) step { return step{what, name, true} }

func (s step) String() string {
	if !s.named {
		return s.what
	}
	return s.what + " " + cmp.Or(s.name, "<unnamed>")
}

// Simple runs the statements of a text (pgwire.Session).
func (l *loggedSession) Simple(ctx context.Context, sql string) error {
	return l.run(step{what: "statement"}, true, func() (string, string) { return sql, l.Executed(sql) }, func() error { return l.Session.Simple(ctx, sql) })
}

// Parse prepares a statement (pgwire.Session).
func (l *loggedSession) Parse(ctx context.Context, name, sql string, params []types.OID) error {
	return l.run(named("parse", name), false, func() (string, string) { return sql, "" }, func() error { return l.Session.Parse(ctx, name, sql, params) })
}

// Bind gives a statement its parameters (pgwire.Session).
func (l *loggedSession) Bind(ctx context.Context, portal, statement string, formats []int16, values [][]byte) error {
	return l.run(named("bind", statement), false, l.text(portal), func() error { return l.Session.Bind(ctx, portal, statement, formats, values) })
}

// Execute runs a portal (pgwire.Session).
func (l *loggedSession) Execute(ctx context.Context, portal string, limit int64) (suspended bool, err error) {
	statement := ""
	if l.Logging().Times() {
		statement, _, _ = l.Text(portal)
		l.Begins(portal)
		l.idle = false
	}
	err = l.run(named("execute", statement), true, l.text(portal), func() (err error) {
		suspended, err = l.Session.Execute(ctx, portal, limit)
		return err
	})
	return suspended, err
}

func (l *loggedSession) text(portal string) func() (sql, detail string) {
	return func() (sql, detail string) {
		_, sql, detail = l.Text(portal)
		return sql, detail
	}
}

// Close ends the session (pgwire.Session).
func (l *loggedSession) Close() {
	if l.server.settings.Load().disconnections {
		took := time.Since(l.client.Start)
		l.client.Gone = true
		user, database, _ := l.Names()
		l.log(&pgerr.Error{Severity: "LOG", Message: fmt.Sprintf("disconnection: session time: %d:%02d:%02d.%03d user=%s database=%s host=%s%s",
			int(took.Hours()), int(took.Minutes())%60, int(took.Seconds())%60, took.Milliseconds()%1000, user, database, l.client.Host, portOf(l.client))}, "")
	}
	l.Tracked.Close()
}

var (
	_ pgwire.LocalSession = Tracked{}
	_ pgwire.LocalSession = (*loggedSession)(nil)
)

// The server log redacts every line by its text. This adds what only the session knows: prepared statements and encrypted columns.

// sensitive reports whether the constants and parameters of a statement may be secrets.
func (l *loggedSession) sensitive(sql string) bool {
	sql = strings.Join(append(l.MayExecute(sql), sql), ";")
	_, database, _ := l.Names()
	c, err := l.sessions.Extensions.Catalog(database)
	return redact.Sensitive(sql) || err == nil && secret.NamesEncryptedTable(c, sql)
}

// redactStatement removes the constants and parameters of a sensitive statement.
func (l *loggedSession) redactStatement(sql, detail string) (string, string) {
	if l.sensitive(sql) {
		return redact.Constants(sql), ""
	}
	return sql, detail
}

// redactError removes what an error or notice may quote of such a statement.
func (l *loggedSession) redactError(e *pgerr.Error, statement string) (*pgerr.Error, string) {
	sql, _ := l.Running()
	if l.idle || !l.sensitive(sql) && !(strings.Contains(e.Where, "SQL ") && l.sensitive(e.Where)) {
		return e, statement
	}
	if !serverlog.IsAudit(e) {
		e = redact.Values(e, sql)
	}
	return e, redact.Constants(statement)
}
