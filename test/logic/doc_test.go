// Package logic runs the SQL files of testdata and of the extensions, on plain nodes and on nodes that execute queries in unusual ways.
package logic

import "datapunk/server/servertest"

var _ = servertest.RegisterFlags()
