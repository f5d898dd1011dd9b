package node

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"datapunk/cluster/consensus"
	"datapunk/internal/clock"
	"datapunk/internal/condlock"
	"datapunk/server/auth/provision"
	"datapunk/server/cluster/member"
	"datapunk/server/cluster/standby"
	"datapunk/server/settings/clusterconf"
	"datapunk/types"
)

// The requests that a node sends to the leader's host.
const (
	askSettings = "merge settings"
	askChange   = "change the shared configuration"
	askRules    = "report its access rules"
	askArchive  = "report the archive"
	askTime     = "report its time"
)

// settingsEvery is how often a member looks for new cluster-wide settings, and retries a report of its own.
const settingsEvery = time.Second

// settingsSync is the progress of reporting this node's configuration to the leader.
type settingsSync struct {
	reporting condlock.Mutex
	altered   []string    // of reports that did not arrive; guarded by reporting
	reported  atomic.Bool // the leader has the current configuration
	applying  sync.Mutex
	system    sharedCopy
}

// Answer implements member.Host.
func (h host) Answer(ctx context.Context, question string, body []byte) (any, error) {
	ctx, s, release := h.useService(ctx)
	defer release()
	if s == nil {
		return nil, consensus.ErrNotLeader
	}
	switch question {
	case askTime:
		return h.clock.Now(), nil
	case askHotKeys:
		var offset int
		err := json.Unmarshal(body, &offset)
		return s.caches.Warmer.Page(offset), err
	case askIndexUsage:
		var database types.OID
		if err := json.Unmarshal(body, &database); err != nil {
			return nil, err
		}
		return s.ownIndexUsage(database)
	case askMemberships:
		var m provision.Memberships
		if err := json.Unmarshal(body, &m); err != nil {
			return nil, err
		}
		return nil, s.setMemberships(ctx, m)
	case standby.Ask:
		return s.standby.Answer(ctx, body)
	case askArchive:
		return s.ownArchiveStatus(), nil
	case askRules:
		return s.exportRules()
	case askChange:
		var change clusterconf.Change
		if err := json.Unmarshal(body, &change); err != nil {
			return nil, err
		}
		return s.changeShared(ctx, change, false)
	case askSettings:
		var r clusterconf.Report
		if err := json.Unmarshal(body, &r); err != nil {
			return nil, err
		}
		return nil, s.mergeSettings(ctx, h.Member(), r)
	}
	return nil, fmt.Errorf("the leader, of version %s, cannot %s", h.Member().Version, question)
}

// mergeSettings applies a member's report on the leader.
func (s *service) mergeSettings(ctx context.Context, m *member.Member, r clusterconf.Report) error {
	members := m.Members()
	err := clusterconf.Cell.Update(ctx, s.db, func(state *clusterconf.State) error {
		state.Merge(r, members)
		return nil
	})
	if err != nil {
		return err
	}
	return s.applySettings()
}

// applySettings brings the cluster-wide settings of the store into effect.
func (s *service) applySettings() error {
	s.settings.applying.Lock()
	defer s.settings.applying.Unlock()
	state, err := clusterconf.Cell.Load(s.db)
	if err == nil {
		s.configuration.ApplyCluster(state.Values, s.journal.Printf)
	}
	return err
}

// reportSettings sends this node's configuration to the leader. After a failure superviseCluster tries again.
func (n *Node) reportSettings(ctx context.Context) {
	if m := n.Member(); m != nil {
		ctx, cancel := context.WithTimeout(ctx, 2*m.Election)
		defer cancel()
		if s := n.service.Load(); s != nil && s.IsStandby() {
			s.standby.ReportDelay(ctx, m)
			return
		}
		_ = n.deliverSettings(m, func(r clusterconf.Report) error { return m.AskLeader(ctx, askSettings, r, nil) })
	}
}

func (n *Node) deliverSettings(m *member.Member, deliver func(clusterconf.Report) error) error {
	x := &n.settings
	x.reporting.Lock()
	defer x.reporting.Unlock()
	r := n.configuration.LocalReport()
	x.altered = slices.Compact(slices.Sorted(slices.Values(append(x.altered, r.Altered...))))
	r.Member, r.Altered = m.ID(), x.altered
	err := deliver(r)
	if x.reported.Store(err == nil); err == nil {
		x.altered = nil
	}
	return err
}

// superviseCluster fences a standalone node that a cluster expects as a member, and keeps a member's settings current.
func (s *service) superviseCluster(ctx context.Context) {
	for s.Member() == nil {
		select {
		case <-ctx.Done():
			return
		case <-s.joined:
		case call := <-s.fence.calls:
			s.considerFence(ctx, call)
		}
	}
	for compared := false; ; {
		if !s.IsStandby() { // whose store has the primary's
			_ = s.applySettings() // statements report a store that cannot be read
			s.publishRules()
			leads := s.Member().State() == member.Leading
			compared = leads && (compared || s.storeFirstRules(ctx))
			s.syncShared(ctx, leads)
		}
		if !s.settings.reported.Load() {
			s.reportSettings(ctx)
		}
		if clock.Sleep(ctx, s.clock, settingsEvery) != nil {
			return
		}
	}
}

// prepareToLead runs on a new leader before it serves sessions or archives.
func (s *service) prepareToLead() error {
	<-s.joined
	m := s.Member()
	if err := s.forkAfterRecovery(m); err != nil {
		return err
	}
	if !s.settings.reported.Load() {
		// A node with a full disk has to lead all the same, and superviseCluster tries again.
		_ = s.deliverSettings(m, func(r clusterconf.Report) error { return s.mergeSettings(s.ctx, m, r) })
	}
	s.syncShared(s.ctx, true)
	return s.applySettings()
}

// ComparedSettings implements member.Host. The values are in the order of clusterconf.Compared.
func (h host) ComparedSettings() string {
	values := make([]string, len(clusterconf.Compared))
	for i, name := range clusterconf.Compared {
		values[i] = h.configuration.Setting(name)
	}
	return strings.Join(values, " ")
}

// serviceUse is work for another node that the service cancels and waits for before it closes its store.
type serviceUse struct{ cancel func() }

func (u *serviceUse) Close() error {
	u.cancel()
	return nil
}

// useService returns the open service, or nil, and keeps its store open until release.
func (n *Node) useService(ctx context.Context) (_ context.Context, _ *service, release func()) {
	ctx, cancel := context.WithCancel(ctx)
	s := n.service.Load()
	if s == nil {
		return ctx, nil, cancel
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.mu.closing {
		return ctx, nil, cancel
	}
	use := &serviceUse{cancel}
	s.mu.shares[use] = true
	return ctx, s, func() {
		cancel()
		s.mu.Lock()
		defer s.mu.Unlock()
		delete(s.mu.shares, use)
		s.mu.gone.Broadcast()
	}
}
