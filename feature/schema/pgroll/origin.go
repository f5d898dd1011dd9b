package pgroll

import (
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
	if p.err != nil {
		return
	}
	root, c, err := ext.Relation(p.s, p.physical(t))
	if p.fail(err); err != nil {
		return
	}
	x, err := engine.SessionOf(p.s).DDL()
	if p.fail(err); err != nil {
		return
	}
	for _, rel := range root.Family(c) {
		rel = rel.Clone()
		_, old := rel.Column(from)
		if _, shadow := rel.Column(to); shadow.Origin != "" { // otherwise the database has no branches
			shadow.Origin, shadow.Conversion = origin.Of(old), conversion(old.Conversion, name, up)
			p.fail(x.Replace(rel.ID(), rel))
		}
	}
}
