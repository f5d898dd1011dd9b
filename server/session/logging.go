package session

import (
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"strings"
	"time"
	"unicode"

	pg "github.com/pganalyze/pg_query_go/v6"

	"datapunk/internal/pgerr"
	"datapunk/internal/setting"
	"datapunk/kv"
	"datapunk/server/command/locking"
	"datapunk/server/monitor/stats"
	"datapunk/server/monitor/tracer"
	"datapunk/server/session/message"
	"datapunk/sql/parser"
	"datapunk/sql/stmt"
)

// Wants reports whether to log a statement's duration, and whether to include its text.
func (s *Session) Wants(took time.Duration) (duration, text bool) {
	l := s.Logging()
	exceeds := func(ms int64) bool { return ms >= 0 && took.Milliseconds() >= ms }
	text = exceeds(l.Least) || exceeds(l.Sample) && s.sample(l.Rate) || s.log.sampled
	return text || l.Duration, text
}

// Took returns the time since the current or last statement was received.
func (s *Session) Took() time.Duration {
	return time.Duration(s.engine.Now()-s.env.StatementTime) * time.Microsecond
}

// sample returns true with the given probability, for log sampling.
func (s *Session) sample(rate float64) bool {
	return rate >= 1 || rate > 0 && s.log.sampler.Float64() <= rate
}

// Logging returns the current logging settings.
func (s *Session) Logging() *message.Logging { return &s.current().logging }

// Debugging reports whether the server log takes DEBUG messages.
func (s *Session) Debugging() bool { return s.Logging().Messages <= message.Severity("debug") }

// Debug writes a DEBUG message to the server log, but not to the client.
func (s *Session) Debug(format string, args ...any) {
	if s.log.onNotice != nil && s.Debugging() {
		s.log.onNotice(&pgerr.Error{Severity: "DEBUG", Message: fmt.Sprintf(format, args...)})
	}
}

// Kind returns the lowest log_statement level that covers any statement of a text. For a text that does not parse, it returns a
// level above all settings.
func (s *Session) Kind(sql string) stmt.LogLevel {
	list, err := s.parseQuietly(sql)
	if err != nil {
		return stmt.All + 1
	}
	least := stmt.All
	for _, statement := range list {
		least = min(least, stmt.LevelOf(statement.Node, func(name string) *pg.Node {
			if p := s.statements[name]; p != nil && p.statement != nil {
				return p.statement.Node
			}
			return nil
		}))
	}
	if len(list) == 0 {
		return stmt.All
	}
	return least
}

// Executed returns the log detail about the prepared statement that a text runs by EXECUTE, or "".
func (s *Session) Executed(sql string) string {
	if word := strings.TrimSpace(sql); len(word) < 7 || !strings.EqualFold(word[:7], "execute") {
		return ""
	}
	list, err := s.parseQuietly(sql)
	if err != nil {
		return ""
	}
	for _, statement := range list {
		if n := statement.Node.GetExecuteStmt(); n != nil && s.statements[n.Name] != nil {
			return "prepare: " + s.statements[n.Name].sql
		}
	}
	return ""
}

// MayExecute returns the texts of the prepared statements that an EXECUTE anywhere in sql could name.
func (s *Session) MayExecute(sql string) (texts []string) {
	if _, rest, found := strings.Cut(strings.ToLower(sql), "execute"); found {
		for name, p := range s.statements {
			if name != "" && strings.Contains(rest, strings.ToLower(name)) {
				texts = append(texts, p.sql)
			}
		}
	}
	return texts
}

// OnNotice sets a callback for every notice, including those that are not sent to the client.
func (s *Session) OnNotice(fn func(*pgerr.Error)) { s.log.onNotice = fn }

// Names returns the login role, the database and application_name.
func (s *Session) Names() (user, database, application string) {
	return s.login.Name, s.env.Database.Name, s.current().application
}

// Running returns the text of the current or last statement, and its activity for the log: PARSE, BIND, the command tag, or ""
// while the text is being parsed.
func (s *Session) Running() (sql, doing string) {
	switch {
	case s.log.phase == byWord:
		sql := strings.TrimSpace(s.log.sql)
		doing = strings.ToUpper(sql[:max(0, strings.IndexFunc(sql, unicode.IsSpace))])
	case s.log.phase != "" || s.log.node == nil:
		return s.log.sql, s.log.phase
	default:
		doing = stmt.LogTag(s.log.node)
	}
	if s.log.atLock {
		doing += " waiting"
	}
	return s.log.sql, doing
}

// byWord is the phase of a cached statement that runs without being parsed. Its first word serves as its tag.
const byWord = "*"

// Begins records that a portal is about to run, for the log lines that precede its execution.
func (s *Session) Begins(portal string) {
	if q := s.portals[portal]; q != nil && q.prepared.statement != nil {
		s.log.phase, s.log.node = "", q.prepared.statement.Node
	}
}

// numbers identifies a transaction in the log: its XID, if it has one, and its sequence number in the session.
type numbers struct{ xid, virtual uint32 }

// Transaction returns the transaction IDs for a log line. An error refers to the transaction that it ended, and a line before a
// statement refers to the transaction in which that will run. Transaction 1 is the login.
func (s *Session) Transaction(failure, before bool) (xid, virtual uint32) {
	switch {
	case failure && !before:
		return s.log.lost.xid, s.log.lost.virtual
	case s.failed && len(s.savepoints) == 0:
		return s.log.lost.xid, 0
	case s.env.Txn != nil:
		return uint32(s.env.Txn.Assigned()), s.log.begun + 1
	case before:
		return 0, s.log.begun + 2
	}
	return 0, 0
}

// QueryID returns the query identifier of the running statement, as in pg_stat_statements, or 0 if identifiers are not
// computed.
func (s *Session) QueryID() int64 {
	if asked := setting.ComputeQueryID.In(s); asked == "off" || asked == "auto" && s.current().hooks.Kinds == 0 {
		return 0
	}
	list, err := s.parse(s.log.sql)
	if err != nil || len(list) == 0 {
		return 0
	}
	_, id := parser.Likeness(s.log.sql, parser.IsQuery(list[0].Node))
	return id
}

// waited logs a long lock wait (log_lock_waits).
func (s *Session) waited(w kv.LongWait) {
	if s.current().logging.LockWaits {
		s.log.atLock = true
		s.notice(locking.WaitMessage(w, s.env.PID, stats.PIDs(s.engine.Backends())))
		s.log.atLock = false
	}
}

// removed is called when a temporary file is removed (log_temp_files). Any goroutine may call it.
func (s *Session) removed(path string, bytes int64) {
	s.tally.Temporary(bytes)
	if s.log.tempFilesFrom >= 0 && bytes >= s.log.tempFilesFrom {
		s.notices.Add(&pgerr.Error{Severity: "LOG", Message: fmt.Sprintf("temporary file: path \"%s\", size %d", filepath.Base(filepath.Dir(path))+"/"+filepath.Base(path), bytes)})
	}
}

// logState is what the server log needs to know about a session.
type logState struct {
	onNotice      func(*pgerr.Error)
	sql           string     // of the current or last message
	phase         string     // PARSE, BIND, byWord or ""
	node          *pg.Node   // the running statement of sql; nil during parsing
	atLock        bool       // a lock wait is being logged
	sampler       *rand.Rand // unaffected by setseed
	sampled       bool       // log_transaction_sample_rate has chosen the transaction
	tempFilesFrom int64      // log_temp_files in bytes
	begun         uint32     // transactions so far
	lost          numbers    // of the transaction that the last error occurred in

	trace         tracer.State
	hideStatement bool // see HidesStatement
}
