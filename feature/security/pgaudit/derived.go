package pgaudit

import (
	"cmp"
	"slices"

	"datapunk/catalog/derived"
	"datapunk/catalog/desc"
	"datapunk/ext"
	"datapunk/sql/logical"
)

// watchesUse reports whether the audit role watches a use of a relation. A column of a migration counts as those that it is
// computed from.
func (c *config) watchesUse(q *ext.AuditedQuery, r *desc.Relation, need *logical.Need) bool {
	wide := *need
	for _, e := range derived.Columns(q.Catalog, r) {
		for _, used := range need.Columns {
			if used.Column == r.Number(e.To) {
				wide.Columns = append(slices.Clip(wide.Columns), logical.ColumnNeed{Column: r.Number(e.From), Privilege: used.Privilege})
			}
		}
	}
	return c.watches(q.Catalog, &wide) || q.Present != nil && c.watches(q.Present, &wide)
}

// watchedSources returns the watched relations whose data a query uses by way of a chunk or a copy. For a copy with an unknown source
// it returns the copy.
func (c *config) watchedSources(q *ext.AuditedQuery, r *desc.Relation, need *logical.Need) (list []*desc.Relation) {
	if c.role == "" {
		return nil
	}
	list = c.watchedHypertables(q, r, need)
	if !derived.IsCopy(r) || need.Privilege&desc.Select == 0 {
		return list
	}
	for _, e := range derived.Upstream(q.Catalog, r) {
		if e.From == nil {
			list = append(list, r)
			continue
		}
		read := &logical.Need{Relation: e.From.OID, Level: need.Level, Privilege: desc.Select}
		for _, name := range e.Columns {
			read.Columns = append(read.Columns, logical.ColumnNeed{Column: e.From.Number(name), Privilege: desc.Select})
		}
		if list = append(list, c.watchedHypertables(q, e.From, read)...); c.watchesUse(q, e.From, read) {
			list = append(list, e.From)
		}
	}
	slices.SortFunc(list, func(a, b *desc.Relation) int { return cmp.Compare(a.OID, b.OID) })
	return slices.Compact(list)
}

// watchedHypertables returns the tables above a chunk on which the same use would be watched.
func (c *config) watchedHypertables(q *ext.AuditedQuery, r *desc.Relation, need *logical.Need) []*desc.Relation {
	if derived.KindOf(q.Catalog, r) != derived.Chunk {
		return nil
	}
	table, same := derived.Sources(q.Catalog, r)[0].From, *need
	same.Relation, same.Columns = table.OID, slices.Clone(need.Columns)
	for i, used := range same.Columns {
		if used.Column > 0 {
			same.Columns[i].Column = table.Number(r.ColumnName(used.Column))
		}
	}
	list := c.watchedHypertables(q, table, &same)
	if c.watchesUse(q, table, &same) {
		list = append(list, table)
	}
	return list
}
