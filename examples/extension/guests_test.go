package main

import (
	"os"
	"testing"

	"datapunk/ext"
	"datapunk/test/lifecycle"
)

// TestMain lets the suite start this test binary as the server.
func TestMain(m *testing.M) {
	if len(os.Args) > 1 && os.Args[1][0] != '-' {
		main()
		return
	}
	ext.Register(extension)
	m.Run()
}

func TestLifecycle(t *testing.T) {
	lifecycle.Suite{Binary: os.Args[0], Fixtures: []lifecycle.Fixture{{
		Kind:     "guest list",
		Install:  "CREATE EXTENSION greet",
		Create:   "SELECT add_guest_list('party', '{table}', '{column}')",
		Exercise: "INSERT INTO {table} (id) VALUES ({n})",
		Works:    "SELECT count(*) = (SELECT count(*) FROM {table}) FROM greet_guests('party')",
		Refuses:  []string{"drop its column"},
	}}}.Run(t)
}
