package session

import (
	"datapunk/internal/knob"
	"datapunk/sql/function"
	"datapunk/sql/parser"
	"datapunk/types"
)

// A session that has standard_conforming_strings off writes and reads strings in the old way. Its texts are respelled here, as
// they come in and go out.

// conformed is a client's text in the standard spelling.
func (s *Session) conformed(sql string) (string, error) {
	if s.current().conforming {
		return sql, nil
	}
	text, warnings, err := parser.Conforming(sql)
	if knob.EscapeStringWarning.In(s) {
		for _, w := range warnings {
			s.notice(w)
		}
	}
	return text, err
}

// parseQuietly parses a client's text for the log, which sees it before the session does.
func (s *Session) parseQuietly(sql string) (list []parser.Statement, err error) {
	if !s.current().conforming {
		if sql, _, err = parser.Conforming(sql); err != nil {
			return nil, err
		}
	}
	return s.parse(sql)
}

// spelled is a definition as the client would write it.
func (s *Session) spelled(sql string) string {
	if s.current().conforming {
		return sql
	}
	return parser.Nonconforming(sql)
}

// Definition is function.Names'.
func (n names) Definition(class string, object types.OID, column int, pretty bool) (string, bool, error) {
	text, found, err := n.definition(class, object, column, pretty)
	return n.s.spelled(text), found, err
}

// Expression is function.Names'.
func (n names) Expression(stored string, relation types.OID, layout function.Layout) (string, bool, error) {
	text, found, err := n.expression(stored, relation, layout)
	return n.s.spelled(text), found, err
}
