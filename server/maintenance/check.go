package maintenance

import (
	"context"
	"errors"

	"datapunk/catalog/desc"
	"datapunk/kv"
)

// Check verifies the tables of the session's database, each in a transaction of its own. table is called before each.
// online: other sessions may be writing.
func (m Runner) Check(ctx context.Context, online bool, table func(name string), report func(format string, args ...any)) error {
	snapshot, err := m.node.Catalog.Latest(m.s.Database().OID)
	if err != nil {
		return err
	}
	for o := range snapshot.All(desc.ClassRelation) {
		r := o.(*desc.Relation)
		if r.OID < desc.FirstUser || !r.HasRows() || online && r.Persistence == desc.Temp {
			continue
		}
		table(r.Name)
		err := m.s.RunStatement(ctx, func(ctx context.Context) error {
			err := m.checkTable(ctx, r, online, report)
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

func (m Runner) checkTable(ctx context.Context, r *desc.Relation, online bool, report func(format string, args ...any)) error {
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
	return errors.Join(m.s.DDL(ctx, w).Checker().Check(r, online, report), m.checkSegments(ctx, r, report))
}
