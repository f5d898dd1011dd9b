package standby

import (
	"context"
	"encoding/json"
	"errors"
	"time"

	"datapunk/cluster/consensus"
	"datapunk/internal/clock"
	"datapunk/internal/pgerr"
	"datapunk/kv"
	"datapunk/server/backup"
	"datapunk/server/cluster/member"
)

// Ask is the request that takes a replayOrder to the leader of a standby cluster.
const Ask = "control a standby"

// replayOrder asks for at most one change of replay.
type replayOrder struct {
	Pause      *bool         `json:",omitempty"`
	Promote    *Request      `json:",omitempty"`
	LoadShards bool          `json:",omitempty"`
	Member     uint64        `json:",omitempty"` // whose recovery_min_apply_delay is Delay
	Delay      time.Duration `json:",omitempty"`
}

// Answer is the leader's reply to Ask.
type Answer struct {
	Status  Status
	Refusal *pgerr.Error `json:",omitempty"`
}

// Replicated returns the state that this node has followed. After the promotion only Promoting is set.
func (r *Replay) Replicated() File {
	f, err := Decode(r.node.State.Value())
	if err != nil {
		return File{Promoting: r.node.State.Value() == nil}
	}
	return f
}

// Relay replays the archive into the Raft log, on the leader of a standby cluster, until over is closed.
func (r *Replay) Relay(t kv.Tenure, over <-chan struct{}, log kv.Log) {
	r.start(over, func(ctx context.Context) *Standby {
		relay := r.node.State.Relay(ctx, t, log)
		return r.newReplayer(r.Replicated(), relay, func(f File) error { return relay.Save(f.Encode()) },
			func(context.Context, time.Time) error { return nil }) // the member finds the decision in the log, and calls Lead
	})
}

// Found makes a single standby the first member of a cluster, by found. It moves the state from its file into its store.
func (r *Replay) Found(found func() (*member.Member, error)) (*member.Member, error) {
	f, err := r.replayer.Load().Retire()
	if err != nil {
		return nil, err
	}
	r.stop()
	var m *member.Member
	if err = r.node.State.Init(f.Encode()); err == nil {
		r.clustered.Store(true)
		m, err = found()
	}
	if err != nil {
		r.startAlone(f)
		r.clustered.Store(false)
		return nil, err
	}
	_ = Remove(r.node.Data) // a member ignores the file, and its next start removes it
	return m, nil
}

// Answer handles the request Ask on the Raft leader. r may be nil.
func (r *Replay) Answer(ctx context.Context, body []byte) (a Answer, err error) {
	var order replayOrder
	if err := json.Unmarshal(body, &order); err != nil {
		return a, err
	}
	if !r.IsStandby() || r.Replicated().Promoting {
		if a.Status.Promoting = true; order.Pause != nil {
			a.Refusal = ErrPromoting()
		}
		return a, nil
	}
	replayer := r.replayer.Load()
	switch {
	case replayer == nil:
		return a, consensus.ErrNotLeader
	case order.Pause != nil:
		err = replayer.Pause(*order.Pause)
	case order.Promote != nil:
		err = replayer.PromoteAt(ctx, *order.Promote, false)
	case order.LoadShards:
		err = replayer.UpdateShards(func(x *Shards) { x.Wanted = x.Enabled })
	case order.Member != 0:
		err = replayer.SetDelay(order.Member, order.Delay, r.node.Member().Members())
	}
	if a.Status = replayer.Status(); err != nil && !errors.As(err, &a.Refusal) { // the tenure is over
		return a, consensus.ErrNotLeader
	}
	return a, nil
}

// ask sends an order to the leader, and returns its status afterwards.
func (r *Replay) ask(ctx context.Context, order replayOrder) (Status, error) {
	var a Answer
	if m := r.node.Member(); m == nil || m.AskLeader(ctx, Ask, order, &a) != nil {
		a.Refusal = pgerr.New(pgerr.ObjectNotInPrerequisiteState, "the standby cluster has no leader that this node can reach").
			WithHint("Start a majority of its nodes. If they are gone for good, run datapunk recover.")
	}
	if a.Refusal != nil {
		return a.Status, a.Refusal
	}
	return a.Status, nil
}

// followerStatus returns the leader's status with this node's progress.
func (r *Replay) followerStatus(ctx context.Context) Status {
	status, err := r.ask(ctx, replayOrder{})
	own := r.Replicated()
	if err != nil || status.Promoting {
		own.Promoting = own.Promoting || status.Promoting
		return Status{File: own, Failure: pgerr.Message(err), ReplayedThrough: own.Last}
	}
	if own.Cursor.End < status.Cursor.End && r.node.Member().Fresh(ctx, 0) != nil {
		status.Cursor, status.ReplayedThrough = own.Cursor, own.Last
	}
	return status
}

// ReportDelay records this node's delay, so that a leader with a shorter one obeys it too. The caller retries.
func (r *Replay) ReportDelay(ctx context.Context, m *member.Member) {
	if own := r.ownDelay(); r.Replicated().Delays[m.ID()] != own {
		_, _ = r.ask(ctx, replayOrder{Member: m.ID(), Delay: own})
	}
}

// promoteCluster has the leader promote the cluster. While it waits, it repeats the request after a failover.
func (r *Replay) promoteCluster(ctx context.Context, m *member.Member, request Request, wait bool) error {
	if m.HasLeader() {
		_ = m.Promote(ctx, false) // so that the caller's session can write afterwards, if this node may lead
	}
	for order := (replayOrder{Promote: &request}); r.IsStandby(); {
		status, err := r.ask(ctx, order)
		switch {
		case ctx.Err() != nil:
			return ctx.Err()
		case err != nil || !wait:
			return err
		case status.Refusal != nil:
			return status.Refusal
		case status.Requested || status.Promoting:
			order.Promote = nil
		default:
			order.Promote = &request
		}
		if err := clock.Sleep(ctx, r.node.Clock, pollInterval); err != nil {
			return err
		}
	}
	for wait && r.node.Routed.CheckRestored() != nil {
		if err := clock.Sleep(ctx, r.node.Clock, pollInterval); err != nil {
			return err
		}
	}
	return nil
}

// LoadShards lets a standby cluster create its groups, and waits until they have the backup's shards.
func (r *Replay) LoadShards(ctx context.Context) error {
	if state := r.Status().Shards; !state.Enabled || state.Loaded {
		return backup.ErrNoShards()
	} else if !r.clustered.Load() {
		return ErrAwaitsNodes()
	}
	for order := (replayOrder{LoadShards: true}); ; order.LoadShards = false {
		switch status, err := r.ask(ctx, order); {
		case ctx.Err() != nil:
			return ctx.Err()
		case err != nil || status.Shards.Loaded || status.Promoting:
			return err
		case status.Failure != "" && status.Failure != ErrAwaitsNodes().Message:
			return pgerr.New(pgerr.ObjectNotInPrerequisiteState, status.Failure).WithDetail("The standby keeps trying.")
		}
		if err := clock.Sleep(ctx, r.node.Clock, pollInterval); err != nil {
			return err
		}
	}
}
