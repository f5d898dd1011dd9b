package clientcopy

import (
	"fmt"
	"regexp"
	"strings"

	"datapunk/types"
	"datapunk/types/safesql"
)

// formulaStart matches a text that a spreadsheet may evaluate. It also matches an escaped one, so that escaping can be undone.
const formulaStart = "^'*([\t\r\n]| *[-=+@＝＋－＠])"

var formula = regexp.MustCompile(formulaStart)

// escapeFormulas returns a query that puts an apostrophe before such values and column names. Numbers and dates stay as they are.
func (x *Export) escapeFormulas(query string) (string, error) {
	described, err := x.conn.Prepare(x.ctx, "", query, nil)
	if err != nil || len(described.Fields) == 0 {
		return query, err
	}
	var inputs, outputs []string
	for i, field := range described.Fields {
		value, name := fmt.Sprintf("c%d", i), field.Name
		inputs = append(inputs, value)
		if t := types.Builtin(types.OID(field.DataTypeOID)); t == nil || t.Category != 'N' && t.Category != 'D' {
			value = fmt.Sprintf(`CASE num_nulls(%s) WHEN 0 THEN regexp_replace(concat(%[1]s) COLLATE "C", $$%s$$, $$'\&$$) END`, value, formulaStart)
		}
		if formula.MatchString(name) {
			name = "'" + name
		}
		outputs = append(outputs, value+" AS "+safesql.Ident(name).String())
	}
	return "WITH exported (" + strings.Join(inputs, ", ") + ") AS (" + query + "\n) SELECT " + strings.Join(outputs, ", ") + " FROM exported", nil
}

// unescaped implements --unescape-formulas.
func (x *Import) unescaped(text string) string {
	if x.unescape && strings.HasPrefix(text, "'") && formula.MatchString(text) {
		return text[1:]
	}
	return text
}
