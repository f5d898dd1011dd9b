package parser

import (
	"iter"
	"strings"

	"datapunk/internal/pgerr"
	"datapunk/internal/sqlscan"
)

// With standard_conforming_strings off, a backslash is an escape in every string. Such texts are rewritten on input and output,
// so that all other code sees only the standard syntax.

// Conforming adds the prefix E to the strings that need it, in a text written with that setting off. It also returns a warning
// for each, for escape_string_warning.
func Conforming(sql string) (text string, warnings []*pgerr.Error, err error) {
	if !strings.Contains(sql, `\`) && !strings.Contains(sql, "&'") {
		return sql, nil, nil
	}
	var out strings.Builder
	var places Positions
	done := 0
	for start, end := range plainStrings(sql, true) {
		if sqlscan.Prefixed(sql, start, "U&") {
			e := pgerr.New(pgerr.FeatureNotSupported, "unsafe use of string constant with Unicode escapes").
				WithDetail("String constants with Unicode escapes cannot be used when standard_conforming_strings is off.")
			e.Position = places.Of(sql, start-len("U&"))
			return "", nil, e
		}
		_, escaped, found := strings.Cut(sql[start:end], `\`)
		if !found {
			continue
		}
		w := escapeWarning(escaped)
		w.Severity, w.Position = "WARNING", places.Of(sql, start)
		warnings = append(warnings, w)
		out.WriteString(sql[done:start])
		if sqlscan.Prefixed(sql, start, "N") {
			out.WriteString("CHAR") // N'…' is NCHAR '…'
		}
		if start > 0 && sqlscan.IsIdent(sql[start-1]) {
			out.WriteByte(' ')
		}
		out.WriteByte('E')
		done = start
	}
	return out.String() + sql[done:], warnings, nil
}

// escapeWarning returns the warning for a string in which escaped follows the first backslash.
func escapeWarning(escaped string) *pgerr.Error {
	what, hint := "escape", `Use the escape string syntax for escapes, e.g., E'\r\n'.`
	if strings.HasPrefix(escaped, "'") {
		what, hint = `\'`, "Use '' to write quotes in strings, or use the escape string syntax (E'...')."
	} else if strings.HasPrefix(escaped, `\`) {
		what, hint = `\\`, `Use the escape string syntax for backslashes, e.g., E'\\'.`
	}
	return pgerr.Newf(pgerr.NonstandardUseOfEscapeCharacter, "nonstandard use of %s in a string literal", what).WithHint("%s", hint)
}

// RejectBackslashQuotes returns the error of backslash_quote = off if an escape string of a text has \'.
func RejectBackslashQuotes(sql string) error {
	for i := 0; i < len(sql); {
		start := i
		if i = sqlscan.End(sql, i); sql[start] != '\'' || !sqlscan.Prefixed(sql, start, "E") {
			continue
		}
		if strings.Contains(strings.ReplaceAll(sql[start:i], `\\`, ""), `\'`) {
			return pgerr.New(pgerr.NonstandardUseOfEscapeCharacter, `unsafe use of \' in a string literal`).
				WithHint(`Use '' to write quotes in strings. \' is insecure in client-only encodings.`).At(new(Positions).Of(sql, start-1))
		}
	}
	return nil
}

// Nonconforming doubles the backslashes in the strings of a text, for a client that has the setting off.
func Nonconforming(sql string) string {
	var out strings.Builder
	done := 0
	for start, end := range plainStrings(sql, false) {
		out.WriteString(sql[done:start])
		out.WriteString(strings.ReplaceAll(sql[start:end], `\`, `\\`))
		done = end
	}
	return out.String() + sql[done:]
}

// plainStrings gives where the strings begin and end that the setting is about: those in single quotes without E, B or X.
func plainStrings(sql string, escapes bool) iter.Seq2[int, int] {
	return func(yield func(start, end int) bool) {
		for i := 0; i < len(sql); {
			start := i
			if sql[i] != '\'' || sqlscan.Prefixed(sql, i, "E") || sqlscan.Prefixed(sql, i, "B") || sqlscan.Prefixed(sql, i, "X") {
				i = sqlscan.End(sql, i)
			} else if i, _ = sqlscan.StringEnd(sql, i, escapes); !yield(start, i) {
				return
			}
		}
	}
}
