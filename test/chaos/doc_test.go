// Package chaos checks the histories of random transactions while nodes are killed, paused and cut off.
package chaos

import "datapunk/server/servertest"

var _ = servertest.RegisterFlags()
