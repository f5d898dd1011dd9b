package parser

import (
	"errors"
	"strings"

	raw "github.com/pganalyze/pg_query_go/v6/parser"

	"datapunk/internal/pgerr"
)

// messages has the SQLSTATE and hint for the messages of the scanner and the grammar, by prefix. Any other message is a syntax
// error (42601). Source: PostgreSQL's scan.l, gram.y and parser.c.
var messages = []struct {
	prefix string
	code   pgerr.Code
	hint   string
}{
	{"invalid Unicode escape character", pgerr.SyntaxError, ""},
	{"invalid Unicode escape value", pgerr.SyntaxError, ""},
	{"invalid Unicode escape", pgerr.InvalidEscapeSequence, `Unicode escapes must be \uXXXX or \UXXXXXXXX.`},
	{"invalid Unicode surrogate pair", pgerr.SyntaxError, ""},
	{"unsafe use of string constant with Unicode escapes", pgerr.FeatureNotSupported, ""},
	{"unsafe use of \\' in a string literal", pgerr.NonstandardUseOfEscapeCharacter, `Use '' to write quotes in strings. \' is insecure in client-only encodings.`},
	{"invalid byte sequence for encoding", pgerr.CharacterNotInRepertoire, ""},
	{"type modifier cannot have parameter name", pgerr.SyntaxError, ""},
	{"UNIQUE predicate is", pgerr.FeatureNotSupported, ""},
	{"CREATE ASSERTION is not yet implemented", pgerr.FeatureNotSupported, ""},
	{"CREATE EXTENSION ... FROM is no longer supported", pgerr.FeatureNotSupported, ""},
	{"WITH CHECK OPTION not supported on recursive views", pgerr.FeatureNotSupported, ""},
	{"UNENCRYPTED PASSWORD is no longer supported", pgerr.FeatureNotSupported, "Remove UNENCRYPTED to store the password in encrypted form instead."},
	{"CREATE SCHEMA IF NOT EXISTS cannot include", pgerr.FeatureNotSupported, ""},
	{"MATCH PARTIAL not yet implemented", pgerr.FeatureNotSupported, ""},
	{"current database cannot be changed", pgerr.FeatureNotSupported, ""},
	{"OLD TABLE and NEW TABLE", pgerr.FeatureNotSupported, ""},
	{"unrecognized JSON encoding", pgerr.InvalidParameterValue, ""},
	{"only string constants are supported in JSON_TABLE", pgerr.FeatureNotSupported, ""},
	{"frame", pgerr.WindowingError, ""},
	{"interval precision specified twice", pgerr.SyntaxError, ""},
	{"LIMIT #,# syntax is not supported", pgerr.SyntaxError, "Use separate LIMIT and OFFSET clauses."},
	{"unrecognized partitioning strategy", pgerr.InvalidParameterValue, ""},
	{"unrecognized row security option", pgerr.SyntaxError, "Only PERMISSIVE or RESTRICTIVE policies are supported currently."},
	{"a column list with SET NULL is only supported", pgerr.FeatureNotSupported, ""},
	{"a column list with SET DEFAULT is only supported", pgerr.FeatureNotSupported, ""},
	{"NOT NULL constraints cannot be marked", pgerr.FeatureNotSupported, ""},
	{"CHECK constraints cannot be marked", pgerr.FeatureNotSupported, ""},
	{"UNIQUE constraints cannot be marked", pgerr.FeatureNotSupported, ""},
	{"PRIMARY KEY constraints cannot be marked", pgerr.FeatureNotSupported, ""},
	{"FOREIGN KEY constraints cannot be marked", pgerr.FeatureNotSupported, ""},
	{"EXCLUDE constraints cannot be marked", pgerr.FeatureNotSupported, ""},
	{"precision for type float must be", pgerr.InvalidParameterValue, ""},
	{"missing argument", pgerr.SyntaxError, "Use NONE to denote the missing argument of a unary operator."},
	{"stack depth limit exceeded", pgerr.StatementTooComplex, ""},
	{"out of memory", pgerr.OutOfMemory, ""},
}

// details has the DETAIL for some messages of the grammar.
var details = map[string]string{
	"invalid publication object list": "One of TABLE or TABLES IN SCHEMA must be specified before a standalone table or schema name.",
}

// translate turns the library's error into PostgreSQL's.
func translate(err error) error {
	var e *raw.Error
	if !errors.As(err, &e) {
		return err // it is already one of our errors
	}
	result := &pgerr.Error{Code: pgerr.SyntaxError, Message: e.Message, Position: e.Cursorpos,
		File: e.Filename, Line: e.Lineno, Routine: e.Funcname, Detail: details[e.Message]}
	for _, m := range messages {
		if strings.HasPrefix(e.Message, m.prefix) {
			result.Code, result.Hint = m.code, m.hint
			break
		}
	}
	if strings.EqualFold(e.Message, `syntax error at or near "asof"`) {
		result.Hint = AsOfHint
	}
	return result
}
