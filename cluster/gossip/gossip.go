// Package gossip lets every node of a cluster know which others are alive, and what they say of themselves
// (github.com/hashicorp/memberlist). It needs no leader and no majority, so it still answers when these are gone. Nothing
// that must be right depends on it: who is a member is the log's to say.
package gossip

import (
	"context"
	"encoding/json"
	"io"
	"net"
	"slices"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/hashicorp/memberlist"

	"datapunk/cluster/link"
	"datapunk/internal/clock"
)

// Facts are what a node says of itself.
type Facts struct {
	Region   string `json:"region,omitempty"`
	Zone     string `json:"zone,omitempty"`
	Version  string `json:"version"`
	Level    int    `json:"level,omitempty"` // what its program can do
	Sessions int    `json:"sessions"`
	Trouble  string `json:"trouble,omitempty"`  // why it does not follow the log
	Settings string `json:"settings,omitempty"` // the values of settings that should agree
	// Relayed lists the first few members that it reaches only through another. The rest is 0.
	Relayed [8]uint64 `json:"relayed,omitzero"`
}

// Options of a node's part in it.
type Options struct {
	Self    uint64
	Clock   clock.Clock
	Members func() []uint64 // as far as the log has told
	Facts   func() Facts
	Dial    func(ctx context.Context, to uint64, p link.Purpose) (*link.Conn, error)
}

// Gossip is a node's part in it.
type Gossip struct {
	Options
	list      *memberlist.Memberlist
	transport *transport
	said      atomic.Pointer[Facts]
	heard     heard
}

// tendEvery is how often missing members are looked for, and changed facts told.
const tendEvery = time.Second

// Start begins to gossip, until Close.
func Start(ctx context.Context, o Options) (g *Gossip, err error) {
	g = &Gossip{Options: o, transport: newTransport(ctx, o)}
	g.said.Store(new(o.Facts()))
	c := memberlist.DefaultLANConfig()
	c.Name, c.Transport, c.Delegate, c.Events, c.LogOutput = name(o.Self), g.transport, delegate{g}, &g.heard, io.Discard
	c.TCPTimeout, c.SuspicionMult, c.EnableCompression = 2*time.Second, 2, false
	c.DisableTcpPings = true // its packets go by TCP already
	if g.list, err = memberlist.Create(c); err != nil {
		return nil, err
	}
	g.transport.running.Go(g.tend)
	return g, nil
}

func name(id uint64) string { return strconv.FormatUint(id, 10) }

func (g *Gossip) tend() {
	for ctx := g.transport.ctx; ; {
		alive := g.Alive()
		for _, id := range g.Members() {
			if _, there := alive[id]; !there && ctx.Err() == nil {
				_, _ = g.list.Join([]string{name(id) + "/" + addressOf(id).String()}) // or the next time
			}
		}
		if now := g.Facts(); now != *g.said.Load() {
			g.said.Store(&now)
			_ = g.list.UpdateNode(time.Nanosecond) // it goes out without being waited for
		}
		if clock.Sleep(ctx, g.Clock, tendEvery) != nil {
			return
		}
	}
}

// Alive tells who is, and what each has said.
func (g *Gossip) Alive() map[uint64]Facts { return g.words(false) }

// Of returns what another node last said, and whether it is alive.
func (g *Gossip) Of(id uint64) (_ Facts, alive bool) {
	said, _ := g.heard.Load(id)
	w, _ := said.(word)
	return w.Facts, w.alive
}

// Known is as Alive, and has the last word of the members that have died since this node started.
func (g *Gossip) Known() map[uint64]Facts { return g.words(true) }

func (g *Gossip) words(dead bool) map[uint64]Facts {
	all, members := map[uint64]Facts{}, g.Members()
	g.heard.Range(func(id, said any) bool {
		if w := said.(word); (w.alive || dead) && slices.Contains(members, id.(uint64)) {
			all[id.(uint64)] = w.Facts
		}
		return true
	})
	all[g.Self] = g.Facts()
	return all
}

// Serve takes a link that another node has made for gossip, until it ends.
func (g *Gossip) Serve(c *link.Conn) { g.transport.serve(c) }

// Close tells the others that this node goes.
func (g *Gossip) Close() {
	_ = g.list.Leave(300 * time.Millisecond) // else they find out
	_ = g.list.Shutdown()
}

// delegate gives memberlist the node's facts.
type delegate struct{ *Gossip }

func (d delegate) NodeMeta(limit int) []byte {
	facts := *d.said.Load()
	for {
		text, _ := json.Marshal(facts)
		if len(text) <= limit {
			return text
		}
		facts.Trouble, facts.Zone = facts.Trouble[:len(facts.Trouble)/2], facts.Zone[:min(len(facts.Zone)*3/4, 63)]
	}
}

func (delegate) NotifyMsg([]byte)                {}
func (delegate) GetBroadcasts(int, int) [][]byte { return nil }
func (delegate) LocalState(bool) []byte          { return nil }
func (delegate) MergeRemoteState([]byte, bool)   {}

// addressOf is what memberlist knows a member by: an address of the range 100::/64, which is kept for what is never sent.
// The transport turns it into a link.
func addressOf(id uint64) *net.TCPAddr {
	ip := make(net.IP, net.IPv6len)
	ip[0] = 1
	for i := range 8 {
		ip[15-i] = byte(id >> (8 * i))
	}
	return &net.TCPAddr{IP: ip, Port: 1}
}
