package node

import (
	"strings"

	"datapunk/ext/secret"
	"datapunk/internal/pgerr"
	"datapunk/server/monitor/serverlog"
	"datapunk/sql/redact"
)

// The journal redacts every line by its text. This adds what only the session knows: prepared statements and encrypted columns.

// sensitive reports whether the constants and parameters of a statement may be secrets.
func (l *logged) sensitive(sql string) bool {
	sql = strings.Join(append(l.MayExecute(sql), sql), ";")
	_, database, _ := l.Names()
	c, err := l.node.extensions.Catalog(database)
	return redact.Sensitive(sql) || err == nil && secret.NamesEncryptedTable(c, sql)
}

// redactStatement removes the constants and parameters of a sensitive statement.
func (l *logged) redactStatement(sql, detail string) (string, string) {
	if l.sensitive(sql) {
		return redact.Constants(sql), ""
	}
	return sql, detail
}

// redactError removes what an error or notice may quote of such a statement.
func (l *logged) redactError(e *pgerr.Error, statement string) (*pgerr.Error, string) {
	sql, _ := l.Running()
	if l.idle || !l.sensitive(sql) && !(strings.Contains(e.Where, "SQL ") && l.sensitive(e.Where)) {
		return e, statement
	}
	if !serverlog.IsAudit(e) {
		e = redact.Values(e, sql)
	}
	return e, redact.Constants(statement)
}
