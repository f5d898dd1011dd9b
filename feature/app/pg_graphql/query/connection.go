package query

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"datapunk/feature/app/pg_graphql/schema"
	"datapunk/internal/sliceutil"
	"datapunk/types/safesql"
)

type sortKey struct {
	*schema.Column
	descending, nullsFirst bool
}

func (k sortKey) reversed() sortKey { return sortKey{k.Column, !k.descending, !k.nullsFirst} }

// page is the part of a collection that a field asks for.
type page struct {
	table        *schema.Table
	row          string
	source       string    // the FROM and WHERE clauses of the filtered collection
	beyond       string    // the condition for rows past the cursor
	order, scan  []sortKey // of the response, and away from the cursor
	backward     bool
	size, offset int64
}

func (s *selection) pageSize() int64 {
	if n, given := cmp.Or(s.args["first"], s.args["last"]).(int64); given {
		return max(0, min(n, s.result.Table.MaxRows))
	}
	return s.result.Table.MaxRows
}

func (x *execution) connection(s *selection, source, row string) output {
	x.checkPaging(s.args)
	p := &page{table: s.result.Table, row: row, source: source + " AND " + x.where(s, row), beyond: "true", order: x.order(s),
		size: s.pageSize(), backward: s.args["last"] != nil || s.args["before"] != nil}
	p.offset, _ = s.args["offset"].(int64)
	if p.scan = p.order; p.backward {
		p.scan = sliceutil.Map(p.order, sortKey.reversed)
	}
	if cursor := cmp.Or(s.args["before"], s.args["after"]); cursor != nil && x.err == nil {
		p.beyond = x.beyond(p, cursor)
	}
	return objectOf(s, func(f *selection) output {
		switch {
		case !x.countScan(p):
			return output{}
		case f.Name == "edges":
			return x.edges(f, p)
		case f.Name == "pageInfo":
			return objectOf(f, func(info *selection) output { return x.pageInfo(info.Name, p) })
		case f.Name == "aggregate":
			return aggregates(f, row).counted(func(any) {}).from(p.source)
		}
		return output{sql: "pg_catalog.count(*)"}.from(p.source)
	})
}

// countScan charges for one more subquery that repeats the page's conditions.
func (x *execution) countScan(p *page) bool {
	x.alias()
	return x.countInputs(len(p.source) / 8)
}

func (x *execution) checkPaging(args map[string]any) {
	for _, name := range []string{"first", "last", "offset"} {
		if n, _ := args[name].(int64); n < 0 {
			x.fail("`%s` must be an unsigned integer", name)
		}
	}
	switch both := func(a, b string) bool { return args[a] != nil && args[b] != nil }; {
	case both("first", "last"):
		x.fail(`only one of "first" and "last" may be provided`)
	case both("before", "after"):
		x.fail(`only one of "before" and "after" may be provided`)
	case both("first", "before"):
		x.fail(`"first" may only be used with "after"`)
	case both("last", "after"):
		x.fail(`"last" may only be used with "before"`)
	case both("offset", "last"), both("offset", "before"):
		x.fail(`"offset" may only be used with "first" and "after"`)
	}
}

// order ends with the primary key, so that a cursor identifies a row.
func (x *execution) order(s *selection) (keys []sortKey) {
	list, _ := s.args["orderBy"].([]any)
	for _, element := range list {
		for _, f := range s.argumentType("orderBy").Fields {
			if direction, given := element.(map[string]any)[f.Name].(string); given {
				keys = append(keys, sortKey{f.Column, strings.HasPrefix(direction, "Desc"), strings.HasSuffix(direction, "First")})
			}
		}
	}
	if len(keys) > maxOrder {
		x.exceed("orderBy has more than %d columns", maxOrder)
	}
	for _, c := range s.result.Table.Key {
		keys = append(keys, sortKey{Column: c})
	}
	return keys
}

// beyond returns the condition for the rows that follow a cursor in the order of the scan.
func (x *execution) beyond(p *page, cursor any) string {
	values, ok := decodeToken(cursor)
	if !ok {
		x.fail("Failed to decode cursor, error 1")
	} else if len(values) > len(p.scan) {
		x.fail("orderBy clause incompatible with pagination cursor")
	}
	if x.err != nil {
		return ""
	}
	condition := "false"
	for i, value := range slices.Backward(values) {
		after, same := x.compareKey(p.scan[i], p.row, value)
		condition = fmt.Sprintf("(%s OR %s AND %s)", after, same, condition)
	}
	return condition
}

func (x *execution) compareKey(k sortKey, row string, value any) (after, same string) {
	column := k.Of(row)
	if value == nil {
		return fmt.Sprintf("%s IS NOT NULL AND %t", column, k.nullsFirst), column + " IS NULL"
	}
	operand := x.parameter(value, k.Cast)
	if after = column + " > " + operand; k.descending {
		after = column + " < " + operand
	}
	if !k.nullsFirst && !k.Required {
		after += " OR " + column + " IS NULL"
	}
	return after, column + " = " + operand
}

func (p *page) orderBy(keys []sortKey) string {
	return " ORDER BY " + strings.Join(sliceutil.Map(keys, func(k sortKey) string {
		sql := k.Of(p.row)
		if k.descending {
			sql += " DESC"
		}
		if k.nullsFirst {
			return sql + " NULLS FIRST"
		}
		return sql + " NULLS LAST"
	}), ", ")
}

// rows returns the page as a FROM item.
func (p *page) rows() string {
	return fmt.Sprintf("(SELECT %s FROM %s AND %s%s LIMIT %d OFFSET %d) %s",
		readableColumns(p.table, p.row), p.source, p.beyond, p.orderBy(p.scan), p.size, p.offset, p.row)
}

func (p *page) cursor() output {
	return token(sliceutil.Map(p.order, func(k sortKey) string { return k.Of(p.row) }))
}

func (x *execution) edges(s *selection, p *page) output {
	edge := objectOf(s, func(f *selection) output {
		if f.Name == "cursor" {
			return p.cursor()
		}
		return x.node(f, p.row)
	})
	return edge.list(p.orderBy(p.order)).from(p.rows())
}

func (x *execution) pageInfo(name string, p *page) output {
	switch {
	case !x.countScan(p):
		return output{}
	case name == "startCursor":
		return p.cursor().from(p.rows() + p.orderBy(p.order) + " LIMIT 1")
	case name == "endCursor":
		return p.cursor().from(p.rows() + p.orderBy(sliceutil.Map(p.order, sortKey.reversed)) + " LIMIT 1")
	case (name == "hasPreviousPage") == p.backward: // in the direction of the scan
		return output{sql: fmt.Sprintf("EXISTS (SELECT FROM %s AND %s OFFSET %d)", p.source, p.beyond, p.offset+p.size)}
	}
	return output{sql: fmt.Sprintf("EXISTS (SELECT FROM %s AND (%t OR %s IS NOT TRUE))", p.source, p.offset > 0, p.beyond)}
}

func aggregates(s *selection, row string) output {
	return objectOf(s, func(function *selection) output {
		if function.Name == "count" {
			return output{sql: "pg_catalog.count(*)"}
		}
		return objectOf(function, func(f *selection) output {
			call := safesql.Qualified("pg_catalog", function.Name).String() + "(" + f.Column.Of(row)
			switch {
			case function.Name == "avg":
				return output{call + "::numeric)", asFloat}
			case f.Type.Name == "Boolean":
				return output{sql: call + "::int)::bool"}
			}
			return output{sql: call + ")"}
		})
	})
}

// asFloat rounds an average to double precision, as pg_graphql does.
func asFloat(value any) any {
	number, _ := value.(json.Number)
	f, err := number.Float64()
	if err != nil {
		return value
	}
	text := strconv.FormatFloat(f, 'f', -1, 64)
	if !strings.Contains(text, ".") {
		text += ".0"
	}
	return json.Number(text)
}
