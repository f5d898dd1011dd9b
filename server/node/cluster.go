package node

import (
	"bytes"
	"cmp"
	"context"
	"crypto/rand"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"io"
	"net"
	"slices"
	"strconv"
	"strings"
	"time"

	"datapunk/catalog/desc"
	"datapunk/cluster/consensus"
	"datapunk/internal/pgerr"
	"datapunk/internal/setting"
	"datapunk/kv"
	"datapunk/server/cluster/member"
	"datapunk/server/cluster/raftgroup"
	"datapunk/server/config"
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

func (h host) Sessions() int {
	s := h.service.Load()
	if s == nil {
		return 0
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.mu.sessions)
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

// Share counts as work of the service, which ends it and waits for it before it closes the store.
func (h host) Share(ctx context.Context, order []byte, w io.WriteCloser) {
	s := h.service.Load()
	if s == nil {
		_ = w.Close()
		return
	}
	s.mu.Lock()
	if s.mu.closing {
		s.mu.Unlock()
		_ = w.Close()
		return
	}
	s.mu.shares[w] = true
	s.mu.Unlock()
	defer func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		delete(s.mu.shares, w)
		s.mu.gone.Broadcast()
	}()
	if window, ok := bytes.CutPrefix(order, []byte(loadOrder)); !ok {
		s.engine.DistSQL.Serve(ctx, order, w)
	} else if s.answerLoad(ctx, string(window), w) != nil {
		_ = w.Close() // the leader reports the missing answer
	}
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
	address, guessed, err := n.advertised()
	region := setting.Region.In(n.configuration)
	return member.Options{Data: n.options.Data, Address: address, Guessed: guessed, Region: region, Zone: setting.Zone.In(n.configuration), Version: setting.Product,
		RequiredVersion: n.requiredVersion,
		Election:        time.Duration(setting.ElectionTimeout.In(n.configuration)) * time.Millisecond, Clock: n.clock, Network: n.network,
		Entropy: rand.Reader, Log: n.journal.Printf, Host: host{n},
		ServeRPC: n.shards.RPC.Serve,
		Policy: func() consensus.Policy {
			return consensus.Policy{Voters: int(setting.Voters.In(n.configuration)), ReplaceAfter: time.Duration(setting.ReplaceAfter.In(n.configuration)) * time.Second,
				KeepBytes: setting.LogKeepSize.In(n.configuration) << 20, LeaderRegion: setting.LeaderRegion.In(n.configuration)}
		}}, cmp.Or(err, checkRegion(region))
}

// advertised is the address at which other nodes reach this one: the one that was given, or else that of a listener, one beyond
// loopback if there is one. guessed: the listener has all addresses of the machine.
func (n *Node) advertised() (address string, guessed bool, err error) {
	var best *net.TCPAddr
	for _, l := range n.listeners {
		if a, ok := l.Addr().(*net.TCPAddr); ok && (best == nil || best.IP.IsLoopback() && !a.IP.IsLoopback()) {
			best = a
		}
	}
	if best == nil {
		return "", false, pgerr.New(pgerr.ObjectNotInPrerequisiteState, "a member of a cluster has to listen on a TCP address")
	}
	if given := setting.Advertise.In(n.configuration); given != "" {
		return withPort(given, best.Port), false, nil
	}
	if !best.IP.IsUnspecified() {
		return best.String(), false, nil
	}
	own := &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1), Port: best.Port}
	all, _ := net.InterfaceAddrs()
	for _, a := range all {
		if ip, ok := a.(*net.IPNet); ok && ip.IP.IsGlobalUnicast() && (own.IP.IsLoopback() || own.IP.To4() == nil && ip.IP.To4() != nil) {
			own.IP = ip.IP
		}
	}
	return own.String(), true, nil
}

// withPort gives a host a port, unless it has one.
func withPort(host string, port int) string {
	host = strings.TrimSpace(host)
	if _, _, err := net.SplitHostPort(host); err == nil {
		return host
	}
	return net.JoinHostPort(strings.Trim(host, "[]"), strconv.Itoa(port))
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
		o.Seeds = append(o.Seeds, withPort(host, postgresPort))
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
	s.versionGate.Start(s.engine.Catalog.Objects)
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
