package branch

import (
	"slices"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/catalog/label"
	"datapunk/catalog/partition"
	"datapunk/executor/ddl"
)

// checkProtection refuses to write rows where a merge, which fires no triggers, would bypass a legal hold or column encryption.
func (m *merge) checkProtection(w *tableWriter) error {
	now := m.r.x.Writer.Snapshot()
	target := now.Relation(w.target.OID)
	for _, oid := range target.Triggers {
		if now.Get(desc.ClassTrigger, oid).(*desc.TriggerDef).Name == ddl.HoldTrigger {
			return errState("cannot merge rows into table %s, which is under a legal hold", w.name)
		}
	}
	if !slices.Equal(encryptionLabels(now, target), encryptionLabels(m.theirs.catalog, w.theirs.Desc)) {
		return errState("cannot merge rows of table %s, whose columns are encrypted differently on the two sides", w.name)
	}
	return nil
}

func encryptionLabels(c catalog.Snapshot, r *desc.Relation) (labels []string) {
	r = partition.Root(c, r)
	for i, column := range r.Columns {
		if text, found := label.Of(c, "pgsodium", desc.ID{Class: desc.ClassRelation, OID: r.OID, Sub: int16(i + 1)}); found {
			labels = append(labels, column.Name+" "+text)
		}
	}
	slices.Sort(labels)
	return labels
}
