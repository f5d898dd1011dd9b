package gossip

import (
	"encoding/json"
	"sync"

	"github.com/hashicorp/memberlist"
)

// heard is the Facts of the nodes that are alive, by ID. memberlist changes its own nodes while others read them, so they
// are copied when it tells of them.
type heard struct{ sync.Map }

func (h *heard) NotifyJoin(n *memberlist.Node)  { h.NotifyUpdate(n) }
func (h *heard) NotifyLeave(n *memberlist.Node) { h.Delete(idOf(n.Address())) }

func (h *heard) NotifyUpdate(n *memberlist.Node) {
	var facts Facts
	_ = json.Unmarshal(n.Meta, &facts) // it is alive, whatever it says
	h.Store(idOf(n.Address()), facts)
}
