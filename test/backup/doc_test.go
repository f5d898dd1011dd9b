// Package backup tests backups, archives, restores to a point in time, and tablespaces.
package backup

import "datapunk/server/servertest"

var _ = servertest.RegisterFlags()
