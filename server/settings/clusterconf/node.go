package clusterconf

import (
	"context"
	"encoding/json"
	"slices"
	"sync"
	"sync/atomic"

	"datapunk/internal/condlock"
	"datapunk/internal/setting"
	"datapunk/internal/textutil"
	"datapunk/kv"
	"datapunk/server/auth/hba"
	"datapunk/server/cluster/member"
)

// The requests of this package to other members. Store.Answer handles them.
const (
	AskSettings = "merge settings"
	AskChange   = "change the shared configuration"
	AskRules    = "report its access rules"
)

// Configuration is the node's own configuration. *guc.Configuration implements it.
type Configuration interface {
	setting.Source
	LocalReport() Report
	ApplyCluster(values map[string]string, logf func(format string, args ...any))
	SharedSystem() (map[string]string, error)
	AdoptSystem(values map[string]string) (changed []string, err error)
	ShowRulesOf(dir string)
}

// Node keeps a node's cluster-wide settings, ALTER SYSTEM values and access rules in step with its cluster. It outlives the store.
type Node struct {
	Context       context.Context // ends when the node stops
	Data          string          // the data directory
	Configuration Configuration
	Logf          func(format string, args ...any)
	Member        func() *member.Member // returns nil unless the node is in a cluster
	IsStandby     func() bool
	// RulesChanged is called after the access rules were read again.
	RulesChanged func()
	// SystemChanged applies the settings that the cluster's ALTER SYSTEM has changed.
	SystemChanged func(names []string) error

	rules  atomic.Pointer[hba.Rules]
	access accessRules
	system sharedCopy

	reporting condlock.Mutex
	altered   []string    // of reports that did not arrive; guarded by reporting
	reported  atomic.Bool // the leader has the current configuration
	applying  sync.Mutex
}

// Store is a Node with its open store.
type Store struct {
	*Node
	DB kv.DB
}

// Answer handles AskSettings, AskChange and AskRules.
func (s Store) Answer(ctx context.Context, question string, body []byte) (any, error) {
	switch question {
	case AskChange:
		var change Change
		if err := json.Unmarshal(body, &change); err != nil {
			return nil, err
		}
		return s.changeShared(ctx, change, false)
	case AskSettings:
		var r Report
		if err := json.Unmarshal(body, &r); err != nil {
			return nil, err
		}
		return nil, s.mergeSettings(ctx, s.Member(), r)
	}
	return s.exportRules()
}

// Sync is one round of a member's synchronization. compared is the result of the previous round: whether this node, as the leader,
// has compared the members' access rules.
func (s Store) Sync(ctx context.Context, compared bool) bool {
	_ = s.applySettings() // statements report a store that cannot be read
	s.PublishRules()
	leads := s.Member().State() == member.Leading
	compared = leads && (compared || s.storeFirstRules(ctx))
	s.syncShared(ctx, leads)
	return compared
}

// PrepareToLead runs on a new leader before it serves sessions or archives.
func (s Store) PrepareToLead(ctx context.Context, m *member.Member) error {
	if !s.Reported() {
		// A node with a full disk has to lead all the same, and reports again later.
		_ = s.deliverSettings(m, func(r Report) error { return s.mergeSettings(ctx, m, r) })
	}
	s.syncShared(ctx, true)
	return s.applySettings()
}

// Report sends this node's configuration to the leader. Reported reports whether it has arrived.
func (n *Node) Report(ctx context.Context, m *member.Member) {
	_ = n.deliverSettings(m, func(r Report) error { return m.AskLeader(ctx, AskSettings, r, nil) })
}

// Reported reports whether the leader has this node's current configuration.
func (n *Node) Reported() bool { return n.reported.Load() }

// ComparedValues returns the node's values of Compared, separated by spaces.
func (n *Node) ComparedValues() string {
	return textutil.Join(Compared, " ", func(name string) string { return n.Configuration.Setting(name) })
}

// mergeSettings applies a member's report on the leader.
func (s Store) mergeSettings(ctx context.Context, m *member.Member, r Report) error {
	members := m.Members()
	err := Cell.Update(ctx, s.DB, func(state *State) error {
		state.Merge(r, members)
		return nil
	})
	if err != nil {
		return err
	}
	return s.applySettings()
}

// applySettings brings the cluster-wide settings of the store into effect.
func (s Store) applySettings() error {
	s.applying.Lock()
	defer s.applying.Unlock()
	state, err := Cell.Load(s.DB)
	if err == nil {
		s.Configuration.ApplyCluster(state.Values, s.Logf)
	}
	return err
}

func (n *Node) deliverSettings(m *member.Member, deliver func(Report) error) error {
	n.reporting.Lock()
	defer n.reporting.Unlock()
	r := n.Configuration.LocalReport()
	n.altered = slices.Compact(slices.Sorted(slices.Values(append(n.altered, r.Altered...))))
	r.Member, r.Altered = m.ID(), n.altered
	err := deliver(r)
	if n.reported.Store(err == nil); err == nil {
		n.altered = nil
	}
	return err
}
