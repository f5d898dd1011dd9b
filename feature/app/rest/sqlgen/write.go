package sqlgen

import (
	"cmp"
	"net/http"
	"slices"

	"datapunk/feature/app/api"
	"datapunk/feature/app/rest/schema"
	"datapunk/feature/app/rest/syntax"
	"datapunk/internal/textutil"
	"datapunk/types"
)

// write returns the INSERT, UPDATE or DELETE. It returns only the needed columns, since the role may be unable to read others.
func (b *builder) write(needed []*schema.Column) string {
	q := b.newQuery(&b.Node, b.Table, b.Table.SQL)
	target := q.from + " AS " + q.name
	returned := cmp.Or(textutil.Commas(needed, func(c *schema.Column) string { return q.column(c).sql }), "1")
	if b.Action == Delete {
		return "DELETE FROM " + target + q.requestFilters("DELETE") + " RETURNING " + returned
	}
	columns := b.columnsNamed(b.Payload.Names(b.Columns))
	switch {
	case b.Action != Update:
		return "INSERT INTO " + target + b.insertedRows(columns) + b.onConflict(columns) + " RETURNING " + returned
	case len(columns) == 0 || b.Payload.Count == 0:
		return "SELECT " + returned + " FROM " + target + " WHERE false"
	}
	return "UPDATE " + target + b.assignments(columns) + q.requestFilters("UPDATE") + " RETURNING " + returned
}

// requestFilters returns the WHERE clause for the rows that a read of the same URL selects. Its error is that of pg-safeupdate.
func (q *query) requestFilters(command string) string {
	if q.addFilters(); len(q.where) == 0 && !q.Unfiltered {
		q.refuse("21000", "%s requires a WHERE clause", command)
	}
	return textutil.Clause(" WHERE ", q.where, " AND ")
}

func (b *builder) columnsNamed(names []string) (columns []*schema.Column) {
	for _, name := range names {
		c := b.Table.Column(name)
		if c == nil {
			b.refuse("PGRST204", "Could not find the '%s' column of '%s' in the schema cache", name, b.Table.Name)
			return nil
		}
		columns = append(columns, c)
	}
	return columns
}

// decoded returns the FROM item that decodes the payload.
func (b *builder) decoded(function, json string, columns []*schema.Column) string {
	return call(function, json) + " body(" + textutil.Commas(columns, func(c *schema.Column) string {
		if b.Schema.Representation(types.JSON, c.Type) != "" {
			return c.SQL + " json"
		}
		return c.SQL + " " + b.Schema.TypeSQL(c.Type.BaseType()) // the assignment checks a domain, after defaults
	}) + ")"
}

func (b *builder) bodyValue(c *schema.Column) string {
	return call(b.Schema.Representation(types.JSON, c.Type), "body."+c.SQL)
}

func (b *builder) alwaysDefault(c *schema.Column) bool {
	return b.Defaults != nil && b.Payload.Keys[c.Name] == 0
}

func (b *builder) sometimesDefault(c *schema.Column) bool {
	return b.Defaults[c.Name] != "" && b.Payload.Keys[c.Name] < b.Payload.Count
}

func (b *builder) assignments(columns []*schema.Column) string {
	return " SET " + textutil.Commas(columns, func(c *schema.Column) string {
		if b.alwaysDefault(c) {
			return c.SQL + " = DEFAULT"
		}
		return c.SQL + " = " + b.bodyValue(c)
	}) + " FROM " + b.decoded("pg_catalog.json_to_record", b.param(b.Payload.First), columns)
}

func (b *builder) insertedRows(columns []*schema.Column) string {
	if b.Action == Put {
		b.checkPut(columns)
	}
	columns = slices.DeleteFunc(slices.Clone(columns), b.alwaysDefault)
	rows := b.param(b.Payload.Rows)
	from := "pg_catalog.json_array_elements(" + rows + ") element(object)"
	switch {
	case len(columns) == 0:
		return " SELECT FROM " + from
	case slices.ContainsFunc(columns, b.sometimesDefault):
		from += ", " + b.decoded("pg_catalog.json_to_record", "element.object", columns)
	default:
		from = b.decoded("pg_catalog.json_to_recordset", rows, columns)
	}
	sql := "SELECT " + textutil.Commas(columns, b.insertedValue) + " FROM " + from
	if b.Action == Put {
		q := b.newQuery(&b.Node, b.Table, "("+sql+")")
		q.where = q.conditions(b.Where) // only the key: an inner embedding must not reject the new row
		sql = q.selecting([]string{"*"})
	}
	return " (" + textutil.Commas(columns, quotedName) + ") " + sql
}

func (b *builder) insertedValue(c *schema.Column) string {
	sql := b.bodyValue(c)
	if b.sometimesDefault(c) {
		fallback := "(" + b.Defaults[c.Name] + ")::" + b.Schema.TypeSQL(c.Type.BaseType())
		sql = "CASE WHEN element.object -> " + b.constant(c.Name, "text") + " IS NULL THEN " + fallback + " ELSE " + sql + " END"
	}
	return sql + " AS " + c.SQL
}

// PutMismatch returns the error for a PUT whose body is not the row that its URL names.
func PutMismatch() error {
	return api.Errorf(http.StatusBadRequest, "PGRST115", "Payload values do not match URL in primary key column(s)")
}

func (b *builder) checkPut(columns []*schema.Column) {
	if b.Limit != syntax.NoLimit || b.Offset != 0 {
		b.refuse("PGRST114", "limit/offset querystring parameters are not allowed for PUT")
	}
	key := b.Table.PrimaryKey()
	unfiltered := func(c *schema.Column) bool {
		return !slices.ContainsFunc(b.Where, func(f syntax.Condition) bool {
			return f.Name == c.Name && f.Path == nil && f.Operator == "eq" && f.Modifier == "" && !f.Not
		})
	}
	if key == nil || len(b.Where) != len(key) || slices.ContainsFunc(key, unfiltered) || slices.ContainsFunc(b.Select, filtersParent) {
		b.fail(api.Errorf(http.StatusMethodNotAllowed, "PGRST105", "Filters must include all and only primary key columns with 'eq' operators"))
	}
	if slices.ContainsFunc(key, func(c *schema.Column) bool { return !slices.Contains(columns, c) }) {
		b.fail(PutMismatch())
	}
}

// filtersParent reports whether an item is an inner embedding with a filter.
func filtersParent(i syntax.Item) bool {
	return i.Embed != nil && i.Embed.Inner && (i.Embed.Where != nil || slices.ContainsFunc(i.Embed.Select, filtersParent))
}

func (b *builder) onConflict(columns []*schema.Column) string {
	if !b.MergeDuplicates && !b.IgnoreDuplicates {
		return ""
	}
	key := b.Table.PrimaryKey()
	if b.OnConflict != nil && b.Action != Put {
		key = b.columnsNamed(b.OnConflict)
	}
	sql := " ON CONFLICT (" + textutil.Commas(key, quotedName) + ") DO "
	if b.IgnoreDuplicates || len(columns) == 0 {
		return sql + "NOTHING"
	}
	const count = "pg_catalog.set_config('" + UpdatedSetting + "', (pg_catalog.current_setting('" + UpdatedSetting + "')::int8 + 1)::text, true) <> ''"
	return sql + "UPDATE SET " + textutil.Commas(columns, func(c *schema.Column) string { return c.SQL + " = excluded." + c.SQL }) + " WHERE " + count
}
