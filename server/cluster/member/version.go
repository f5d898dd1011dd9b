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
	"datapunk/internal/version"
)

const versionsFile = "versions"

// versions is the persistent record of the required and reported cluster versions. It must survive a restart, since gossip
// knows nothing of a member that is down, and Raft starts before the catalog is read.
type versions struct {
	refused  sync.Map // the IDs of the members whose refusal has been logged
	mu       sync.Mutex
	Required clusterversion.Version            `json:"required"`
	Members  map[uint64]clusterversion.Version `json:"members"`
}

func (v *versions) load(dir string) error {
	v.Required, v.Members = 1, map[uint64]clusterversion.Version{}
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

func (v *versions) note(member uint64, version clusterversion.Version) {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.Members[member] = version
}

func (m *Member) requiredVersion() clusterversion.Version {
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
		m.versions.note(id, clusterversion.Version(facts.Level))
	}
	return m.versions.status(m.Members())
}

func (v *versions) status(members []uint64) (s clusterversion.Status, certain bool) {
	v.mu.Lock()
	defer v.mu.Unlock()
	maps.DeleteFunc(v.Members, func(id uint64, _ clusterversion.Version) bool { return !slices.Contains(members, id) })
	s, certain = clusterversion.Status{Active: clusterversion.Current, Required: v.Required}, true
	for _, id := range members {
		if version, known := v.Members[id]; version < s.Active {
			s.Active, s.Oldest, certain = version, id, known
		}
	}
	s.Active = max(s.Active, s.Required, clusterversion.Previous)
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

// minimumVersion returns the lowest version that a member may have.
func (m *Member) minimumVersion() clusterversion.Version {
	return max(m.requiredVersion(), clusterversion.Previous)
}

// tooOld returns why a node of some version cannot be a member, with the step to take; or "" if it can.
func (m *Member) tooOld(v clusterversion.Version) string {
	switch required := m.requiredVersion(); {
	case v < clusterversion.Previous:
		return "It runs a release before " + version.Previous + ", from which there is no rolling upgrade. Stop all nodes, and start them all with this release."
	case v < required:
		return fmt.Sprintf("Its binary is too old for the cluster's objects, which need cluster version %d. Upgrade it.", required)
	}
	return ""
}

// checkVersion precedes each link for a Raft log, so a member whose binary is too old gets neither entries nor votes.
func (m *Member) checkVersion(ctx context.Context, to consensus.Member) error {
	c, err := m.dialAt(ctx, to, link.AtLeast(m.minimumVersion()))
	if err == nil {
		return c.Close()
	} else if !m.gossips.Load() { // Raft dials before gossip has started
		return err
	}
	if facts, alive := m.gossip.Of(uint64(to.ID)); alive {
		if why := m.tooOld(clusterversion.Version(facts.Level)); why != "" {
			if _, logged := m.versions.refused.LoadOrStore(to.ID, nil); !logged {
				m.Log("node %d is refused. %s", to.ID, why)
			}
		}
	}
	return err
}
