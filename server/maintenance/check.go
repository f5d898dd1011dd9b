package maintenance

import (
	"context"
	"errors"
	"slices"

	"datapunk/catalog/desc"
	"datapunk/kv"
	"datapunk/kv/shard"
)

// Check verifies the tables of the session's database, each in a transaction of its own. table is called before each.
// online: other sessions may be writing.
func (m Runner) Check(ctx context.Context, online bool, table func(name string), report func(format string, args ...any)) error {
	snapshot, err := m.node.Catalog.Latest(m.s.Database().OID)
	if err != nil {
		return err
	}
	absent, err := m.absentTables(ctx)
	if err != nil {
		return err
	}
	for o := range snapshot.All(desc.ClassRelation) {
		r := o.(*desc.Relation)
		if r.OID < desc.FirstUser || !r.HasRows() || online && r.Persistence == desc.Temp || absent(r) {
			continue
		}
		table(r.Name)
		err := m.s.RunStatement(ctx, func(ctx context.Context) error {
			err := m.checkTable(ctx, r, online, absent, report)
			if errors.Is(err, kv.ErrCorrupt) {
				report("table %s was not checked to its end: %s", r.Name, m.s.CorruptionError(err).Message)
				return nil
			}
			return err
		})
		if err != nil {
			return err
		}
	}
	return nil
}

func (m Runner) checkTable(ctx context.Context, r *desc.Relation, online bool, absent func(*desc.Relation) bool, report func(format string, args ...any)) error {
	m.s.Begin()
	defer m.s.Rollback()
	if err := m.s.Txn().LockRelation(ctx, m.s.LockID(r), kv.AccessShare, kv.Wait{}); err != nil {
		return err
	}
	w, err := m.s.CatalogWriter()
	if err != nil {
		return err
	}
	if r = w.Snapshot().Relation(r.OID); r == nil {
		return nil // dropped meanwhile
	}
	checked := r.Clone()
	checked.ForeignKeys = slices.DeleteFunc(checked.ForeignKeys, func(f desc.ForeignKey) bool { return absent(w.Snapshot().Relation(f.Target)) })
	return errors.Join(m.s.DDL(ctx, w).Checker().Check(checked, online, report), m.checkSegments(ctx, r, report))
}

// absentTables returns a test for tables with rows in data groups, which a store that is opened offline cannot read.
func (m Runner) absentTables(ctx context.Context) (func(*desc.Relation) bool, error) {
	if _, routed := m.node.DB.(*shard.DB); routed {
		return func(*desc.Relation) bool { return false }, nil
	}
	placed, err := shard.ReadPlacement(ctx, m.node.DB)
	if errors.Is(err, kv.ErrCorrupt) {
		err = nil // the check of the files reports it
	}
	return func(r *desc.Relation) bool {
		if r == nil {
			return false
		}
		rule := placed.Rule(kv.StorageID(r.Storage))
		return rule != nil && slices.Max(placed.Colocation(rule.Colocation).Groups()) != kv.MetaGroup
	}, err
}
