package node

import (
	"strings"

	"datapunk/ext/vault/secret"
	"datapunk/internal/pgerr"
)

// redactStatement removes the constants and parameters of a statement that uses the vault.
func redactStatement(sql, detail string) (string, string) {
	if secret.Mentioned(sql) || strings.HasPrefix(detail, "prepare: ") && secret.Mentioned(detail) {
		return secret.Redact(sql), ""
	}
	return sql, detail
}

// redactError removes what an error or notice may quote of such a statement. Audit records are redacted already.
func (l *logged) redactError(e *pgerr.Error, statement string) (*pgerr.Error, string) {
	sql, _ := l.Running()
	if l.idle || !secret.Mentioned(sql) && !secret.Mentioned(e.Where) && !secret.Mentioned(l.Executed(sql)) {
		return e, statement
	}
	message := e.Message
	if at := strings.IndexAny(message, "\"'\n"); at >= 0 && !strings.HasPrefix(message, "AUDIT: ") && e.Code != pgerr.ConfigFileError {
		message = message[:at] + "<REDACTED>"
	}
	return &pgerr.Error{Severity: e.Severity, Code: e.Code, Message: message}, secret.Redact(statement)
}
