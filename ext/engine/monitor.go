package engine

import (
	"context"
	"time"

	"datapunk/ext"
	"datapunk/kv/mvcc"
	"datapunk/kv/warming"
	"datapunk/types"
)

// Monitor is the server's ext.Monitor.
type Monitor interface {
	ext.Monitor
	Caches
	Usage
	Loads
	Recovery
	Tablespaces() Tablespaces
	// Reencrypt rewrites the sstables that do not have the current data key.
	Reencrypt(context.Context) error
}

// MonitorOf returns the Monitor of a node.
func MonitorOf(h ext.Host) Monitor { return h.Monitor().(Monitor) }

// Caches gives access to a node's caches.
type Caches interface {
	Caches() []CacheStats
	RowCache() *mvcc.Cache
	Warmer() *warming.Warmer
}

// CacheStats describe one cache. A nil field is not tracked by that cache.
type CacheStats struct {
	Name                               string
	Policy                             *string
	Hits, Misses                       int64
	Entries, Bytes, Capacity, Pinned   *int64
	Evictions, Invalidations, Bypasses *int64
	Peers                              *PeerStats
}

// PeerStats count a cache's exchanges with other nodes.
type PeerStats struct{ Hits, Misses, Served, Failures int64 }

// Usage reports what advice on indexes and settings is based on.
type Usage interface {
	// IndexUsage asks all nodes, and fails if one does not answer.
	IndexUsage(ctx context.Context, database types.OID) (IndexUsage, error)
	// Machine returns what the machine and the control group allow. bytes is 0 if that is unknown.
	Machine() (cores int, bytes int64)
}

// IndexUsage counts the index scans of a database. It travels between nodes as JSON.
type IndexUsage struct {
	Nodes  int
	Period time.Duration // for which all of them have counted
	Scans  map[types.OID]int64
}

// Add includes the counts of further nodes.
func (u *IndexUsage) Add(other IndexUsage) {
	if u.Nodes == 0 {
		u.Period, u.Scans = other.Period, map[types.OID]int64{}
	}
	u.Nodes, u.Period = u.Nodes+other.Nodes, min(u.Period, other.Period)
	for index, scans := range other.Scans {
		u.Scans[index] += scans
	}
}

// Loads reports the load of the cluster.
type Loads interface {
	// Loads asks each node that is neither dead nor drained. With an error it returns the answers that it has.
	Loads(ctx context.Context, window time.Duration) ([]Load, error)
}

// Load is the recent work of one node, as shares of its processors.
type Load struct {
	Leader bool
	// Total is all work. Clients is the part for statements, without the replay of commits, which more nodes would not lessen.
	Total, Clients float64
	// Node is 0 outside a cluster. A node of an earlier version leaves the fields after it zero.
	Node                                          uint64
	Cores                                         int
	MemoryBytes, DiskUsed, DiskFree, DiskCapacity int64
}

// Recovery controls standbys and recovery drills.
type Recovery interface {
	// StandbyStatus returns the rows of datapunk.standby_status.
	StandbyStatus() []ext.Row
	Promote(ctx context.Context, before time.Time, acceptLoss bool) error
	// RestoreShards completes a restore onto a cluster. source is empty unless the backup has moved.
	RestoreShards(ctx context.Context, source string) error
	// Drill runs a drill and records it. An error means that it did not run to its end.
	Drill(context.Context) (Drill, error)
	// Drills returns the recorded drills, oldest first.
	Drills() ([]Drill, error)
}

// Drill is the stored result of a recovery drill. Its fields are the columns of datapunk.dr_drill().
type Drill struct {
	Started     time.Time     `json:"started"`
	Problem     string        `json:"problem,omitempty"`
	Backup      string        `json:"backup,omitempty"`
	Replayed    int           `json:"replayed"`
	RestoredTo  time.Time     `json:"restored_to"`
	Recovery    time.Duration `json:"recovery"`
	Verify      time.Duration `json:"verify"`
	Loss        time.Duration `json:"loss"`
	LostCommits int64         `json:"lost_commits"`
	LostBytes   int64         `json:"lost_bytes"`
}
