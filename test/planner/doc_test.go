// Package planner tests that plans, cached or not, give the right rows at the expected cost.
package planner

import "datapunk/server/servertest"

var _ = servertest.RegisterFlags()
