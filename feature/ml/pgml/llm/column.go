package llm

import (
	"fmt"
	"slices"
	"strings"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/ext"
	"datapunk/internal/pgerr"
	"datapunk/internal/textutil"
	"datapunk/sql/function"
	"datapunk/types"
	"datapunk/types/vector"
)

// An embedding column has three objects on its table, which the catalog renames, dumps and drops with it (docs/format/features.md):
// a trigger that never fires and holds the definition, a trigger that clears the embedding when the text changes, and a partial
// index of the rows without an embedding, which is the job's queue.
const (
	namePrefix  = "pgml_embedding_"
	clearPrefix = "~" // makes the trigger fire after those that change the text
)

// column is an embedding column in one version of the catalog.
type column struct {
	catalog       catalog.Snapshot
	table         *desc.Relation
	id            types.OID
	name          string // of the definition and the index
	target        int16
	sources       []int16
	model, kwargs string
}

// columnOf returns the column that a trigger defines, or nil.
func columnOf(c catalog.Snapshot, trigger types.OID) *column {
	t, ok := c.Get(desc.ClassTrigger, trigger).(*desc.TriggerDef)
	if !ok || !strings.HasPrefix(t.Name, namePrefix) || len(t.Columns) < 2 || len(t.Args) != 2 {
		return nil
	}
	return &column{catalog: c, table: c.Relation(t.Table), id: t.OID, name: t.Name, target: t.Columns[0], sources: t.Columns[1:], model: t.Args[0], kwargs: t.Args[1]}
}

func findColumn(c catalog.Snapshot, table *desc.Relation, matches func(*column) bool) *column {
	for _, trigger := range table.Triggers {
		if found := columnOf(c, trigger); found != nil && matches(found) {
			return found
		}
	}
	return nil
}

func (c *column) definition(number int16) desc.Column { return c.table.Columns[number-1] }
func (c *column) quoted(number int16) string          { return ext.QuoteName(c.definition(number).Name) }
func (c *column) tableName() string                   { return ext.QualifiedName(c.catalog, c.table) }

// rows names the table without its inheritance children, which lack the triggers.
func (c *column) rows() string {
	if c.table.Partition != nil {
		return c.tableName()
	}
	return "ONLY " + c.tableName()
}

// each formats the names of some columns and joins the results.
func (c *column) each(numbers []int16, format, separator string) string {
	return textutil.Join(numbers, separator, func(number int16) string { return fmt.Sprintf(format, c.quoted(number)) })
}

// text is the expression that is embedded.
func (c *column) text() string {
	return `pg_catalog.concat_ws(E'\n', ` + c.each(c.sources, `%s::text COLLATE "C"`, ", ") + ")"
}

// pending is the condition that a row needs an embedding.
func (c *column) pending() string {
	var present []string
	for _, number := range c.sources {
		test := " IS NOT NULL" // an index cannot use the text of a date, an enum or an array
		if c.catalog.Type(c.definition(number).Type).BaseType().Category == 'S' {
			test = "::text <> ''"
		}
		present = append(present, c.quoted(number)+test)
	}
	return c.quoted(c.target) + " IS NULL AND (" + strings.Join(present, " OR ") + ")"
}

func (c *column) primaryKey() ([]int16, error) {
	for _, u := range c.table.Uniques {
		if u.Primary {
			return u.Columns, nil
		}
	}
	return nil, pgerr.Newf(pgerr.ObjectNotInPrerequisiteState, "table %q needs a primary key", c.table.Name)
}

// parameters returns $1, $2 and so on, cast to the types of some columns.
func (c *column) parameters(numbers []int16) string {
	var list []string
	for i, number := range numbers {
		t := c.catalog.Type(c.definition(number).Type)
		list = append(list, fmt.Sprintf("$%d::%s.%s", i+1, ext.QuoteName(c.catalog.Schema(t.Schema).Name), ext.QuoteName(t.Name)))
	}
	return strings.Join(list, ", ")
}

// clearEmbedding is the trigger for a changed text.
func clearEmbedding(env *function.Env, f *function.Firing) ([]*vector.Vector, error) {
	s, err := ext.SessionOf(env)
	if err != nil {
		return nil, err
	}
	snapshot, err := s.Catalog()
	if err != nil {
		return nil, err
	}
	c := findColumn(snapshot, snapshot.Relation(f.Relation), func(c *column) bool { return clearPrefix+c.name == f.Trigger })
	if c == nil || f.New == nil {
		return nil, pgerr.Newf(pgerr.ObjectNotInPrerequisiteState, "trigger %q does not belong to an embedding column", f.Trigger)
	}
	row := slices.Clone(f.New)
	row[c.target-1] = vector.New(row[c.target-1].Type, 1)
	row[c.target-1].SetNull(0)
	return row, nil
}
