package member

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"time"

	"datapunk/cluster/consensus"
	"datapunk/cluster/link"
	"datapunk/cluster/trust"
	"datapunk/internal/clock"
	"datapunk/internal/clusterversion"
	"datapunk/internal/crypt"
	"datapunk/internal/durable"
	"datapunk/internal/network"
)

// This file turns a data directory into a member's, either by founding a cluster or by joining one with a token.

// create creates a member's folder, replacing the remains of any earlier attempt. log creates the Raft log in a directory.
func create(data string, authority *trust.Authority, log func(dir string) error) error {
	dir := filepath.Join(data, folder)
	if err := errors.Join(os.RemoveAll(dir), durable.MkdirAll(dir, 0o700)); err != nil {
		return err
	}
	if err := log(filepath.Join(dir, logFolder)); err != nil {
		return err
	}
	return writeAuthority(dir, authority)
}

// Found makes a running node the first member of a new cluster, without ending its sessions. It waits for the current write
// transactions. After an error the node is standalone as before.
func Found(ctx context.Context, o Options, store Store) (*Member, error) {
	a, err := trust.New(o.Entropy)
	if err != nil {
		return nil, err
	}
	err = create(o.Data, a, func(dir string) error { return consensus.Found(dir, o.Address) })
	var m *Member
	if err == nil {
		m, err = open(ctx, o)
	}
	s := &serving{Store: store}
	for err == nil && !s.leadsOrRelays() {
		if err = m.step(ctx, ctx, s); err != nil {
			err = errors.Join(err, m.shut())
		}
	}
	if err != nil {
		dir := filepath.Join(o.Data, folder)
		_ = os.Remove(filepath.Join(dir, authorityFile)) // first, so that a crash does not leave a directory that looks like a member's
		return nil, errors.Join(err, os.RemoveAll(dir))
	}
	m.start(s)
	return m, nil
}

// Token returns a join token that is valid for the given time.
func (m *Member) Token(life time.Duration) string {
	return m.authority().Token(m.Clock.Now().Add(life))
}

// application and admission are the request and the response on a Join link.
type (
	application struct {
		Token, Address string
		Encrypted      bool                   `json:",omitempty"`
		Standby        bool                   `json:",omitempty"` // always true; release 0.5 ignores Version without it
		Version        clusterversion.Version `json:",omitempty"`
	}
	admission struct {
		Refusal   string `json:",omitempty"`
		Passing   bool   `json:",omitempty"` // the refusal is temporary
		ID        consensus.ID
		Roster    consensus.Roster
		Authority []byte
	}
)

// joinPatience is how long a node tries to join: the others may be starting, or choosing a leader.
const joinPatience = 30 * time.Second

// Join makes an empty directory a new member's. hosts are addresses of the cluster's nodes.
func Join(ctx context.Context, o Options, hosts []string, token string) error {
	if exists(filepath.Join(o.Data, parts[len(parts)-1])) || exists(filepath.Join(o.Data, "PG_VERSION")) {
		return fmt.Errorf("%s has a database: a node joins with an empty directory, and gets all data from the cluster", o.Data)
	}
	if token == "" {
		return errors.New("--join needs a token: run datapunk token on a node of the cluster, and give it by --token or DATAPUNK_TOKEN")
	}
	cluster, err := trust.FingerprintOf(token)
	if err != nil {
		return err
	}
	if err := durable.MkdirAll(o.Data, 0o700); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, joinPatience)
	defer cancel()
	for i := 0; ; i++ {
		host := hosts[i%len(hosts)]
		a, err := apply(ctx, &link.End{Network: o.Network, Cluster: cluster}, host, token, o)
		switch {
		case errors.Is(err, trust.ErrStranger):
			return fmt.Errorf("cannot join %s: the token is of another cluster, or older than the last removal of a node or rotation of certificates", host)
		case err == nil && a.Refusal == "":
			authority, err := trust.Parse(a.Authority)
			if err != nil {
				return err
			}
			o.Log("joined the cluster as node %d", a.ID)
			return create(o.Data, authority, func(dir string) error { return consensus.Enter(dir, a.ID, a.Roster) })
		case err == nil && !a.Passing:
			return fmt.Errorf("cannot join %s: %s", host, a.Refusal)
		case err == nil:
			err = errors.New(a.Refusal)
		}
		if i < len(hosts) {
			o.Log("could not join %s yet: %v", host, err)
		}
		if clock.Sleep(ctx, o.Clock, againAfter/2) != nil {
			return fmt.Errorf("cannot join %s: %w", host, err)
		}
	}
}

func apply(ctx context.Context, end *link.End, host, token string, o Options) (a admission, err error) {
	c, err := end.Dial(ctx, host, 0, link.Join)
	if err != nil {
		return a, err
	}
	defer c.Close()
	defer context.AfterFunc(ctx, func() { c.Close() })()
	if _, port, _ := net.SplitHostPort(o.Address); o.Guessed { // the cluster has just been reached from this address
		own, _, _ := net.SplitHostPort(c.LocalAddr().String())
		o.Address = net.JoinHostPort(own, port)
	}
	if err := link.Send(c, application{token, o.Address, crypt.Of(o.Data).Keys() != nil, true, clusterversion.Current}); err != nil {
		return a, err
	}
	return a, link.Receive(c, &a)
}

// serveJoin handles a request to join.
func (m *Member) serveJoin(c *link.Conn) {
	ctx, cancel := context.WithTimeout(m.life, m.Patience())
	defer cancel()
	defer context.AfterFunc(ctx, func() { _ = c.SetReadDeadline(time.Unix(1, 0)) })()
	var asked application
	if link.Receive(c, &asked) != nil {
		return
	}
	var a admission
	err := m.authority().Check(asked.Token, m.Clock.Now())
	if err == nil {
		err = m.reachable(ctx, asked.Address)
	}
	if err == nil && !asked.Encrypted && crypt.Of(m.Data).Keys() != nil {
		err = errors.New("the cluster is encrypted: give the new node --encryption-key-file or --encryption-key-command")
	}
	if minimum := m.minimumVersion(); err == nil && asked.Version < minimum {
		err = fmt.Errorf("the cluster needs cluster version %d, which the new node lacks: upgrade it", minimum)
	}
	if err == nil {
		var r reply
		r, err = m.ask(ctx, request{Do: doAdmit, Address: asked.Address})
		a.ID, a.Roster, a.Passing = r.ID, r.Roster, errors.Is(err, errNoLeader)
	}
	if err == nil {
		m.versions.note(uint64(a.ID), asked.Version)
		a.Authority, err = m.authority().PEM()
	}
	if err != nil {
		a = admission{Refusal: err.Error(), Passing: a.Passing}
		m.Log("a node at %s was not let in: %v", c.RemoteAddr(), err)
	}
	_ = link.Send(c, a) // on failure the applicant retries
}

// reachable refuses an address at which the other members could never reach the applicant.
func (m *Member) reachable(ctx context.Context, address string) error {
	const advice = "Give each node --listen with an address that the others reach, or -c datapunk.advertise=HOST:PORT"
	own, _ := find(m.group.Status().Roster, m.self)
	if loopback(own.Address) != loopback(address) {
		return fmt.Errorf("of the addresses %s and %s one is for its own machine alone. %s", own.Address, address, advice)
	}
	c, err := network.OrTCP(m.Network).Dial(ctx, address)
	if err != nil {
		return fmt.Errorf("the cluster cannot reach the new node: %w. %s", err, advice)
	}
	return c.Close()
}

func loopback(address string) bool {
	host, _, _ := net.SplitHostPort(address)
	return strings.EqualFold(host, "localhost") || net.ParseIP(host).IsLoopback()
}
