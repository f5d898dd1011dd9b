// Package servertest runs nodes with all bundled extensions inside a test, and has what the tests of a whole server share:
// clients, clusters, backups, a scratch PostgreSQL, and the reader of the SQL files in testdata. Those tests are in the folders of
// test, by subject, or beside their feature. A test that needs only some extensions uses package nodetest.
package servertest

import (
	"io"
	"testing"

	_ "datapunk/ext/contrib" // the extensions that every server has
	"datapunk/server/config"
	"datapunk/server/node"
	"datapunk/server/nodetest"
)

// Start starts a node on a fresh directory and a free port, stopped when the test
// ends, and returns its URL.
func Start(t testing.TB) string {
	t.Helper()
	return StartAt(t, t.TempDir())
}

// StartAt starts a node on a directory.
func StartAt(t testing.TB, dir string) string {
	t.Helper()
	return StartWith(t, config.Options{Data: dir, Listen: "127.0.0.1:0"})
}

// StartWith starts a node with options of the test's own.
func StartWith(t testing.TB, o config.Options) string {
	t.Helper()
	if Replayed() != "" {
		return startForReplay(t, o)
	}
	return URL(StartNode(t, o))
}

// URL is where a node is reached.
func URL(n *node.Node) string {
	return "postgres://postgres@" + n.Addr() + "/postgres?sslmode=disable"
}

// StartNode is StartWith for a test that looks into the node.
func StartNode(t testing.TB, o config.Options) *node.Node {
	t.Helper()
	if o.Log == nil {
		o.Log = io.Discard
	}
	o.Settings = nodetest.WithOrganization(o.Settings)
	n, err := nodetest.StartNode(t, o)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := n.Stop(); err != nil {
			t.Error(err)
		}
	})
	return n
}
