package session

import (
	"cmp"
	"slices"
	"strings"

	pg "github.com/pganalyze/pg_query_go/v6"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/executor/op"
	"datapunk/ext"
	"datapunk/internal/knob"
	"datapunk/internal/pgerr"
	"datapunk/server/admission"
	"datapunk/server/message"
	"datapunk/sql/function"
	"datapunk/sql/parser"
	"datapunk/sql/stmt"
	"datapunk/types/format"
)

// auditFrame is the innermost client's statement or utility statement of an audited session.
type auditFrame struct {
	text    string
	lifted  bool                // its constants were made parameters
	active  int                 // the executions that were open before it
	utility *ext.AuditedUtility // nil for a query
}

// queryAudit is an execution's state for the auditor.
type queryAudit struct {
	source  *Prepared // nil for COPY FROM
	text    string
	started bool
	done    func(rows int64) error
}

// auditor returns who observes what the session is about to run, or nil.
func (s *Session) auditor() ext.Auditor {
	a := s.current().hooks.Auditor
	if a == nil || s.engine.dryRun != nil || s.calls.Depth() == 0 && s.scripts.RunsServerScript() {
		return nil
	}
	if s.kind == admission.FragmentWorker || s.kind == admission.ExtensionWorker && s.user.OID == desc.Superuser {
		return nil
	}
	return a
}

// enterAudit makes a frame the innermost until leave is called.
func (s *Session) enterAudit(frame auditFrame) (leave func()) {
	x := s.extensions()
	outer := x.audit
	x.audit = frame
	x.audit.active = len(s.active)
	return func() { x.audit = outer }
}

// auditStatement begins a client's statement.
func (s *Session) auditStatement(a ext.Auditor, text string, lifted bool) (end func()) {
	text = terminated(text, s.log.sql)
	leave := s.enterAudit(auditFrame{text: text, lifted: lifted})
	a.Begin(extSession{s})
	return func() {
		leave()
		a.End(extSession{s}, text, s.current().hooks.Auditor)
	}
}

// terminated returns a statement with its semicolon if it is the only one of a text.
func terminated(statement, whole string) string {
	if strings.Trim(whole, "; \t\r\n") == statement {
		return whole
	}
	return statement
}

// auditUtility runs a utility statement, which may turn auditing on or off.
func (s *Session) auditUtility(sql string, st *parser.Statement, run func() (string, error)) (tag string, err error) {
	var u *ext.AuditedUtility
	if a := s.auditor(); a != nil {
		u = s.describeUtility(sql, st)
		defer s.enterAudit(auditFrame{text: u.Text, utility: u})()
		if err := a.BeforeUtility(extSession{s}, u); err != nil && !u.Transactional {
			return "", err
		}
	}
	if tag, err = run(); err != nil {
		return "", err
	}
	a := s.auditor()
	if a == nil {
		return tag, nil
	}
	if u == nil {
		u = s.describeUtility(sql, st)
	}
	if u.Tag == "???" {
		u.Tag = tag
	}
	if err := a.AfterUtility(extSession{s}, u); err != nil && !u.Transactional {
		return "", err
	}
	return tag, nil
}

func (s *Session) describeUtility(sql string, st *parser.Statement) *ext.AuditedUtility {
	level := stmt.LevelOf(stmt.SelectInto(st.Node), func(string) *pg.Node { return nil })
	return &ext.AuditedUtility{Tag: stmt.LogTag(st.Node), Text: terminated(cmp.Or(st.Text, sql), sql), Level: stmt.LogLevelNames[level],
		Transactional: st.Node.GetTransactionStmt() != nil}
}

// ObserveDDL implements eventtrigger.Observer.
func (f facade) ObserveDDL() func(tag, objectType, identity string) {
	u := f.s.extensions().audit.utility
	if u == nil || f.s.scripts.RunsServerScript() {
		return nil
	}
	return func(tag, objectType, identity string) {
		u.Objects = append(u.Objects, ext.AuditedObject{Tag: tag, Type: objectType, Identity: identity})
	}
}

// auditCall reports the call of a routine.
func (s *Session) auditCall(f *function.Func) error {
	a := s.auditor()
	if a == nil {
		return nil
	}
	snapshot, err := s.snapshot()
	if err != nil {
		return err
	}
	frame := s.extensions().audit
	text := frame.text
	if n := len(s.active); n > frame.active {
		text = cmp.Or(s.active[n-1].audit.text, text)
	}
	return a.Call(extSession{s}, snapshot, f, text)
}

// startAudit reports a query, once for each execution.
func (x *execution) startAudit(explained bool) (err error) {
	s := x.session
	a := s.auditor()
	if a == nil || x.audit.started || x.audit.source != nil && x.audit.source.internal && !x.plan.Changes() {
		return nil
	}
	frame, params := s.extensions().audit, x.env.Params
	text := frame.text
	switch p := x.audit.source; {
	case frame.lifted && s.calls.Depth() == 0 && !s.calls.Inside():
		params = nil
	case p == nil || p.explained != nil:
	case p.ownText != "":
		text = terminated(p.ownText, p.sql)
	case p.statement != nil && p.statement.Text != "":
		text = terminated(p.statement.Text, p.sql)
	}
	var present catalog.Snapshot
	if s.txn.Options().Past != 0 {
		if present, err = s.engine.Catalog.Latest(s.database.OID); err != nil {
			return err
		}
	}
	x.audit.done, err = a.Query(extSession{s}, &ext.AuditedQuery{Command: x.plan.Command, Changes: x.plan.Changes(), Explained: explained,
		Text: text, Needs: x.plan.Needs, Catalog: x.catalog, Present: present, Parameters: func() []string {
			values := make([]string, len(params))
			for i, v := range params {
				if v != nil && !v.Null(0) {
					values[i] = string(format.AppendText(nil, &s.format, v, 0))
				}
			}
			return values
		}})
	x.audit.text, x.audit.started = text, err == nil
	return err
}

// endAudit reports the number of rows, if the auditor has asked for it.
func (x *execution) endAudit() error {
	done := x.audit.done
	if done == nil {
		return nil
	}
	rows := x.rows
	if x.audit.done = nil; writes(x.plan.Command) {
		rows = x.env.Changed
	}
	if !x.ended || x.session.checks.Immediate.Empty() {
		return done(rows)
	}
	return x.session.afterTriggers(x.env, func() error { return done(rows) })
}

// afterTriggers has report run after the statement's pending triggers. If one of them fails, it runs when the client's statement ends.
func (s *Session) afterTriggers(env *op.Env, report func() error) error {
	x, duty := s.extensions(), &op.Duty{Env: env}
	duty.Run = func([]byte) error {
		at := slices.Index(x.unreported, duty)
		if at < 0 {
			return nil
		}
		x.unreported = slices.Delete(x.unreported, at, at+1)
		return report()
	}
	x.unreported = append(x.unreported, duty)
	return s.checks.Add(duty, nil)
}

// reportRemaining runs what afterTriggers has queued behind a trigger that failed.
func (s *Session) reportRemaining() (err error) {
	for x := s.extensions(); len(x.unreported) > 0; {
		err = cmp.Or(x.unreported[0].Run(nil), err)
	}
	return err
}

// Origin implements ext.AuditSession.
func (x extSession) Origin() ext.Origin {
	s := x.s
	return ext.Origin{PID: s.pid, Login: s.login.Name, Application: s.current().application, Client: s.backend.ClientAddress()}
}

// Log implements ext.AuditSession.
func (x extSession) Log(severity, text string, toClient bool) {
	s, e := x.s, &pgerr.Error{Severity: severity, Code: pgerr.SuccessfulCompletion, Message: text}
	if s.log.onNotice == nil {
		s.engine.Host.Logf("%s", text)
	} else {
		logged := *e
		if message.Severity(severity) < s.Logging().Messages { // pgaudit.log_level must not hide it
			logged.Severity = "LOG"
		}
		s.log.hideStatement = true
		s.log.onNotice(&logged)
		s.log.hideStatement = false
	}
	if toClient && (severity == "INFO" || message.ClientRank(severity) >= message.ClientRank(knob.ClientMinMessages.In(s))) {
		s.results.Notice(e)
	}
}

// unforged returns a notice as the server log gets it, where RAISE must not pass for an audit record.
func unforged(e *pgerr.Error) *pgerr.Error {
	if !strings.HasPrefix(e.Message, "AUDIT:") {
		return e
	}
	marked := *e
	marked.Message = "(user message) " + e.Message
	return &marked
}
