// Package redact removes secrets from what the server records: the log, statistics, audit records and histories. It goes by the
// text, so it also covers statements that do not parse, and those nested in strings.
package redact

import (
	"slices"
	"strings"

	"datapunk/internal/pgerr"
	"datapunk/sql/parser"
)

// Mark stands for removed text.
const Mark = "<REDACTED>"

// keywords occur in every text that the patterns match, and are much faster to find.
var keywords = []string{"passw", "pwd", "secret", "token", "credential", "_key", ".key", "apikey", "api-key", "authorization", "crypt", "pgp_", "hmac", "://",
	"salt", "headers", "conninfo", "mapping", "subscription", "execute", `u&"`, "_smtp", "_provider"}

const (
	space       = `(?:\s|/\*(?s:.*?)\*/|--.*)`
	word        = `(?:passw|pwd|secret|token|credential|api[_-]?key|access_key|private_key)\w*`
	settingName = `(?:[\w"]+\.[\w."]*(?:password|pwd|secret|token|credentials?|salt|headers|_key|apikey|\bkey)|\w*conninfo)`
)

var (
	// sensitive matches lower-case SQL.
	sensitive = pattern(word + `"?(?:` + space + `|=>|:=)*(?:e|u&)?['$]` + // an option or named argument
		`|` + word + `(?:=[^\s'$]|\s*=\s*''[^\s,)]|"\s*:|',)` + // in a connection string, JSON or set_config
		`|\bpassword` + space + `+["%]|(?:host|dbname|user)\s*=[^']*\bpassword\s*=` +
		`|'authorization'|"authorization"|://[^/\s]*@|://[^\s']*\?|` + settingName + `'` +
		`|\b(?:(?:en|de)?crypt(?:_iv)?|pgp_\w+|hmac)"?` + space + `*\(` +
		`|(?:create|update|set_jwt|set_function)_secret|configure_smtp|set_auth_(?:provider|hook)|decrypted_|vault"?` + space + `*\.` + space + `*"?secrets` +
		`|\buser` + space + `+mapping\b(?s:.*)\boptions\b|\bsubscription\b(?s:.*)\bconnection` + space + `*e?['$]` +
		`|\b(?:explain\b[^;']*|as\s+)\bexecute\s+[\w"]+\s*\(` + // the prepared statement could be any
		`|u&"`) // an escaped name could be any
	// assignment captures what precedes a secret that may be written as a name.
	assignment = pattern(`(?i)(\bset\s+(?:(?:local|session)\s+)?` + settingName + `"?\s*(?:=|to\b)\s*)[^;]*`)
	quoted     = pattern(`(?i)(\b(?:role|user)\s[^;]*\bpassword\s+)"[^;]*`)
	setting    = pattern(`(?i)^` + settingName + `$`)
	parameter  = pattern(`(?is)((?:parameter|setting) "` + settingName + `"[^"]*)".*`)
	literal    = pattern(`'|\$(?:[\pL_]\w*)?\$`)
	possessive = pattern(`\b((?:[Tt]he|[Aa]n?|its) [a-z]{2,})'(s )`)
	userinfo   = pattern(`(://[^\s/@:]*:)[^\s/]+@`)
	query      = pattern(`(://[^\s"'?]*\?)[^\s"']+`)
	keyword    = pattern(`(?i)((?:password|pwd|secret|token|api_?key)=)(?:'[^']*'|[^\s"'&]+)`)
)

func hasKeyword(lower string) bool {
	return slices.ContainsFunc(keywords, func(k string) bool { return strings.Contains(lower, k) })
}

// Sensitive reports whether the constants or parameters of a statement may be secrets.
func Sensitive(sql string) bool {
	lower := strings.ToLower(sql)
	return hasKeyword(lower) && (sensitive().MatchString(lower) || assignment().MatchString(lower))
}

// SensitiveSetting reports whether the value of a setting is a secret.
func SensitiveSetting(name string) bool { return setting().MatchString(name) }

// Statement returns a statement, without its constants if it is Sensitive.
func Statement(sql string) string {
	if Sensitive(sql) {
		return Constants(sql)
	}
	return sql
}

// Constants removes the constants and comments of a statement. It ends the text at a backslash before a quote, whose meaning
// depends on a setting.
func Constants(sql string) string {
	sql, _, _ = strings.Cut(sql, `\'`)
	return ConstantsWith(sql, false)
}

// ConstantsWith is Constants for a caller that knows whether standard_conforming_strings is off.
func ConstantsWith(sql string, backslashes bool) string {
	sql = parser.Redact(sql, backslashes, len(sql))
	return quoted().ReplaceAllString(assignment().ReplaceAllString(sql, "$1?"), "$1?")
}

// Message removes from free text the values of secret settings, the credentials of URLs and connection strings, and all that
// follows the first string constant of Sensitive SQL.
func Message(text string) string {
	if !hasKeyword(strings.ToLower(text)) {
		return text
	}
	sql := possessive().ReplaceAllString(text, "${1}_$2") // "the token's issuer" opens no constant
	if at := literal().FindStringIndex(sql); at != nil && Sensitive(sql) {
		text = text[:at[0]] + Mark
	}
	for _, p := range []*matcher{parameter(), query(), keyword()} {
		text = p.ReplaceAllString(text, "${1}"+Mark)
	}
	return userinfo().ReplaceAllString(text, "${1}"+Mark+"@")
}

// Error returns a copy of an error or notice without secrets. sql is the statement that caused it, or "".
func Error(e *pgerr.Error, sql string) *pgerr.Error {
	if Sensitive(sql) || Sensitive(e.InternalQuery) || strings.Contains(e.Where, "SQL ") && Sensitive(e.Where) {
		return Values(e, sql)
	}
	c := *e
	for _, field := range []*string{&c.Message, &c.Detail, &c.ForLog, &c.Hint, &c.Where} {
		*field = Message(*field)
	}
	return &c
}

// Values returns an error without the values that it may quote. Its message ends at the first quotation that is not a name in sql.
func Values(e *pgerr.Error, sql string) *pgerr.Error {
	message, names := e.Message, Constants(sql)
	for at := 0; e.Code != pgerr.ConfigFileError; {
		next := strings.IndexAny(message[at:], "\"'\n")
		if next < 0 {
			break
		}
		at += next
		name, _, closed := strings.Cut(message[at+1:], `"`)
		if message[at] != '"' || !closed || name == "" || e.Code[:min(len(e.Code), 2)] == "22" || !strings.Contains(names, name) {
			message = message[:at] + Mark
			break
		}
		at += len(name) + 2
	}
	return &pgerr.Error{Severity: e.Severity, Code: e.Code, Message: Message(message)}
}
