package member

import (
	"datapunk/cluster/gossip"
	"datapunk/internal/clusterversion"
	"datapunk/kv/store"
)

// Level is the cluster version of a node's binary, which gossip reports.
type Level = clusterversion.Version

// Reads returns the first level that reads a version of the format.
func Reads(format int) Level {
	if format >= store.FormatOrderedCommits {
		return clusterversion.OrdersCommits
	}
	if format >= store.FormatGroups {
		return clusterversion.HostsGroups
	}
	if format >= store.FormatForks {
		return clusterversion.ReadsFormat3
	}
	return clusterversion.ReadsFormat2
}

// Below gives a node that is known to be below a level, or 0. A node that is down counts by its last word.
func (m *Member) Below(l Level) uint64 { return below(m.gossip.Known(), l) }

func below(known map[uint64]gossip.Facts, l Level) (first uint64) {
	for id, facts := range known {
		if Level(facts.Level) < l && (first == 0 || id < first) {
			first = id
		}
	}
	return first
}

// AllAt reports whether every member is known to have reached a level.
func (m *Member) AllAt(l Level) bool {
	known := m.gossip.Known()
	return below(known, l) == 0 && len(known) >= len(m.group.Status().Roster.Members)
}

// Alone tells whether the cluster has no other member.
func (m *Member) Alone() bool { return len(m.group.Status().Roster.Members) == 1 }

// AliveBelow reports whether another node is alive, and below a level.
func (m *Member) AliveBelow(node uint64, l Level) bool {
	facts, alive := m.gossip.Of(node)
	return alive && Level(facts.Level) < l
}
