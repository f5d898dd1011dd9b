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
	Inflect               bool     `json:"inflect_names"`
	MaxRows               *uint32  `json:"max_rows"`
	PrimaryKey            []string `json:"primary_key_columns"`
	relationshipNames
	ForeignKeys []struct {
		relationshipNames
		LocalColumns   []string `json:"local_columns"`
		ForeignSchema  string   `json:"foreign_schema"`
		ForeignTable   string   `json:"foreign_table"`
		ForeignColumns []string `json:"foreign_columns"`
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
	text := DirectiveText(string(comment))
	if err := json.NewDecoder(strings.NewReader(text)).Decode((*options)(d)); err != nil {
		return fmt.Errorf("invalid comment directive %s: %w", text, err)
	}
	return nil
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
