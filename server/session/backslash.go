package session

import (
	"strings"

	"datapunk/internal/pgerr"
	"datapunk/internal/setting"
	"datapunk/sql/parser"
)

// With standard_conforming_strings off, backslashes in ordinary string literals are escapes. This file converts such a
// session's texts to the standard syntax.

// conformed rewrites a client's text to standard-conforming string syntax.
func (s *Session) conformed(sql string) (_ string, err error) {
	if !s.current().conforming {
		var warnings []*pgerr.Error
		if sql, warnings, err = parser.Conforming(sql); setting.EscapeStringWarning.In(s) {
			for _, w := range warnings {
				s.notice(w)
			}
		}
	}
	if err == nil && strings.Contains(sql, `\'`) && setting.BackslashQuote.In(s) == "off" {
		err = parser.RejectBackslashQuotes(sql)
	}
	return sql, err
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
