package pgaudit

import (
	"regexp"
	"slices"
	"strings"
	"sync"

	"datapunk/ext"
	"datapunk/ext/secret"
	"datapunk/internal/textutil"
	"datapunk/sql/redact"
)

const redacted = redact.Mark

// The audit trail cannot be edited, so it hides more than redact.Sensitive asks for. secretWord matches a statement that loses its
// parameters, and assigned a utility statement that loses its constants.
const secretWords = `(?i)(passw|pwd|secret|token|credential|api_?key|access_key|private_key)\w*`

var (
	secretWord = sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(secretWords + `|authorization|crypt|://`) })
	assigned   = sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(secretWords + `"?\s*(=|to\b)`) })
)

// redactStatement returns a statement without its secrets. tag is empty for a query. As in pgAudit, a statement about a role ends after
// the word password. Any other that may have a secret loses its constants and comments.
func redactStatement(tag, text string, backslashes bool) string {
	lower := textutil.LowerASCII(text)
	if at := strings.Index(lower, "password"); at >= 0 && (tag == "CREATE ROLE" || tag == "ALTER ROLE") {
		return text[:at+len("password")] + " " + redacted
	}
	if strings.HasSuffix(tag, "SUBSCRIPTION") || redact.Sensitive(lower) || tag != "" && assigned().MatchString(lower) {
		return redact.ConstantsWith(text, backslashes)
	}
	return text
}

// redactParameters hides all parameters if one of them or their statement mentions a secret.
func redactParameters(text string, values []string) []string {
	if secretWord().MatchString(text) || redact.Sensitive(text) || slices.ContainsFunc(values, redact.Sensitive) {
		return slices.Repeat([]string{redacted}, len(values))
	}
	return values
}

// hasPlaintext reports whether a statement may have values for encrypted columns.
func hasPlaintext(s ext.Session, text string) bool {
	c, err := s.Catalog()
	return err == nil && secret.HasPlaintext(c, text)
}

// executesSecret reports whether an EXECUTE may pass its arguments to the vault.
func executesSecret(s ext.Session, text string) bool {
	if installed, _ := ext.Installed(s, secret.Extension); !installed {
		return false
	}
	rows, err := s.System("SELECT name, statement FROM pg_prepared_statements")
	return err != nil || slices.ContainsFunc(rows, func(r ext.Row) bool {
		return (redact.Sensitive(r.Text(1)) || hasPlaintext(s, r.Text(1))) && strings.Contains(textutil.LowerASCII(text), textutil.LowerASCII(r.Text(0)))
	})
}
