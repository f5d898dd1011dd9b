package raftgroup

import (
	"context"
	"encoding/binary"
	"encoding/json"
	"fmt"

	"datapunk/kv"
	"datapunk/kv/shard"
)

// directoryTag begins the keys of groups in kv.PlacementStorage.
const directoryTag = 'g'

// record is a group's entry in the directory.
type record struct {
	ID    kv.GroupID `json:"-"`
	Ready bool       `json:"ready"`
	// Nodes had its replicas when it last had a leader. They are reported while no replica answers.
	Nodes []uint64 `json:"nodes,omitempty"`
}

// directory has all records, by ID.
type directory []record

func tagPrefix(tag byte) []byte { return append(kv.StoragePrefix(nil, kv.PlacementStorage), tag) }

func readDirectory(ctx context.Context, db *shard.DB) (d directory, _ error) {
	s := db.DB.NewSession()
	defer s.Close()
	scan := s.Begin(kv.TxnOptions{ReadOnly: true}).LatestScan(kv.Span{Start: tagPrefix(directoryTag), End: tagPrefix(directoryTag + 1)}, kv.ScanOptions{})
	defer scan.Close()
	for batch := new(kv.Batch); ; {
		if err := scan.Next(ctx, batch, 256); err != nil || batch.Len() == 0 {
			return d, err
		}
		for i := range batch.Len() {
			var r record
			id := batch.Key(i)[kv.StorageLen+1:]
			if len(id) != 4 || json.Unmarshal(batch.Value(i), &r) != nil {
				return nil, fmt.Errorf("%w: group record %x", kv.ErrCorrupt, batch.Key(i))
			}
			r.ID = kv.GroupID(binary.BigEndian.Uint32(id))
			d = append(d, r)
		}
	}
}

// writeRecords commits a transaction of its own.
func writeRecords(ctx context.Context, db *shard.DB, records ...record) error {
	s := db.DB.NewSession()
	defer s.Close()
	t := s.Begin(kv.TxnOptions{})
	for _, r := range records {
		key := binary.BigEndian.AppendUint32(tagPrefix(directoryTag), uint32(r.ID))
		value, _ := json.Marshal(r)
		if err := t.LockRow(ctx, key, kv.Exclusive, kv.Wait{}); err != nil {
			return err
		}
		if err := t.Put(key, value); err != nil {
			return err
		}
	}
	_, err := t.Commit(ctx)
	return err
}

func (d directory) ready() (ids []kv.GroupID) {
	for _, r := range d {
		if r.Ready {
			ids = append(ids, r.ID)
		}
	}
	return ids
}

// unused returns the numbers of the next groups.
func (d directory) unused(count int) (ids []kv.GroupID) {
	last := kv.MetaGroup
	if len(d) > 0 {
		last = d[len(d)-1].ID
	}
	for i := range count {
		ids = append(ids, last+1+kv.GroupID(i))
	}
	return ids
}

// ownDirectory is readDirectory for any node. A standby may have replayed records of its primary's.
func (g *Manager) ownDirectory(ctx context.Context, db *shard.DB) (directory, error) {
	if g.host.IsStandby() {
		return decodeDirectory(g.host.StandbyDirectory())
	}
	return readDirectory(ctx, db)
}
