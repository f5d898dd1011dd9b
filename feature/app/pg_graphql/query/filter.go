package query

import (
	"encoding/base64"
	"fmt"
	"slices"
	"strings"
	"unicode/utf8"

	"datapunk/feature/app/pg_graphql/schema"
	"datapunk/internal/sliceutil"
)

// parameter returns the SQL for an input value of a SQL type.
func (x *execution) parameter(value any, cast string) string {
	if value != nil {
		text := x.inputText(value)
		if strings.ContainsRune(text, 0) || !utf8.ValidString(text) {
			x.fail("A string must be UTF-8 without null characters")
		}
		value = text
	}
	if x.parameters = append(x.parameters, value); len(x.parameters) > maxParameters {
		x.exceed("A field has more than %d input values", maxParameters)
	}
	return fmt.Sprintf("($%d::%s)", len(x.parameters), cast)
}

func (x *execution) inputText(value any) string {
	switch v := value.(type) {
	case map[string]any:
		x.fail("Unexpected object in input value")
		return ""
	case []any:
		return "{" + strings.Join(sliceutil.Map(v, x.elementText), ",") + "}"
	}
	return fmt.Sprint(value)
}

func (x *execution) elementText(value any) string {
	switch value.(type) {
	case nil:
		return "NULL"
	case []any:
		x.fail("Unexpected array in input value array")
		return ""
	}
	return `"` + strings.ReplaceAll(strings.ReplaceAll(x.inputText(value), `\`, `\\`), `"`, `\"`) + `"`
}

// combine joins the conditions that are not empty.
func combine(operator string, conditions []string) string {
	if conditions = slices.DeleteFunc(conditions, func(c string) bool { return c == "" }); len(conditions) == 0 {
		return ""
	}
	return "(" + strings.Join(conditions, " "+operator+" ") + ")"
}

func (s *selection) argumentType(name string) *schema.Type {
	return s.Args[slices.IndexFunc(s.Args, func(a *schema.Field) bool { return a.Name == name })].Type.Named()
}

// where returns the condition of a field's argument filter.
func (x *execution) where(s *selection, row string) string {
	return combine("AND", []string{"true", x.filter(s.argumentType("filter"), row, s.args["filter"])})
}

// filter returns "" for a filter without conditions.
func (x *execution) filter(t *schema.Type, row string, value any) string {
	members, _ := value.(map[string]any)
	var conditions []string
	for _, f := range t.Fields {
		switch member := members[f.Name]; {
		case member == nil:
		case f.Type.IsList():
			operands := sliceutil.Map(member.([]any), func(operand any) string { return x.filter(t, row, operand) })
			conditions = append(conditions, combine(map[string]string{"and": "AND", "or": "OR"}[f.Name], operands))
		case f.Type == t:
			if negated := x.filter(t, row, member); negated != "" {
				conditions = append(conditions, "NOT "+negated)
			}
		default:
			for _, operator := range f.Type.Fields {
				if operand, given := member.(map[string]any)[operator.Name]; given {
					conditions = append(conditions, x.condition(t.Table, f.Column, row, operator.Name, operand))
				}
			}
		}
	}
	return combine("AND", conditions)
}

// condition tests a column, or the node ID if that is nil.
func (x *execution) condition(t *schema.Table, c *schema.Column, row, operator string, operand any) string {
	if x.conditions++; x.conditions > maxConditions {
		x.exceed("The request has more than %d conditions; use the operator in", maxConditions)
	}
	if c == nil {
		return x.nodeCondition(t, row, operand)
	}
	return c.Of(row) + " " + x.comparison(operator, operand, c.Cast)
}

var operators = map[string]string{"eq": "=", "neq": "<>", "lt": "<", "lte": "<=", "gt": ">", "gte": ">=", "startsWith": "^@",
	"like": "LIKE", "ilike": "ILIKE", "regex": "~", "iregex": "~*", "contains": "@>", "containedBy": "<@", "overlaps": "&&"}

func (x *execution) comparison(operator string, operand any, cast string) string {
	switch {
	case operator == "in":
		return "= ANY " + x.parameter(operand, cast+"[]")
	case operator != "is":
		return operators[operator] + " " + x.parameter(operand, cast)
	case operand == "NULL":
		return "IS NULL"
	case operand == nil:
		x.fail("Error transpiling Is filter value type")
	}
	return "IS NOT NULL"
}

func decodeToken(value any) (elements []any, ok bool) {
	text, _ := value.(string)
	decoded, err := base64.StdEncoding.DecodeString(text)
	ok = err == nil && decodeJSON(decoded, &elements) == nil
	return elements, ok
}

// decodeNodeID returns a nil table if the schema does not have it.
func (x *execution) decodeNodeID(id any) (table *schema.Table, key []any) {
	elements, ok := decodeToken(id)
	if !ok || len(elements) < 3 {
		x.fail("Invalid value passed to nodeId argument. Error 4")
		return nil, nil
	}
	return x.schema.Table(x.inputText(elements[0]), x.inputText(elements[1])), elements[2:]
}

func (x *execution) nodeCondition(t *schema.Table, row string, id any) string {
	table, key := x.decodeNodeID(id)
	if table != t || len(key) != len(t.Key) {
		x.fail("nodeId belongs to a different collection")
		return ""
	}
	return x.keyCondition(t, row, key)
}

func (x *execution) keyCondition(t *schema.Table, row string, key []any) string {
	var equalities []string
	for i, c := range t.Key {
		equalities = append(equalities, c.Of(row)+" = "+x.parameter(key[i], c.Cast))
	}
	return combine("AND", equalities)
}
