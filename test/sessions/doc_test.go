// Package sessions tests the life of a session: its settings, limits, log and termination.
package sessions

import "datapunk/server/servertest"

var _ = servertest.RegisterFlags()
