// Package execution tests scans, column segments, compression, parallel operators and index methods on a whole node.
package execution

import "datapunk/server/servertest"

var _ = servertest.RegisterFlags()
