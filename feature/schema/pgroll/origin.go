package pgroll

import (
	"datapunk/catalog/desc"
	"datapunk/ext"
	"datapunk/ext/engine"
	"datapunk/feature/internal/origin"
	"datapunk/sql/parser"
)

// conversion returns the Conversion of a column after an up expression.
func conversion(previous, column, up string) string {
	list, err := parser.Parse("SELECT (" + up + "\n)")
	if err != nil || len(list[0].Node.GetSelectStmt().GetTargetList()) == 0 { // which fails the migration
		return previous
	}
	return origin.Converted(previous, column, list[0].Node.GetSelectStmt().TargetList[0].GetResTarget().GetVal())
}

// inheritOrigin has merges take a shadow column for the original, converted by up.
func (p *planner) inheritOrigin(t *table, from, to, name, up string) {
	changeOrigins(p.runner, p.physical(t), from, to, func(old, shadow *desc.Column) {
		shadow.Origin, shadow.Conversion = origin.Of(old), conversion(old.Conversion, name, up)
	})
}

// changeOrigins lets change set the origin of one column from another, in a table and its partitions, if the database has branches.
func changeOrigins(r *runner, table, from, to string, change func(from, to *desc.Column)) {
	if r.err != nil {
		return
	}
	root, c, err := ext.Relation(r.s, table)
	if r.fail(err); err != nil {
		return
	}
	x, err := engine.SessionOf(r.s).DDL()
	if r.fail(err); err != nil {
		return
	}
	for _, rel := range root.InheritanceTree(c) {
		rel = rel.Clone()
		_, source := rel.Column(from)
		if _, target := rel.Column(to); source.Origin+target.Origin != "" {
			change(source, target)
			r.fail(x.Replace(rel.ID(), rel))
		}
	}
}
