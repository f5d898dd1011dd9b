package tracer

import (
	"cmp"
	"net/netip"
	"regexp"
	"strconv"
	"strings"
	"sync"

	"datapunk/ext"
	"datapunk/internal/pgerr"
	"datapunk/sql/parser"
	"datapunk/types/datetime"
)

// maxText limits query texts and error messages, in bytes.
const maxText = 4096

// Statement describes a traced statement.
type Statement struct {
	Text      string
	Operation string // empty if it could not be parsed
	Tag       string // empty unless it succeeded
	Literals  bool   // Text and the error's message may be exported as they are
	End       datetime.Timestamp

	Database, User, Application string
	PID                         int32
	Client                      netip.AddrPort
}

// Finish ends the trace and returns its spans. The attributes follow OpenTelemetry's conventions for databases.
func (t *Trace) Finish(st *Statement, err error) []ext.Span {
	t.waits.Observer.Store(nil)
	t.mu.Lock()
	defer t.mu.Unlock()
	t.done = true
	root := t.root
	root.describe(st)
	if err != nil {
		e := pgerr.Of(err)
		root.Set("db.response.status_code", string(e.Code)).Set("error.type", string(e.Code))
		if root.data.Error = "SQLSTATE " + string(e.Code); st.Literals && e.Message != "" { // messages quote values
			root.data.Error = clip(e.Message)
		}
	}
	if t.omitted > 0 {
		root.Set("datapunk.omitted_spans", t.omitted)
	}
	root.data.End = st.End.GoTime()
	for i := range t.spans { // an implicit commit follows the statement
		if t.spans[i].End.After(root.data.End) {
			root.data.End = t.spans[i].End
		}
	}
	return append(t.spans, root.data)
}

func (s *Span) describe(st *Statement) {
	s.data.Name = cmp.Or(st.Operation, "postgresql")
	s.Set("db.system.name", "postgresql").Set("db.namespace", st.Database).Set("user.name", st.User).Set("datapunk.pid", int64(st.PID))
	if st.Operation != "" { // in a malformed text, any word may be part of a literal
		s.Set("db.operation.name", st.Operation)
		if st.Literals {
			s.Set("db.query.text", clip(st.Text))
		} else {
			s.SetQuery(st.Text, false) // the session has converted it
		}
	}
	if st.Application != "" {
		s.Set("datapunk.application_name", st.Application)
	}
	if st.Client.IsValid() {
		s.Set("client.address", st.Client.Addr().String()).Set("client.port", int64(st.Client.Port()))
	}
	if rows, err := strconv.ParseInt(st.Tag[strings.LastIndexByte(st.Tag, ' ')+1:], 10, 64); err == nil {
		if s.Set("datapunk.rows", rows); st.Operation == "SELECT" {
			s.Set("db.response.returned_rows", rows)
		}
	}
}

// settingValue matches a statement that changes a setting, and captures what precedes the value, which may be written as a name.
var settingValue = sync.OnceValue(func() *regexp.Regexp {
	return regexp.MustCompile(`(?is)^((?:ALTER\s+(?:SYSTEM|ROLE|USER|DATABASE)\b.*?)?\bSET\b.*?(?:=|\bTO\b)).*`)
})

// SetQuery adds the text of a query without its literals and comments.
func (s *Span) SetQuery(sql string, backslashes bool) {
	if s != nil {
		s.Set("db.query.text", settingValue().ReplaceAllString(parser.Redact(sql, backslashes, maxText), "$1 ?"))
	}
}

func clip(text string) string { return strings.Clone(text[:min(len(text), maxText)]) }
