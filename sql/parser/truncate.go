package parser

import (
	"strings"
	"unicode/utf8"

	"datapunk/internal/pgerr"
	"datapunk/internal/sqlscan"
)

// MaxName is the maximum length of an identifier in bytes.
const MaxName = 63

// Truncated returns a notice for each identifier in a text that is too long. The grammar truncates them silently.
func Truncated(sql string) []*pgerr.Error {
	if len(sql) <= MaxName {
		return nil
	}
	var list []*pgerr.Error
	note := func(name string) {
		if len(name) <= MaxName {
			return
		}
		end := MaxName
		for end > 0 && !utf8.RuneStart(name[end]) {
			end--
		}
		e := pgerr.Newf(pgerr.NameTooLong, "identifier \"%s\" will be truncated to \"%s\"", name, name[:end])
		e.Severity = "NOTICE"
		list = append(list, e)
	}
	for i := 0; i < len(sql); {
		start := i
		switch c, end := sql[i], skipInert(sql, i); {
		case c == '"':
			if i = end; i-start > MaxName+2 {
				note(strings.ReplaceAll(sql[start+1:i-1], `""`, `"`))
			}
		case end > i:
			i = end
		case sqlscan.IsIdentStart(c):
			for i < len(sql) && sqlscan.IsIdent(sql[i]) {
				i++
			}
			if i-start > MaxName {
				note(sqlscan.Fold(sql[start:i]))
			}
		case c >= '0' && c <= '9':
			for i < len(sql) && sqlscan.IsIdent(sql[i]) {
				i++
			}
		default:
			i++
		}
	}
	return list
}
