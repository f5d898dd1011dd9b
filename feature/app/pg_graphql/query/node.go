package query

import (
	"fmt"
	"strings"

	"datapunk/ext"
	"datapunk/feature/app/pg_graphql/schema"
	"datapunk/internal/sliceutil"
)

// alias names a new FROM item.
func (x *execution) alias() string {
	if x.aliases++; x.aliases > maxSubqueries {
		x.exceed("The request needs more than %d subqueries", maxSubqueries)
	}
	return fmt.Sprint("__t", x.aliases)
}

func (x *execution) rootField(s *selection) output {
	if s.Function != nil {
		var args []string
		for _, a := range s.Args {
			if value, given := s.args[a.Name]; given && a.Column != nil {
				args = append(args, ext.QuoteName(a.Column.Name)+" => "+x.parameter(value, a.Column.Cast))
			}
		}
		return x.call(s, strings.Join(args, ", "))
	}
	table, row, condition := s.result.Table, x.alias(), "true"
	if s.Action == schema.ReadByKey {
		condition = x.keyCondition(table, row, sliceutil.Map(s.Args, func(a *schema.Field) any { return s.args[a.Name] }))
	} else if s.result.IsNode() {
		condition = x.nodeCondition(table, row, s.args["nodeId"])
	}
	return x.read(s, table.SQL(), row, condition)
}

// read returns the node or connection for the rows of a relation that meet a condition.
func (x *execution) read(s *selection, relation, row, condition string) output {
	source := relation + " " + row + " WHERE " + condition
	if s.result.IsConnection() {
		return x.connection(s, source, row)
	}
	return x.node(s, row).from(source)
}

// call evaluates the field's function once.
func (x *execution) call(s *selection, args string) output {
	call := s.Function.SQL() + "(" + args + ")"
	if s.result.Table == nil {
		return leaf("(SELECT "+call+")", s.Type)
	}
	row := x.alias()
	if s.result.IsNode() {
		return x.read(s, call, row, "NOT ("+row+" IS NULL)")
	}
	result := x.alias()
	out := x.read(s, result, row, "true")
	if s.Function.Volatile { // it has to run to its end, whatever is selected
		out = out.counted(func(any) {}).from(result)
	}
	out.sql = fmt.Sprintf("(WITH %s AS (SELECT * FROM %s) SELECT %s)", result, call, out.sql)
	return out
}

func (x *execution) node(s *selection, row string) output {
	table := s.result.Table
	return objectOf(s, func(f *selection) output {
		switch {
		case f.Column != nil:
			return leaf(f.Column.Of(row), f.Type)
		case f.Function != nil:
			return x.call(f, "ROW("+readableColumns(table, row)+")::"+table.SQL())
		case f.Join != nil:
			inner := x.alias()
			var equalities []string
			for i, c := range f.Join.Inner {
				equalities = append(equalities, c.Of(inner)+" = "+f.Join.Outer[i].Of(row))
			}
			return x.read(f, f.result.Table.SQL(), inner, combine("AND", equalities))
		}
		nodeID := []string{ext.QuoteLiteral(table.Schema), ext.QuoteLiteral(table.Name)}
		return token(append(nodeID, sliceutil.Map(table.Key, func(c *schema.Column) string { return c.Of(row) })...))
	})
}

func readableColumns(t *schema.Table, row string) string {
	var list []string
	for _, c := range t.Columns {
		if c.Selectable {
			list = append(list, c.Of(row))
		}
	}
	return strings.Join(list, ", ")
}
