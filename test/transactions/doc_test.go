// Package transactions tests concurrent transactions and DDL on a whole node.
package transactions

import "datapunk/server/servertest"

var _ = servertest.RegisterFlags()
