package standby

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"datapunk/internal/clock"
	"datapunk/internal/condlock"
	"datapunk/internal/setting"
	"datapunk/kv"
	"datapunk/kv/shard"
	"datapunk/kv/txn"
	"datapunk/server/backup"
	"datapunk/server/cluster/member"
)

// statusTimeout is how long a follower of a standby cluster waits for its leader's status.
const statusTimeout = time.Second

// pollInterval is the pause between two questions to the leader while a caller waits for a promotion or for shards.
const pollInterval = 20 * time.Millisecond

// Node is what a Replay needs from its node.
type Node struct {
	// Context is that of the node's start, and Living ends when the node stops.
	Context, Living context.Context
	Data            string // the data directory
	DB              *txn.DB
	Routed          *shard.DB
	// State is the replicated File of a standby cluster.
	State    *txn.ReplayState
	Keeper   *backup.Keeper
	Settings setting.Source
	Clock    clock.Clock

	// Watcher returns the watcher of the commits that are redone.
	Watcher func() kv.Watcher
	// Member returns nil unless the node is in a cluster.
	Member  func() *member.Member
	Follows func() bool
	// PromoteAlone makes a single standby writable, whose last commit has the given time.
	PromoteAlone func(ctx context.Context, store *txn.Standby, last time.Time) error
	Logf         func(format string, args ...any)
	// Fatal stops the node.
	Fatal func(error)
}

// Replay is a node's part in a standby, alone or as a member of a standby cluster. It implements replication.Standby.
type Replay struct {
	node      Node
	target    *backup.Target
	first     *File // with which a single standby was opened
	clustered atomic.Bool
	replayer  atomic.Pointer[Standby] // nil on a cluster's followers

	mu      condlock.Mutex // held while the replayer starts or stops
	cancel  func()
	closed  bool
	running sync.WaitGroup
}

// NewReplay prepares the replay of an archive. alone is the state of a single standby, and nil in a cluster.
func NewReplay(node Node, target *backup.Target, alone *File) *Replay {
	r := &Replay{node: node, target: target, first: alone}
	r.clustered.Store(alone == nil)
	return r
}

// StartAlone begins the replay of a single standby.
func (r *Replay) StartAlone() { r.startAlone(*r.first) }

// Target returns the archive.
func (r *Replay) Target() *backup.Target { return r.target }

// Replayer returns nil on the followers of a standby cluster.
func (r *Replay) Replayer() *Standby { return r.replayer.Load() }

// IsStandby reports whether the node still follows the archive, by itself or through its cluster. r may be nil.
func (r *Replay) IsStandby() bool { return r != nil && r.node.Follows() && r.Active() }

func (r *Replay) newReplayer(f File, store Store, save func(File) error, finish func(context.Context, time.Time) error) *Standby {
	return New(f, Options{Store: store, Save: save, Finish: finish, Tail: r.target.Tail(f.Cursor.Line, r.node.Keeper.Scratch),
		Backups: r.node.Keeper, Clock: r.node.Clock, Delay: r.Delay, Logf: r.node.Logf})
}

// start runs a replayer apart from the other background work, which a promotion restarts. over is nil outside a cluster.
func (r *Replay) start(over <-chan struct{}, create func(context.Context) *Standby) {
	r.stop()
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.closed {
		return
	}
	ctx, cancel := context.WithCancel(r.node.Context)
	replayer := create(ctx)
	r.cancel = cancel
	r.replayer.Store(replayer)
	r.running.Go(func() {
		select {
		case <-over:
			r.replayer.Store(nil)
			cancel()
		case <-ctx.Done():
		}
	})
	r.running.Go(func() {
		if err := replayer.Run(ctx); err != nil {
			r.node.Fatal(fmt.Errorf("promote the standby: %w", err))
		}
	})
}

func (r *Replay) startAlone(f File) {
	r.start(nil, func(context.Context) *Standby {
		store := r.node.DB.Standby(r.node.Watcher())
		return r.newReplayer(f, store, func(f File) error { return f.Save(r.node.Data) },
			func(ctx context.Context, last time.Time) error { return r.node.PromoteAlone(ctx, store, last) })
	})
}

func (r *Replay) stop() {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.cancel != nil {
		r.cancel()
	}
	r.running.Wait()
}

// Close stops the replay for good.
func (r *Replay) Close() {
	r.mu.Lock()
	r.closed = true
	r.mu.Unlock()
	r.stop()
}

func (r *Replay) ownDelay() time.Duration {
	return time.Duration(setting.RecoveryMinApplyDelay.In(r.node.Settings)) * time.Millisecond
}

// Delay returns the longest delay of any member.
func (r *Replay) Delay(f File) time.Duration {
	longest, m := r.ownDelay(), r.node.Member()
	for id, delay := range f.Delays {
		if delay > longest && (m == nil || slices.Contains(m.Members(), id)) { // m is nil early in a start
			longest = delay
		}
	}
	return longest
}

// Status returns the progress of replay on this node.
func (r *Replay) Status() Status {
	ctx, cancel := context.WithTimeout(r.node.Living, statusTimeout)
	defer cancel()
	return r.status(ctx)
}

func (r *Replay) status(ctx context.Context) Status {
	if replayer := r.replayer.Load(); replayer != nil {
		return replayer.Status()
	}
	return r.followerStatus(ctx)
}

func (r *Replay) Active() bool                     { return !r.clustered.Load() || r.node.State.Value() != nil }
func (r *Replay) Stopped(ctx context.Context) bool { return r.status(ctx).Failure != "" }
func (r *Replay) PauseState() string               { return r.Status().PauseState() }
func (r *Replay) Received() kv.Position            { return r.Status().Archived }

func (r *Replay) Pause(paused bool) error {
	if replayer := r.replayer.Load(); !r.clustered.Load() {
		return replayer.Pause(paused)
	}
	_, err := r.ask(r.node.Living, replayOrder{Pause: &paused})
	return err
}

func (r *Replay) Promote(ctx context.Context, wait bool) error {
	return r.PromoteWith(ctx, Request{}, wait)
}

// PromoteWith is Promote with a time limit or the acceptance of a loss.
func (r *Replay) PromoteWith(ctx context.Context, request Request, wait bool) error {
	replayer := r.replayer.Load()
	if m := r.node.Member(); m != nil {
		return r.promoteCluster(ctx, m, request, wait)
	} else if r.clustered.Load() {
		return ErrFounding()
	}
	return replayer.PromoteAt(ctx, request, wait)
}
