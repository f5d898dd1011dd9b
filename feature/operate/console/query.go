package console

import (
	"bufio"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"strings"
	"unicode/utf8"

	"github.com/jackc/pgx/v5/pgconn"

	"datapunk/internal/compat"
	"datapunk/internal/pgerr"
	"datapunk/internal/setting"
	"datapunk/sql/parser"
)

// What one response carries at most, since the browser keeps it in memory. A statement still runs to its end.
const (
	maxResultBytes = 512 << 20
	valueOverhead  = 24 // about what a value or row takes there beyond its text
	maxNotices     = 1000
)

type queryRequest struct {
	target
	SQL     string
	Params  []*string
	Single  bool   // several statements are refused
	Guarded bool   // nothing runs if an UPDATE or DELETE has no WHERE
	Format  string // of an export
}

// readQuery also lifts datapunk.http_timeout, which is too short for a report or a restore.
func (r *request) readQuery() (q queryRequest, err error) {
	r.Request = r.gate.Extend(setting.HTTPMaxBody.In(r.host) << 10)
	if err = readJSON(r.Body, &q); err == nil && strings.ContainsRune(q.SQL, 0) {
		err = pgerr.New(pgerr.CharacterNotInRepertoire, "the statement contains a null character")
	}
	return q, err
}

// query runs statements one by one, as psql does, until one fails. Each line of the response is a row, as a JSON array of texts, or an event.
func (r *request) query() error {
	q, err := r.readQuery()
	if err != nil {
		return err
	}
	return r.withSession(q.target, func(ctx context.Context, s *session) error {
		statements, err := split(s, q.SQL, q.Single || q.Mode == readMode || len(q.Params) > 0)
		if err == nil && q.Mode == readMode {
			err = s.Exec(ctx, "BEGIN READ ONLY").Close()
		}
		if err != nil {
			return err
		}
		out := newResponse(r.w)
		if q.Guarded {
			if found := unfiltered(statements); found != nil {
				out.send(event{Unfiltered: found})
				statements = nil
			}
		}
		s.onNotice = out.notice
		for _, statement := range statements {
			if err := out.run(ctx, s, statement.Text, q.Params); err != nil {
				out.send(event{Error: describe(err, utf8.RuneCountInString(q.SQL[:statement.Start]))})
				break
			}
		}
		if q.Editor != "" && !s.IsClosed() {
			_ = s.followZone(ctx, q.TimeZone) // the next request reports a failure
		}
		status := string(s.TxStatus())
		if s.IsClosed() {
			status = "closed"
		}
		out.send(event{Status: status, TimeZone: out.newZone(s)})
		return out.buffer.Flush()
	})
}

// split returns a text that it cannot parse as one statement, for which the server has the right error.
func split(s *session, sql string, single bool) ([]parser.Statement, error) {
	major, _, _ := strings.Cut(s.ParameterStatus("server_version"), ".")
	level, _ := compat.Parse(major)
	conforming := sql
	if s.ParameterStatus("standard_conforming_strings") != "on" {
		conforming, _, _ = parser.Conforming(sql) // the server reports an error
	}
	list, err := parser.ParseAt(conforming, level)
	if err != nil || conforming != sql && len(list) != 1 {
		return []parser.Statement{{Text: sql}}, nil
	} else if conforming != sql {
		list[0].Text, list[0].Start = sql, 0
	}
	if single && len(list) > 1 {
		return nil, pgerr.New(pgerr.SyntaxError, "only one statement is allowed here").WithHint("Select one in the editor.")
	}
	for _, statement := range list {
		if c := statement.Node.GetCopyStmt(); c != nil && c.Filename == "" {
			return nil, pgerr.Unsupported("COPY with STDIN or STDOUT in the console").WithHint("Use the Import page, or export the result of a query.")
		}
	}
	return list, nil
}

// event is a line of a response that is not a row. ui/src/api.ts has the same type.
type event struct {
	Statement string   `json:"statement,omitempty"` // begins a result, with Columns
	Columns   []column `json:"columns,omitempty"`
	Tag       string   `json:"tag,omitempty"` // ends it, with Omitted
	Omitted   int64    `json:"omitted,omitempty"`
	Notice    *message `json:"notice,omitempty"`
	Error     *message `json:"error,omitempty"`
	Status    string   `json:"status,omitempty"` // ends the response: I, T, E or closed

	TimeZone   string   `json:"timeZone,omitempty"`   // the session's, with Statement or Status, unless it is as last sent
	DateStyle  string   `json:"dateStyle,omitempty"`  // with Statement
	Unfiltered []string `json:"unfiltered,omitempty"` // why a guarded script has not run
}

type column struct {
	Name string `json:"name"`
	Type uint32 `json:"type"`
}

type message struct {
	Severity string `json:"severity,omitempty"`
	Code     string `json:"code"`
	Message  string `json:"message"`
	Detail   string `json:"detail,omitempty"`
	Hint     string `json:"hint,omitempty"`
	Where    string `json:"where,omitempty"`
	Position int    `json:"position,omitempty"` // in characters of the whole text, from 1
}

// describe converts the error of a statement that begins after offset characters.
func describe(err error, offset int) *message {
	e, ok := errors.AsType[*pgconn.PgError](err)
	if !ok {
		return &message{Code: string(pgerr.ConnectionFailure), Message: "the session was lost", Detail: err.Error(),
			Hint: "It was terminated, or the leader has changed. An open transaction was rolled back; a commit under way may have succeeded."}
	}
	m := &message{Severity: e.Severity, Code: e.Code, Message: e.Message, Detail: e.Detail, Hint: e.Hint, Where: e.Where}
	if e.Position > 0 {
		m.Position = offset + int(e.Position)
	}
	return m
}

// response writes the lines. A failed write cancels the request, and the buffer keeps its error.
type response struct {
	buffer         *bufio.Writer
	encoder        *json.Encoder
	control        *http.ResponseController
	bytes, notices int
	zone           string
}

func newResponse(w http.ResponseWriter) *response {
	w.Header().Set("Content-Type", "application/x-ndjson")
	buffer := bufio.NewWriterSize(w, 64<<10)
	return &response{buffer: buffer, encoder: json.NewEncoder(buffer), control: http.NewResponseController(w)}
}

func (r *response) send(line any) { _ = r.encoder.Encode(line) }

// newZone returns the session's time zone, unless the response has named it already.
func (r *response) newZone(s *session) string {
	if zone := s.ParameterStatus("TimeZone"); zone != r.zone {
		r.zone = zone
		return zone
	}
	return ""
}

func (r *response) notice(n *pgconn.Notice) {
	if r.notices++; r.notices == maxNotices {
		n = &pgconn.Notice{Severity: "WARNING", Message: "further notices are not shown"}
	}
	if r.notices <= maxNotices {
		r.send(event{Notice: describe((*pgconn.PgError)(n), 0)})
		_ = cmp.Or(r.buffer.Flush(), r.control.Flush())
	}
}

func (r *response) run(ctx context.Context, s *session, sql string, params []*string) error {
	if s.cancelled.Load() {
		return &pgconn.PgError{Code: string(pgerr.QueryCanceled), Message: "canceling statement due to user request"}
	}
	values := make([][]byte, len(params))
	for i, p := range params {
		if p != nil {
			values[i] = append([]byte{}, *p...)
		}
	}
	begin, end := event{Statement: sql, TimeZone: r.newZone(s), DateStyle: s.ParameterStatus("DateStyle")}, event{}
	result := s.ExecParams(ctx, sql, values, nil, nil, nil)
	for _, f := range result.FieldDescriptions() {
		begin.Columns = append(begin.Columns, column{f.Name, f.DataTypeOID})
	}
	r.send(begin)
	for row := make([]any, len(begin.Columns)); result.NextRow(); {
		if r.bytes += valueOverhead * (len(row) + 2); r.bytes > maxResultBytes {
			end.Omitted++
			continue
		}
		for i, text := range result.Values() {
			if row[i], r.bytes = nil, r.bytes+len(text); text != nil {
				row[i] = string(text)
			}
		}
		r.send(row)
	}
	tag, err := result.Close()
	if err == nil {
		err = r.restoreEncoding(ctx, s)
	}
	if end.Tag = tag.String(); err == nil {
		r.send(end)
	}
	return err
}

// restoreEncoding undoes SET client_encoding, with which dumps begin. The browser's text is UTF-8 regardless, and would be stored garbled.
func (r *response) restoreEncoding(ctx context.Context, s *session) error {
	if s.ParameterStatus("client_encoding") == "UTF8" {
		return nil
	}
	r.notice(&pgconn.Notice{Severity: "WARNING", Message: "client_encoding is always UTF8 in the console"})
	return s.Exec(ctx, "SET client_encoding = UTF8").Close()
}
