package node

import (
	"context"

	"datapunk/catalog/store"
	"datapunk/kv"
	"datapunk/server/cluster/member"
)

func replayCell() []byte { return append(kv.StoragePrefix(nil, store.CellStorage), "standby"...) }

// IsStandby implements member.Host.
func (h host) IsStandby() bool {
	s := h.service.Load()
	return s != nil && s.IsStandby()
}

// Replays implements member.StandbyStore.
func (s *service) Replays() bool { return !s.standby.Replicated().Promoting }

// Relay implements member.StandbyStore.
func (s *service) Relay(t kv.Tenure, over <-chan struct{}, log kv.Log) { s.standby.Relay(t, over, log) }

// found makes the node the first member of a cluster.
func (s *service) found(ctx context.Context, o member.Options) (*member.Member, error) {
	if s.IsStandby() {
		return s.standby.Found(func() (*member.Member, error) { return member.Found(ctx, o, s) })
	}
	if err := s.routed.ForgetGroups(ctx); err != nil {
		return nil, err
	}
	return member.Found(ctx, o, s)
}
