package node

import (
	"cmp"
	"context"
	"crypto/rand"
	"fmt"
	"os"
	"path/filepath"
	"sync"
	"time"

	"datapunk/ext/engine"
	"datapunk/internal/clock"
	"datapunk/internal/durable"
	"datapunk/internal/pgerr"
	"datapunk/internal/setting"
	"datapunk/kv"
	"datapunk/kv/txn"
	"datapunk/server/backup"
	"datapunk/server/command/admin"
	"datapunk/server/config"
	"datapunk/server/maintenance/offline"
	"datapunk/server/node/identity"
	"datapunk/server/session"
	"datapunk/types/datetime"
)

// besideMemory is the memory by which a store is sized that is open beside the node's own.
const besideMemory = "256"

// openBackups prepares backups and restores. What one of before the start has left is removed.
func (s *service) openBackups(ctx context.Context, o config.Options) error {
	scratch := filepath.Join(o.Data, "backing")
	if err := cmp.Or(os.RemoveAll(scratch), durable.Mkdir(scratch, 0o700)); err != nil {
		return err
	}
	keeper := &backup.Keeper{DB: s.db, Data: o.Data, Scratch: scratch, Clock: s.clock, Entropy: rand.Reader,
		Identity: s.writerIdentity, Leading: s.engine.VerifyLeadership, Refused: s.targetRefused,
		Damaged: s.RecordDamage, Aside: s.engine.Aside, Keys: s.directory.Keys()}
	keeper.Attach(s.routed)
	s.engine.Backups = &admin.Backups{Keeper: keeper, RestoreNode: s.restoreNode}
	s.keepHistory()
	return s.openIdentity(ctx)
}

// writerIdentity implements backup.Keeper.Identity, which precedes every write to a target.
func (s *service) writerIdentity() (identity.State, error) {
	if s.IsStandby() {
		return identity.State{}, errOnStandby("making a backup")
	}
	return identity.Load(s.db)
}

// keepHistory brings datapunk.history into effect.
func (s *service) keepHistory() {
	s.routed.Linger(time.Duration(setting.History.In(s.configuration)) * time.Second)
}

// archive keeps the archive until end is called.
func (s *service) archive(ctx context.Context) (end func()) {
	ctx, stop := context.WithCancel(ctx)
	var running sync.WaitGroup
	inherit := s.activation.KeepArchive
	wanted := func() string {
		if inherit = inherit && !s.configuration.Given("datapunk.archive"); inherit {
			return s.engine.Backups.CurrentTarget()
		}
		return setting.Archive.In(s.configuration)
	}
	running.Go(func() { s.engine.Backups.Archive(ctx, wanted, s.journal.Printf) })
	return func() { stop(); running.Wait() }
}

// storeOpener opens the store of a directory that no node runs on.
func storeOpener(o config.Options) func(dir string) (kv.DB, error) {
	return func(dir string) (kv.DB, error) {
		o.Data = dir
		options := storeOptions(o, nil, storeLog{})
		options.Offline = true
		return txn.Open(options)
	}
}

// restoreNode implements admin.Backups.RestoreNode.
func (s *service) restoreNode(ctx context.Context, t *backup.Target, at backup.Moment) (restored admin.Store, r backup.Restored, done func(), err error) {
	dir, err := os.MkdirTemp(s.engine.Backups.Scratch, "restored-")
	if err != nil {
		return restored, r, nil, err
	}
	var db kv.DB
	var then *session.Engine
	remove := func() {
		if db != nil {
			_ = db.Close() // it is about to go
		}
		_ = os.RemoveAll(dir) // else the next start does it
	}
	open := storeOpener(config.Options{Settings: map[string]string{"datapunk.memory": besideMemory}})
	if r, err = t.Restore(ctx, at, dir, open); err == nil {
		db, err = open(dir)
	}
	if err == nil {
		err = s.sameNode(ctx, db, t)
	}
	if err == nil {
		then, err = newEngine(s.ctx, db, s.clock, s.options)
	}
	if err != nil {
		remove()
		return restored, r, nil, err
	}
	then.Memory, then.Temporary = s.engine.Memory, s.engine.Temporary
	then.Maintenance.CacheColumns(memoryOf(config.Options{Settings: map[string]string{"datapunk.memory": besideMemory}}).Columns)
	return then.Store(), r, remove, nil
}

// sameNode refuses the store of another node, whose OIDs mean other things.
func (s *service) sameNode(ctx context.Context, db kv.DB, t *backup.Target) error {
	own, err := s.engine.SystemID(ctx)
	other, also := (&session.Engine{DB: db, Entropy: rand.Reader}).SystemID(ctx)
	if err = cmp.Or(err, also); err != nil || own == other {
		return err
	}
	return pgerr.Newf(pgerr.ObjectNotInPrerequisiteState, "the backup in %s is of another node", t.Name).
		WithHint("Restore it into a directory of its own with datapunk restore --data, start that, and use pg_dump.")
}

// Restore makes the directory of a node as it was at a moment. The directory must be empty or not there; after an error it is
// empty again.
func Restore(ctx context.Context, t *backup.Target, at backup.Moment, dir string) (backup.Restored, error) {
	return restorer().Restore(ctx, t, at, dir, t.Restore)
}

// RestoreCluster is Restore for the first node of a cluster, which gets no shards until datapunk.restore_shards.
func RestoreCluster(ctx context.Context, t *backup.Target, at backup.Moment, dir string) (backup.Restored, error) {
	return restorer().Restore(ctx, t, at, dir, t.RestoreMeta)
}

// ParseTime reads a time as SQL does. One without a zone is of this machine's.
func ParseTime(text string) (time.Time, error) {
	zone, err := datetime.LoadZone(localZone())
	if err != nil {
		zone = datetime.UTC
	}
	at, err := datetime.ParseTimestampTZ(text, -1, &datetime.Style{Zone: zone, Now: sqlTime(clock.Wall{})})
	if err == nil && (at > 1<<62 || at < -1<<62 || at.GoTime().IsZero()) {
		err = fmt.Errorf("%q is no moment", text)
	}
	return at.GoTime().Local(), err
}

// askArchive is a follower's request for the leader's ArchiveStatus.
const askArchive = "report the archive"

func (s *service) ownArchiveStatus() backup.Status {
	if s.IsStandby() {
		return s.engine.Backups.Status("")
	}
	status := s.engine.Backups.Status(setting.Archive.In(s.configuration))
	if last, _ := identity.LastBackup.Load(s.db); last.After(status.LastBackup) {
		status.LastBackup = last
	}
	return status
}

// ArchiveStatus implements admin.Cluster. Only the leader archives, so a follower asks it.
func (s *service) ArchiveStatus(ctx context.Context) backup.Status {
	status := s.ownArchiveStatus()
	if m := s.Member(); m != nil && s.engine.Follows() {
		ctx, cancel := context.WithTimeout(ctx, 2*m.Election)
		defer cancel()
		own := status.LastBackup
		if (!m.HasLeader() || m.AskLeader(ctx, askArchive, nil, &status) != nil) && status.Target != "" {
			status.State, status.Error = "unknown", "no leader answers, or it runs an older version"
		}
		if own.After(status.LastBackup) {
			status.LastBackup = own
		}
	}
	return status
}

func restorer() offline.Restorer {
	return offline.Restorer{Open: storeOpener(config.Defaults()), Clock: clock.Wall{}, Entropy: rand.Reader}
}

// Drills implements engine.Monitor.
func (m monitor) Drills() ([]engine.Drill, error) { return offline.DrillHistory.Load(m.s.db) }

// Drill implements engine.Monitor.
func (m monitor) Drill(ctx context.Context) (engine.Drill, error) {
	s, d, archive := m.s, engine.Drill{Started: m.s.clock.Now()}, setting.Archive.In(m.s.configuration)
	switch {
	case s.engine.Follows():
		return d, pgerr.New(pgerr.ReadOnlySqlTransaction, "cannot execute dr_drill() during recovery")
	case archive == "":
		return d, pgerr.New(pgerr.ObjectNotInPrerequisiteState, "datapunk.archive is not set")
	case !s.drilling.TryLock():
		return d, pgerr.New(pgerr.ObjectInUse, "another recovery drill is running")
	}
	defer s.drilling.Unlock()
	err := offline.Drill{Keeper: s.engine.Backups.Keeper, Settings: map[string]string{"datapunk.memory": besideMemory},
		OpenStore: storeOpener, Open: openOffline, Clock: s.clock, Logf: s.journal.Printf}.Run(ctx, archive, &d)
	if ctx.Err() != nil {
		return d, ctx.Err()
	}
	return offline.RecordDrill(ctx, s.db, d, err)
}
