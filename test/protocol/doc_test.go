// Package protocol tests the wire protocol, drivers, authentication and HTTP.
package protocol

import "datapunk/server/servertest"

var _ = servertest.RegisterFlags()
