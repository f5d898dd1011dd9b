package query

import (
	"encoding/base64"
	"slices"
	"strings"

	"datapunk/feature/app/pg_graphql/schema"
	"datapunk/internal/sliceutil"
)

// output is a SQL expression, and the function that turns its value, decoded from JSON, into a part of the response.
type output struct {
	sql   string        // empty for a constant
	shape func(any) any // nil if the value stays as it is
}

func (o output) apply(value any) any {
	if o.shape == nil || value == nil && o.sql != "" {
		return value
	}
	return o.shape(value)
}

// from makes it a scalar subquery.
func (o output) from(clauses string) output {
	return output{"(SELECT " + o.sql + " FROM " + clauses + ")", o.shape}
}

// list aggregates it, with an optional ORDER BY clause.
func (o output) list(order string) output {
	return output{"coalesce(pg_catalog.jsonb_agg(" + o.sql + order + "), '[]')", func(value any) any { return sliceutil.Map(value.([]any), o.apply) }}
}

func constant(value any) output { return output{shape: func(any) any { return value }} }

// jsonArray returns the SQL for an array of any length.
func jsonArray(elements ...string) string {
	const maxArguments = 100
	var parts []string
	for chunk := range slices.Chunk(elements, maxArguments) {
		parts = append(parts, strings.Join(chunk, ", "))
	}
	return "(pg_catalog.jsonb_build_array(" + strings.Join(parts, ") || pg_catalog.jsonb_build_array(") + "))"
}

// objectOf combines the outputs of a selection's children.
func objectOf(s *selection, compile func(child *selection) output) output {
	parts, elements := make([]output, len(s.children)), make([]string, len(s.children))
	for i, child := range s.children {
		if child.typename != "" {
			parts[i], elements[i] = constant(child.typename), "NULL"
		} else {
			parts[i] = compile(child)
			elements[i] = parts[i].sql
		}
	}
	return output{jsonArray(elements...), func(value any) any {
		members := make(object, len(parts))
		for i, element := range value.([]any) {
			members[i] = member{s.children[i].key, parts[i].apply(element)}
		}
		return members
	}}
}

// counted makes an output over aggregates yield exactly one row, and passes the number of its input rows to check.
func (o output) counted(check func(rows any)) output {
	return output{jsonArray("pg_catalog.count(*)", o.sql), func(value any) any {
		pair := value.([]any)
		check(pair[0])
		return o.apply(pair[1])
	}}
}

// token is a cursor or node ID: a JSON array in base64.
func token(elements []string) output {
	return output{jsonArray(elements...) + "::text", func(value any) any { return base64.StdEncoding.EncodeToString([]byte(value.(string))) }}
}

// leaf returns a scalar, an enum or a list of those. Types that JavaScript would round are strings.
func leaf(sql string, t *schema.Type) output {
	switch named := t.Named(); {
	case named.Kind == schema.Enum:
		return output{sql, func(value any) any { return enumName(named, value) }}
	case named.Name != "BigInt" && named.Name != "BigFloat" && named.Name != "JSON":
		return output{sql: sql}
	case t.IsList():
		return output{sql: sql + "::text[]"}
	case named.Name == "JSON":
		return output{sql: "(" + sql + " #>> '{}')"}
	}
	return output{sql: sql + "::text"}
}

func enumName(t *schema.Type, value any) any {
	if list, ok := value.([]any); ok {
		return sliceutil.Map(list, func(element any) any { return enumName(t, element) })
	}
	for _, f := range t.Fields {
		if value == f.Label {
			return f.Name
		}
	}
	return value
}
