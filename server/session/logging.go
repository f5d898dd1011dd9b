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

// Wants tells whether a statement's duration is logged, and whether its text is too.
func (s *Session) Wants(took time.Duration) (duration, text bool) {
	l := s.Logging()
	exceeds := func(ms int64) bool { return ms >= 0 && took.Milliseconds() >= ms }
	text = exceeds(l.Least) || exceeds(l.Sample) && s.luck(l.Rate) || s.log.sampled
	return text || l.Duration, text
}

// Took is the time since the statement came that runs or ran last.
func (s *Session) Took() time.Duration {
	return time.Duration(s.engine.Now()-s.env.StatementTime) * time.Microsecond
}

// luck tells with a probability whether something is among what is logged.
func (s *Session) luck(rate float64) bool {
	return rate >= 1 || rate > 0 && s.log.sampler.Float64() <= rate
}

// Logging gives what the settings want at the moment.
func (s *Session) Logging() *message.Logging { return &s.current().logging }

// Debugging tells whether the log takes messages of severity DEBUG.
func (s *Session) Debugging() bool { return s.Logging().Messages <= message.Severity("debug") }

// Debug gives the log such a message. The client does not get it.
func (s *Session) Debug(format string, args ...any) {
	if s.log.onNotice != nil && s.Debugging() {
		s.log.onNotice(&pgerr.Error{Severity: "DEBUG", Message: fmt.Sprintf(format, args...)})
	}
}

// LogLevel sorts the statements of a text; the one that changes most counts. A text that cannot be read is
// beyond all: no setting wants it.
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

// Executed is what the log tells of the prepared statement that a text runs by EXECUTE, if it does.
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

// OnNotice sets who hears of each notice, also of those that the client does not want.
func (s *Session) OnNotice(fn func(*pgerr.Error)) { s.log.onNotice = fn }

// Names are who has logged in, to which database, and what the program calls itself.
func (s *Session) Names() (user, database, application string) {
	return s.login.Name, s.env.Database.Name, s.current().application
}

// Running is the text of the statement that runs or ran last, and what the log calls what is done: PARSE, BIND, the tag of the
// one of its statements that runs, or nothing while it is read.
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

// byWord is the phase of a statement that runs without having been parsed: its first word is its tag.
const byWord = "*"

// Begins notes that a portal is to run, for what the log says of it before.
func (s *Session) Begins(portal string) {
	if q := s.portals[portal]; q != nil && q.prepared.statement != nil {
		s.log.phase, s.log.node = "", q.prepared.statement.Node
	}
}

// numbers are what the log tells of a transaction: its ID if it has one, and which of the session's it is.
type numbers struct{ xid, virtual uint32 }

// Transaction gives those that a line has. That of an error is about the transaction that it has ended; one before a statement
// is about the transaction that the statement is going to be in. The first one is that of the login.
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

// QueryID is the number that pg_stat_statements has for statements like the one that runs, 0 if nobody asks for such numbers.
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

// removed hears of each temporary file that goes (log_temp_files). Any goroutine may call it.
func (s *Session) removed(path string, bytes int64) {
	s.tally.Temporary(bytes)
	if s.log.tempFilesFrom >= 0 && bytes >= s.log.tempFilesFrom {
		s.heard.Add(&pgerr.Error{Severity: "LOG", Message: fmt.Sprintf("temporary file: path \"%s\", size %d", filepath.Base(filepath.Dir(path))+"/"+filepath.Base(path), bytes)})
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
