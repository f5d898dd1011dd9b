package query

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"datapunk/ext"
	"datapunk/feature/app/pg_graphql/schema"
	"datapunk/internal/sliceutil"
)

// atMost returns how many rows a mutation may change.
func (s *selection) atMost() int64 {
	if objects, given := s.args["objects"].([]any); given {
		return int64(len(objects))
	}
	if n, given := s.args["atMost"].(int64); given {
		return n
	}
	return 1
}

// mutation returns a whole statement.
func (x *execution) mutation(s *selection) output {
	table, row := s.result.Table, x.alias()
	target := table.SQL() + " AS " + row
	var verb, clauses string
	switch s.Action {
	case schema.Insert:
		verb, clauses = "insert", "INTO "+target+x.insertedValues(s)
	case schema.Update:
		verb, clauses = "update", target+" SET "+x.assignments(s)+" WHERE "+x.where(s, row)
	default:
		verb, clauses = "delete", "FROM "+target+" WHERE "+x.where(s, row)
	}
	out := objectOf(s, func(f *selection) output {
		if f.Name == "records" {
			return x.node(f, row).list("")
		}
		return output{sql: "pg_catalog.count(*)"}
	}).counted(func(rows any) {
		if n, _ := rows.(json.Number).Int64(); n > s.atMost() {
			x.fail("%s impacts too many records", verb)
		}
	})
	out.sql = fmt.Sprintf("WITH changed AS (%s %s RETURNING %s) SELECT %s FROM (SELECT * FROM changed LIMIT %d) %s",
		verb, clauses, readableColumns(table, row), out.sql, max(s.atMost(), 0)+1, row)
	return out
}

func (x *execution) insertedValues(s *selection) string {
	objects := sliceutil.Map(s.args["objects"].([]any), func(o any) map[string]any { return o.(map[string]any) })
	if len(objects) == 0 {
		x.fail("At least one record must be provided to objects")
	}
	var fields []*schema.Field
	for _, f := range s.argumentType("objects").Fields {
		if slices.ContainsFunc(objects, func(o map[string]any) bool { _, given := o[f.Name]; return given }) {
			fields = append(fields, f)
		}
	}
	if fields == nil || !x.countInputs(len(fields)*len(objects)) {
		return fmt.Sprintf(" SELECT FROM pg_catalog.generate_series(1, %d)", len(objects))
	}
	rows := sliceutil.Map(objects, func(o map[string]any) string {
		return strings.Join(sliceutil.Map(fields, func(f *schema.Field) string {
			if value, given := o[f.Name]; given {
				return x.parameter(value, f.Column.Cast)
			}
			return "DEFAULT"
		}), ", ")
	})
	names := sliceutil.Map(fields, func(f *schema.Field) string { return ext.QuoteName(f.Column.Name) })
	return " (" + strings.Join(names, ", ") + ") VALUES (" + strings.Join(rows, "), (") + ")"
}

func (x *execution) assignments(s *selection) string {
	var list []string
	for _, f := range s.argumentType("set").Fields {
		if value, given := s.args["set"].(map[string]any)[f.Name]; given {
			list = append(list, ext.QuoteName(f.Column.Name)+" = "+x.parameter(value, f.Column.Cast))
		}
	}
	if list == nil {
		x.fail("At least one mapping must be provided to set argument")
	}
	return strings.Join(list, ", ")
}
