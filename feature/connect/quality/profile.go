package quality

import (
	"fmt"
	"slices"
	"strings"

	"datapunk/catalog/desc"
	"datapunk/ext"
	"datapunk/types"
)

var profileFunction = ext.BuiltinFunction{OID: 15533, Name: "profile", Grantee: ext.Public, Impl: ext.SetFunction(profile),
	Comment:    "Returns exact statistics for each column that the current role may read. It scans the relation once per column.",
	Parameters: []ext.Parameter{{Name: "relation", Type: ext.Regclass, Required: true, Comment: "A table, view or foreign table."}},
	Columns: []ext.Column{
		{Name: "column_name", Type: types.Text, Comment: "The column."},
		{Name: "data_type", Type: types.Text, Comment: "Its type."},
		{Name: "row_count", Type: types.Int8, Comment: "All rows."},
		{Name: "null_count", Type: types.Int8, Comment: "Those where it is null."},
		{Name: "null_frac", Type: types.Float8, Comment: "Their fraction."},
		{Name: "distinct_count", Type: types.Int8, Comment: "Without null."},
		{Name: "min", Type: types.Text, Comment: "Values are cut at 200 characters."},
		{Name: "max", Type: types.Text, Comment: "Types other than numbers, times, enums and strings are compared as text."},
		{Name: "mean", Type: types.NumericType, Comment: "Of numbers."},
		{Name: "quartiles", Type: types.TextArray, Comment: "As by `percentile_disc`."},
		{Name: "top_values", Type: types.JSONB, Comment: "The five most frequent values, with their counts."},
	}}

// profileQuery computes everything from the frequencies of the values, so that it spills like any GROUP BY and sort.
const profileQuery = `WITH frequency AS MATERIALIZED (SELECT %[2]s AS v, count(*) AS n FROM %[1]s GROUP BY 1),
	total AS (SELECT coalesce(sum(n), 0) AS all_rows, coalesce(sum(n) FILTER (WHERE v IS NULL), 0) AS null_rows, count(v) AS kinds,
		min(v) AS low, max(v) AS high, %[3]s AS mean FROM frequency)
	SELECT $1, format_type($2::oid, $3::int), all_rows, null_rows, null_rows::float8 / nullif(all_rows, 0), kinds,
		left(low::text, 200), left(high::text, 200), mean,
		(SELECT array_agg(left(v::text, 200) ORDER BY q)
			FROM (SELECT v, n, sum(n) OVER (ORDER BY v ROWS UNBOUNDED PRECEDING) AS upto FROM frequency WHERE v IS NOT NULL) r,
				(SELECT q, ceil((all_rows - null_rows) * q / 4)::bigint AS place FROM generate_series(1, 3) q) p
			WHERE place <= upto AND place > upto - n),
		(SELECT jsonb_agg(jsonb_build_object('value', left(v::text, 200), 'count', n) ORDER BY n DESC, v)
			FROM (SELECT * FROM frequency WHERE v IS NOT NULL ORDER BY n DESC, v LIMIT 5) t)
	FROM total`

var numbers = []types.OID{types.OIDInt2, types.OIDInt4, types.OIDInt8, types.OIDFloat4, types.OIDFloat8, types.OIDNumeric}

func profile(s ext.Session, args ext.Row) (rows []ext.Row, err error) {
	r, snapshot, err := ext.Relation(s, args.Text(0))
	if err != nil {
		return nil, err
	}
	name := ext.QualifiedName(snapshot, r)
	if _, err := s.Run(ext.Query{SQL: "SELECT FROM " + name + " LIMIT 0"}); err != nil {
		return nil, err
	}
	for i, c := range r.Columns {
		if c.Dropped || !s.Env().Names.Readable(r.OID, int16(i+1)) {
			continue
		}
		value, mean := profiled(c, snapshot.Type(c.Type))
		_, err := s.Run(ext.Query{SQL: fmt.Sprintf(profileQuery, name, value, mean), Args: []any{c.Name, c.Type, c.Mod},
			Each: func(row ext.Row) error { rows = append(rows, row); return nil }})
		if err != nil {
			return nil, err
		}
	}
	return rows, nil
}

// profiled returns the expressions for a column's comparable value and for its mean.
func profiled(c desc.Column, t *types.Type) (value, mean string) {
	value = ext.QuoteName(c.Name)
	switch {
	case slices.Contains(numbers, t.BaseType().OID):
		return value, "trim_scale(sum(v::numeric * n) / sum(n) FILTER (WHERE v IS NOT NULL))"
	case t.Kind == types.Enum || t.BaseType().Schema == types.PgCatalog && strings.ContainsRune("DT", rune(t.Category)):
		return value, "NULL"
	}
	return value + "::text", "NULL"
}
