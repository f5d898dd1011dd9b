package remotesql

import (
	"encoding/hex"
	"math"
	"regexp"
	"strconv"
	"strings"
	"sync"

	"datapunk/sql/fdw"
	"datapunk/types"
	"datapunk/types/array"
	"datapunk/types/format"
	"datapunk/types/vector"
)

// QuoteName quotes an identifier.
func QuoteName(d fdw.Dialect, name string) string {
	quote := "`" // SQLite takes an unknown name in double quotes for a string
	if d == fdw.PostgreSQL {
		if format.QuoteIdent(name) == name && name != "system_user" { // reserved since PostgreSQL 16
			return name
		}
		quote = `"`
	}
	return quote + strings.ReplaceAll(name, quote, quote+quote) + quote
}

// QuoteString quotes a text, whatever the server's settings say about backslashes.
func QuoteString(d fdw.Dialect, text string) string {
	switch {
	case d == fdw.PostgreSQL:
		return format.QuoteLiteral(text)
	case d == fdw.MySQL && strings.Contains(text, `\`):
		return "_utf8mb4 X'" + hex.EncodeToString([]byte(text)) + "'"
	}
	return "'" + strings.ReplaceAll(text, "'", "''") + "'"
}

var (
	mysqlDecimal = sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(`^-?\d{1,35}(\.\d{1,30})?$`) })
	mysqlDate    = sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(`^\d{4}-[-\d :.]+$`) })
)

// Literal writes row i of a vector, and reports whether the dialect has the value. For PostgreSQL the literal has no type. For the
// others an array becomes a list for IN, and a timestamptz is in UTC.
func Literal(d fdw.Dialect, v *vector.Vector, i int) (string, bool) {
	t := v.Type.BaseType()
	if d != fdw.PostgreSQL && t.IsArray() {
		return listLiteral(d, v, i)
	}
	if v.Null(i) {
		return "NULL", true
	}
	text := string(format.AppendText(nil, nil, v, i))
	switch {
	case types.IsInteger(t) && (d != fdw.PostgreSQL || text[0] != '-'):
		return text, true
	case d == fdw.PostgreSQL:
	case t == types.BoolType:
		return map[string]string{"t": "1", "f": "0"}[text], true
	case t == types.NumericType:
		return text, mysqlDecimal().MatchString(text)
	case t == types.Float8:
		f := vector.Of[float64](v)[v.Index(i)]
		exact := d == fdw.MySQL || len(text) <= 15 && !strings.Contains(text, "e") // SQLite may round other numbers differently
		return strconv.FormatFloat(f, 'e', -1, 64), exact && !math.IsNaN(f) && !math.IsInf(f, 0)
	case t == types.Bytea:
		return "X'" + hex.EncodeToString(v.Bytes(i)) + "'", true
	case t == types.Date:
		return "DATE '" + text + "'", mysqlDate().MatchString(text)
	case t == types.Timestamp, t == types.Timestamptz:
		text = strings.TrimSuffix(text, "+00")
		return "TIMESTAMP '" + text + "'", mysqlDate().MatchString(text)
	}
	return QuoteString(d, text), true
}

func listLiteral(d fdw.Dialect, v *vector.Vector, i int) (string, bool) {
	if v.Null(i) {
		return "(NULL)", true
	}
	a, err := array.Decode(v.Bytes(i), v.Type.BaseType().Elem)
	if err != nil || a.N == 0 {
		return "", false
	}
	items := make([]string, a.N)
	for k := range items {
		var ok bool
		if items[k], ok = Literal(d, a.Elems, k); !ok {
			return "", false
		}
	}
	return "(" + strings.Join(items, ", ") + ")", true
}
