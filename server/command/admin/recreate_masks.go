package admin

import (
	"cmp"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/catalog/mask"
	"datapunk/internal/pgerr"
	"datapunk/types/format"
)

// keepMasked masks with null the columns of a restored table and its partitions that have lost their masks: a copy gets no labels,
// a partition no parent, and a rule may no longer be accepted. The old rule is not used, since it might run with another owner's rights.
func (m *tableRestore) keepMasked(old *desc.Relation, newName string) error {
	now, err := m.env.Catalog()
	if err != nil {
		return err
	}
	name := cmp.Or(newName, format.QuoteIdent(m.then.Schema(old.Schema).Name)+"."+format.QuoteIdent(old.Name))
	made := relationNamed(now, name)
	if made == nil {
		return pgerr.Newf(pgerr.UndefinedTable, "relation %s does not exist", name)
	}
	had := mask.Policy{Catalog: m.then, Present: []catalog.Snapshot{m.before}}.Of(old)
	kept := map[string]bool{}
	for n := range (mask.Policy{Catalog: now}).Of(made) {
		kept[made.Columns[n-1].Name] = true
	}
	for i := range old.Columns {
		c, n := &old.Columns[i], int16(i+1)
		if !had.Covers(n) || kept[c.Name] || had[n].Origin == mask.Generated && !m.copies {
			continue
		}
		column := name + "." + format.QuoteIdent(c.Name)
		if err := m.run("SECURITY LABEL FOR anon ON COLUMN " + column + " IS 'MASKED WITH VALUE NULL'"); err != nil {
			return err
		}
		m.env.Notice(&pgerr.Error{Severity: "WARNING", Code: pgerr.Warning, Message: "column " + column + " is masked with null instead of its former rule"})
	}
	if old.Partition == nil || m.copies {
		return nil
	}
	for _, child := range old.Children {
		if err := m.keepMasked(m.then.Relation(child), ""); err != nil {
			return err
		}
	}
	return nil
}
