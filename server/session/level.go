package session

import (
	"context"

	"datapunk/internal/clusterversion"
	"datapunk/internal/compat"
	"datapunk/internal/pgerr"
	"datapunk/server/cluster/upgrade"
)

// versionReporter is a host that can wait for the version of a node that has just joined.
type versionReporter interface {
	ReportedVersion(context.Context) clusterversion.Status
}

// CheckLevel refuses a compatibility level that some node lacks, since settings, statements and sessions move between nodes.
// It asks the node about its cluster, so it must not be called while a session is being opened.
func (e *Engine) CheckLevel(level compat.Level) error {
	needed := upgrade.Level(level.String()).Since()
	if needed == 0 || e.clusterVersion() >= needed {
		return nil
	}
	if m, ok := e.Host.Monitor().(versionReporter); ok && m.ReportedVersion(e.Context).Active >= needed {
		return nil
	}
	return pgerr.Newf(pgerr.FeatureNotSupported, "compatibility level %s cannot be used until all nodes are upgraded", level).
		WithHint("Upgrade or remove the older nodes, or set datapunk.compatibility to %s.", level-1)
}
