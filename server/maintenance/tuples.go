package maintenance

import (
	"strings"

	"datapunk/internal/pgerr"
	"datapunk/kv"
	"datapunk/sql/bind"
	"datapunk/types"
)

// RequireStorage fails for a relation that stores nothing. purpose completes "cannot get … relation".
func (m Runner) RequireStorage(oid types.OID, purpose string) error {
	r, _, done, err := m.open(oid, kv.AccessShare)
	if err != nil {
		return err
	}
	defer done()
	if !r.HasStorage() || r.Source != nil || r.Partition != nil {
		return pgerr.Newf(pgerr.WrongObjectType, "cannot get %s relation \"%s\"", purpose, r.Name).
			WithDetail("This operation is not supported for %s.", bind.RelKindPlurals[r.Kind])
	}
	return nil
}

// CountTuples returns the number and uncompressed size of the visible rows of a table or entries of an index.
func (m Runner) CountTuples(oid types.OID) (count, bytes int64, err error) {
	r, snapshot, done, err := m.open(oid, kv.AccessShare)
	if err != nil {
		return 0, 0, err
	}
	defer done()
	primary := r.Index != nil && snapshot.Relation(r.Index.Table).Primary == oid
	if primary { // its entries are the keys of the table
		r = snapshot.Relation(r.Index.Table)
	}
	if r.Storage == 0 { // a system catalog is computed, not stored
		return 0, 0, nil
	}
	view, err := m.env.Txn.View(m.env.Context())
	if err != nil {
		return 0, 0, err
	}
	defer view.Close()
	err = m.each(view, spanOf(r), func(b *kv.Batch, i int) error {
		count++
		if bytes += int64(len(b.Key(i))); !primary {
			bytes += int64(len(b.Value(i)))
		}
		return nil
	})
	return count, bytes, err
}

// IndexedTable returns the table of an index, which must have storage and an access method.
func (m Runner) IndexedTable(index types.OID, method string) (types.OID, error) {
	r, snapshot, done, err := m.open(index, kv.AccessShare)
	if err != nil {
		return 0, err
	}
	defer done()
	if r.Index == nil || !strings.EqualFold(r.Index.Method, method) || snapshot.Relation(r.Index.Table).Partition != nil {
		return 0, pgerr.Newf(pgerr.WrongObjectType, "relation \"%s\" is not a %s index", r.Name, method)
	}
	return r.Index.Table, nil
}
