package shard

import "datapunk/kv"

// A large value has to be in its row's store, whose garbage collection keeps it as long as the row. Its key does not tell the row's
// bucket, so hash-distributed tables keep large values in line.

// HasOverflow implements kv.Txn. A follower's replica may not know of the first large value yet.
func (t *Txn) HasOverflow(id kv.StorageID) bool {
	if rule := t.lookUp(id).rule; rule != nil {
		return rule.Overflow
	}
	return t.remote || t.Txn.HasOverflow(id)
}

// CanOverflow implements kv.Txn.
func (t *Txn) CanOverflow(id kv.StorageID) bool {
	if rule := t.lookUp(id).rule; rule != nil {
		return rule.Overflow
	}
	return t.Txn.CanOverflow(id)
}

// NewValueID implements kv.Txn.
func (t *Txn) NewValueID() kv.ValueID {
	if !t.remote && t.xid == 0 {
		return t.Txn.NewValueID()
	}
	t.values++
	return kv.MakeValueID(t.db.Visible(), t.XID(), t.values)
}

// ReadOverflow implements kv.Txn.
func (t *Txn) ReadOverflow(key []byte, use func([]byte) error) (bool, error) {
	at, err := t.find(t.db.life, key)
	if err != nil {
		return false, err
	} else if at.branch == nil {
		return t.Txn.ReadOverflow(key, use)
	}
	r, err := at.branch.call(t.db.life, &operation{kind: opReadOverflow, key: key})
	if err != nil || !r.latest.Found {
		return false, err
	}
	return true, use(r.latest.Value)
}
