package session

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"
	"unicode"

	"datapunk/internal/knob"
	"datapunk/internal/pgerr"
	"datapunk/internal/stack"
	"datapunk/sql/bind"
	ddlbind "datapunk/sql/bind/ddl"
	"datapunk/sql/parser"

	pg "github.com/pganalyze/pg_query_go/v6"
)

// Logging is what a session's settings want of its statements and errors in the server's log. The node does the
// writing, since it knows the connection.
type Logging struct {
	Messages, Statements int     // the least severities: of messages, and of those whose statement is shown
	Kind                 Kind    // log_statement
	Duration             bool    // of all statements
	Least                int64   // ms, from which on a statement is shown with its duration; below 0: never
	Sample               int64   // as Least, for those of which only some are shown
	Rate, Transactions   float64 // which share of them, and of whole transactions whatever they take
	Parameters           int     // bytes of each that are shown, below 0: all, 0: no parameters
	OnError              int     // as Parameters, with errors
	Verbosity            string

	lockWaits bool
	tempFiles int64 // bytes, from which on they are told of; below 0: never
}

// Times tells whether statements have to be timed or shown.
func (l *Logging) Times() bool {
	return l.Kind > None || l.Duration || l.Least >= 0 || l.Sample >= 0 || l.Transactions > 0
}

// Wants tells whether a statement's duration is logged, and whether its text is too.
func (s *Session) Wants(took time.Duration) (duration, text bool) {
	l := s.Logging()
	exceeds := func(ms int64) bool { return ms >= 0 && took.Milliseconds() >= ms }
	text = exceeds(l.Least) || exceeds(l.Sample) && s.luck(l.Rate) || s.sampled
	return text || l.Duration, text
}

// Took is the time since the statement came that runs or ran last.
func (s *Session) Took() time.Duration {
	return time.Duration(s.engine.Now()-s.stmtTime) * time.Microsecond
}

// luck tells with a probability whether something is among what is logged.
func (s *Session) luck(rate float64) bool { return rate >= 1 || rate > 0 && s.lots.Float64() <= rate }

// Kind is how much a statement may change, as log_statement sorts them.
type Kind int

// The kinds; log_statement logs those above its own.
const (
	None Kind = iota
	DDL
	Mod
	All
)

var kindNames = []string{"none", "ddl", "mod", "all"}

// severities are the levels of log_min_messages, from the least; LOG has a place of its own there.
var severities = []string{"debug5", "debug4", "debug3", "debug2", "debug1", "info", "notice", "warning", "error", "log", "fatal", "panic"}

// Severity is the rank of a severity in the server's log.
func Severity(name string) int {
	name = strings.ToLower(name)
	if name == "" {
		name = "error"
	} else if name == "debug" {
		name = "debug1" // of a message; the settings have made debug2 of that word
	}
	return slices.Index(severities, name)
}

// Logging gives what the settings want at the moment.
func (s *Session) Logging() *Logging { return &s.current().logging }

// Debugging tells whether the log takes messages of severity DEBUG.
func (s *Session) Debugging() bool { return s.Logging().Messages <= Severity("debug") }

// Debug gives the log such a message. The client does not get it.
func (s *Session) Debug(format string, args ...any) {
	if s.onNotice != nil && s.Debugging() {
		s.onNotice(&pgerr.Error{Severity: "DEBUG", Message: fmt.Sprintf(format, args...)})
	}
}

func (s *Session) loggingNow() Logging {
	return Logging{Sample: knob.LogMinDurationSample.In(s), Rate: knob.LogStatementSampleRate.In(s), Transactions: knob.LogTransactionSampleRate.In(s),
		Parameters: int(knob.LogParameterMaxLength.In(s)), OnError: int(knob.LogParameterMaxLengthOnError.In(s)),
		lockWaits: knob.LogLockWaits.In(s), tempFiles: knob.LogTempFiles.In(s) << 10, Messages: Severity(knob.LogMinMessages.In(s)), Statements: Severity(knob.LogMinErrorStatement.In(s)), Kind: Kind(slices.Index(kindNames, knob.LogStatement.In(s))),
		Duration: knob.LogDuration.In(s), Least: knob.LogMinDurationStatement.In(s), Verbosity: knob.LogErrorVerbosity.In(s)}
}

// Kind sorts the statements of a text; the one that changes most counts. A text that cannot be read is
// beyond all: no setting wants it.
func (s *Session) Kind(sql string) Kind {
	list, err := s.parseQuietly(sql)
	if err != nil {
		return All + 1
	}
	least := All
	for _, statement := range list {
		least = min(least, s.kindOf(statement.Node))
	}
	if len(list) == 0 {
		return All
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

func (s *Session) kindOf(node *pg.Node) Kind {
	switch n := node.Node.(type) {
	case *pg.Node_SelectStmt:
		if n.SelectStmt.IntoClause != nil {
			return DDL
		}
		return All
	case *pg.Node_InsertStmt, *pg.Node_UpdateStmt, *pg.Node_DeleteStmt, *pg.Node_MergeStmt, *pg.Node_TruncateStmt:
		return Mod
	case *pg.Node_CopyStmt:
		if n.CopyStmt.IsFrom {
			return Mod
		}
		return All
	case *pg.Node_PrepareStmt:
		return s.kindOf(n.PrepareStmt.Query)
	case *pg.Node_ExecuteStmt:
		if p := s.statements[n.ExecuteStmt.Name]; p != nil && p.statement != nil && stack.Check() == nil {
			return s.kindOf(p.statement.Node)
		}
		return All
	case *pg.Node_ExplainStmt:
		for _, o := range n.ExplainStmt.Options {
			if o.GetDefElem().GetDefname() == "analyze" {
				return s.kindOf(n.ExplainStmt.Query)
			}
		}
		return All
	case *pg.Node_TransactionStmt, *pg.Node_DeclareCursorStmt, *pg.Node_ClosePortalStmt, *pg.Node_FetchStmt, *pg.Node_DoStmt, *pg.Node_CallStmt,
		*pg.Node_NotifyStmt, *pg.Node_ListenStmt, *pg.Node_UnlistenStmt, *pg.Node_LoadStmt, *pg.Node_VacuumStmt, *pg.Node_VariableSetStmt,
		*pg.Node_VariableShowStmt, *pg.Node_DiscardStmt, *pg.Node_LockStmt, *pg.Node_ConstraintsSetStmt, *pg.Node_CheckPointStmt, *pg.Node_ReindexStmt,
		*pg.Node_DeallocateStmt:
		return All
	}
	return DDL
}

// OnNotice sets who hears of each notice, also of those that the client does not want.
func (s *Session) OnNotice(fn func(*pgerr.Error)) { s.onNotice = fn }

// Names are who has logged in, to which database, and what the program calls itself.
func (s *Session) Names() (user, database, application string) {
	return s.login.Name, s.database.Name, s.current().application
}

// Running is the text of the statement that runs or ran last, and what the log calls what is done: PARSE, BIND, the tag of the
// one of its statements that runs, or nothing while it is read.
func (s *Session) Running() (sql, doing string) {
	switch {
	case s.phase == byWord:
		sql := strings.TrimSpace(s.sqlNow)
		doing = strings.ToUpper(sql[:max(0, strings.IndexFunc(sql, unicode.IsSpace))])
	case s.phase != "" || s.nodeNow == nil:
		return s.sqlNow, s.phase
	default:
		doing = doingTag(s.nodeNow)
	}
	if s.atLock {
		doing += " waiting"
	}
	return s.sqlNow, doing
}

// byWord is the phase of a statement that runs without having been parsed: its first word is its tag.
const byWord = "*"

// Begins notes that a portal is to run, for what the log says of it before.
func (s *Session) Begins(portal string) {
	if q := s.portals[portal]; q != nil && q.prepared.statement != nil {
		s.phase, s.nodeNow = "", q.prepared.statement.Node
	}
}

// doingTag is the tag of a statement as the log has it.
func doingTag(node *pg.Node) string {
	switch n := node.Node.(type) {
	case *pg.Node_SelectStmt:
		if parser.IntoClause(n.SelectStmt) != nil {
			return "SELECT INTO"
		}
		return "SELECT"
	case *pg.Node_TruncateStmt:
		return "TRUNCATE TABLE"
	case *pg.Node_LoadStmt:
		return "LOAD"
	case *pg.Node_AlterSystemStmt:
		return "ALTER SYSTEM"
	case *pg.Node_TransactionStmt:
		return transactionTags[n.TransactionStmt.Kind]
	case *pg.Node_CreateRoleStmt:
		return "CREATE ROLE"
	case *pg.Node_AlterRoleStmt, *pg.Node_AlterRoleSetStmt:
		return "ALTER ROLE"
	case *pg.Node_DropRoleStmt:
		return "DROP ROLE"
	case *pg.Node_GrantRoleStmt:
		if n.GrantRoleStmt.IsGrant {
			return "GRANT ROLE"
		}
		return "REVOKE ROLE"
	case *pg.Node_CreatedbStmt:
		return "CREATE DATABASE"
	case *pg.Node_AlterDatabaseStmt, *pg.Node_AlterDatabaseSetStmt:
		return "ALTER DATABASE"
	case *pg.Node_DropdbStmt:
		return "DROP DATABASE"
	}
	return cmp.Or(bind.ChangeTag(node), sessionTag(node), ddlbind.CommandTag(node), "???")
}

var transactionTags = map[pg.TransactionStmtKind]string{
	pg.TransactionStmtKind_TRANS_STMT_BEGIN: "BEGIN", pg.TransactionStmtKind_TRANS_STMT_START: "START TRANSACTION",
	pg.TransactionStmtKind_TRANS_STMT_COMMIT: "COMMIT", pg.TransactionStmtKind_TRANS_STMT_ROLLBACK: "ROLLBACK",
	pg.TransactionStmtKind_TRANS_STMT_SAVEPOINT: "SAVEPOINT", pg.TransactionStmtKind_TRANS_STMT_RELEASE: "RELEASE",
	pg.TransactionStmtKind_TRANS_STMT_ROLLBACK_TO: "ROLLBACK", pg.TransactionStmtKind_TRANS_STMT_PREPARE: "PREPARE TRANSACTION",
	pg.TransactionStmtKind_TRANS_STMT_COMMIT_PREPARED: "COMMIT PREPARED", pg.TransactionStmtKind_TRANS_STMT_ROLLBACK_PREPARED: "ROLLBACK PREPARED",
}

// numbers are what the log tells of a transaction: its ID if it has one, and which of the session's it is.
type numbers struct{ xid, virtual uint32 }

// Transaction gives those that a line has. That of an error is about the transaction that it has ended; one before a statement
// is about the transaction that the statement is going to be in. The first one is that of the login.
func (s *Session) Transaction(failure, before bool) (xid, virtual uint32) {
	switch {
	case failure && !before:
		return s.lost.xid, s.lost.virtual
	case s.failed && len(s.savepoints) == 0:
		return s.lost.xid, 0
	case s.txn != nil:
		return uint32(s.txn.Assigned()), s.begun + 1
	case before:
		return 0, s.begun + 2
	}
	return 0, 0
}

// QueryID is the number that pg_stat_statements has for statements like the one that runs, 0 if nobody asks for such numbers.
func (s *Session) QueryID() int64 {
	if asked := knob.ComputeQueryID.In(s); asked == "off" || asked == "auto" && s.current().hooks.kinds == 0 {
		return 0
	}
	list, err := s.parse(s.sqlNow)
	if err != nil || len(list) == 0 {
		return 0
	}
	_, id := parser.Likeness(s.sqlNow, parser.IsQuery(list[0].Node))
	return id
}
