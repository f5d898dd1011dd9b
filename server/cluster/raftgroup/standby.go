package raftgroup

import (
	"context"
	"encoding/json"
	"maps"
	"slices"

	"datapunk/kv"
	"datapunk/kv/shard"
)

// StandbyHost keeps the directory of a standby cluster, whose meta group is read-only.
type StandbyHost interface {
	// IsStandby reports whether the cluster replays an archive, and RelaysShards whether this node feeds data groups from it.
	IsStandby() bool
	RelaysShards() bool
	StandbyDirectory() []byte
	UpdateStandbyDirectory(change func([]byte) []byte) error
}

// IsStandby tells shard.Node that there is no oracle.
func (g *Manager) IsStandby() bool { return g.host.IsStandby() }

func (g *Manager) manages(db *shard.DB) bool { return db.Leads() || g.host.RelaysShards() }

func decodeDirectory(text []byte) (d directory, err error) {
	var records map[kv.GroupID]record
	if text != nil {
		err = json.Unmarshal(text, &records)
	}
	for _, id := range slices.Sorted(maps.Keys(records)) {
		d = append(d, record{ID: id, Ready: records[id].Ready, Nodes: records[id].Nodes})
	}
	return d, err
}

// saveRecords is writeRecords, also for a standby.
func (g *Manager) saveRecords(ctx context.Context, db *shard.DB, records ...record) error {
	if db.Leads() {
		return writeRecords(ctx, db, records...)
	}
	return g.host.UpdateStandbyDirectory(func(text []byte) []byte {
		d, _ := decodeDirectory(text) // the caller has read it
		all := map[kv.GroupID]record{}
		for _, r := range append(d, records...) {
			all[r.ID] = r
		}
		text, _ = json.Marshal(all)
		return text
	})
}

// AdoptDirectory stores a standby's directory in its meta group, which has become writable.
func AdoptDirectory(ctx context.Context, db *shard.DB, text []byte) error {
	d, err := decodeDirectory(text)
	if err != nil {
		return err
	}
	return writeRecords(ctx, db, d...)
}
