package pgaudit

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"datapunk/ext"
	"datapunk/sql/redact"
)

// The types of records. Only the first two go to the server log.
const (
	typeSession  = "SESSION"
	typeObject   = "OBJECT"
	typeAccess   = "ACCESS"   // a row of datapunk.access_history
	typeSettings = "SETTINGS" // a statement that may have changed what is audited
	typeChain    = "CHAIN"    // the first record of a segment
)

// commandRestore marks the first CHAIN record after a restore.
const commandRestore = "RESTORE"

// record is an audit record. Its JSON is stored (docs/format/audit.md).
type record struct {
	ID             int64     `json:"id"`
	Time           time.Time `json:"time"`
	Type           string    `json:"type"`
	Class          string    `json:"class,omitempty"`
	Command        string    `json:"command,omitempty"`
	ObjectType     string    `json:"object_type,omitempty"`
	Object         string    `json:"object,omitempty"`
	Columns        []string  `json:"columns,omitempty"`
	Statement      string    `json:"statement,omitempty"`
	Parameters     string    `json:"parameters,omitempty"`
	Rows           *int64    `json:"rows,omitempty"`
	Login          string    `json:"login,omitempty"`
	User           string    `json:"user,omitempty"`
	Database       string    `json:"database,omitempty"`
	Application    string    `json:"application,omitempty"`
	Client         string    `json:"client,omitempty"`
	PID            int32     `json:"pid,omitempty"`
	StatementID    int64     `json:"statement_id,omitempty"`
	SubstatementID int64     `json:"substatement_id,omitempty"`
	Previous       string    `json:"previous,omitempty"` // of CHAIN: the hash of the record before
	Oldest         int64     `json:"oldest,omitempty"`   // of CHAIN: the first record that is retained
}

// emit numbers the records of one statement or substatement, and sends them to their destinations.
func (c *config) emit(s ext.AuditSession, list []record, text string, parameters []string, rows int64) error {
	if hasPlaintext(s, text) || slices.ContainsFunc(parameters, func(p string) bool { return hasPlaintext(s, p) }) { // a job's command
		text, parameters = redact.ConstantsWith(text, c.backslashes), slices.Repeat([]string{redacted}, len(parameters))
	}
	state := sessionOf(s)
	if state.substatement++; state.substatement == 1 {
		state.statement++
	}
	var chained []record
	lines := 0
	for _, r := range list {
		r.StatementID, r.SubstatementID = state.statement, state.substatement
		if c.statement {
			r.Statement, r.Parameters = text, csv(parameters...)
		}
		if c.rows {
			r.Rows = &rows
		}
		if c.toTable || r.Type == typeAccess {
			chained = append(chained, r)
		}
		if c.toLog && r.Type != typeAccess {
			severity := "LOG"
			if c.client {
				severity = c.level
			}
			s.Log(severity, c.line(&r, len(parameters), lines > 0), c.client)
			nodeOf(s).logged.Add(1)
			lines++
		}
	}
	return appendRecords(s, chained)
}

// line returns a record in pgAudit's format. repeated is set after a substatement's first line.
func (c *config) line(r *record, parameters int, repeated bool) string {
	fields := []string{r.Type, strconv.FormatInt(r.StatementID, 10), strconv.FormatInt(r.SubstatementID, 10), r.Class, r.Command, r.ObjectType, r.Object}
	switch {
	case !c.statement:
		fields = append(fields, "<not logged>", "<not logged>")
	case c.once && repeated:
		fields = append(fields, "<previously logged>", "<previously logged>")
	case !c.parameters:
		fields = append(fields, r.Statement, "<not logged>")
	case parameters == 0:
		fields = append(fields, r.Statement, "<none>")
	default:
		fields = append(fields, r.Statement, r.Parameters)
	}
	if r.Rows != nil {
		fields = append(fields, strconv.FormatInt(*r.Rows, 10))
	}
	return "AUDIT: " + csv(fields...)
}

func csv(fields ...string) string {
	var b strings.Builder
	for i, f := range fields {
		if i > 0 {
			b.WriteByte(',')
		}
		if strings.ContainsAny(f, ",\"\r\n") {
			f = `"` + strings.ReplaceAll(f, `"`, `""`) + `"`
		}
		b.WriteString(f)
	}
	return b.String()
}

// appendRecords adds the session's identity to records and appends them to the chain. If that fails, the server log gets them.
func appendRecords(s ext.AuditSession, list []record) error {
	if len(list) == 0 {
		return nil
	}
	n, h, o := nodeOf(s), s.Host(), s.Origin()
	for i := range list {
		r := &list[i]
		if r.User == "" {
			r.User = s.User().Name
		}
		r.Login, r.Database, r.Application, r.Client, r.PID = o.Login, s.Database().Name, o.Application, o.Client, o.PID
	}
	err := n.append(list, h.Now().UTC(), limitsOf(h))
	if err == nil {
		n.chained.Add(int64(len(list)))
		return nil
	}
	n.failed.Add(int64(len(list)))
	for _, r := range list {
		s.Log("LOG", fmt.Sprintf("could not append to the audit chain (%v): %s", err, csv(r.Type, r.Class, r.Command, r.Object, r.Login, r.Statement)), false)
	}
	if err == errFull {
		return ext.Errorf("53400", "the audit chain is full").WithHint("Raise pgaudit.log_max_size or lower pgaudit.log_retention.")
	}
	return ext.Errorf("58030", "could not append to the audit chain").WithHint("The server log has the cause.")
}
