// Package message decides which notices and statements reach the client and the server log, and formats their parameters.
package message

import (
	"slices"
	"strings"

	"datapunk/internal/pgerr"
	"datapunk/internal/setting"
	"datapunk/sql/stmt"
)

// Logging is what a session's settings want of its statements and errors in the server's log. The node does the
// writing, since it knows the connection.
type Logging struct {
	Messages, Statements int           // the least severities: of messages, and of those whose statement is shown
	Kind                 stmt.LogLevel // log_statement
	Duration             bool          // of all statements
	Least                int64         // ms, from which on a statement is shown with its duration; below 0: never
	Sample               int64         // as Least, for those of which only some are shown
	Rate, Transactions   float64       // which share of them, and of whole transactions whatever they take
	Parameters           int           // bytes of each that are shown, below 0: all, 0: no parameters
	OnError              int           // as Parameters, with errors
	Verbosity            string

	LockWaits bool
	TempFiles int64 // bytes, from which on they are told of; below 0: never
}

// Times reports whether statements have to be timed or shown.
func (l *Logging) Times() bool {
	return l.Kind > stmt.None || l.Duration || l.Least >= 0 || l.Sample >= 0 || l.Transactions > 0
}

// ReadLogging reads the settings.
func ReadLogging(s setting.Source) Logging {
	return Logging{Sample: setting.LogMinDurationSample.In(s), Rate: setting.LogStatementSampleRate.In(s), Transactions: setting.LogTransactionSampleRate.In(s),
		Parameters: int(setting.LogParameterMaxLength.In(s)), OnError: int(setting.LogParameterMaxLengthOnError.In(s)),
		LockWaits: setting.LogLockWaits.In(s), TempFiles: setting.LogTempFiles.In(s) << 10, Messages: Severity(setting.LogMinMessages.In(s)), Statements: Severity(setting.LogMinErrorStatement.In(s)), Kind: stmt.LogLevel(slices.Index(stmt.LogLevelNames, setting.LogStatement.In(s))),
		Duration: setting.LogDuration.In(s), Least: setting.LogMinDurationStatement.In(s), Verbosity: setting.LogErrorVerbosity.In(s)}
}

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

// ClientRank is the place of a severity among those of client_min_messages.
func ClientRank(severity string) int {
	if severity == "DEBUG" {
		severity = "debug1"
	}
	return slices.IndexFunc(clientLevels, func(s string) bool { return len(s) == len(severity) && strings.EqualFold(s, severity) })
}

var clientLevels = []string{"debug5", "debug4", "debug3", "debug2", "debug1", "log", "info", "notice", "warning", "error"}

// Send sends a message at a level, which may be that of an error.
func Send(notice func(*pgerr.Error), e *pgerr.Error, level string) error {
	switch {
	case level == "error":
		if e.Code == pgerr.SuccessfulCompletion {
			e.Code = pgerr.InternalError
		}
		return e
	case strings.HasPrefix(level, "debug"):
		level = "debug"
	}
	e.Severity = strings.ToUpper(level)
	notice(e)
	return nil
}
