package ddl

import (
	"datapunk/catalog/desc"
	"datapunk/internal/pgerr"
	"datapunk/kv"
	"datapunk/types"
)

// Refresh prepares REFRESH MATERIALIZED VIEW. It gives the view new, empty storage, while older snapshots keep reading
// the old rows. It detaches and returns the indexes, for BuildViewIndexes. With concurrently, it only takes the lock.
func (x *Executor) Refresh(view types.OID, empty, concurrently bool) (indexes []types.OID, err error) {
	e := x.editor()
	mode := kv.AccessExclusive
	if concurrently {
		mode = kv.ExclusiveMode
	}
	if err := e.lock(view, mode); err != nil {
		return nil, err
	}
	r := x.Writer.Snapshot().Relation(view)
	switch {
	case r == nil || r.Kind != desc.MatView:
		return nil, ErrChanged
	case concurrently && r.View.Empty:
		return nil, pgerr.New(pgerr.FeatureNotSupported, "CONCURRENTLY cannot be used when the materialized view is not populated")
	case concurrently:
		return nil, nil
	}
	former := &desc.FormerStorage{Storage: r.Storage, Since: r.Since, Before: r.Before}
	if err := x.TruncateStorage(view); err != nil {
		return nil, err
	}
	for _, index := range r.Indexes {
		if err := e.changeRelation(index, func(i *desc.Relation) { i.Since = desc.Pending }); err != nil {
			return nil, err
		}
	}
	return r.Indexes, e.changeRelation(view, func(r *desc.Relation) {
		r.Before, r.Since, r.View.Empty, r.Indexes = former, desc.Pending, empty, nil
	})
}

// BuildViewIndexes attaches and builds the indexes that Refresh has returned, once the view is filled.
func (x *Executor) BuildViewIndexes(view types.OID, indexes []types.OID) error {
	if len(indexes) == 0 {
		return nil
	}
	if err := x.editor().changeRelation(view, func(r *desc.Relation) { r.Indexes = indexes }); err != nil {
		return err
	}
	r := x.Writer.Snapshot().Relation(view)
	return x.backfill().BuildIndexes(r, r, indexes)
}
