package node

import (
	"context"
	"encoding/json"
	"errors"
	"time"

	"datapunk/catalog/store"
	"datapunk/cluster/consensus"
	"datapunk/internal/clock"
	"datapunk/internal/pgerr"
	"datapunk/kv"
	"datapunk/server/cluster/member"
	"datapunk/server/cluster/standby"
)

// askReplay is the request that takes a replayOrder to the leader of a standby cluster.
const askReplay = "control a standby"

// replayOrder asks for at most one change of replay.
type replayOrder struct {
	Pause      *bool            `json:",omitempty"`
	Promote    *standby.Request `json:",omitempty"`
	LoadShards bool             `json:",omitempty"`
	Member     uint64           `json:",omitempty"` // whose recovery_min_apply_delay is Delay
	Delay      time.Duration    `json:",omitempty"`
}

type replayAnswer struct {
	Status  standby.Status
	Refusal *pgerr.Error `json:",omitempty"`
}

func replayCell() []byte { return append(kv.StoragePrefix(nil, store.CellStorage), "standby"...) }

// IsStandby implements member.Host.
func (h host) IsStandby() bool {
	s := h.service.Load()
	return s != nil && s.IsStandby()
}

// replicated returns the state that this node has followed. After the promotion only Promoting is set.
func (r *replay) replicated() standby.File {
	f, err := standby.Decode(r.s.replayState.Value())
	if err != nil {
		return standby.File{Promoting: r.s.replayState.Value() == nil}
	}
	return f
}

// Replays implements member.StandbyStore.
func (s *service) Replays() bool { return !s.standby.replicated().Promoting }

// Relay implements member.StandbyStore.
func (s *service) Relay(t kv.Tenure, over <-chan struct{}, log kv.Log) {
	r := s.standby
	r.start(over, func(ctx context.Context) *standby.Standby {
		relay := s.replayState.Relay(ctx, t, log)
		return r.newReplayer(r.replicated(), relay, func(f standby.File) error { return relay.Save(f.Encode()) },
			func(context.Context, time.Time) error { return nil }) // the member finds the decision in the log, and calls Lead
	})
}

// found is member.Found, which moves the state of a single standby from its file into its store.
func (s *service) found(ctx context.Context, o member.Options) (*member.Member, error) {
	r := s.standby
	if !s.IsStandby() {
		if err := s.routed.ForgetGroups(ctx); err != nil {
			return nil, err
		}
		return member.Found(ctx, o, s)
	}
	f, err := r.replayer.Load().Retire()
	if err != nil {
		return nil, err
	}
	r.stop()
	var m *member.Member
	if err = s.replayState.Init(f.Encode()); err == nil {
		r.clustered.Store(true)
		m, err = member.Found(ctx, o, s)
	}
	if err != nil {
		r.startAlone(f)
		r.clustered.Store(false)
		return nil, err
	}
	_ = standby.Remove(o.Data) // a member ignores the file, and its next start removes it
	return m, nil
}

// answerReplay handles askReplay on the Raft leader.
func (s *service) answerReplay(ctx context.Context, body []byte) (a replayAnswer, err error) {
	var order replayOrder
	if err := json.Unmarshal(body, &order); err != nil {
		return a, err
	}
	if !s.IsStandby() || !s.Replays() {
		if a.Status.Promoting = true; order.Pause != nil {
			a.Refusal = standby.ErrPromoting()
		}
		return a, nil
	}
	replayer := s.standby.replayer.Load()
	switch {
	case replayer == nil:
		return a, consensus.ErrNotLeader
	case order.Pause != nil:
		err = replayer.Pause(*order.Pause)
	case order.Promote != nil:
		err = replayer.PromoteAt(ctx, *order.Promote, false)
	case order.LoadShards:
		err = replayer.UpdateShards(func(x *standby.Shards) { x.Wanted = x.Enabled })
	case order.Member != 0:
		err = replayer.SetDelay(order.Member, order.Delay, s.Member().Members())
	}
	if a.Status = replayer.Status(); err != nil && !errors.As(err, &a.Refusal) { // the tenure is over
		return a, consensus.ErrNotLeader
	}
	return a, nil
}

// ask sends an order to the leader, and returns its status afterwards.
func (r *replay) ask(ctx context.Context, order replayOrder) (standby.Status, error) {
	var a replayAnswer
	if m := r.s.Member(); m == nil || m.AskLeader(ctx, askReplay, order, &a) != nil {
		a.Refusal = pgerr.New(pgerr.ObjectNotInPrerequisiteState, "the standby cluster has no leader that this node can reach").
			WithHint("Start a majority of its nodes. If they are gone for good, run datapunk recover.")
	}
	if a.Refusal != nil {
		return a.Status, a.Refusal
	}
	return a.Status, nil
}

// followerStatus returns the leader's status with this node's progress.
func (r *replay) followerStatus(ctx context.Context) standby.Status {
	status, err := r.ask(ctx, replayOrder{})
	own := r.replicated()
	if err != nil || status.Promoting {
		own.Promoting = own.Promoting || status.Promoting
		return standby.Status{File: own, Failure: standby.Message(err), ReplayedThrough: own.Last}
	}
	if own.Cursor.End < status.Cursor.End && r.s.Member().Fresh(ctx, 0) != nil {
		status.Cursor, status.ReplayedThrough = own.Cursor, own.Last
	}
	return status
}

// reportDelay records this node's delay, so that a leader with a shorter one obeys it too. superviseCluster retries.
func (r *replay) reportDelay(ctx context.Context, m *member.Member) {
	if own := r.ownDelay(); r.replicated().Delays[m.ID()] != own {
		_, _ = r.ask(ctx, replayOrder{Member: m.ID(), Delay: own})
	}
}

// promoteCluster has the leader promote the cluster. While it waits, it repeats the request after a failover.
func (r *replay) promoteCluster(ctx context.Context, m *member.Member, request standby.Request, wait bool) error {
	if m.HasLeader() {
		_ = m.Promote(ctx, false) // so that the caller's session can write afterwards, if this node may lead
	}
	for order := (replayOrder{Promote: &request}); r.s.IsStandby(); {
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
		if err := clock.Sleep(ctx, r.s.clock, lookEvery); err != nil {
			return err
		}
	}
	for wait && r.s.routed.CheckRestored() != nil {
		if err := clock.Sleep(ctx, r.s.clock, lookEvery); err != nil {
			return err
		}
	}
	return nil
}
