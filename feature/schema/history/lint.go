package history

import (
	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/catalog/label"
	"datapunk/ext"
	"datapunk/feature/internal/schemadiff"
	"datapunk/types"
	"datapunk/types/format"
)

var lintView = ext.View{OID: 15844, Name: "lint", Grantee: ext.Public, Rows: lintRows,
	Comment: "Objects of this database that break a rule of datapunk.lint_rules. It shows only what the system catalogs do.",
	Columns: []ext.Column{
		{Name: "rule", Type: types.Text, Comment: "The rule's name."},
		{Name: "level", Type: types.Text, Comment: "error, warning or info."},
		{Name: "object", Type: types.Text, Comment: "The kind and name of the object."},
		{Name: "detail", Type: types.Text, Comment: "What is wrong."},
		{Name: "remedy", Type: types.Text, Comment: "What to do."},
	}}

// finding is a violation of a rule.
type finding struct {
	violation
	object, detail string
}

// violation identifies a finding across renames.
type violation struct {
	rule *rule
	id   desc.ID
}

// linter collects findings.
type linter struct {
	catalog  catalog.Snapshot
	rule     *rule // the one being checked
	findings []finding
}

// lint applies rules to descriptors. Those that the catalog lacks are skipped.
func lint(c catalog.Snapshot, rules []*rule, ids ...desc.ID) []finding {
	l := linter{catalog: c}
	_, policies := label.Policies(c)
	for _, id := range ids {
		if !schemadiff.Tracked(c, id) || policies != nil && id == policies.ID() {
			continue
		}
		o := c.Get(id.Class, id.OID)
		for _, l.rule = range rules {
			l.rule.check(&l, o)
		}
	}
	return l.findings
}

func (l *linter) report(id desc.ID, object, detail string) {
	l.findings = append(l.findings, finding{violation{l.rule, id}, object, detail})
}

func (l *linter) reportRelation(kind string, r *desc.Relation, detail string) {
	l.report(r.ID(), kind+" "+ext.QualifiedName(l.catalog, r), detail)
}

func (l *linter) reportPart(id desc.ID, kind string, r *desc.Relation, name, detail string) {
	l.report(id, kind+" "+ext.QualifiedName(l.catalog, r)+"."+format.QuoteIdent(name), detail)
}

func lintRows(s ext.Session, _ func(string) bool) (rows []ext.Row, err error) {
	c, err := s.Catalog()
	if err != nil {
		return nil, err
	}
	var ids []desc.ID
	for _, class := range []types.OID{desc.ClassRelation, desc.ClassProc, desc.ClassExtension} {
		for o := range c.All(class) {
			if !hidden(s, c, o.ID()) {
				ids = append(ids, o.ID())
			}
		}
	}
	for _, f := range lint(c, rules, ids...) {
		rows = append(rows, ext.Row{f.rule.name, f.rule.level, f.object, f.detail, f.rule.remedy})
	}
	return rows, nil
}
