package node

import (
	"cmp"
	"context"
	"crypto/rand"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"datapunk/catalog/desc"
	"datapunk/internal/clusterversion"
	"datapunk/internal/setting"
	"datapunk/kv"
	"datapunk/server/backup"
	"datapunk/server/cluster/standby"
	"datapunk/server/config"
	"datapunk/server/node/identity"
	"datapunk/server/settings/clusterconf"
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
	if state.Fenced != "" {
		s.fence.raised.Store(true)
		s.journal.Printf("this node is fenced: %s. %s", state.Fenced, fenceAdvice)
	}
	if state.Restored != nil && !standby.Is(s.options.Data) && s.replayState.Value() == nil {
		s.journal.Printf("restored from %s. %s", state.Restored.Source, identity.RestoredAdvice)
	}
	if setting.MaxLogicalReplicationWorkers.In(s.configuration) == 0 {
		s.journal.Printf("subscriptions are paused, because max_logical_replication_workers is 0")
	}
	system, err := s.engine.SystemID(ctx) // every backup has to have it
	s.fence.system.Store(system)
	return err
}

// subscriptionPaused implements subscriber.Node.Paused.
func (s *service) subscriptionPaused(subscription types.OID) bool {
	state, err := identity.Load(s.db)
	return err != nil || state.Paused(subscription) || setting.MaxLogicalReplicationWorkers.In(s.configuration) == 0
}

// markRestored makes the store in dir a restored copy, on a timeline of its own.
func markRestored(ctx context.Context, t *backup.Target, r backup.Restored, dir string) (err error) {
	owner, err := t.Owner(ctx)
	if err != nil {
		return err
	}
	db, err := storeOpener(config.Defaults())(dir)
	if err != nil {
		return err
	}
	defer func() { err = cmp.Or(err, db.Close()) }()
	next, err := identity.NextOID(db)
	if err != nil {
		return err
	}
	return markCopy(ctx, db, identity.Restore{Source: t.Name, Time: r.Last, NextOID: next}, owner)
}

// markCopy is markRestored for an open store. owner is that of the target, if it is known.
func markCopy(ctx context.Context, db kv.DB, origin identity.Restore, owner identity.ID) error {
	err := identity.Update(ctx, db, func(s *identity.State) error {
		s.Created, s.Fenced, s.Restored = time.Time{}, "", &origin
		if owner.System != s.System {
			return s.Fork(rand.Reader)
		}
		return s.Fork(rand.Reader, owner) // which may be a later timeline than the restored one
	})
	return cmp.Or(err, identity.LastBackup.Store(ctx, db, time.Time{}), clusterconf.Cell.Store(ctx, db, clusterconf.State{}))
}
