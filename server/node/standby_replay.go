package node

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"datapunk/internal/condlock"
	"datapunk/internal/setting"
	"datapunk/kv"
	"datapunk/server/backup"
	"datapunk/server/cluster/standby"
)

// standbyStatusTimeout is how long a follower of a standby cluster waits for its leader's status.
const standbyStatusTimeout = time.Second

// replay is a node's part in a standby. It implements replication.Standby.
type replay struct {
	s         *service
	target    *backup.Target
	first     *standby.File // with which a single standby was opened
	clustered atomic.Bool
	replayer  atomic.Pointer[standby.Standby] // nil on a cluster's followers

	mu      condlock.Mutex // held while the replayer starts or stops
	cancel  func()
	closed  bool
	running sync.WaitGroup
}

func (r *replay) newReplayer(f standby.File, store standby.Store, save func(standby.File) error, finish func(context.Context, time.Time) error) *standby.Standby {
	return standby.New(f, standby.Options{Store: store, Save: save, Finish: finish, Tail: r.target.Tail(f.Cursor.Line, r.s.engine.Backups.Scratch),
		Backups: r.s.engine.Backups.Keeper, Clock: r.s.clock, Delay: r.delay, Logf: r.s.journal.Printf})
}

// start runs a replayer apart from the other background work, which a promotion restarts. over is nil outside a cluster.
func (r *replay) start(over <-chan struct{}, create func(context.Context) *standby.Standby) {
	r.stop()
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.closed {
		return
	}
	ctx, cancel := context.WithCancel(r.s.ctx)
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
			r.s.fatal(fmt.Errorf("promote the standby: %w", err))
		}
	})
}

func (r *replay) startAlone(f standby.File) {
	r.start(nil, func(context.Context) *standby.Standby {
		store := r.s.db.Standby(r.s.watcher)
		return r.newReplayer(f, store, func(f standby.File) error { return f.Save(r.s.options.Data) },
			func(ctx context.Context, last time.Time) error { return r.s.promoteAlone(ctx, store, last) })
	})
}

func (r *replay) stop() {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.cancel != nil {
		r.cancel()
	}
	r.running.Wait()
}

// close is stop for good.
func (r *replay) close() {
	r.mu.Lock()
	r.closed = true
	r.mu.Unlock()
	r.stop()
}

func (r *replay) ownDelay() time.Duration {
	return time.Duration(setting.RecoveryMinApplyDelay.In(r.s.configuration)) * time.Millisecond
}

// delay returns the longest delay of any member.
func (r *replay) delay(f standby.File) time.Duration {
	longest, m := r.ownDelay(), r.s.Member()
	for id, delay := range f.Delays {
		if delay > longest && (m == nil || slices.Contains(m.Members(), id)) { // m is nil early in a start
			longest = delay
		}
	}
	return longest
}

// Status returns the progress of replay on this node.
func (r *replay) Status() standby.Status {
	ctx, cancel := context.WithTimeout(r.s.living, standbyStatusTimeout)
	defer cancel()
	return r.status(ctx)
}

func (r *replay) status(ctx context.Context) standby.Status {
	if replayer := r.replayer.Load(); replayer != nil {
		return replayer.Status()
	}
	return r.followerStatus(ctx)
}

func (r *replay) Active() bool                     { return !r.clustered.Load() || r.s.replayState.Value() != nil }
func (r *replay) Stopped(ctx context.Context) bool { return r.status(ctx).Failure != "" }
func (r *replay) PauseState() string               { return r.Status().PauseState() }
func (r *replay) Received() kv.Position            { return r.Status().Archived }

func (r *replay) Pause(paused bool) error {
	if replayer := r.replayer.Load(); !r.clustered.Load() {
		return replayer.Pause(paused)
	}
	_, err := r.ask(r.s.living, replayOrder{Pause: &paused})
	return err
}

func (r *replay) Promote(ctx context.Context, wait bool) error {
	return r.promote(ctx, standby.Request{}, wait)
}

func (r *replay) promote(ctx context.Context, request standby.Request, wait bool) error {
	replayer := r.replayer.Load()
	if m := r.s.Member(); m != nil {
		return r.promoteCluster(ctx, m, request, wait)
	} else if r.clustered.Load() {
		return standby.ErrFounding()
	}
	return replayer.PromoteAt(ctx, request, wait)
}
