package node

import (
	"bytes"
	"context"
	"crypto/rand"
	"crypto/sha256"
	"fmt"
	"net"
	"sync/atomic"
	"time"

	"datapunk/catalog/desc"
	"datapunk/cluster/link"
	"datapunk/server/auth"
	"datapunk/server/auth/authenticate"
	"datapunk/server/backup"
	"datapunk/server/cluster/member"
	"datapunk/server/node/identity"
	"datapunk/server/pgwire"
)

// A member that loses its disk and is started by its usual command comes up as a standalone primary. It learns better when
// its cluster calls it. Such a call fences only a database that is new, empty, or an inactive restored copy of the caller's, and only
// from a caller that knows what its superuser knows. A superuser can lift the fence (decision 027).

const (
	newDatabaseAge = 10 * time.Minute
	expectedFor    = time.Minute // how long after the last call datapunk.health warns
)

// fence is a node's state in memory about such calls.
type fence struct {
	calls  chan clusterCall
	last   atomic.Pointer[clusterCall]
	raised atomic.Bool   // identity.State.Fenced may be set
	system atomic.Uint64 // the system identifier, once a store has been open
}

type clusterCall struct {
	link.Expectation
	host             string
	at               time.Time
	challenge, proof string
	trusted          bool // the caller needs no password to be the superuser
}

func (c clusterCall) String() string {
	return fmt.Sprintf("a cluster with a member at %s expects its node %d at this address", c.host, c.Member)
}

const fenceAdvice = "If this node has lost its data, CALL datapunk.remove_node() in that cluster, and start with an empty directory and --join. " +
	"If it is meant to run alone, stop that cluster's nodes or remove it there, and run datapunk activate."

// SystemDigest implements member.Host.
func (h host) SystemDigest() string {
	system := h.fence.system.Load()
	if system == 0 {
		return ""
	}
	return fmt.Sprintf("%x", sha256.Sum256(fmt.Append(nil, system)))
}

// Prove implements member.Host.
func (h host) Prove(challenge string) string {
	if s := h.service.Load(); s != nil {
		if shared, err := s.engine.Catalog.Latest(0); err == nil {
			return auth.Proof(shared.Role(desc.Superuser).Password, challenge)
		}
	}
	return ""
}

// trustsAsSuperuser reports whether a connection could log in as the superuser without credentials.
func (n *Node) trustsAsSuperuser(conn net.Conn) bool {
	s, rules := n.service.Load(), n.rules.Load()
	if s == nil {
		return false
	} else if rules == nil {
		return !n.requiresPasswords(s) && n.fromOwnUser(conn)
	}
	shared, err := s.engine.Catalog.Latest(0)
	if err != nil {
		return false
	}
	r := shared.Role(desc.Superuser)
	rule, err := authenticate.FindRule(n.ctx, rules, pgwire.Client{Conn: conn, User: r.Name, Database: "postgres"}, true, shared, r)
	return err == nil && rule.Method == "trust" && rule.ClientCert == ""
}

// refuseLink answers a node that takes this one for a member.
func (n *Node) refuseLink(conn net.Conn) {
	link.Refuse(conn)
	call := clusterCall{at: n.clock.Now()}
	if link.Receive(conn, &call.Expectation) != nil || call.Member == 0 || n.options.Join != "" || member.Is(n.options.Data) {
		return
	}
	call.trusted = n.trustsAsSuperuser(conn)
	call.challenge, call.proof, _ = link.Challenge(conn) // a member of release 0.5 hangs up
	call.host, _, _ = net.SplitHostPort(conn.RemoteAddr().String())
	select {
	case n.fence.calls <- call:
	default:
	}
}

// considerFence fences the database if it cannot be the one that clients expect at this address.
func (s *service) considerFence(ctx context.Context, call clusterCall) {
	if last := s.fence.last.Swap(&call); last == nil || call.at.Sub(last.at) > expectedFor {
		s.journal.Printf("%s, but this node is in no cluster", call)
	}
	next, err := identity.NextOID(s.db)
	suspect := func(state identity.State) bool {
		if state.Restored != nil {
			return call.System == host{s.Node}.SystemDigest()
		}
		if s.options.NoCreate { // such a command cannot have replaced a lost disk by a new database
			return false
		}
		return !state.Created.IsZero() && (next == desc.FirstUser || call.at.Sub(state.Created) < newDatabaseAge)
	}
	state, failed := identity.Load(s.db)
	if err != nil || failed != nil || state.Fenced != "" || !suspect(state) {
		return
	}
	if superuser, _ := s.Superuser(); state.Restored == nil && !call.trusted && !auth.Proves(call.proof, call.challenge, superuser.Name, s.options.Password) {
		return
	}
	s.fence.raised.Store(true)
	err = identity.Update(ctx, s.db, func(state *identity.State) error {
		if suspect(*state) { // unless it was activated meanwhile
			state.Fenced = call.String()
		}
		return nil
	})
	refusal := s.fenced()
	if err != nil || refusal == nil {
		return // the cluster calls again
	}
	s.journal.Printf("this node is fenced: %s. %s", call, fenceAdvice)
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, e := range s.mu.sessions {
		e.session.End(refusal)
	}
}

// fenced returns the error that clients of a fenced node get, or nil.
func (s *service) fenced() error {
	if !s.fence.raised.Load() {
		return nil
	}
	state, err := identity.Load(s.db)
	if err != nil || state.Fenced == "" {
		return err
	}
	return errNotNow("this node is fenced: "+state.Fenced).WithHint("%s", fenceAdvice)
}

// forkAfterRecovery gives a recovered cluster its own timeline, with which it takes the archive from the old majority.
func (s *service) forkAfterRecovery(m *member.Member) error {
	proofs := m.Retirements()
	if len(proofs) == 0 {
		return nil
	}
	return identity.Update(s.ctx, s.db, func(state *identity.State) error {
		if bytes.Equal(state.Retirements, proofs) {
			return nil
		}
		state.Retirements = proofs
		return state.Fork(rand.Reader)
	})
}

// targetRefused lets the old majority learn of a recovery from the archive, even if it cannot reach the recovered node.
func (s *service) targetRefused(owner backup.Owner) {
	if m := s.Member(); m != nil {
		m.CheckRetired(owner.Retirements)
	}
}
