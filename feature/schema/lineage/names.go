package lineage

import (
	"strconv"

	"datapunk/catalog/desc"
	"datapunk/ext"
	"datapunk/types/format"
)

var relationTypes = map[desc.RelKind]string{desc.Table: "table", desc.ViewKind: "view", desc.MatView: "materialized view",
	desc.ForeignTable: "foreign table", desc.SequenceKind: "sequence"}

// sees reports whether a node exists, and the role may know of it.
func (d *definitions) sees(n node) bool {
	switch n.Class {
	case relationClass:
		return d.visible.Column(d.catalog.Relation(n.OID), n.Column)
	case routineClass:
		return d.visible.Routine(n.OID) && int(n.Column) <= len(resultColumns(d.registry.Func(n.OID)))
	}
	return true
}

// describe returns the type, name and column of a node that exists.
func (d *definitions) describe(n node) (typ, name, column string) {
	switch n.Class {
	case relationClass:
		r := d.catalog.Relation(n.OID)
		if n.Column > 0 {
			column = r.Columns[n.Column-1].Name
		}
		return relationTypes[r.Kind], ext.QualifiedName(d.catalog, r), column
	case routineClass:
		f := d.registry.Func(n.OID)
		if n.Column > 0 {
			if fields := resultColumns(f); len(fields) > 1 && fields[n.Column-1].Name == "" {
				column = "column" + strconv.Itoa(int(n.Column))
			} else {
				column = fields[n.Column-1].Name
			}
		}
		return "function", format.QuoteIdent(d.catalog.Schema(f.Schema).Name) + "." + format.QuoteIdent(f.Name) + "(" + d.names.FormatTypes(f.Args) + ")", column
	case modelClass:
		return "model", n.Name, n.Field
	case sinkClass:
		return "sink", n.Name, n.Field
	}
	return "file", n.Name, n.Field
}

// title returns the type and name of a node's dataset.
func (d *definitions) title(n node) string {
	typ, name, _ := d.describe(n)
	return typ + " " + name
}

// cells returns the values that describe a node in a row.
func (d *definitions) cells(n node) ext.Row {
	typ, name, column := d.describe(n)
	return ext.Row{typ, name, ext.NullIf(column, "")}
}
