// Package safesql builds SQL from constant text and quoted parts, so that no name, value or option can be taken for syntax.
//
//	sql := safesql.Format("ALTER TABLE %s SET (%s)", safesql.Qualified(schema, table), safesql.Options(options))
//	_, err := session.Run(ext.Query{SQL: sql.String()})
//
// Prefer parameters for values wherever a statement accepts them.
package safesql

import (
	"fmt"
	"strconv"
	"strings"

	"datapunk/internal/sliceutil"
)

// SQL is a statement or a part of one. The zero value is empty.
type SQL struct{ text string }

// constant is unexported, so other packages can only supply an untyped string constant for it.
type constant string

// String returns the text.
func (s SQL) String() string { return s.text }

// Text returns constant SQL.
func Text(text constant) SQL { return SQL{string(text)} }

// Format replaces each %s or %[n]s by a part, and %% by a percent sign. A placeholder must not be within quotes or a comment.
func Format(format constant, parts ...SQL) SQL {
	args := make([]any, len(parts))
	for i, p := range parts {
		args[i] = p.text
	}
	return SQL{fmt.Sprintf(string(format), args...)}
}

// Ident returns an identifier. It is always quoted, since keywords differ between compatibility levels.
func Ident(name string) SQL { return SQL{`"` + strings.ReplaceAll(name, `"`, `""`) + `"`} }

// Idents returns a comma-separated list of identifiers.
func Idents(names []string) SQL { return Join(Map(names, Ident), ", ") }

// Qualified returns a name of several parts, such as a schema and a table.
func Qualified(parts ...string) SQL { return Join(Map(parts, Ident), ".") }

var escaper = strings.NewReplacer(`'`, `''`, `\`, `\\`)

// Literal returns a string constant that does not depend on standard_conforming_strings.
func Literal(value string) SQL { return SQL{"E'" + escaper.Replace(value) + "'"} }

// Int returns an integer constant.
func Int(n int64) SQL {
	if n < 0 { // directly after a minus sign it would start a comment
		return SQL{" " + strconv.FormatInt(n, 10)}
	}
	return SQL{strconv.FormatInt(n, 10)}
}

// Options returns the contents of WITH (…) or SET (…) for options in the catalog's form, name=value. A name may have a namespace.
func Options(options []string) SQL {
	return Join(Map(options, func(option string) SQL {
		name, value, hasValue := strings.Cut(option, "=")
		key := Qualified(strings.SplitN(name, ".", 2)...)
		if !hasValue {
			return key
		}
		return Format("%s = %s", key, Literal(value))
	}), ", ")
}

// Join concatenates parts with a separator.
func Join(parts []SQL, separator constant) SQL {
	texts := sliceutil.Map(parts, func(p SQL) string { return p.text })
	return SQL{strings.Join(texts, string(separator))}
}

// Map returns the SQL for each element of a list.
func Map[T any](list []T, fn func(T) SQL) []SQL {
	parts := make([]SQL, len(list))
	for i, element := range list {
		parts[i] = fn(element)
	}
	return parts
}

// Unchecked accepts text that is SQL already: what a user wrote to be run with their own privileges, or the output of a deparser
// such as format_type. It is never for a name or a value.
func Unchecked(sql string) SQL { return SQL{sql} }
