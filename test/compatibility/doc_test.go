// Package compatibility tests a node against PostgreSQL's tools, compatibility levels and locales, and against what earlier releases stored.
package compatibility

import "datapunk/server/servertest"

var _ = servertest.RegisterFlags()
