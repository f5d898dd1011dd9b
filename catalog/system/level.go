package system

import (
	"slices"
	"strings"

	"datapunk/catalog/desc"
	"datapunk/catalog/system/views"
	"datapunk/internal/compat"
	"datapunk/internal/sliceutil"
	"datapunk/internal/textutil"
	"datapunk/types"
)

// A later compatibility level has a folder in facts and one in views, with the relations that it adds or reshapes.

// levelFacts reads a file of a level's facts.
func levelFacts(level compat.Level, name string) [][]string {
	if level != compat.PG15 {
		name = level.String() + "/" + name
	}
	return factRows(name)
}

// levelQuery returns the query of a view at its level. base has its earlier shapes, or is nil.
func levelQuery(view, base *desc.Relation) string {
	schema := "pg_catalog"
	if view.Schema == InformationSchema {
		schema = "information_schema"
	}
	query := views.Query(view.Level.String()+"/"+schema, view.Name)
	if query == "" { // the definition of 15 applies, as it does for SELECT * from a reshaped view
		return view.View.Query
	}
	if base != nil {
		query = strings.Replace(query, "FROM previous", "FROM ("+base.ShapeAt(view.Level).View.Query+") previous", 1)
	}
	return "SELECT " + textutil.Commas(view.Columns, func(c desc.Column) string { return `"` + c.Name + `"` }) + " FROM (" + query + ") q"
}

// valuePlaces maps the columns of a table's shape to the values of Rows.Add, and returns the number of values. Those are the columns of
// PostgreSQL 15, followed by the ones that later levels add or retype. An integer that only changes its width is not repeated.
func valuePlaces(base, shape *desc.Relation) (places []int, count int) {
	integer := func(c desc.Column) bool { return c.Type == types.OIDInt2 || c.Type == types.OIDInt4 }
	values := slices.Clone(base.Columns)
	place := func(c desc.Column) int {
		return slices.IndexFunc(values, func(v desc.Column) bool {
			return v.Name == c.Name && v.NotNull == c.NotNull && (v.Type == c.Type || integer(v) && integer(c))
		})
	}
	for _, later := range base.Shapes {
		for _, c := range later.Columns {
			if place(c) < 0 {
				values = append(values, c)
			}
		}
	}
	places = sliceutil.Map(shape.Columns, place)
	return places, len(values)
}

// Adds reports whether the level other has a system relation or column of a name which the given level lacks, and whether that is
// a view or belongs to one.
func Adds(other, level compat.Level, name string) (inView, found bool) {
	has := func(r *desc.Relation, at compat.Level) bool {
		n, _ := r.ShapeAt(at).Column(name)
		return r.Level <= at && (n != 0 || r.Name == name)
	}
	for _, r := range Relations() {
		if (r.Shapes != nil || r.Name == name) && has(r, other) && !has(r, level) {
			return r.View != nil, true
		}
	}
	return false, false
}

// statisticsTarget returns a target as PostgreSQL 17 shows it: null for the default.
func statisticsTarget[T int16 | int32](target *T) any {
	if target == nil || *target < 0 {
		return nil
	}
	return *target
}

// addInitialBuiltins adds the rows of pg_init_privs for the functions and relations of pg_catalog.
func addInitialBuiltins(r *Rows, s *Source) {
	for _, f := range factRows("proc_acl") {
		oid := types.FactOID(f[0])
		r.Add(oid, desc.ClassProc, 0, byte('i'), aclOf(s, initialGrants(oid, s.Level())))
	}
	for _, rel := range Relations() {
		if rel = rel.ShapeAt(s.Level()); rel.Level > s.Level() || rel.Schema != types.PgCatalog || rel.Grants == nil {
			continue
		}
		r.Add(rel.OID, desc.ClassRelation, 0, byte('i'), aclOf(s, rel.Grants))
		for i, c := range rel.Columns {
			if c.Grants != nil {
				r.Add(rel.OID, desc.ClassRelation, i+1, byte('i'), aclOf(s, c.Grants))
			}
		}
	}
}
