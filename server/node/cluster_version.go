package node

import (
	"context"
	"time"

	"datapunk/internal/clock"
	"datapunk/internal/clusterversion"
	"datapunk/kv/shard"
	"datapunk/kv/store"
	"datapunk/server/cluster/upgrade"
)

// firstReportWait is how long a catalog change waits for the version of a member that has just joined.
const firstReportWait = 5 * time.Second

// gatedCluster implements upgrade.Cluster.
type gatedCluster struct{ s *service }

func (c gatedCluster) Version(ctx context.Context) (status clusterversion.Status) {
	ctx, cancel := context.WithTimeout(ctx, firstReportWait)
	defer cancel()
	for certain := false; ; {
		if m := c.s.Member(); m != nil {
			status, certain = m.ClusterVersion()
		}
		if certain || clock.Sleep(ctx, c.s.clock, firstReportWait/100) != nil {
			return status
		}
	}
}

// Require also raises the directory's format, which is all that the first releases check.
func (c gatedCluster) Require(v clusterversion.Version) error {
	for old := c.s.required.Load(); old < int64(v); old = c.s.required.Load() {
		c.s.required.CompareAndSwap(old, int64(v))
	}
	return c.s.db.UpgradeFormat(upgrade.FormatOf(v))
}

func (n *Node) requiredVersion() clusterversion.Version {
	return clusterversion.Version(n.required.Load())
}

// ClusterVersion is for ext.ClusterVersion.
func (m monitor) ClusterVersion() clusterversion.Status {
	status := clusterversion.Status{Active: clusterversion.Current}
	if member := m.s.Member(); member != nil {
		status, _ = member.ClusterVersion()
	}
	return status
}

// ReportedVersion is ClusterVersion after a brief wait for the first report of a new member.
func (m monitor) ReportedVersion(ctx context.Context) clusterversion.Status {
	return gatedCluster(m).Version(ctx)
}

var _ shard.RuleGate = shardHost{}

// AdmitRule precedes a new placement rule, which the releases before 0.4 would misread.
func (h shardHost) AdmitRule(context.Context) error {
	return h.s.db.UpgradeFormat(store.FormatOrderedCommits)
}
