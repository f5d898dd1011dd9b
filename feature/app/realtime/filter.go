package realtime

import (
	"errors"
	"fmt"
	"slices"
	"strings"
)

const maxFilterValues = 100

// binding is an element of a channel's postgres_changes. The reply to the join repeats it.
type binding struct {
	ID     int64    `json:"id"`
	Event  string   `json:"event"`
	Schema string   `json:"schema,omitempty"`
	Table  *string  `json:"table,omitempty"`
	Filter *string  `json:"filter,omitempty"`
	Select []string `json:"select,omitempty"`

	table      string
	conditions []condition
}

func isWildcard(name string) bool { return name == "" || name == "*" }

func (b binding) covers(schema, table string) bool {
	return (isWildcard(b.Schema) || b.Schema == schema) && (isWildcard(b.table) || b.table == table)
}

func (b *binding) parse() (err error) {
	if b.Table != nil {
		b.table = *b.Table
	}
	if b.Filter != nil {
		b.conditions, err = parseFilter(*b.Filter)
	}
	switch {
	case !slices.Contains([]string{"*", "INSERT", "UPDATE", "DELETE"}, strings.ToUpper(b.Event)):
		return errors.New("event must be INSERT, UPDATE, DELETE or *")
	case isWildcard(b.table) && len(b.conditions)+len(b.Select) > 0:
		return errors.New("filter and select need a table")
	}
	return err
}

// condition is a part of a filter.
type condition struct {
	column   string
	negated  bool
	operator operator
	values   []string
}

type operator struct {
	sql     string
	pattern bool // its operand is text, whatever the column's type is
}

var operators = map[string]operator{
	"eq": {sql: "="}, "neq": {sql: "<>"}, "lt": {sql: "<"}, "lte": {sql: "<="}, "gt": {sql: ">"}, "gte": {sql: ">="}, "in": {sql: "IN"},
	"like": {"LIKE", true}, "ilike": {"ILIKE", true}, "match": {"~", true}, "imatch": {"~*", true}, "isdistinct": {sql: "IS DISTINCT FROM"},
	"is.null": {sql: "IS NULL"}, "is.true": {sql: "IS TRUE"}, "is.false": {sql: "IS FALSE"}, "is.unknown": {sql: "IS UNKNOWN"},
	"isdistinct.null": {sql: "IS NOT NULL"},
}

// parseFilter reads conditions of the form column=[not.]operator.value, separated by commas.
func parseFilter(text string) (conditions []condition, err error) {
	for rest, values := text, 0; rest != ""; rest = strings.TrimPrefix(rest, ",") {
		var c condition
		var ok bool
		if c, rest, ok = cutCondition(rest); !ok || rest != "" && rest[0] != ',' || strings.ContainsRune(text, 0) {
			return nil, fmt.Errorf("invalid filter %.100q: expected column=operator.value", text)
		}
		if values += max(1, len(c.values)); values > maxFilterValues {
			return nil, fmt.Errorf("a filter can have at most %d values", maxFilterValues)
		}
		conditions = append(conditions, c)
	}
	return conditions, nil
}

func cutCondition(text string) (c condition, rest string, ok bool) {
	c.column, rest, _ = strings.Cut(text, "=")
	rest, c.negated = strings.CutPrefix(rest, "not.")
	whole, _, _ := strings.Cut(rest, ",")
	name, _, dotted := strings.Cut(whole, ".")
	if c.operator, ok = operators[whole]; ok || !dotted {
		return c, rest[len(whole):], dotted
	}
	if c.operator, ok = operators[name]; !ok {
		return c, "", false
	}
	if rest = rest[len(name)+1:]; name == "in" {
		c.values, rest, ok = cutList(rest)
		return c, rest, ok
	}
	value, rest, ok := cutValue(rest, ",")
	c.values = []string{value}
	return c, rest, ok
}

func cutList(text string) (values []string, rest string, ok bool) {
	for rest, ok = strings.CutPrefix(text, "("); ok; rest, ok = strings.CutPrefix(rest, ",") {
		var value string
		if value, rest, ok = cutValue(strings.TrimLeft(rest, " "), ",)"); !ok {
			break
		}
		if values = append(values, value); strings.HasPrefix(rest, ")") {
			return values, rest[1:], true
		}
	}
	return nil, "", false
}

// cutValue reads a value in double quotes with backslash escapes, or else up to one of the delimiters.
func cutValue(text, delimiters string) (value, rest string, ok bool) {
	if !strings.HasPrefix(text, `"`) {
		if end := strings.IndexAny(text, delimiters); end >= 0 {
			return text[:end], text[end:], true
		}
		return text, "", true
	}
	var unquoted []byte
	for i := 1; i < len(text); i++ {
		if text[i] == '"' {
			return string(unquoted), text[i+1:], true
		}
		if text[i] == '\\' && i+1 < len(text) {
			i++
		}
		unquoted = append(unquoted, text[i])
	}
	return "", "", false
}
