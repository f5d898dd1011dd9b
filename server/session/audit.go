package session

import (
	"cmp"
	"strconv"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/ext"
	"datapunk/internal/pgerr"
	"datapunk/internal/setting"
	"datapunk/server/auth/login"
	"datapunk/server/extension/auditing"
	"datapunk/server/monitor/serverlog"
	"datapunk/server/session/message"
	"datapunk/sql/function"
)

// queryAudit is an execution's state for the auditor.
type queryAudit struct {
	source  *Prepared // nil for COPY FROM
	text    string
	started bool
	done    func(rows int64) error
}

// auditor returns the auditor for what the session is about to run, or nil.
func (s *Session) auditor() ext.Auditor {
	a := s.current().hooks.Auditor
	if a == nil || s.engine.dryRun != nil || s.calls.Depth() == 0 && s.scripts.RunsServerScript() {
		return nil
	}
	if s.kind == login.FragmentWorker || s.kind == login.ExtensionWorker && s.env.User.OID == desc.Superuser {
		return nil
	}
	return a
}

// auditStatement reports the start of a client's statement to the auditor. end reports its end.
func (s *Session) auditStatement(a ext.Auditor, text string, lifted bool) (end func()) {
	text = auditing.Terminated(text, s.log.sql)
	leave := s.extensions().audit.Enter(&s.envs.audit, auditing.Frame{Text: text, Parameterized: lifted})
	a.Begin(extSession{s})
	return func() {
		leave()
		a.End(extSession{s}, text, s.current().hooks.Auditor)
	}
}

// observeDDL implements eventtrigger.Env.ObserveDDL.
func (s *Session) observeDDL() func(tag, objectType, identity string) {
	if s.scripts.RunsServerScript() {
		return nil
	}
	return s.extensions().audit.ObserveDDL()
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
	text := frame.Text
	if n := len(s.active); n > frame.Executions {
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
	text := frame.Text
	switch p := x.audit.source; {
	case frame.Parameterized && s.calls.Depth() == 0 && !s.calls.Inside():
		params = nil
	case p == nil || p.explained != nil:
	case p.ownText != "":
		text = auditing.Terminated(p.ownText, p.sql)
	case p.statement != nil && p.statement.Text != "":
		text = auditing.Terminated(p.statement.Text, p.sql)
	}
	present, err := s.presentCatalog()
	if err != nil {
		return err
	}
	x.audit.done, err = a.Query(extSession{s}, &ext.AuditedQuery{Command: x.plan.Command, Changes: x.plan.Changes(), Explained: explained,
		Text: text, Needs: x.plan.Needs, Catalog: x.catalog, Present: present, Parameters: auditing.Parameters(&s.format, params)})
	x.audit.text, x.audit.started = text, err == nil
	return err
}

// presentCatalog returns ext.AuditedQuery.Present.
func (s *Session) presentCatalog() (catalog.Snapshot, error) {
	switch {
	case s.env.Txn.Options().Past != 0:
		return s.engine.Catalog.Latest(s.env.Database.OID)
	case s.env.Database.Root != 0:
		return s.engine.Catalog.Latest(s.env.Database.Root)
	}
	return nil, nil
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
	return x.session.checks.Add(x.session.extensions().audit.AfterTriggers(x.env, func() error { return done(rows) }), nil)
}

// Origin implements ext.AuditSession.
func (x extSession) Origin() ext.Origin {
	s := x.s
	return ext.Origin{PID: s.env.PID, Login: s.login.Name, Application: s.current().application, Client: s.backend.ClientAddress()}
}

// Log implements ext.AuditSession.
func (x extSession) Log(severity, text string, toClient bool) {
	s, e := x.s, &pgerr.Error{Severity: severity, Code: pgerr.SuccessfulCompletion, Message: text}
	if s.log.onNotice == nil {
		s.logWithoutConnection(text)
	} else {
		logged := *e
		if message.Severity(severity) < s.Logging().Messages { // pgaudit.log_level must not hide it
			logged.Severity = "LOG"
		}
		s.log.hideStatement = true
		s.log.onNotice(&logged)
		s.log.hideStatement = false
	}
	if toClient && s.results != nil && (severity == "INFO" || message.ClientRank(severity) >= message.ClientRank(setting.ClientMinMessages.In(s))) {
		s.results.Notice(e)
	}
}

// logWithoutConnection logs a message for a session without a wire connection. It includes the client's address if there is
// one, as for the data API.
func (s *Session) logWithoutConnection(text string) {
	address := s.backend.Status().Client
	if !address.IsValid() || s.engine.WriteLog == nil {
		s.engine.Host.Logf("%s", text)
		return
	}
	client := &serverlog.Client{Host: address.Addr().String(), Port: strconv.Itoa(int(address.Port())), PID: s.env.PID, Start: s.backend.Started.GoTime()}
	client.User, client.Database, client.Application = s.Names()
	s.engine.WriteLog(&serverlog.Line{Error: &pgerr.Error{Severity: "LOG", Message: text}, Client: client})
}
