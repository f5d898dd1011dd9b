package shard

import (
	"bytes"

	"datapunk/internal/sliceutil"
	"datapunk/kv"
)

// Large values are stored out of line, in an overflow storage, as with TOAST. Such a value must be in the same store as
// its row, since garbage collection keeps it as long as the row. Its ID therefore encodes the row's bucket. Tables
// distributed before cluster version 12 keep large values inline until they are rewritten.

// HasOverflow implements kv.Txn. On a coordinating follower it errs towards true, since the local replica may not have
// received the storage's first large value yet.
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

// PlaceValue returns id adjusted so that the large value falls in the same bucket as its row.
func (t *Txn) PlaceValue(id kv.ValueID, rowKey []byte) kv.ValueID {
	if rule := t.lookUp(storageOf(rowKey)).rule; rule != nil {
		return rule.ValueID(id, rowKey)
	}
	return id
}

// ReadOverflow implements kv.Txn. key usually names a large value. If it names the segment directory of a compressed
// storage, of which each Raft group has its own, use is called once per group.
func (t *Txn) ReadOverflow(key []byte, use func([]byte) error) (found bool, _ error) {
	if t.plain() {
		return t.Txn.ReadOverflow(key, use)
	}
	at, err := t.resolve(t.db.life, storageOf(key))
	if err != nil {
		return false, err
	}
	if at.rule == nil || kv.IsOverflow(key) && at.colocation.Owner(at.rule.Bucket(key)) == kv.MetaGroup { // any replica's copy is valid
		if found, err := t.Txn.ReadOverflow(key, use); found || err != nil || at.rule == nil && at.branch == nil {
			return found, err
		}
	}
	o := operation{kind: opReadOverflow}
	o.keys.Append(key, nil)
	for _, b := range t.holdersOf(at, key) {
		r, err := b.call(t.lenient(), &o)
		if err != nil {
			return false, err
		} else if r.rows.Len() == 0 {
			continue
		}
		if found, err = true, use(r.rows.Value(0)); err != nil || kv.IsOverflow(key) {
			return true, err
		}
	}
	if kv.IsOverflow(key) { // a past snapshot may be older than the rule
		return t.Txn.ReadOverflow(key, use)
	}
	return found, nil
}

// holdersOf returns the branches in which to look for a large value, most likely first. A shard move copies only
// current values, so an older one may still be in the group from which the transaction read its row.
func (t *Txn) holdersOf(at target, key []byte) []*branch {
	switch {
	case at.rule == nil:
		return []*branch{at.branch}
	case kv.IsOverflow(key):
		owner := t.valueBranch(at.colocation.Owner(at.rule.Bucket(key)))
		return append([]*branch{owner}, t.branches...)
	}
	return sliceutil.Map(at.colocation.Groups(), t.valueBranch)
}

// valueBranch returns the branch from which to read large values in a group, preferring an open local replica.
func (t *Txn) valueBranch(group kv.GroupID) *branch {
	for _, b := range t.branches {
		if b.group == group && b.replica != nil {
			return b
		}
	}
	return t.branch(group)
}

// readValues serves opReadOverflow, returning as many values as fit in a reply.
func (p *participant) readValues(keys *kv.Batch) (rows kv.Batch, read int, err error) {
	for ; err == nil && read < keys.Len() && rows.Size() < maxReplyBytes; read++ {
		key := keys.Key(read)
		_, err = p.txn.ReadOverflow(key, func(value []byte) error { rows.Append(key, value); return nil })
	}
	return rows, read, err
}

// ValueReader returns a reader that prefetches the large values of a distributed table in batches, to save round trips.
// It returns nil if the table is not distributed. keys lists the values' keys in the order in which they will be read.
func (t *Txn) ValueReader(id kv.StorageID, keys func() [][]byte) kv.OverflowReader {
	at := t.lookUp(id)
	if at.rule == nil {
		return nil
	}
	v := &valueReader{t: t, at: at, wanted: map[kv.GroupID][][]byte{}, fetched: map[string][]byte{}}
	for _, key := range keys() {
		v.wanted[v.owner(key)] = append(v.wanted[v.owner(key)], key)
	}
	return v
}

type valueReader struct {
	t       *Txn
	at      target
	wanted  map[kv.GroupID][][]byte
	fetched map[string][]byte // values that have not been read yet
}

func (v *valueReader) owner(key []byte) kv.GroupID {
	return v.at.colocation.Owner(v.at.rule.Bucket(key))
}

func (v *valueReader) ReadOverflow(key []byte, use func([]byte) error) (bool, error) {
	if group := v.owner(key); group != kv.MetaGroup && len(v.wanted[group]) > 0 && bytes.Equal(v.wanted[group][0], key) {
		o := operation{kind: opReadOverflow}
		for _, key := range v.wanted[group] {
			o.keys.Append(key, nil)
		}
		r, err := v.t.valueBranch(group).call(v.t.lenient(), &o)
		if err != nil {
			return false, err
		}
		v.wanted[group] = v.wanted[group][r.read:]
		for i := range r.rows.Len() {
			v.fetched[string(r.rows.Key(i))] = r.rows.Value(i)
		}
	}
	value, ok := v.fetched[string(key)]
	if !ok {
		return v.t.ReadOverflow(key, use)
	}
	delete(v.fetched, string(key))
	return true, use(value)
}
