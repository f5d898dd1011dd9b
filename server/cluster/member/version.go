package member

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"datapunk/cluster/consensus"
	"datapunk/cluster/link"
	"datapunk/internal/clock"
	"datapunk/internal/clusterversion"
	"datapunk/internal/durable"
)

const versionsFile = "versions"

// versions outlasts a restart, since gossip knows nothing of a member that is down, and the log runs before the catalog is read.
type versions struct {
	mu       sync.Mutex
	Required Level            `json:"required"`
	Members  map[uint64]Level `json:"members"`
}

func (v *versions) load(dir string) error {
	v.Required, v.Members = clusterversion.Relays, map[uint64]Level{}
	data, err := os.ReadFile(filepath.Join(dir, versionsFile))
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err = cmp.Or(err, json.Unmarshal(data, v)); err != nil {
		return fmt.Errorf("read %s: %w", filepath.Join(dir, versionsFile), err)
	}
	if v.Required > clusterversion.Current {
		return fmt.Errorf("the cluster has objects of cluster version %d, and this binary has version %d", v.Required, clusterversion.Current)
	}
	return nil
}

func (v *versions) note(member uint64, version Level) {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.Members[member] = version
}

func (m *Member) requiredVersion() Level {
	m.versions.mu.Lock()
	defer m.versions.mu.Unlock()
	if m.RequiredVersion != nil {
		m.versions.Required = max(m.versions.Required, m.RequiredVersion())
	}
	return m.versions.Required
}

// ClusterVersion counts a member that is down by its last report. certain is false if the oldest member has never reported.
func (m *Member) ClusterVersion() (s clusterversion.Status, certain bool) {
	m.requiredVersion()
	for id, facts := range m.gossip.Known() {
		m.versions.note(id, Level(facts.Level))
	}
	return m.versions.status(m.Members())
}

func (v *versions) status(members []uint64) (s clusterversion.Status, certain bool) {
	v.mu.Lock()
	defer v.mu.Unlock()
	maps.DeleteFunc(v.Members, func(id uint64, _ Level) bool { return !slices.Contains(members, id) })
	s, certain = clusterversion.Status{Active: clusterversion.Current, Required: v.Required}, true
	for _, id := range members {
		if version, known := v.Members[id]; version < s.Active {
			s.Active, s.Oldest, certain = version, id, known
		}
	}
	s.Active = max(s.Active, s.Required)
	return s, certain
}

// rememberVersions saves each change until the member stops. A write that fails is repeated.
func (m *Member) rememberVersions() {
	var saved []byte
	for path, stopped := filepath.Join(m.dir, versionsFile), false; !stopped; {
		stopped = clock.Sleep(m.life, m.Clock, time.Second/4) != nil
		m.ClusterVersion()
		m.versions.mu.Lock()
		data, _ := json.Marshal(&m.versions) // cannot fail for numbers
		m.versions.mu.Unlock()
		if !bytes.Equal(data, saved) && durable.WriteFile(path, data, 0o600) == nil {
			saved = data
		}
	}
}

// checkVersion precedes each link for the log, so a member that returns with too old a binary gets neither entries nor votes.
func (m *Member) checkVersion(ctx context.Context, to consensus.Member) error {
	required := m.requiredVersion()
	if required <= clusterversion.Relays {
		return nil
	}
	c, err := m.dialAt(ctx, to, link.AtLeast(required))
	if err != nil {
		return err
	}
	return c.Close()
}
