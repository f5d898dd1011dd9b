package ext

import "datapunk/internal/clusterversion"

// UpgradeMonitor is implemented by the server's Monitor.
type UpgradeMonitor interface{ ClusterVersion() clusterversion.Status }

// ClusterVersion returns the state of a rolling upgrade. Catalog changes are checked against it anyway; it is for work that should
// wait for the upgrade, which is over when Oldest is 0.
func ClusterVersion(h Host) clusterversion.Status {
	if m, ok := h.Monitor().(UpgradeMonitor); ok {
		return m.ClusterVersion()
	}
	return clusterversion.Status{Active: clusterversion.Current}
}
