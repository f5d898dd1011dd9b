// Package serverlog writes the server log in PostgreSQL's formats, so that tools such as pgBadger and log shippers can read it:
// text with a line prefix, csvlog, jsonlog and syslog.
//
// Callers decide what to log; this package only formats and routes it. A line that cannot be written is dropped, so logging
// never stops the server.
package serverlog

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"
	"sync"
	"time"

	"datapunk/internal/pgerr"
	"datapunk/sql/redact"
)

// Client identifies the session or connection to which a line belongs.
type Client struct {
	User, Database string
	Application    string
	Host, Port     string // "[local]" and "" for the unix socket
	PID            int32
	Start          time.Time
	Gone           bool     // its session has ended
	lines          [4]int64 // the line counter of each destination
}

// Line is one message. Fields that are not known are empty.
type Line struct {
	*pgerr.Error
	Client    *Client // nil for the server's own messages
	Backend   string  // the backend type; "" means the listener or the client's backend
	Tag       string  // of the running command
	XID       uint32
	Virtual   uint32 // the transaction's sequence number in the session, or 0
	Query     int64  // the query ID, as in pg_stat_statements
	Statement string // the statement to log with the message
	Verbosity string // log_error_verbosity of the session, "": the server's
}

// The destinations that number lines.
const (
	toText = iota
	toCSV
	toJSON
	toSyslog
)

// Format has the settings that control the appearance and destinations of lines.
type Format struct {
	Destinations []string // stderr, csvlog, jsonlog, syslog
	Syslog       Syslog
	Prefix       string // log_line_prefix
	Verbosity    string // log_error_verbosity of the server
	Zone         *time.Location
}

// Journal is a node's server log.
type Journal struct {
	now   func() time.Time
	start time.Time
	mu    struct {
		sync.Mutex
		format Format
		stderr io.Writer
		files  *collector // nil if everything goes to stderr
		recent recent
		own    Client // the server's lines
	}
}

// New returns a journal that writes to files or, if files is nil, to stderr.
func New(format Format, stderr io.Writer, files *Files, pid int, now func() time.Time) *Journal {
	j := &Journal{now: now, start: now()}
	j.mu.stderr = stderr
	j.mu.own = Client{PID: int32(pid), Start: j.start}
	j.Change(format, files)
	return j
}

// Change applies a new format and file configuration to the following lines.
func (j *Journal) Change(format Format, files *Files) {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.mu.format = format
	if files == nil {
		return
	}
	if j.mu.files == nil {
		j.mu.files = &collector{open: map[string]*logFile{}}
	}
	j.mu.files.change(*files, format.Destinations, j.now().In(format.Zone))
}

// Rotate starts new log files, and reports whether the log is written to files.
func (j *Journal) Rotate() bool {
	j.mu.Lock()
	defer j.mu.Unlock()
	if j.mu.files != nil {
		j.mu.files.rotate(j.mu.format.Destinations, j.now().In(j.mu.format.Zone))
	}
	return j.mu.files != nil
}

// OnStderr reports whether lines go to the process's own stderr.
func (j *Journal) OnStderr() bool {
	j.mu.Lock()
	defer j.mu.Unlock()
	return j.mu.files == nil && slices.ContainsFunc(j.mu.format.Destinations, func(d string) bool { return d != "syslog" })
}

// Printf writes a LOG message that belongs to no session.
func (j *Journal) Printf(format string, args ...any) {
	j.Write(&Line{Error: &pgerr.Error{Severity: "LOG", Message: fmt.Sprintf(format, args...)}})
}

// Write writes a line without its secrets.
func (j *Journal) Write(l *Line) {
	if l.Statement = redact.Statement(l.Statement); !IsAudit(l.Error) {
		l.Error = redact.Error(l.Error, "")
	} else if redact.Sensitive(l.Where) {
		l.Error = &pgerr.Error{Severity: l.Severity, Code: l.Code, Message: l.Message}
	}
	j.mu.Lock()
	defer j.mu.Unlock()
	now := j.now().In(j.mu.format.Zone)
	c := l.Client
	if c == nil {
		c = &j.mu.own
	}
	if l.Verbosity == "" {
		l.Verbosity = j.mu.format.Verbosity
	}
	j.mu.recent.add(l, c, now)
	var text []byte // formatted only once, since that advances the line numbers
	plain := func() []byte {
		if text == nil {
			text = j.text(nil, l, c, now)
		}
		return text
	}
	if slices.Contains(j.mu.format.Destinations, "syslog") {
		j.mu.format.Syslog.send(string(plain()), l, c, now.In(j.start.Location()))
	}
	for _, destination := range j.mu.format.Destinations {
		switch {
		case destination == "syslog":
		case j.mu.files == nil: // as in PostgreSQL without its collector, all destinations go to stderr
			j.mu.stderr.Write(plain())
			return
		case destination == "csvlog":
			j.mu.files.write(destination, now, j.csv(nil, l, c, now), j.mu.stderr)
		case destination == "jsonlog":
			j.mu.files.write(destination, now, j.json(nil, l, c, now), j.mu.stderr)
		default:
			j.mu.files.write(destination, now, plain(), j.mu.stderr)
		}
	}
}

// IsAudit reports whether a message is an audit record. Those are redacted field by field, and have to stay valid CSV.
func IsAudit(e *pgerr.Error) bool { return strings.HasPrefix(e.Message, "AUDIT: ") }

// Close closes the files.
func (j *Journal) Close() {
	j.mu.Lock()
	defer j.mu.Unlock()
	if j.mu.files != nil {
		j.mu.files.close()
		j.mu.files = nil
	}
}

func severity(e *pgerr.Error) string {
	return cmp.Or(e.Severity, "ERROR")
}

func code(e *pgerr.Error) string {
	if e.Code == "" {
		return "00000"
	}
	return string(e.Code)
}

const millis = "2006-01-02 15:04:05.000 MST"

// text appends the text format: the message and its detail lines, each with the prefix.
func (j *Journal) text(b []byte, l *Line, c *Client, now time.Time) []byte {
	add := func(label, text string) {
		if text != "" || label == severity(l.Error) {
			c.lines[toText]++
			b = append(j.prefix(b, l, c, now), label...)
			b = append(append(b, ":  "...), strings.ReplaceAll(text, "\n", "\n\t")...)
			b = append(b, '\n')
		}
	}
	e := l.Error
	message := e.Message
	if l.Verbosity == "verbose" {
		message = code(e) + ": " + message
	}
	if at := cmp.Or(e.Position, e.InternalPosition); at > 0 {
		message += fmt.Sprintf(" at character %d", at)
	}
	add(severity(e), message)
	if l.Verbosity != "terse" {
		add("DETAIL", cmp.Or(e.ForLog, e.Detail))
		add("HINT", e.Hint)
		add("QUERY", e.InternalQuery)
		add("CONTEXT", e.Where)
	}
	if l.Verbosity == "verbose" {
		add("LOCATION", location(e))
	}
	add("STATEMENT", l.Statement)
	return b
}

// location is where an error was found, as "routine, file:line".
func location(e *pgerr.Error) string {
	file, line, routine := e.Source()
	if file == "" {
		return ""
	}
	return fmt.Sprintf("%s, %s:%d", routine, file, line)
}
