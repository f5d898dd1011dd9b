package auth

import (
	"sync"
	"sync/atomic"

	"datapunk/ext"
	"datapunk/types"
)

// node is the service's state on a node. Requests run on the leader, so one process sees all attempts.
type node struct {
	limiter   *limiter
	hasher    *hasher
	counters  sync.Map // the OID of a database → *counters
	issuers   sync.Map // the URL of a provider → *oidc.Issuer
	hookCalls atomic.Int64
}

// nodeOf keeps the state in the map of outbox.Start, whose other keys are OIDs.
func nodeOf(h ext.Host) *node {
	state, _ := h.State(extension) // Start cannot fail
	n, found := state.(*sync.Map).Load(extension)
	if !found {
		n, _ = state.(*sync.Map).LoadOrStore(extension, &node{limiter: newLimiter(), hasher: newHasher(h)})
	}
	return n.(*node)
}

func (n *node) countersOf(database types.OID) *counters {
	c, _ := n.counters.LoadOrStore(database, new(counters))
	return c.(*counters)
}
