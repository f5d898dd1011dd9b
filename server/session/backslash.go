package session

import (
	"strings"

	"datapunk/internal/pgerr"
	"datapunk/internal/setting"
	"datapunk/sql/parser"
)

// A session that has standard_conforming_strings off writes and reads strings in the old way. Its texts are respelled here, as
// they come in and go out.

// conformed is a client's text in the standard spelling.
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
