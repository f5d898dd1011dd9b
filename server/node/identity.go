package node

import (
	"bytes"
	"context"
	"crypto/rand"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"time"

	"datapunk/catalog/desc"
	"datapunk/cluster/link"
	"datapunk/internal/clusterversion"
	"datapunk/internal/setting"
	"datapunk/server/auth"
	"datapunk/server/backup"
	"datapunk/server/cluster/member"
	"datapunk/server/cluster/standby"
	"datapunk/server/node/identity"
	"datapunk/types"
)

// archiveProbeTimeout is how long the creation of a database waits for the configured archive to answer.
const archiveProbeTimeout = 5 * time.Second

// mayCreate refuses to create a database where an existing one was expected: its disk was probably lost, or is not mounted.
func (n *Node) mayCreate(ctx context.Context) error {
	data := n.options.Data
	for _, name := range []string{"FORMAT", "rows"} {
		if _, err := os.Stat(filepath.Join(data, name)); !os.IsNotExist(err) {
			return nil
		}
	}
	const remedy = "Mount its disk, run datapunk restore, or join its cluster with --join"
	if n.options.NoCreate {
		return fmt.Errorf("%s has no database, and --no-create is given. %s", data, remedy)
	}
	target, err := backup.Open(setting.Archive.In(n.configuration))
	if err != nil {
		return nil // there is no archive, or the archiver reports the error
	}
	ctx, cancel := context.WithTimeout(ctx, archiveProbeTimeout)
	defer cancel()
	if used, _ := target.HasBackups(ctx); used { // a target that answers later is still protected by its owner record
		return fmt.Errorf("%s has no database, but its archive %s has the backups of one. %s. For a new database, set another datapunk.archive",
			data, target.Name, remedy)
	}
	return nil
}

// openIdentity gives a new database its identity, and logs what keeps an existing one from full service.
func (s *service) openIdentity(ctx context.Context) error {
	state, err := identity.Load(s.db)
	if err != nil {
		return err
	}
	next, err := identity.NextOID(s.db)
	if err == nil && state.ID == (identity.ID{}) {
		err = identity.Update(ctx, s.db, func(state *identity.State) error {
			if state.Created = s.clock.Now().UTC(); next == desc.FirstUser {
				state.FirstVersion = int(clusterversion.Current)
			}
			return state.Fork(rand.Reader)
		})
	}
	if err != nil {
		return err
	}
	s.fence.Open(state, s.journal.Printf)
	if state.Restored != nil && !standby.Is(s.options.Data) && s.replayState.Value() == nil {
		s.journal.Printf("restored from %s. %s", state.Restored.Source, identity.RestoredAdvice)
	}
	if setting.MaxLogicalReplicationWorkers.In(s.configuration) == 0 {
		s.journal.Printf("subscriptions are paused, because max_logical_replication_workers is 0")
	}
	system, err := s.engine.SystemID(ctx) // every backup has to have it
	s.fence.SetSystem(system)
	return err
}

// subscriptionPaused implements subscriber.Node.Paused.
func (s *service) subscriptionPaused(subscription types.OID) bool {
	state, err := identity.Load(s.db)
	return err != nil || state.Paused(subscription) || setting.MaxLogicalReplicationWorkers.In(s.configuration) == 0
}

// SystemDigest implements member.Host.
func (h host) SystemDigest() string { return h.fence.SystemDigest() }

// refuseLink answers a node that takes this one for a member, and passes its call to superviseCluster.
func (n *Node) refuseLink(conn net.Conn) {
	link.Refuse(conn)
	now := n.clock.Now()
	var expected link.Expectation
	if link.Receive(conn, &expected) != nil || expected.Member == 0 || n.options.Join != "" || member.Is(n.options.Data) {
		return
	}
	trusted := n.clients.TrustsAsSuperuser(conn)
	challenge, proof, _ := link.Challenge(conn) // a member of release 0.5 hangs up
	call := identity.Call{Member: expected.Member, System: expected.System, Time: now, Authorized: func() bool {
		superuser, _ := n.Superuser()
		return trusted || auth.Proves(proof, challenge, superuser.Name, n.options.Password)
	}}
	call.Host, _, _ = net.SplitHostPort(conn.RemoteAddr().String())
	select {
	case n.fence.Calls <- call:
	default:
	}
}

// considerFence ends all sessions if a call fences the node.
func (s *service) considerFence(ctx context.Context, call identity.Call) {
	if refusal := s.fence.Consider(ctx, s.db, call, s.options.NoCreate, s.journal.Printf); refusal != nil {
		s.sessions.Terminate(refusal)
	}
}

// fenced returns the error that clients of a fenced node get, or nil.
func (s *service) fenced() error { return s.fence.Check(s.db) }

// Prove implements member.Host.
func (h host) Prove(challenge string) string {
	if s := h.service.Load(); s != nil {
		if shared, err := s.engine.Catalog.Latest(0); err == nil {
			return auth.Proof(shared.Role(desc.Superuser).Password, challenge)
		}
	}
	return ""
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
