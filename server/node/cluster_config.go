package node

import (
	"context"
	"slices"
	"strings"
	"time"

	"datapunk/internal/clock"
	"datapunk/server/settings/clusterconf"
)

// settingsEvery is how often a member looks for new cluster-wide settings, and retries a report of its own.
const settingsEvery = time.Second

// superviseCluster fences a standalone node that a cluster expects as a member, and keeps a member's settings current.
func (s *service) superviseCluster(ctx context.Context) {
	for s.Member() == nil {
		select {
		case <-ctx.Done():
			return
		case <-s.joined:
		case call := <-s.fence.Calls:
			s.considerFence(ctx, call)
		}
	}
	for compared := false; ; {
		if !s.IsStandby() { // whose store has the primary's
			compared = s.sharedStore().Sync(ctx, compared)
		}
		if !s.shared.Reported() {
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
	return s.sharedStore().PrepareToLead(s.ctx, m)
}

// wireSharedConfiguration prepares n.shared, apart from the configuration, which has yet to be read.
func (n *Node) wireSharedConfiguration(data string) {
	n.shared = &clusterconf.Node{Context: n.living, Data: data, Logf: n.logf, Member: n.Member, IsStandby: host{n}.IsStandby,
		RulesChanged: n.logins.ForgetProviders,
		SystemChanged: func(names []string) error {
			if n.applySettingsLocally(); slices.ContainsFunc(names, func(name string) bool { return strings.HasPrefix(name, "ssl") }) {
				return n.loadCertificates()
			}
			return nil
		}}
}

func (s *service) sharedStore() clusterconf.Store { return clusterconf.Store{Node: s.shared, DB: s.db} }

// reportSettings sends this node's configuration to the leader. After a failure superviseCluster tries again.
func (n *Node) reportSettings(ctx context.Context) {
	if m := n.Member(); m != nil {
		ctx, cancel := context.WithTimeout(ctx, 2*m.Election)
		defer cancel()
		if s := n.service.Load(); s != nil && s.IsStandby() {
			s.standby.ReportDelay(ctx, m)
			return
		}
		n.shared.Report(ctx, m)
	}
}

// ComparedSettings implements member.Host.
func (h host) ComparedSettings() string { return h.shared.ComparedValues() }
