package member

import (
	"bytes"
	"cmp"
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"math"
	"os"
	"path/filepath"
	"slices"

	"datapunk/cluster/consensus"
	"datapunk/cluster/consensus/logfile"
	"datapunk/cluster/link"
	"datapunk/cluster/trust"
	"datapunk/internal/clock"
	"datapunk/internal/durable"
	"datapunk/internal/quarantine"
	"datapunk/internal/sliceutil"
)

// A member whose Raft log is damaged may have forgotten a vote, or entries that it has confirmed. So it never takes part under its
// ID again: it has the other members remove that ID, which takes a majority without it, and joins as a new learner.

// ErrLogDamaged is in the error of a member whose Raft log is damaged. Its next start repairs it.
var ErrLogDamaged = logfile.ErrDamaged

// peersFile has what a member needs of its log in order to rejoin: a checksum in 8 hex digits, then peers as JSON.
const peersFile = "peers"

// anonymous is the ID under which a member without one calls the leader. Like any ID that is yet to be given, it is let in.
const anonymous = math.MaxInt64

type peers struct {
	Self   consensus.ID
	Roster consensus.Roster
}

func sealPeers(body []byte) []byte { return fmt.Appendf(nil, "%08x%s", crc32.ChecksumIEEE(body), body) }

func readPeers(dir string) (p peers, err error) {
	text, err := os.ReadFile(filepath.Join(dir, peersFile))
	if err == nil && (len(text) < 8 || !bytes.Equal(text, sealPeers(text[8:])) || json.Unmarshal(text[8:], &p) != nil) {
		err = corruptFile(peersFile, "checksum mismatch")
	}
	return p, err
}

func writePeers(dir string, p peers) error {
	body, _ := json.Marshal(p)
	path := filepath.Join(dir, peersFile)
	if old, _ := os.ReadFile(path); bytes.Equal(old, sealPeers(body)) {
		return nil
	}
	return durable.WriteFile(path, sealPeers(body), 0o600)
}

// recordPeers keeps the file up to date.
func (m *replica) recordPeers() {
	for {
		changed := m.group.Changed()
		if err := writePeers(m.dir, peers{m.self, m.group.Status().Roster}); err != nil {
			m.Log("could not record the cluster's members: %v", err)
		}
		select {
		case <-changed:
		case <-m.life.Done():
			return
		}
	}
}

// openLog opens the Raft log, or a new one if it is damaged.
func (m *Member) openLog(ctx context.Context, a *trust.Authority, o consensus.Options) (*consensus.Group, error) {
	if err := durable.MkdirAll(o.Dir, 0o700); err != nil {
		return nil, err
	}
	group, damage := consensus.Open(o)
	if !errors.Is(damage, ErrLogDamaged) {
		return group, damage
	}
	m.Log("%v; this node rejoins its cluster under a new ID", damage)
	if err := m.rejoin(ctx, a, damage); err != nil {
		return nil, fmt.Errorf("%w; this node could not rejoin its cluster: %v. Start it again when a majority of the members runs without it. "+
			"If there is none, run datapunk recover on another member, or datapunk salvage on this one", damage, err)
	}
	return consensus.Open(o)
}

// rejoin changes only keys here until the cluster has admitted the new ID. After a crash all of it can be done again.
func (m *Member) rejoin(ctx context.Context, a *trust.Authority, damage error) error {
	old, err := readPeers(m.dir)
	if err != nil {
		return fmt.Errorf("its members are unknown (%w), so remove this node and let it join with an empty directory", err)
	}
	if len(old.Roster.Members) < 2 {
		return errors.New("there is no other member")
	}
	ctx, cancel := context.WithTimeout(ctx, joinPatience)
	defer cancel()
	if m.keys, err = openKeyring(m.dir, old.Self, a, link.End{Network: m.Network}, m.Entropy); err != nil {
		return err
	}
	m.keys.catchUp(ctx, old.Roster)
	if _, err := m.askAnonymously(ctx, old, request{Do: doRemove, ID: old.Self}); err != nil {
		return err
	}
	own, _ := find(old.Roster, old.Self)
	if !m.Guessed {
		own.Address = m.Address
	}
	admitted, err := m.askAnonymously(ctx, old, request{Do: doAdmit, Address: cmp.Or(own.Address, m.Address)})
	if err == nil && own.Drained {
		_, err = m.askAnonymously(ctx, old, request{Do: doDrain, ID: admitted.ID})
	}
	if err != nil {
		return err
	}
	kept, err := m.quarantineLog(damage)
	if err == nil {
		err = consensus.Enter(filepath.Join(m.dir, logFolder), admitted.ID, admitted.Roster)
	}
	if err == nil {
		m.Log("node %d has rejoined its cluster as node %d; its damaged Raft log is in %s", old.Self, admitted.ID, kept)
	}
	return err
}

func (m *Member) quarantineLog(damage error) (kept string, err error) {
	dir, discarded := filepath.Join(m.dir, logFolder), filepath.Join(m.dir, passingPrefix+logFolder)
	entries, err := os.ReadDir(dir)
	names := sliceutil.Map(entries, func(e os.DirEntry) string { return filepath.Join(folder, logFolder, e.Name()) })
	if err == nil {
		kept, err = quarantine.Keep(m.Data, damage.Error(), names...)
	}
	if err != nil {
		return "", err
	}
	// Renamed first: a crash must not leave a part of the log that looks complete.
	return kept, errors.Join(durable.Rename(dir, discarded), os.RemoveAll(discarded))
}

// askAnonymously asks the other members in turn until the leader has done what is asked, or the context ends.
func (m *Member) askAnonymously(ctx context.Context, p peers, q request) (reply, error) {
	own, err := m.authority().Issue(anonymous, m.Entropy)
	if err != nil {
		return reply{}, err
	}
	end := link.End{Network: m.Network, Cluster: m.authority().Fingerprint(), Own: []tls.Certificate{own}}
	addresses := slices.Clone(m.Seeds)
	for _, x := range p.Roster.Members {
		if x.ID != p.Self {
			addresses = append(addresses, x.Address)
		}
	}
	for failure := errNoLeader; ; {
		for _, address := range addresses {
			c, err := end.Dial(ctx, address, 0, link.Call)
			if err != nil {
				continue
			}
			switch r, err := exchange(ctx, c, q); {
			case err != nil || r.NotLeader:
			case r.Refusal == "":
				return r, nil
			default:
				failure = errors.New(r.Refusal)
			}
		}
		if clock.Sleep(ctx, m.Clock, m.Election/4) != nil {
			return reply{}, failure
		}
	}
}
