package member

import (
	"context"
	"net"
	"slices"
	"sync"

	"datapunk/cluster/consensus"
	"datapunk/cluster/link"
	"datapunk/internal/clock"
	"datapunk/internal/maputil"
)

// Addresses are kept in the Raft log, so changing one takes a leader. When a majority has moved there is none. Members then
// find each other through Options.Seeds and the addresses that still work, elect a leader, and record their new addresses.

// addressBook has the addresses at which members were found, as long as the roster has outdated ones.
type addressBook struct {
	mu      sync.Mutex
	moves   map[consensus.ID]move
	ownHost string // the local address of the last link that discovery made
}

type move struct{ from, to string }

func (b *addressBook) resolve(x consensus.Member) string {
	b.mu.Lock()
	defer b.mu.Unlock()
	if move, ok := b.moves[x.ID]; ok && move.from == x.Address {
		return move.to
	}
	delete(b.moves, x.ID)
	return x.Address
}

// found records where a member says it is.
func (m *Member) found(id consensus.ID, address string) {
	x, known := find(m.group.Status().Roster, id)
	if !known || address == "" || id == m.self {
		return
	}
	b := &m.addresses
	b.mu.Lock()
	defer b.mu.Unlock()
	maputil.Put(&b.moves, id, move{x.Address, address})
}

func (m *Member) peerAddresses() (list []string) {
	for _, x := range m.group.Status().Roster.Members {
		if x.ID != m.self {
			list = append(list, m.addresses.resolve(x))
		}
	}
	return list
}

// ownAddress returns the address at which the others should reach this node. If it has to be guessed, the host that the
// roster has is the best guess for as long as it belongs to this machine.
func (m *Member) ownAddress() string {
	if !m.Guessed {
		return m.Address
	}
	own, _ := find(m.group.Status().Roster, m.self)
	_, port, _ := net.SplitHostPort(m.Address)
	host, _, _ := net.SplitHostPort(own.Address)
	m.addresses.mu.Lock()
	seen := m.addresses.ownHost
	m.addresses.mu.Unlock()
	switch {
	case !foreignIP(host):
		return net.JoinHostPort(host, port)
	case seen != "":
		return net.JoinHostPort(seen, port)
	}
	return m.Address
}

// foreignIP reports whether host is an IP address that no interface of this machine has.
func foreignIP(host string) bool {
	ip := net.ParseIP(host)
	all, err := net.InterfaceAddrs()
	return ip != nil && !ip.IsLoopback() && err == nil && !slices.ContainsFunc(all, func(a net.Addr) bool {
		network, ok := a.(*net.IPNet)
		return ok && network.IP.Equal(ip)
	})
}

// discover greets all candidate addresses whenever no leader is known.
func (m *Member) discover() {
	var rumoured []string // the peer addresses that members reported in the last round
	for {
		if !m.HasLeader() {
			candidates := slices.Compact(slices.Sorted(slices.Values(slices.Concat(m.Seeds, m.peerAddresses(), rumoured))))
			answers := make([][]string, len(candidates))
			var greeting sync.WaitGroup
			for i, address := range candidates {
				greeting.Go(func() { answers[i] = m.greet(address) })
			}
			greeting.Wait()
			rumoured = slices.Concat(answers...)
		}
		if clock.Sleep(m.life, m.Clock, againAfter) != nil {
			return
		}
	}
}

// greet exchanges addresses with whichever member answers at one, and returns the addresses of its peers.
func (m *Member) greet(address string) []string {
	ctx, cancel := context.WithTimeout(m.life, m.Election+againAfter)
	defer cancel()
	c, err := m.end().Dial(ctx, address, 0, link.Call)
	if err != nil {
		return nil
	}
	if consensus.ID(c.Peer) != m.self {
		m.addresses.mu.Lock()
		m.addresses.ownHost, _, _ = net.SplitHostPort(c.LocalAddr().String())
		m.addresses.mu.Unlock()
	}
	r, _ := exchange(ctx, c, request{Do: doGreet, ID: m.self, Address: m.ownAddress()}) // an older version names no addresses
	m.found(consensus.ID(c.Peer), r.Address)
	return r.Peers
}

// readdress records this node's address in the roster, if that has another.
func (m *Member) readdress() {
	for {
		own, known := find(m.group.Status().Roster, m.self)
		want := m.ownAddress()
		if !known || own.Address == want {
			return
		}
		_, _ = m.ask(m.life, request{Do: doReaddress, ID: m.self, Address: want}) // the next round sees whether it worked
		if clock.Sleep(m.life, m.Clock, againAfter) != nil {
			return
		}
	}
}
