package policy

import (
	"iter"
	"maps"
	"slices"

	"datapunk/catalog/desc"
	"datapunk/catalog/mask"
	"datapunk/catalog/visible"
	"datapunk/ext"
	"datapunk/ext/engine/dryrun"
)

var maskedColumnsView = ext.View{OID: 15260, Name: "masked_columns", Grantee: ext.Public, Rows: maskRows,
	Comment: "What masked roles read instead of the columns that the current role has a privilege on.",
	Columns: []ext.Column{text("relation", "With its schema."), text("column_name", "The masked column."), text("mask", "The expression."),
		text("reason", "The label or policy.")}}

func maskRows(s ext.Session, _ func(string) bool) (rows []ext.Row, _ error) {
	run, err := dryrun.Open(s)
	if err != nil {
		return nil, err
	}
	defer run.Close()
	b, err := run.Binder("")
	if err != nil {
		return nil, err
	}
	c := b.Catalog
	for rel, rules := range maskedRelations(b.Masking.MaskPolicy(c)) {
		for _, n := range slices.Sorted(maps.Keys(rules)) {
			if (visible.To{Catalog: c, Role: s.User().OID}).Column(rel, n) {
				value, reason := describeMask(rules[n])
				rows = append(rows, ext.Row{ext.QualifiedName(c, rel), rel.Columns[n-1].Name, value, reason})
			}
		}
	}
	return rows, nil
}

func maskedRelations(p mask.Policy) iter.Seq2[*desc.Relation, mask.Rules] {
	return func(yield func(*desc.Relation, mask.Rules) bool) {
		if p.Catalog == nil { // masking is off
			return
		}
		for o := range p.Catalog.All(desc.ClassRelation) {
			if rel := o.(*desc.Relation); rel.OID >= desc.FirstUser {
				if rules := p.Of(rel); len(rules) > 0 && !yield(rel, rules) {
					return
				}
			}
		}
	}
}

func describeMask(r mask.Rule) (value, reason string) {
	switch r.Origin {
	case mask.Tagged:
		return r.Expression, "policy for tag " + r.Tag
	case mask.ByDefault:
		return "DEFAULT", mask.ByDefaultSetting
	case mask.Generated:
		return "recomputed", "generated from a masked column"
	case mask.Materialized:
		return "NULL", "materialized from a relation with masks"
	}
	return r.Expression, "label on " + r.Table.Name
}
