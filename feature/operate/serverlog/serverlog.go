// Package serverlog provides the view datapunk.log.
package serverlog

import (
	"datapunk/catalog/privilege"
	"datapunk/ext"
	"datapunk/types"
)

func init() {
	ext.Register(ext.Extension{Name: "serverlog", Views: []ext.View{{OID: privilege.ServerLog, Name: "log", Grantee: ext.Superusers, Rows: rows,
		Comment: "The latest 4 MB of this node's server log since its start.",
		Columns: []ext.Column{
			{Name: "log_time", Type: types.Timestamptz, Comment: "When the message was logged."},
			{Name: "error_severity", Type: types.Text, Comment: "LOG, WARNING, ERROR and so on."},
			{Name: "sqlstate", Type: types.Text, Comment: "The error code, or 00000."},
			{Name: "user_name", Type: types.Text, Comment: "The role that logged in; null for the server's own messages."},
			{Name: "database_name", Type: types.Text, Comment: "The session's database."},
			{Name: "pid", Type: types.Int4, Comment: "The session, or the server process."},
			{Name: "message", Type: types.Text, Comment: "The primary message."},
			{Name: "detail", Type: types.Text, Comment: "Its detail."},
			{Name: "query", Type: types.Text, Comment: "The statement that caused it, subject to log_min_error_statement."},
			{Name: "hint", Type: types.Text, Comment: "Its hint."},
			{Name: "context", Type: types.Text, Comment: "The routines in which it arose."},
			{Name: "application_name", Type: types.Text, Comment: "The session's application."},
			{Name: "connection_from", Type: types.Text, Comment: "The client's host and port."},
			{Name: "command_tag", Type: types.Text, Comment: "What the session was doing."},
			{Name: "backend_type", Type: types.Text, Comment: "The part of the server that logged it."},
			{Name: "query_id", Type: types.Int8, Comment: "As in pg_stat_statements."},
			{Name: "id", Type: types.Int8, Comment: "Counts the messages since the node's start."},
		}}}})
}

func rows(s ext.Session, _ func(string) bool) (list []ext.Row, _ error) {
	log, ok := s.Host().(ext.LogReader)
	if !ok {
		return nil, nil
	}
	text := func(value string) any { return ext.NullIf(value, "") }
	for _, e := range log.RecentLog() {
		list = append(list, ext.Row{e.Time, e.Severity, e.SQLState, text(e.User), text(e.Database), e.PID, e.Message, text(e.Detail),
			text(e.Statement), text(e.Hint), text(e.Context), text(e.Application), text(e.Peer), text(e.CommandTag), e.BackendType,
			ext.NullIf(e.QueryID, 0), e.Number})
	}
	return list, nil
}
