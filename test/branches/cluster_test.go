package branches

import "datapunk/server/nodetest"

// system is the nodes under test.
type system interface {
	// URL connects to a database by any node that is up.
	URL(database string) string
	// Followers connects to it at each node, without going through the leader.
	Followers(database string) []string
	// Fail stops the leader and returns when writes work again.
	Fail()
}

type oneNode struct{ *nodetest.Node }

func (n oneNode) URL(database string) string { return n.Node.URL("postgres", database) }
func (oneNode) Followers(string) []string    { return nil }
func (n oneNode) Fail()                      { n.Restart() }
