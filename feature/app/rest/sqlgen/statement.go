package sqlgen

import (
	"slices"
	"strings"

	"datapunk/ext"
	"datapunk/feature/app/rest/schema"
	"datapunk/feature/app/rest/syntax"
	"datapunk/internal/sliceutil"
)

// source names the rows that a write or a call returns, and scalar the column of a function that returns no rows.
const (
	source = "pgrst_source"
	scalar = "pgrst_scalar"
)

// Generate returns the statement of a request.
func Generate(r *Request) (*Statement, error) {
	b := &builder{Request: r}
	q, s := b.root(), &Statement{Total: r.Total || r.Action.Writes()}
	var list []string
	if r.Output != Nothing {
		page := q.page()
		if b.err != nil {
			return nil, b.err
		}
		if s.Keys, list = page.results(); s.Total {
			s.SQL = page.selecting(append(list, "NULL::int8"))
			s.SQL = "(" + s.SQL + ") UNION ALL "
		} else {
			s.SQL = page.selecting(list)
		}
	}
	if s.Total {
		all := b.root()
		if !r.Action.Writes() {
			all.addFilters()
		}
		s.SQL += all.selecting([]string{strings.Repeat("NULL, ", len(list)) + "pg_catalog.count(*)"})
	}
	if r.Action == Call {
		s.SQL = "WITH " + source + " AS (" + b.callFunction() + ") " + s.SQL
	} else if r.Action.Writes() {
		s.SQL = "WITH " + source + " AS (" + b.write(q.used) + ") " + s.SQL
	}
	s.Args, s.FansOut = b.args, b.fansOut
	s.ReturnsLists = b.lists > 0 && !b.dropsRows && !r.StripNulls && r.Output != Handled && r.Output != Nothing
	return s, b.err
}

// Matching returns a query without columns for the rows that a Read pages through.
func Matching(r *Request) (*Statement, error) {
	b := &builder{Request: r}
	q := b.root()
	q.addFilters()
	return &Statement{SQL: q.selecting(nil), Args: b.args}, b.err
}

func (b *builder) root() *query {
	if b.Action == Read {
		return b.newQuery(&b.Node, b.Table, b.Table.SQL)
	}
	node, table := b.Node, b.Table
	if table == nil {
		table = b.Schema.Rows(b.Function.Name, []*schema.Column{{Name: scalar, SQL: scalar, Type: b.Function.Returns}})
		node.Select = []syntax.Item{{Star: true}}
	}
	q := b.newQuery(&node, table, source)
	q.derived, q.filtered = true, b.Action != Call && b.Action != Insert
	return q
}

// page returns the query for the rows of the response.
func (q *query) page() *query {
	if q.Output == Location {
		for _, c := range q.table.PrimaryKey() {
			q.outputs = append(q.outputs, output{value: q.column(c), key: c.Name})
		}
		return q
	}
	q.build()
	q.aggregate()
	if q.Output == Handled {
		return q.handled()
	}
	if q.order == nil && q.Output != Text {
		return q
	}
	outer := q.newQuery(nil, nil, q.subquery()) // formats only the rows that remain, and evaluates each output once
	outer.outputs = q.outputsAs(outer.name)
	return outer
}

// handled passes the rows to the aggregate of a media type.
func (q *query) handled() *query {
	list := sliceutil.Map(q.outputs, func(o output) string { return o.sql + " AS " + ext.QuoteName(q.catalogName(o.key)) })
	outer := q.newQuery(nil, nil, "("+q.selecting(list)+")")
	row := outer.name + ".*"
	if !q.Handler.Parameters[0].Type.Polymorphic() {
		row = "ROW(" + row + ")::" + q.table.SQL
	}
	outer.outputs = []output{{value: value{sql: call(q.Handler.SQL, row)}}, {value: value{sql: "pg_catalog.count(*)"}}}
	return outer
}

// catalogName returns the name of a column, computed column or table that equals a key.
func (q *query) catalogName(key string) string {
	if c := q.table.Column(key); c != nil {
		return c.Name
	}
	if f := q.table.Computed(key, q.Options.ExtraSearchPath); f != nil {
		return f.Name
	}
	if t, err := q.Schema.Table(key); err == nil {
		return t.Name
	}
	q.refuse("0A000", "the alias %q is not supported with a media type handler", key)
	return ""
}

// results returns the select list in the request's Output.
func (q *query) results() (keys, list []string) {
	keys, list = make([]string, 0, len(q.outputs)), make([]string, 0, len(q.outputs))
	outputs := q.outputs
	if q.Output == GeoJSON {
		i := slices.IndexFunc(outputs, func(o output) bool {
			return o.typ.BaseType().Name == "geometry" || o.typ.BaseType().Name == "geography"
		})
		if i < 0 {
			q.refuse("22023", "geometry column is missing")
			return nil, nil
		}
		function := q.Schema.Qualified(outputs[i].typ.BaseType().Schema, "st_asgeojson")
		keys, list = append(keys, outputs[i].key), append(list, call(function, outputs[i].sql))
		outputs = slices.Concat(outputs[:i], outputs[i+1:])
	}
	for _, o := range outputs {
		switch q.Output {
		case JSON, GeoJSON:
			if o.sql = toJSON(o.value); q.StripNulls {
				o.sql = call("pg_catalog.json_strip_nulls", o.sql)
			}
		case Text, Location:
			o.sql = "CASE WHEN pg_catalog.num_nulls(" + o.sql + ") = 0 THEN pg_catalog.concat(" + o.sql + ") END"
		}
		keys, list = append(keys, o.key), append(list, o.sql)
	}
	return keys, list
}
