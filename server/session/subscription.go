package session

import (
	"context"
	"slices"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/executor/table"
	"datapunk/kv"
	"datapunk/sql/eval"
	"datapunk/types"
	"datapunk/types/vector"
)

// Amend implements subscriber.Session.
func (s *Session) Amend(ctx context.Context, id desc.ID, change func(desc.Object) desc.Object) error {
	s.begin()
	w, err := s.changes()
	if err == nil {
		err = w.Lock(ctx, id)
	}
	if err != nil {
		return err
	}
	if o := w.Snapshot().Get(id.Class, id.OID); o != nil {
		return w.Put(ctx, change(o))
	}
	return nil
}

// PartitionOf implements subscriber.Session.
func (s *Session) PartitionOf(c catalog.Snapshot, parted *desc.Relation, key []*desc.Column) *desc.Relation {
	params := s.portals[""].params
	values := params[len(params)-len(key):]
	row := make([]*vector.Vector, len(parted.Columns))
	for i := range row {
		column := &parted.Columns[i]
		if k := slices.Index(key, column); k >= 0 {
			row[i] = values[k]
		} else if !column.Dropped {
			row[i] = vector.New(c.Type(column.Type), 1)
			row[i].SetNull(0)
		}
	}
	route, err := table.NewRoute(c, parted, &eval.Env{Env: &s.env.Eval}, operators{s: s}.Stored)
	if err != nil {
		return nil
	}
	leaf, _, _ := route.Find(row, 0) // nil after an error
	return leaf
}

// Follow implements subscriber.Session.
func (s *Session) Follow(ctx context.Context, subscription types.OID) (kv.Position, error) {
	return s.replication.StartApply(ctx, subscription)
}

// Relayed implements subscriber.Session.
func (s *Session) Relayed(end kv.Position, time int64) { s.replication.SetOriginCommit(end, time) }

// ActAs implements subscriber.Session.
func (s *Session) ActAs(role types.OID) (restore func()) {
	s.begin()
	return s.forOwner(role)
}
