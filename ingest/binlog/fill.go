package binlog

import (
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"

	"datapunk/ingest/mysqllex"
	"datapunk/ingest/mysqltype"
)

var (
	integerLiteral = regexp.MustCompile(`^-?\d{1,20}$`)
	decimalLiteral = regexp.MustCompile(`^-?\d{1,15}(\.\d{1,15})?$`)
	dateLiteral    = regexp.MustCompile(`^[1-9]\d{3}-(0[1-9]|1[0-2])-(0[1-9]|1\d|2[0-8])$`)
	timeLiteral    = regexp.MustCompile(`^ \d\d:\d\d:\d\d$`)
)

// afterDefault are the words that may follow a default which is one literal.
var afterDefault = []string{"NOT", "NULL", "COMMENT", "AFTER", "FIRST", "UNIQUE", "CHECK", "COLLATE", "INVISIBLE", "VISIBLE"}

// fill returns the value that a new column has in the existing rows, as a query returns it. It fails unless that is certain without
// the server's rules of conversion.
func (c Column) fill(attributes mysqllex.Tokens) (value *string, ok bool) {
	i := attributes.Find("DEFAULT")
	switch {
	case i < 0 && c.NotNull:
		return c.implicitDefault()
	case i < 0 || attributes.Is(i+1, "NULL"):
		// Without explicit_defaults_for_timestamp, a timestamp is NOT NULL unless it says otherwise.
		return nil, !c.NotNull && (c.Type.Name != "timestamp" || i >= 0 || attributes.Find("NULL") >= 0)
	}
	literal := attributes.From(i + 1)
	if end := literal.Find(afterDefault...); end >= 0 {
		literal = literal[:end]
	}
	text := literal.String()
	quoted := len(literal) == 1 && text[0] == '\'' && !strings.Contains(text, `\`)
	if quoted {
		text = literal.Value(0)
	} else if len(literal) == 1 && literal.Is(0, "TRUE", "FALSE") {
		text = map[bool]string{true: "1", false: "0"}[literal.Is(0, "TRUE")]
	}
	return &text, c.storesAsWritten(text, quoted)
}

func (c Column) implicitDefault() (*string, bool) {
	switch {
	case c.Type.Name == "enum" && c.Labels != nil:
		return &c.Labels[0], c.storesAsWritten(c.Labels[0], true)
	case c.Type.Kind == mysqltype.String:
		return new(""), true
	}
	return new("0"), c.storesAsWritten("0", false)
}

func (c Column) storesAsWritten(text string, quoted bool) bool {
	_, fraction, _ := strings.Cut(text, ".")
	switch t := c.Type; {
	case t.Kind == mysqltype.Integer:
		return t.Name != "year" && integerLiteral.MatchString(text)
	case t.Kind == mysqltype.Decimal:
		return decimalLiteral.MatchString(text) && len(fraction) <= t.Scale
	case t.Kind == mysqltype.Float:
		return decimalLiteral.MatchString(text) && t.Length == 0 && !strings.HasPrefix(text, "-0")
	case t.Name == "date":
		return quoted && dateLiteral.MatchString(text)
	case t.Name == "datetime":
		return quoted && len(text) > 10 && dateLiteral.MatchString(text[:10]) && timeLiteral.MatchString(text[10:])
	case t.Kind != mysqltype.String || !quoted || strings.HasSuffix(text, " ") || strings.Contains(text, "\x00"):
		return false
	case t.Name == "enum" || t.Name == "set":
		return slices.Contains(c.Labels, text) && utf8.RuneCountInString(text) == len(text)
	}
	return c.Charset == "utf8mb4" || utf8.RuneCountInString(text) == len(text)
}
