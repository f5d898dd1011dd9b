package realtime

import (
	"encoding/json"
	"maps"
	"slices"
	"strings"

	"datapunk/ext"
	"datapunk/kv"
)

// restrictOutdated handles versions that the policies have passed on the strength of tables which changed later, at the timestamp read.
// Such a version may have been hidden for as long as it existed. An old one is reduced to its primary key, and a new one is replaced by the
// row that the subscriber can read now.
func (v *view) restrictOutdated(s ext.Session, read kv.Timestamp) error {
	key := v.readableKey()
	var reread []*version
	for _, x := range v.versions {
		switch {
		case x.record == nil:
		case x.old && read >= x.commit:
			v.reduce(x, key)
		case !x.old && read > x.commit:
			x.record, x.matches, reread = nil, nil, append(reread, x)
		}
	}
	if v.versions = reread; reread == nil {
		return nil
	}
	table := ext.QualifiedName(v.snapshot, v.table) + " present"
	if list := quoteNames(key); key != nil {
		return v.query(s, "(SELECT "+ordinal+", "+list+" FROM versions) versions JOIN "+table+" USING ("+list+")")
	}
	var all []string
	for _, i := range v.readable {
		all = append(all, v.columns[i].Name)
	}
	row := "ROW(" + quoteNames(all) + ")::pg_catalog.text"
	return v.query(s, "versions WHERE "+row+" IN (SELECT "+row+" FROM "+table+")")
}

// reduce leaves a version only its key. Filters on other columns match, since their outcome would reveal values.
func (v *view) reduce(x *version, key []string) {
	if key == nil {
		x.record = nil
	}
	maps.DeleteFunc(x.record, func(name string, _ json.RawMessage) bool { return !slices.Contains(key, name) })
	for i, b := range v.bindings {
		x.matches[i] = x.matches[i] || slices.ContainsFunc(b.conditions, func(c condition) bool { return !slices.Contains(key, c.column) })
	}
}

// readableKey returns the columns of the primary key, or nil unless the subscriber may read them all.
func (v *view) readableKey() (names []string) {
	for _, u := range v.table.Uniques {
		if u.Primary {
			for _, number := range u.Columns {
				names = append(names, v.table.Columns[number-1].Name)
			}
		}
	}
	if slices.ContainsFunc(names, func(name string) bool { return v.find(name) < 0 }) {
		return nil
	}
	return names
}

func quoteNames(names []string) string {
	quoted := make([]string, len(names))
	for i, name := range names {
		quoted[i] = ext.QuoteName(name)
	}
	return strings.Join(quoted, ", ")
}
