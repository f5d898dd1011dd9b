package replication

import (
	"context"

	"datapunk/internal/pgerr"
	"datapunk/kv"
)

// Standby controls a node that replays an archive.
type Standby interface {
	// Active turns false on the followers of a standby cluster when that is promoted.
	Active() bool
	// Stopped reports whether replay cannot continue for now. It waits through an election.
	Stopped(context.Context) bool
	Promote(ctx context.Context, wait bool) error
	Pause(paused bool) error
	PauseState() string
	Received() kv.Position
}

// OnStandby reports whether a node that follows gets its commits from an archive.
func (n *Node) OnStandby() bool { return n.Standby != nil && n.Standby.Active() }

// pauseFunction runs the functions that pause replay or ask about that.
func (b *Backend) pauseFunction(source string) ([][]any, error) {
	const running = "not paused"
	follows, state := b.node.Follows(), running
	if follows && b.node.OnStandby() {
		state = b.node.Standby.PauseState()
	}
	switch {
	case source == "pg_is_wal_replay_paused":
		return oneRow(state != running), nil
	case !follows:
		return nil, pgerr.New(pgerr.ObjectNotInPrerequisiteState, "recovery is not in progress").
			WithHint("Recovery control functions can only be executed during recovery.")
	case source == "pg_get_wal_replay_pause_state":
		return oneRow(state), nil
	case !b.env.Superuser():
		return nil, pgerr.Newf(pgerr.InsufficientPrivilege, "permission denied for function %s", source)
	case !b.node.OnStandby():
		return nil, pgerr.Unsupported("%s on a follower of a cluster", source)
	}
	return void(b.node.Standby.Pause(source == "pg_wal_replay_pause"))
}
