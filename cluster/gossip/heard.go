package gossip

import (
	"encoding/json"
	"sync"

	"github.com/hashicorp/memberlist"
)

// heard is the last word of each node, by ID. memberlist changes its own nodes while others read them, so they
// are copied when it tells of them.
type heard struct{ sync.Map }

type word struct {
	Facts
	alive bool
}

func (h *heard) NotifyJoin(n *memberlist.Node)   { h.note(n, true) }
func (h *heard) NotifyUpdate(n *memberlist.Node) { h.note(n, true) }
func (h *heard) NotifyLeave(n *memberlist.Node)  { h.note(n, false) }

func (h *heard) note(n *memberlist.Node, alive bool) {
	w := word{alive: alive}
	_ = json.Unmarshal(n.Meta, &w.Facts) // it is there, whatever it says
	h.Store(idOf(n.Address()), w)
}
