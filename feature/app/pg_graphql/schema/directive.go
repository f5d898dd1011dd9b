package schema

import (
	"encoding/json"
	"fmt"
	"strings"
	"unicode"
)

// directive has the options of a comment that contains @graphql({…}).
type directive struct {
	Name, Description     string
	Introspection         bool
	TotalCount, Aggregate struct{ Enabled bool }
	Mappings              map[string]string
	Inflect               bool      `json:"inflect_names"`
	MaxRows               *rowCount `json:"max_rows"`
	PrimaryKey            nameList  `json:"primary_key_columns"`
	relationshipNames
	ForeignKeys []struct {
		relationshipNames
		LocalColumns   nameList `json:"local_columns"`
		ForeignSchema  string   `json:"foreign_schema"`
		ForeignTable   string   `json:"foreign_table"`
		ForeignColumns nameList `json:"foreign_columns"`
	} `json:"foreign_keys"`
}

type relationshipNames struct {
	LocalName   string `json:"local_name"`
	ForeignName string `json:"foreign_name"`
}

// DirectiveText returns the JSON of a comment's directive.
func DirectiveText(comment string) string {
	_, rest, _ := strings.Cut(comment, "@graphql(")
	if end := strings.LastIndexByte(rest, ')'); end > 0 {
		return rest[:end]
	}
	return "{}"
}

// UnmarshalText reads a comment.
func (d *directive) UnmarshalText(comment []byte) error {
	type options directive
	return json.NewDecoder(strings.NewReader(DirectiveText(string(comment)))).Decode((*options)(d))
}

// nameList and rowCount report the usual mistakes as pg_graphql does.
type (
	nameList []string
	rowCount int64
)

func (l *nameList) UnmarshalJSON(text []byte) error {
	if text[0] == '"' {
		return fmt.Errorf("invalid type: string %s, expected a sequence", text)
	}
	return json.Unmarshal(text, (*[]string)(l))
}

func (n *rowCount) UnmarshalJSON(text []byte) error {
	if err := json.Unmarshal(text, (*int64)(n)); err != nil || *n >= 0 {
		return err
	}
	return fmt.Errorf("invalid value: integer `%d`, expected u64", *n)
}

// typeName converts snake_case to PascalCase if the SQL schema asks for it.
func (m *model) typeName(schema, name string) string {
	if !m.Spaces[schema].Directive.Inflect {
		return name
	}
	words := strings.Split(name, "_")
	for i, word := range words {
		words[i] = mapFirst(word, unicode.ToUpper)
	}
	return strings.Join(words, "")
}

func (m *model) fieldName(schema, name string) string { return lowerFirst(m.typeName(schema, name)) }

func lowerFirst(name string) string { return mapFirst(name, unicode.ToLower) }

func mapFirst(name string, convert func(rune) rune) string {
	if name == "" || name[0] > unicode.MaxASCII {
		return name
	}
	return string(convert(rune(name[0]))) + name[1:]
}

func validName(name string) bool {
	for i, c := range name {
		if c > unicode.MaxASCII || c != '_' && !unicode.IsLetter(c) && (i == 0 || !unicode.IsDigit(c)) {
			return false
		}
	}
	return name != ""
}
