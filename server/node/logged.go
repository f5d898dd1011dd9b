package node

import (
	"cmp"
	"context"
	"fmt"
	"log"
	"os"
	"strconv"
	"strings"
	"time"

	"datapunk/internal/pgerr"
	"datapunk/internal/platform"
	"datapunk/internal/setting"
	"datapunk/server/config"
	"datapunk/server/monitor/serverlog"
	"datapunk/server/pgwire"
	"datapunk/server/session/message"
	"datapunk/sql/stmt"
	"datapunk/types"
	"datapunk/types/datetime"
)

// manners are what the settings say of connections.
type manners struct {
	connections, disconnections bool // are logged
	hostnames                   bool // of clients are looked up
	terms                       pgwire.ConnSettings
	plain                       bool // no TLS
}

// conduct begins the server's log as the settings say, or lets it go on so, and keeps what they say of connections.
func (n *Node) conduct(o config.Options) error {
	now := given(o.Settings)
	zone, err := datetime.LoadZone(setting.LogTimezone.In(now))
	if err != nil {
		return fmt.Errorf("invalid value for parameter \"log_timezone\": %q", setting.LogTimezone.In(now))
	}
	format := serverlog.Format{Prefix: setting.LogLinePrefix.In(now), Verbosity: setting.LogErrorVerbosity.In(now), Zone: zone.Location()}
	if n.logger == nil {
		n.logger = &serverlog.SystemLogger{Path: cmp.Or(o.Syslog, platform.SystemLogger)}
	}
	facility, _ := strconv.Atoi(strings.TrimPrefix(strings.ToLower(setting.SyslogFacility.In(now)), "local"))
	format.Syslog = serverlog.Syslog{To: n.logger, Facility: facility, Ident: setting.SyslogIdent.In(now), Numbered: setting.SyslogSequenceNumbers.In(now), Split: setting.SyslogSplitMessages.In(now)}
	for _, name := range strings.Split(setting.LogDestination.In(now), ",") {
		switch name = strings.ToLower(strings.TrimSpace(name)); name {
		case "stderr", "csvlog", "jsonlog", "syslog":
			format.Destinations = append(format.Destinations, name)
		case "":
		default:
			return fmt.Errorf("log_destination: %q is none of stderr, csvlog, jsonlog and syslog", name)
		}
	}
	var files *serverlog.Files
	if setting.LoggingCollector.In(now) && n.owns.Load() { // nothing is written to a directory that may be another node's
		files = &serverlog.Files{Data: o.Data, Directory: setting.LogDirectory.In(now), Name: setting.LogFilename.In(now), Age: time.Duration(setting.LogRotationAge.In(now)) * time.Minute,
			Size: setting.LogRotationSize.In(now) << 10, Truncate: setting.LogTruncateOnRotation.In(now), Mode: os.FileMode(setting.LogFileMode.In(now))}
	}
	out := o.Log
	if out == nil {
		out = os.Stderr
	}
	if n.journal == nil {
		n.journal = serverlog.New(format, out, files, os.Getpid(), time.Now)
	} else {
		n.journal.Change(format, files)
	}
	n.manners.Store(&manners{connections: setting.LogConnections.In(now), disconnections: setting.LogDisconnections.In(now), hostnames: setting.LogHostname.In(now),
		terms: termsNow(now), plain: o.Settings["ssl"] == "off"})
	return nil
}

// announce tells the log of the node's start or stop, unless that is stderr, where the command does so.
func (n *Node) announce(text string) {
	if !n.journal.OnStderr() {
		n.journal.Printf("%s", text)
	}
}

// given are the node's settings, which no session changes (setting.Source).
type given map[string]string

func (g given) Setting(name string) string {
	if value, ok := g[strings.ToLower(name)]; ok {
		return value
	}
	return setting.Find(name).Default
}

// storeLog passes on what the store has to say to an operator.
type storeLog struct{ *serverlog.Journal }

func (storeLog) Infof(string, ...any) {}

func (l storeLog) Errorf(format string, args ...any) {
	if l.Journal == nil {
		log.Printf("storage: "+format, args...)
		return
	}
	l.Printf("storage: "+format, args...)
}

// logged is a session that is tracked, and whose statements and errors go to the server's log as its settings say.
type logged struct {
	tracked
	client *serverlog.Client
	idle   bool // it waits for the client, who was told so
}

// Status is what the client is told when nothing is left to do (pgwire.Session).
func (l *logged) Status() byte {
	l.idle = true
	return l.tracked.Status()
}

// doing is what the log's prefix shows of the session.
func (l *logged) doing() string {
	if _, doing := l.Running(); !l.idle && doing != "" {
		return doing
	}
	switch l.tracked.Status() {
	case 'T':
		return "idle in transaction"
	case 'E':
		return "idle in transaction (aborted)"
	}
	return "idle"
}

// say writes a line about a connection without a session.
func (c *caller) say(tag, text string) {
	c.journal.Write(&serverlog.Line{Error: &pgerr.Error{Severity: "LOG", Message: text}, Client: c.client, Tag: tag, Virtual: 1})
}

// Refused logs why a client got no session (pgwire.Backend).
func (c *caller) Refused(user, database string, e *pgerr.Error) {
	c.client.User, c.client.Database = user, database
	phase := "authentication"
	if c.authorized {
		phase = "startup"
	}
	c.journal.Write(&serverlog.Line{Error: e, Client: c.client, Tag: phase, Virtual: 1})
}

func portOf(c *serverlog.Client) string {
	if c.Port == "" {
		return ""
	}
	return " port=" + c.Port
}

// say writes a line of the session's.
func (l *logged) say(e *pgerr.Error, statement string) {
	l.client.User, l.client.Database, l.client.Application = l.Names()
	line := &serverlog.Line{Error: e, Client: l.client, Tag: l.doing(), Statement: statement, Verbosity: l.Logging().Verbosity}
	if !l.client.Gone {
		line.Query = l.QueryID()
		line.XID, line.Virtual = l.Transaction(e.Severity == "" || e.Severity == "ERROR" || e.Severity == "FATAL", l.idle)
	}
	l.node.journal.Write(line)
}

// OnErrorSent logs an error or notice that the client is told.
func (l *logged) OnErrorSent(e *pgerr.Error) {
	want := l.Logging()
	severity := message.Severity(e.Severity)
	if severity < want.Messages {
		return
	}
	statement := ""
	if !l.idle && severity >= want.Statements && !l.HidesStatement() {
		statement, _ = l.Running()
	}
	l.say(l.redactError(e, statement))
}

// run does one step of a client's, and logs it where that is wanted: a statement before it runs by its kind, and all
// steps afterwards by the time they took. text gives what there is to show; that of a portal is known when it is bound.
func (l *logged) run(what string, runs bool, text func() (sql, detail string), do func() error) error {
	want := l.Logging()
	if !want.Times() {
		l.idle = false
		if err := do(); err != nil || !l.Logging().Times() {
			return err
		}
		sql, detail := text() // of a SET, which has changed that
		l.timed(what, false, l.Took(), sql, detail)
		return nil
	}
	sql, detail := text()
	shown := runs && want.Kind > stmt.None && l.Kind(sql) <= want.Kind
	if shown {
		sql, detail := l.redactStatement(sql, detail)
		l.say(&pgerr.Error{Severity: "LOG", Message: what + ": " + sql, Detail: detail}, "")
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
func (l *logged) timed(what string, shown bool, took time.Duration, sql, detail string) {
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
	l.say(e, "")
}

func named(what, name string) string {
	if name == "" {
		name = "<unnamed>"
	}
	return what + " " + name
}

// Simple runs the statements of a text (pgwire.Session).
func (l *logged) Simple(ctx context.Context, sql string) error {
	return l.run("statement", true, func() (string, string) { return sql, l.Executed(sql) }, func() error { return l.Session.Simple(ctx, sql) })
}

// Parse prepares a statement (pgwire.Session).
func (l *logged) Parse(ctx context.Context, name, sql string, params []types.OID) error {
	return l.run(named("parse", name), false, func() (string, string) { return sql, "" }, func() error { return l.Session.Parse(ctx, name, sql, params) })
}

// Bind gives a statement its parameters (pgwire.Session).
func (l *logged) Bind(ctx context.Context, portal, statement string, formats []int16, values [][]byte) error {
	return l.run(named("bind", statement), false, l.text(portal), func() error { return l.Session.Bind(ctx, portal, statement, formats, values) })
}

// Execute runs a portal (pgwire.Session).
func (l *logged) Execute(ctx context.Context, portal string, limit int64) (suspended bool, err error) {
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

func (l *logged) text(portal string) func() (sql, detail string) {
	return func() (sql, detail string) {
		_, sql, detail = l.Text(portal)
		return sql, detail
	}
}

// Close ends the session (pgwire.Session).
func (l *logged) Close() {
	if l.node.manners.Load().disconnections {
		took := time.Since(l.client.Start)
		l.client.Gone = true
		user, database, _ := l.Names()
		l.say(&pgerr.Error{Severity: "LOG", Message: fmt.Sprintf("disconnection: session time: %d:%02d:%02d.%03d user=%s database=%s host=%s%s",
			int(took.Hours()), int(took.Minutes())%60, int(took.Seconds())%60, took.Milliseconds()%1000, user, database, l.client.Host, portOf(l.client))}, "")
	}
	l.tracked.Close()
}

var (
	_ pgwire.LocalSession = tracked{}
	_ pgwire.LocalSession = (*logged)(nil)
)
