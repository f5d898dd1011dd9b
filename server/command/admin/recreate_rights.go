package admin

import (
	"cmp"

	"datapunk/catalog"
	"datapunk/catalog/derived"
	"datapunk/catalog/desc"
	"datapunk/ext"
	"datapunk/ext/confine"
)

// confine closes a restored table to the roles that could not use the original then, or cannot now.
func (m *tableRestore) confine(old *desc.Relation, newName string) error {
	now, err := m.env.Catalog()
	if err != nil {
		return err
	}
	made := relationNamed(now, cmp.Or(newName, ext.QualifiedName(m.then, old)))
	var sources []confine.Source
	add := func(c catalog.Snapshot, table *desc.Relation) {
		source := confine.Source{Catalog: c, Table: table}
		if !m.copies && old.Secured {
			source.Policies = old.Policies
		}
		sources = append(sources, source)
	}
	if m.copies {
		add(m.then, old)
	}
	if present := m.before.Relation(old.OID); present != nil && present.RowType == old.RowType {
		add(m.before, present)
	}
	// A chunk or error table relies on the row security of a table to which the restored one may have no link.
	kind := derived.KindOf(m.then, old)
	if !old.Secured && (kind == derived.Chunk && len(made.Parents) == 0 || kind == derived.ErrorTable) {
		for _, e := range derived.Sources(m.then, old) {
			for e.From != nil && !e.From.Secured && derived.KindOf(m.then, e.From) == derived.Chunk {
				e.From = m.then.Relation(e.From.Parents[0])
			}
			if e.From != nil && e.From.Secured {
				add(m.then, e.From)
			}
		}
	}
	for _, source := range sources {
		if err := confine.Table(m.env.ExtensionSession, made.OID, source); err != nil {
			return err
		}
	}
	if old.Partition == nil || m.copies {
		return nil
	}
	for _, child := range old.Children {
		if err := m.confine(m.then.Relation(child), ""); err != nil {
			return err
		}
	}
	return nil
}
