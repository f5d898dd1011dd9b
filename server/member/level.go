package member

import (
	"datapunk/cluster/gossip"
	"datapunk/kv/store"
)

// Level is what a node's program does in a cluster. During an upgrade the nodes have different ones, which gossip tells. Each level
// has all of those before it, and a node that tells none has 0.
type Level int

// The levels.
const (
	// Relays: as a leader it puts notifications into the stream. Nodes below it pass these notes over.
	Relays Level = 1
	// SharesSettings: it obeys cluster-wide settings and the owner of an archive, and stops when its cluster is retired.
	SharesSettings Level = 2
	// ReadsFormat2: it reads rows with large values stored out of line.
	ReadsFormat2 Level = 3
	// ReadsFormat3: it redoes pins and forks.
	ReadsFormat3 Level = 4
	// HostsGroups: it reads placement records, and hosts replicas of data groups.
	HostsGroups Level = 5

	ownLevel = HostsGroups
)

// Reads returns the first level that reads a version of the format.
func Reads(format int) Level {
	if format >= store.FormatGroups {
		return HostsGroups
	}
	if format >= store.FormatForks {
		return ReadsFormat3
	}
	return ReadsFormat2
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
