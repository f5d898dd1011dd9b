package compliance

import (
	"maps"
	"slices"
	"strings"

	"datapunk/catalog/derived"
	"datapunk/catalog/desc"
	"datapunk/catalog/privilege"
	"datapunk/ext"
	"datapunk/feature/internal/copies"
	"datapunk/internal/pgerr"
	"datapunk/internal/textutil"
	"datapunk/types/safesql"
)

// eraseCopies deletes the subject's rows in error tables, adds them to deleted, and returns the copies that may still have its data.
func (g *graph) eraseCopies(deleted map[string]int64) ([]residue, error) {
	var views, retained, errorTables, compressed []string
	for _, t := range g.tables {
		for _, r := range t.Relation.InheritanceTree(g.catalog) {
			if r.Compressed() {
				compressed = append(compressed, ext.QualifiedName(g.catalog, r))
			}
		}
		for _, r := range derived.Copies(g.catalog, t.Relation, "") {
			name := ext.QualifiedName(g.catalog, r)
			if r.View == nil {
				if !g.tryEraseRejected(t, r, deleted) {
					errorTables = append(errorTables, name)
				}
			} else if !r.View.Empty {
				views = append(views, name)
			}
			if found, err := copies.Retained(g.s, g.catalog, r); err != nil {
				return nil, err
			} else if found {
				retained = append(retained, name)
			}
		}
	}
	list := []residue{residueIn("materialized views", views, "each is refreshed")}
	if retained != nil {
		list = append(list, residueIn("contributions of dropped chunks", retained,
			"each view's parameter "+desc.KeepDroppedParameter+" is reset, which deletes its rows in datapunk_retained.contributions, and it is refreshed"))
		g.s.Notice(&ext.Error{Severity: "WARNING", Code: pgerr.Warning, Message: "not erased from what these views keep of dropped chunks: " + list[1].Detail})
	}
	if compressed != nil {
		list = append(list, residueIn("compressed tables", compressed, "a job has compressed each again"))
	}
	if errorTables != nil {
		list = append(list, residueIn("error tables", errorTables, "the rejected rows whose keys could not be matched are deleted"))
	}
	return list, nil
}

func residueIn(place string, names []string, until string) residue {
	if names == nil {
		return residue{Place: place, State: "none"}
	}
	slices.Sort(names)
	return residue{Place: place, State: "possible", Detail: strings.Join(slices.Compact(names), ", "), Until: until}
}

// tryEraseRejected reports whether an error table has no rows of a table left. Its owner must not be able to prevent an erasure.
func (g *graph) tryEraseRejected(t *table, errorTable *desc.Relation, deleted map[string]int64) bool {
	counts, left := maps.Clone(deleted), false
	if g.s.Try(func() (err error) { left, err = g.eraseRejected(t, errorTable, counts); return err }) != nil {
		return false
	}
	maps.Copy(deleted, counts)
	return !left
}

// eraseRejected deletes a table's rejected rows whose fields have the subject's keys, and reports whether other rows are left. Those
// may be unparsed or encrypted, spell a key differently, or belong to another subject too.
func (g *graph) eraseRejected(t *table, errorTable *desc.Relation, deleted map[string]int64) (left bool, _ error) {
	rows := copies.ErrorRows{Table: errorTable}
	certain, possible, err := rows.Of(g.s, g.catalog, t.Relation)
	if err != nil {
		return false, err
	}
	// A stranger's triggers could learn the keys.
	trusted := errorTable.Owner == t.Owner || privilege.Reads(g.catalog, errorTable.Owner, t.Relation, 0)
	for _, l := range t.parents {
		if l.filter != "true" || !trusted {
			continue
		}
		args := arguments{textutil.JSON(l.columns)}
		args.add(l.values)
		n, err := rows.Delete(g.s, safesql.Format(`%s AND NOT coalesce(layout ? 'types', false) AND (SELECT jsonb_agg(fields->>k.name ORDER BY k.n)
			FROM jsonb_array_elements_text($1::jsonb) WITH ORDINALITY k (name, n) HAVING every(fields->>k.name IS NOT NULL)) IN (SELECT jsonb_array_elements($2::jsonb))`, certain), args...)
		if err != nil {
			return false, err
		} else if n > 0 {
			deleted[ext.QualifiedName(g.catalog, errorTable)] += n
		}
	}
	return rows.Exist(g.s, possible)
}
