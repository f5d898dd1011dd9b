package node

import (
	"bytes"
	"cmp"
	"context"
	"crypto/rand"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"datapunk/catalog/desc"
	"datapunk/cluster/consensus"
	"datapunk/internal/setting"
	"datapunk/kv"
	"datapunk/server/auth/provision"
	"datapunk/server/cluster/member"
	"datapunk/server/cluster/raftgroup"
	"datapunk/server/cluster/standby"
	"datapunk/server/config"
	"datapunk/server/monitor/health"
	"datapunk/server/settings/clusterconf"
	"datapunk/types"
)

// The node as a member of a cluster (server/cluster/member).

// host is the node as its member sees it (member.Host).
type host struct{ *Node }

func (h host) Open(ctx context.Context, log kv.Log, waiting func(image func(string) error)) (member.Store, error) {
	s, err := h.openService(ctx, log, waiting)
	if err != nil {
		return nil, err
	}
	if s.startWork(); s.standby != nil && log == nil {
		s.standby.StartAlone()
	}
	h.service.Store(s)
	h.closedService.Store(nil)
	return s, nil
}

func (h host) Roles() []byte {
	s := h.service.Load()
	if s == nil {
		return nil
	}
	shared, err := s.engine.Catalog.Latest(0)
	if err != nil {
		return nil
	}
	all := slices.Concat(slices.Collect(shared.All(desc.ClassRole)), slices.Collect(shared.All(desc.ClassDatabase)))
	slices.SortFunc(all, func(a, b desc.Object) int { return cmp.Compare(a.ID().OID, b.ID().OID) })
	sum := sha256.New()
	_ = json.NewEncoder(sum).Encode(all) // they are stored so
	return sum.Sum(nil)
}

// Shared is how many shares of queries other nodes have done for this one.
func (n *Node) Shared() int64 { return n.service.Load().engine.DistSQL.RemoteFragments() }

func (h host) Room(bytes int) error {
	if s := h.service.Load(); s != nil {
		return s.db.Room(bytes)
	}
	return nil
}

func (h host) Fatal(err error) { h.fatal(err) }

func (n *Node) memberOptions() (member.Options, error) {
	address, guessed, err := member.Advertised(n.listeners, setting.Advertise.In(n.configuration))
	region := setting.Region.In(n.configuration)
	return member.Options{Data: n.options.Data, Address: address, Guessed: guessed, Region: region, Zone: setting.Zone.In(n.configuration), Version: setting.Product,
		RequiredVersion: n.requiredVersion,
		Election:        time.Duration(setting.ElectionTimeout.In(n.configuration)) * time.Millisecond, Clock: n.clock, Network: n.network,
		Entropy: rand.Reader, Log: n.journal.Printf, Host: host{n},
		ServeRPC: n.shards.RPC.Serve,
		Policy: func() consensus.Policy {
			return consensus.Policy{Voters: int(setting.Voters.In(n.configuration)), ReplaceAfter: time.Duration(setting.ReplaceAfter.In(n.configuration)) * time.Second,
				KeepBytes: setting.LogKeepSize.In(n.configuration) << 20, LeaderRegion: setting.LeaderRegion.In(n.configuration)}
		}}, cmp.Or(err, member.CheckRegion(region))
}

// postgresPort is that of a host to join that is given without one.
const postgresPort = 5432

// openMember starts the node as a member, after it has joined if it is new.
func (n *Node) openMember(ctx context.Context) error {
	o, err := n.memberOptions()
	if err != nil {
		return err
	}
	for _, host := range strings.FieldsFunc(n.options.Join, func(r rune) bool { return r == ',' }) {
		o.Seeds = append(o.Seeds, member.WithPort(host, postgresPort))
	}
	if !member.Is(o.Data) {
		if len(o.Seeds) == 0 {
			return errors.New("--join names no host")
		}
		if err := member.Join(ctx, o, o.Seeds, n.options.Token); err != nil {
			return err
		}
	}
	m, err := member.Open(ctx, o)
	if err != nil {
		return err
	}
	n.member.Store(m)
	err = n.raftGroups.Start(m)
	close(n.joined)
	return cmp.Or(err, n.own())
}

// Member is nil while the node is by itself (admin.Cluster).
func (n *Node) Member() *member.Member { return n.member.Load() }

// Found makes the node the first of a cluster, unless it is in one (admin.Cluster).
func (s *service) Found(ctx context.Context) (*member.Member, error) {
	select {
	case s.founding <- struct{}{}:
		defer func() { <-s.founding }()
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	if m := s.Member(); m != nil {
		return m, nil
	}
	if s.activation.IdleExit > 0 {
		return nil, errIdleMember()
	}
	o, err := s.memberOptions()
	if err != nil {
		return nil, err
	}
	m, err := s.found(ctx, o)
	if err != nil {
		return nil, err
	}
	s.member.Store(m)
	s.versionGate.Start(s.engine.Catalog)
	s.reportSettings(ctx) // before any other node can join with settings of its own
	close(s.joined)
	return m, s.raftGroups.Start(m)
}

// Recover makes the stopped member of a directory the only one of its cluster, and of each data group. With dry it only looks.
func Recover(data string, dry bool) (member.Isolated, error) {
	return RecoverWith(config.Options{Data: data}, dry)
}

// RecoverWith is Recover with the directory, clock and network of a node's options.
func RecoverWith(options config.Options, dry bool) (member.Isolated, error) {
	data := options.Data
	o := member.Options{Data: data, Clock: clockOf(options), Network: options.Network, Entropy: rand.Reader}
	found, err := member.Isolate(context.Background(), o, true)
	if err == nil {
		err = raftgroup.Isolate(data, true)
	}
	if err != nil || dry {
		return found, err
	}
	if found, err = member.Isolate(context.Background(), o, false); err != nil {
		return found, err
	}
	return found, raftgroup.Isolate(data, false)
}

func (h host) Sessions() int {
	if s := h.service.Load(); s != nil {
		return s.sessions.Count()
	}
	return 0
}

// Share counts as work of the service, which ends it and waits for it before it closes the store.
func (h host) Share(ctx context.Context, order []byte, w io.WriteCloser) {
	s := h.service.Load()
	if s == nil {
		_ = w.Close()
		return
	}
	release, ok := s.sessions.Hold(w)
	if !ok {
		_ = w.Close()
		return
	}
	defer release()
	if window, ok := bytes.CutPrefix(order, []byte(health.LoadOrder)); !ok {
		s.engine.DistSQL.Serve(ctx, order, w)
	} else if health.AnswerLoad(ctx, s.extensions, s.Cores(), string(window), w) != nil {
		_ = w.Close() // the leader reports the missing answer
	}
}

// Answer implements member.Host.
func (h host) Answer(ctx context.Context, question string, body []byte) (any, error) {
	ctx, s, release := h.useService(ctx)
	defer release()
	if s == nil {
		return nil, consensus.ErrNotLeader
	}
	switch question {
	case health.AskTime:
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
	case clusterconf.AskRules, clusterconf.AskChange, clusterconf.AskSettings:
		return s.sharedStore().Answer(ctx, question, body)
	}
	return nil, fmt.Errorf("the leader, of version %s, cannot %s", h.Member().Version, question)
}
