package serverlog

import (
	"cmp"
	"strconv"
	"strings"
	"time"

	"datapunk/types/jsonb"
)

// csv writes a line of csvlog: 26 columns, of which unknown ones are empty (manual, 20.8.4).
func (j *Journal) csv(b []byte, l *Line, c *Client, now time.Time) []byte {
	e := l.Error
	number := func(n int64, known bool) {
		if b = append(b, ','); known {
			b = strconv.AppendInt(b, n, 10)
		}
	}
	text := func(s string) {
		if b = append(b, ','); s != "" {
			b = append(append(append(b, '"'), strings.ReplaceAll(s, `"`, `""`)...), '"')
		}
	}
	quoted := func(s string) { // like text, but quotes an empty string
		if text(s); s == "" {
			b = append(b, `""`...)
		}
	}
	c.lines[toCSV]++
	b = append(b, now.Format(millis)...)
	text(c.User)
	text(c.Database)
	number(int64(c.PID), true)
	text(remote(c))
	b = append(append(b, ','), session(c)...)
	number(c.lines[toCSV], true)
	if l.Client == nil {
		text(l.Tag)
	} else {
		quoted(l.Tag)
	}
	b = append(append(b, ','), c.Start.In(j.mu.format.Zone).Format("2006-01-02 15:04:05 MST")...)
	b = append(append(b, ','), virtual(l, c)...)
	number(int64(l.XID), true)
	b = append(append(b, ','), severity(e)...)
	b = append(append(b, ','), code(e)...)
	quoted(e.Message)
	text(cmp.Or(e.ForLog, e.Detail))
	text(e.Hint)
	text(e.InternalQuery)
	number(int64(e.InternalPosition), e.InternalPosition > 0)
	text(e.Where)
	text(l.Statement)
	number(int64(e.Position), l.Statement != "" && e.Position > 0)
	where := ""
	if l.Verbosity == "verbose" {
		where = location(e)
	}
	text(where)
	quoted(c.Application)
	text(backend(l))
	b = append(b, ","...) // leader_pid
	number(l.Query, true)
	b = append(b, '\n')
	return b
}

func remote(c *Client) string {
	if c.Port == "" {
		return c.Host
	}
	return c.Host + ":" + c.Port
}

// json writes a line of jsonlog: an object without the keys that are not known (manual, 20.8.5).
func (j *Journal) json(b []byte, l *Line, c *Client, now time.Time) []byte {
	e := l.Error
	c.lines[toJSON]++
	b = append(b, '{')
	key := func(name string) {
		if b[len(b)-1] != '{' {
			b = append(b, ',')
		}
		b = append(append(append(b, '"'), name...), `":`...)
	}
	text := func(name, s string) {
		if s != "" {
			key(name)
			b = jsonb.AppendQuoted(b, s)
		}
	}
	number := func(name string, n int64) {
		key(name)
		b = strconv.AppendInt(b, n, 10)
	}
	text("timestamp", now.Format(millis))
	text("user", c.User)
	text("dbname", c.Database)
	number("pid", int64(c.PID))
	text("remote_host", c.Host)
	if port, err := strconv.Atoi(c.Port); err == nil {
		number("remote_port", int64(port))
	}
	text("session_id", session(c))
	number("line_num", c.lines[toJSON])
	if l.Client != nil {
		key("ps")
		b = jsonb.AppendQuoted(b, l.Tag)
	}
	text("session_start", c.Start.In(j.mu.format.Zone).Format("2006-01-02 15:04:05 MST"))
	text("vxid", virtual(l, c))
	number("txid", int64(l.XID))
	text("error_severity", severity(e))
	if code(e) != "00000" {
		text("state_code", string(e.Code))
	}
	key("message")
	b = jsonb.AppendQuoted(b, e.Message)
	text("detail", cmp.Or(e.ForLog, e.Detail))
	text("hint", e.Hint)
	text("internal_query", e.InternalQuery)
	if e.InternalPosition > 0 {
		number("internal_position", int64(e.InternalPosition))
	}
	text("context", e.Where)
	text("statement", l.Statement)
	if l.Statement != "" && e.Position > 0 {
		number("cursor_position", int64(e.Position))
	}
	if file, line, routine := e.Source(); l.Verbosity == "verbose" && file != "" {
		text("func_name", routine)
		text("file_name", file)
		number("file_line_num", int64(line))
	}
	text("application_name", c.Application)
	text("backend_type", backend(l))
	number("query_id", l.Query)
	return append(b, "}\n"...)
}
