package session

import (
	"bytes"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/catalog/stat"
	"datapunk/executor/table"
	"datapunk/kv"
	"datapunk/types/keycodec"
	"datapunk/types/vector"
)

// keyedRows are the rows of a table whose keys are the common values of a column, as they are kept; nil where there is none.
type keyedRows struct {
	of   *desc.Relation
	rows [][]byte
}

// mostKeyedBytes is how long such rows may be.
const mostKeyedBytes = 8 << 10

// keyed is search.Options' Keyed. An estimate would tell something of the rows, so there are none for who may not read them all.
// They are read once for the statistics that have the values, and outside of the session's transaction, which is not to notice.
func (s *Session) keyed(snapshot catalog.Snapshot, rel *desc.Relation, common *stat.Column) *vector.Batch {
	if common.Keyed == nil || !s.seesAll(snapshot, rel) || rel.OID < desc.FirstUser {
		return nil
	}
	t, err := table.Open(rel, snapshot)
	if err != nil || t.Key[0].Type.Root() != common.Common.Type.Root() {
		return nil
	}
	kept, _ := common.Keyed.Load(rel.OID)
	found, _ := kept.(*keyedRows)
	if found == nil || found.of != rel {
		if found = s.readKeyed(t, common); found == nil {
			return nil
		}
		common.Keyed.Store(rel.OID, found)
	}
	b := vector.NewBatch(t.Types, len(found.rows))
	b.N = len(found.rows)
	for i, row := range found.rows {
		if row != nil {
			b.Sel = append(b.Sel, int32(i))
		}
	}
	_, numbers := t.Row()
	if b.Sel == nil || t.DecodeRows(found.rows, b.Sel, numbers, b.Cols) != nil {
		return nil
	}
	return b
}

func (s *Session) readKeyed(t *table.Table, common *stat.Column) *keyedRows {
	aside := s.engine.DB.NewSession()
	defer aside.Close()
	txn := aside.Begin(kv.TxnOptions{ReadOnly: true})
	defer txn.Rollback()
	view, err := txn.View(s.engine.Context)
	if err != nil {
		return nil
	}
	defer view.Close()
	found := &keyedRows{of: t.Desc, rows: make([][]byte, min(common.N, stat.MostKeyed))}
	for i := range found.rows {
		row, there, err := view.Get(s.engine.Context, keycodec.Append(bytes.Clone(t.Prefix), t.Key[0].Column, common.Common, i))
		if err != nil {
			return nil
		}
		if len(row) > mostKeyedBytes {
			return &keyedRows{of: t.Desc}
		}
		if there {
			found.rows[i] = bytes.Clone(row)
		}
	}
	return found
}
