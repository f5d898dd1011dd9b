// Package fuzz runs random statements, and compares their results with PostgreSQL's or between two ways of executing them.
package fuzz

import "datapunk/server/servertest"

var _ = servertest.RegisterFlags()
