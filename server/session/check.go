package session

import (
	"context"
	"errors"

	"datapunk/catalog/desc"
	"datapunk/kv"
)

// Check verifies the tables of the session's database, each in a transaction of its own. table is called before each.
// online: other sessions may be writing.
func (s *Session) Check(ctx context.Context, online bool, table func(name string), report func(format string, args ...any)) error {
	snapshot, err := s.engine.Catalog.Latest(s.database.OID)
	if err != nil {
		return err
	}
	for o := range snapshot.All(desc.ClassRelation) {
		r := o.(*desc.Relation)
		if r.OID < desc.FirstUser || !r.HasRows() || online && r.Persistence == desc.Temp {
			continue
		}
		table(r.Name)
		err := s.statement(ctx, func(ctx context.Context) error {
			err := s.checkTable(ctx, r, online, report)
			if errors.Is(err, kv.ErrCorrupt) {
				report("table %s was not checked to its end: %s", r.Name, s.corruptionError(err).Message)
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

func (s *Session) checkTable(ctx context.Context, r *desc.Relation, online bool, report func(format string, args ...any)) error {
	s.begin()
	defer s.end()
	if err := s.txn.LockRelation(ctx, s.lockID(r), kv.AccessShare, kv.Wait{}); err != nil {
		return err
	}
	w, err := s.changes()
	if err != nil {
		return err
	}
	if r = w.Snapshot().Relation(r.OID); r == nil {
		return nil // dropped meanwhile
	}
	return errors.Join(s.ddl(ctx, w).Check(r, online, report), s.checkSegments(ctx, r, report))
}
