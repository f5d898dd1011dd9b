package schema

import (
	"cmp"
	"slices"
	"strings"

	"datapunk/internal/sliceutil"
)

// foreignKey is a constraint, or is declared by a directive.
type foreignKey struct {
	relationshipNames
	source, target *Table
	from, to       []*Column
}

func (b *builder) foreignKeys() (keys []foreignKey) {
	for _, k := range b.sql.Keys {
		if source, target := b.byOID[k.Source], b.byOID[k.Target]; target != nil {
			keys = append(keys, foreignKey{k.Directive.relationshipNames, source, target, source.numbered(k.SourceColumns), target.numbered(k.TargetColumns)})
		}
	}
	for _, source := range b.Tables {
		for _, k := range source.Directive.ForeignKeys {
			if target := b.Table(k.ForeignSchema, k.ForeignTable); target != nil {
				keys = append(keys, foreignKey{k.relationshipNames, source, target, source.named(k.LocalColumns), target.named(k.ForeignColumns)})
			}
		}
	}
	return slices.DeleteFunc(keys, func(k foreignKey) bool {
		return k.source.Node == nil || k.target.Node == nil || k.from == nil || len(k.from) != len(k.to) || !selectable(k.from) || !selectable(k.to)
	})
}

// Table returns the table of a SQL name, or nil.
func (s *Schema) Table(schema, name string) *Table {
	return sliceutil.First(s.Tables, func(t *Table) bool { return t.Schema == schema && t.Name == name })
}

func every(columns []*Column, holds func(*Column) bool) bool {
	return !slices.ContainsFunc(columns, func(c *Column) bool { return !holds(c) })
}

func selectable(columns []*Column) bool {
	return every(columns, func(c *Column) bool { return c.Selectable })
}

func (k foreignKey) oneToOne() bool {
	return slices.ContainsFunc(k.source.uniques, func(unique []*Column) bool {
		return every(unique, func(c *Column) bool { return slices.Contains(k.from, c) })
	})
}

func (b *builder) addRelationships() {
	keys := b.foreignKeys()
	for _, k := range keys {
		f := &Field{Name: cmp.Or(k.ForeignName, b.singular(k.target, k.from)), Type: k.target.Node, Join: &Join{k.from, k.to}}
		if !k.target.Secured && every(k.from, func(c *Column) bool { return c.Required }) {
			f.Type = required(f.Type)
		}
		k.source.Node.override(f)
	}
	for _, k := range keys {
		f := field(b.singular(k.source, k.to), k.source.Node)
		if !k.oneToOne() {
			f = &Field{Name: lowerFirst(k.source.Node.Name) + "Collection", Type: k.source.connection, Args: b.pageArguments(k.source)}
		}
		f.Name, f.Join = cmp.Or(k.LocalName, f.Name), &Join{k.to, k.from}
		k.target.Node.override(f)
	}
}

// override adds a field, which replaces any of its name.
func (t *Type) override(f *Field) {
	if old := t.Field(f.Name); old != nil {
		*old = *f
	}
	t.add(f)
}

// singular names the field for one related row: author for the column author_id, and otherwise after its table.
func (b *builder) singular(related *Table, by []*Column) string {
	suffix := "Id"
	if b.sql.Spaces[related.Schema].Directive.Inflect {
		suffix = "_id"
	}
	if stem, found := strings.CutSuffix(by[0].Name, suffix); found && len(by) == 1 {
		return b.sql.fieldName(related.Schema, stem)
	}
	return lowerFirst(related.Node.Name)
}
