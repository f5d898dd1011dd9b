// Package clusterconf keeps the configuration that a whole cluster shares: the cluster-wide settings, the values of ALTER SYSTEM
// (alter_system.go) and the access rules (access_rules.go).
//
// Cluster-wide settings are set like any other, on any member. Each member reports its own configuration to the leader at a
// start and at a reload, and the most recent change wins. A value that merely remains in a member's files never overrides a later change.
package clusterconf

import (
	"maps"
	"slices"

	"datapunk/internal/setting"
	"datapunk/server/node/identity"
)

// Names lists the cluster-wide settings.
var Names = []string{"datapunk.archive", "datapunk.leader_region", "datapunk.log_keep_size", "datapunk.raft_groups", "datapunk.replace_after",
	"datapunk.rebalance_mode", "datapunk.rebalance_rate", "datapunk.voters", "max_slot_wal_keep_size"}

// Compared lists settings that stay each member's own, but change behaviour at a failover if they differ.
var Compared = []string{"datapunk.election_timeout", "max_logical_replication_workers", "max_prepared_transactions",
	"max_replication_slots", "max_wal_senders", "synchronous_commit", "wal_level"}

// Cell stores the State.
const Cell identity.Cell[State] = "cluster settings"

// State is the replicated configuration.
type State struct {
	Values   map[string]string            `json:"values"`
	Reported map[uint64]map[string]string `json:"reported"` // each member's last Report.Values
}

// Report is one member's own configuration.
type Report struct {
	Member uint64
	Values map[string]string // of the settings that its files or flags give
	// Altered names the settings that ALTER SYSTEM has set or reset since the last report. They count as changed in any case.
	Altered []string
}

// Merge applies a report, and forgets the reports of nodes that are no longer members.
func (s *State) Merge(r Report, members []uint64) {
	if s.Values == nil || s.Reported == nil {
		s.Values, s.Reported = map[string]string{}, map[uint64]map[string]string{}
	}
	maps.DeleteFunc(s.Reported, func(id uint64, _ map[string]string) bool { return !slices.Contains(members, id) })
	before, known := s.Reported[r.Member]
	s.Reported[r.Member] = r.Values
	for _, name := range Names {
		value, given := r.Values[name]
		old, was := before[name]
		current, decided := s.Values[name]
		altered := slices.Contains(r.Altered, name)
		switch {
		case given && (altered || !decided || known && (!was || old != value)):
			s.Values[name] = value
		case !given && (altered || was && old == current && !s.anyGives(name, current)):
			s.Values[name] = setting.Find(name).Default
		}
	}
}

func (s *State) anyGives(name, value string) bool {
	for _, values := range s.Reported {
		if own, given := values[name]; given && own == value {
			return true
		}
	}
	return false
}
