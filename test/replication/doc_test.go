// Package replication tests logical replication: subscriptions, slots and the replication protocol.
package replication

import "datapunk/server/servertest"

var _ = servertest.RegisterFlags()
