package schema

import (
	"net/http"
	"slices"
	"sync"

	"datapunk/catalog/desc"
	"datapunk/ext"
	"datapunk/feature/app/api"
	"datapunk/internal/sliceutil"
	"datapunk/types"
)

// Table is a table, a view or the rows that a function returns.
type Table struct {
	Name     string
	SQL      string         // the quoted name, of its row type too
	Relation *desc.Relation // nil for a function's output parameters
	Columns  []*Column

	schema        *Schema
	relationships func() []*Relationship
}

// Column is a column or a function's parameter.
type Column struct {
	Name   string
	SQL    string // the quoted name
	Type   *types.Type
	Number int16

	origin desc.ColumnOrigin // in a base table
}

// Table returns the table or view of a name.
func (s *Schema) Table(name string) (*Table, error) {
	if r := s.Catalog.RelationNamed(s.OID, name); s.serves(r) {
		return s.table(r), nil
	}
	return nil, api.Errorf(http.StatusNotFound, "PGRST205", "Could not find the table '%s.%s' in the schema cache", s.Name, name)
}

func (s *Schema) serves(r *desc.Relation) bool { return api.Serves(s.Catalog, []string{s.Name}, r) }

func (s *Schema) table(r *desc.Relation) *Table {
	if t, found := s.tables.Load(r.OID); found {
		return t.(*Table)
	}
	t := &Table{Name: r.Name, SQL: s.Qualified(r.Schema, r.Name), Relation: r, schema: s}
	t.relationships = sync.OnceValue(t.loadRelationships)
	for i, c := range r.Columns {
		if c.InRowType() {
			column := s.column(c.Name, c.Type)
			column.Number, column.origin = int16(i+1), s.origin(r, int16(i+1))
			t.Columns = append(t.Columns, column)
		}
	}
	kept, _ := s.tables.LoadOrStore(r.OID, t)
	return kept.(*Table)
}

func (s *Schema) column(name string, oid types.OID) *Column {
	return &Column{Name: name, SQL: ext.QuoteName(name), Type: s.Catalog.Type(oid)}
}

// origin follows a column through views, which may be cyclic.
func (s *Schema) origin(r *desc.Relation, number int16) desc.ColumnOrigin {
	const maxViews = 64
	for depth := 0; depth < maxViews && r != nil && number > 0; depth++ {
		if r.View == nil {
			return desc.ColumnOrigin{Relation: r.OID, Column: number}
		}
		if int(number) > len(r.View.Origins) {
			break
		}
		next := r.View.Origins[number-1]
		r, number = s.Catalog.Relation(next.Relation), next.Column
	}
	return desc.ColumnOrigin{}
}

// Column returns the column of a name, or nil.
func (t *Table) Column(name string) *Column {
	return sliceutil.First(t.Columns, func(c *Column) bool { return c.Name == name })
}

// bases returns the tables whose columns t shows.
func (t *Table) bases() (bases []*desc.Relation) {
	for _, c := range t.Columns {
		if r := t.schema.Catalog.Relation(c.origin.Relation); r != nil && !slices.Contains(bases, r) {
			bases = append(bases, r)
		}
	}
	return bases
}

// showing returns the ways in which t shows a key of a base table. A view may have a column twice.
func (t *Table) showing(base types.OID, key []int16) [][]*Column {
	const maxWays = 16
	ways := [][]*Column{nil}
	for _, number := range key {
		var longer [][]*Column
		for _, way := range ways {
			for _, c := range t.Columns {
				if c.origin == (desc.ColumnOrigin{Relation: base, Column: number}) && len(longer) < maxWays {
					longer = append(longer, append(slices.Clip(way), c))
				}
			}
		}
		ways = longer
	}
	return ways
}

// PrimaryKey returns the columns of the primary key; for a view, those of its tables.
func (t *Table) PrimaryKey() (key []*Column) {
	for _, base := range t.bases() {
		for _, u := range base.Uniques {
			if ways := t.showing(base.OID, u.Columns); u.Primary && len(ways) > 0 {
				key = append(key, ways[0]...)
			}
		}
	}
	return key
}

// loadViews lists the schema's views by base table.
func (s *Schema) loadViews() map[types.OID][]*Table {
	views := map[types.OID][]*Table{}
	for o := range s.Catalog.All(desc.ClassRelation) {
		if r := o.(*desc.Relation); r.View != nil && s.serves(r) {
			view := s.table(r)
			for _, base := range view.bases() {
				views[base.OID] = append(views[base.OID], view)
			}
		}
	}
	return views
}

// servedAs returns the tables and views of the schema that show a base table.
func (s *Schema) servedAs(base types.OID) (tables []*Table) {
	if r := s.Catalog.Relation(base); s.serves(r) {
		tables = append(tables, s.table(r))
	}
	return append(tables, s.views()[base]...)
}

// Rows returns a table that stands for the result of a function.
func (s *Schema) Rows(name string, columns []*Column) *Table {
	return &Table{Name: name, Columns: columns, schema: s}
}
