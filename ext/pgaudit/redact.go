package pgaudit

import (
	"regexp"
	"slices"
	"strings"
	"sync"

	"datapunk/ext"
	"datapunk/ext/vault/secret"
	"datapunk/sql/parser"
)

const redacted = "<REDACTED>"

// secretWords occur in every text that secretPatterns match, and are much faster to find.
var secretWords = []string{"passw", "pwd", "secret", "token", "credential", "api_key", "apikey", "access_key", "private_key", "authorization", "crypt", "pgp_", "hmac", "://"}

// secretPatterns match lower-case text with a secret constant: in any statement, and in one that assigns to a setting.
var secretPatterns = sync.OnceValues(func() (anywhere, assigned *regexp.Regexp) {
	const word = `(passw|pwd|secret|token|credential|api_?key|access_key|private_key)\w*`
	return regexp.MustCompile(word + `"?(\s|=>|:=|/\*(?s:.*?)\*/|--.*)*(e|u&)?['$]` + // an option or named argument
			`|` + word + `(=[^\s'$]|\s*=\s*''[^\s,)]|"\s*:|',)` + // in a connection string, JSON or set_config
			`|'authorization'|"authorization"|://[^/\s]*@|://[^\s']*\?|\b((en|de)?crypt(_iv)?|pgp_\w+|hmac)\s*\(`),
		regexp.MustCompile(word + `"?\s*(=|to\b)`)
})

func mentionsSecret(lower string) bool {
	return slices.ContainsFunc(secretWords, func(word string) bool { return strings.Contains(lower, word) })
}

// redact returns a statement without its secrets. tag is empty for a query. As in pgAudit, a statement about a role ends after
// the word password. Any other that may have a secret loses its constants and comments.
func redact(tag, text string, backslashes bool) string {
	lower := asciiLower(text)
	if at := strings.Index(lower, "password"); at >= 0 && (tag == "CREATE ROLE" || tag == "ALTER ROLE") {
		return text[:at+len("password")] + " " + redacted
	}
	hide := strings.HasSuffix(tag, "USER MAPPING") || strings.HasSuffix(tag, "SUBSCRIPTION")
	if !hide && mentionsSecret(lower) {
		anywhere, assigned := secretPatterns()
		hide = secret.Mentioned(lower) || anywhere.MatchString(lower) || tag != "" && assigned.MatchString(lower)
	}
	if hide {
		return parser.Redact(text, backslashes, len(text))
	}
	return text
}

// redactParameters hides all parameters if one of them or their statement mentions a secret.
func redactParameters(text string, values []string) []string {
	if mentionsSecret(asciiLower(text)) || slices.ContainsFunc(values, func(v string) bool { return redact("", v, false) != v }) {
		return slices.Repeat([]string{redacted}, len(values))
	}
	return values
}

// executesSecret reports whether an EXECUTE may pass its arguments to the vault.
func executesSecret(s ext.Session, text string) bool {
	if installed, _ := ext.Installed(s, secret.Extension); !installed {
		return false
	}
	rows, err := s.System("SELECT name, statement FROM pg_prepared_statements")
	return err != nil || slices.ContainsFunc(rows, func(r ext.Row) bool {
		return secret.Mentioned(r.Text(1)) && strings.Contains(asciiLower(text), asciiLower(r.Text(0)))
	})
}

// asciiLower keeps byte offsets, which strings.ToLower does not.
func asciiLower(text string) string {
	b := []byte(text)
	for i, c := range b {
		if 'A' <= c && c <= 'Z' {
			b[i] += 'a' - 'A'
		}
	}
	return string(b)
}
