// Package cluster tests nodes in a cluster: replication, failover, recovery from disasters, and distributed tables and queries.
package cluster

import "datapunk/server/servertest"

var _ = servertest.RegisterFlags()
