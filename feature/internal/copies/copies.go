// Package copies examines the contents of the copies that package derived finds.
package copies

import (
	"datapunk/catalog"
	"datapunk/catalog/derived"
	"datapunk/catalog/desc"
	"datapunk/ext"
	"datapunk/types/safesql"
)

// Retained reports whether a view has saved contributions or buckets of dropped chunks.
func Retained(s ext.Session, c catalog.Snapshot, view *desc.Relation) (bool, error) {
	if !view.KeepsDropped() {
		return false, nil
	} else if view.Windowed() {
		return view.HasDroppedRanges(), nil
	}
	rows, err := ext.SystemIfInstalled(s, "datapunk_retained", "SELECT 1 FROM datapunk_retained.contributions WHERE view = $1 LIMIT 1", ext.QualifiedName(c, view))
	return rows != nil, err
}

// ErrorRows are the rows of an error table. Its statements run as the table's owner, whose triggers they may fire.
type ErrorRows struct{ Table *desc.Relation }

func (r ErrorRows) run(s ext.Session, head, tail safesql.SQL, each func(ext.Row) error, args ...any) (n int64, err error) {
	c, err := s.Catalog()
	if err != nil {
		return 0, err
	}
	err = s.As(r.Table.Owner, func() (err error) {
		n, err = s.Run(ext.Query{SQL: safesql.Format("%s FROM %s %s", head, ext.RelationName(c, r.Table), tail).String(), Args: args, Each: each, Unforced: true})
		return err
	})
	return n, err
}

// Exist reports whether any row meets a condition.
func (r ErrorRows) Exist(s ext.Session, condition safesql.SQL) (bool, error) {
	n, err := r.run(s, safesql.Text("SELECT"), safesql.Format("WHERE %s LIMIT 1", condition), nil)
	return n > 0, err
}

// Delete deletes the rows that meet a condition.
func (r ErrorRows) Delete(s ext.Session, condition safesql.SQL, args ...any) (int64, error) {
	return r.run(s, safesql.Text("DELETE"), safesql.Format("WHERE %s", condition), nil, args...)
}

// Of returns conditions for the rows that are certainly a target's, and for those that may be. A row has the name that its target had
// at the time, which may no longer exist.
func (r ErrorRows) Of(s ext.Session, c catalog.Snapshot, target *desc.Relation) (certain, possible safesql.SQL, err error) {
	tables := map[string]*desc.Relation{}
	for o := range c.All(desc.ClassRelation) {
		if t := o.(*desc.Relation); t.OID >= desc.FirstUser && t.IsTable() && c.Schema(t.Schema) != nil {
			tables[ext.QualifiedName(c, t)] = t
		}
	}
	sources := derived.Sources(c, r.Table)
	sole := len(sources) == 1 && sources[0].From != nil
	certain, possible = safesql.Text("NULL"), safesql.Text("NULL")
	_, err = r.run(s, safesql.Text("SELECT DISTINCT target"), safesql.Text(""), func(row ext.Row) error {
		named := derived.Edge{From: tables[row.Text(0)]}
		if named.Reads(c, target, "") {
			if possible = safesql.Format("%s, %s", possible, safesql.Literal(row.Text(0))); sole || named.From != nil {
				certain = safesql.Format("%s, %s", certain, safesql.Literal(row.Text(0)))
			}
		}
		return nil
	})
	return safesql.Format("target IN (%s)", certain), safesql.Format("target IN (%s)", possible), err
}
