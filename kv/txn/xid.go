package txn

import "datapunk/kv"

// ReserveXID allocates an XID for a transaction that another node coordinates. The XID counts as in progress until
// EndXID is called, or until a local transaction that has taken it over with AdoptXID ends.
func (db *DB) ReserveXID() kv.XID { return db.pipeline.NewXID() }

// EndXID records whether the transaction with an XID from ReserveXID has committed or aborted.
func (db *DB) EndXID(x kv.XID, f kv.Fate) { db.pipeline.EndXID(x, f) }

// Progress returns which transactions had ended as of snapshot, like pg_current_snapshot, for a reader on another node.
// own is the reader's XID, which is not listed as running, or 0.
func (db *DB) Progress(snapshot kv.Timestamp, own kv.XID) *kv.Progress {
	return db.pipeline.Progress(snapshot, own)
}

func (t *txn) AdoptXID(x kv.XID) { t.also = append(t.also, x) }

func (t *txn) endAdoptedXIDs(f kv.Fate) {
	if t.redone == nil {
		for _, x := range t.also {
			t.db().EndXID(x, f)
		}
	}
}
