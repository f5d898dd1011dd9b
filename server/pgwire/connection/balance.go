package connection

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"strings"

	"datapunk/cluster/link"
	"datapunk/internal/pgerr"
	"datapunk/internal/setting"
	"datapunk/server/cluster/member"
	"datapunk/server/pgwire"
)

// balance opens a read-only session on a less loaded node, or returns nil if it is to run here. Sessions without a bound on
// staleness stay: they must work without other nodes, and monitors use them to look at this one.
func (c *client) balance(user, database string, options map[string]string) *pgwire.RemoteSession {
	m := c.Member()
	settings, err := c.service.Engine.Forecast().StartupSettings(user, database, options)
	if err != nil || !setting.BalanceReads.In(settings) || setting.MaxStaleness.In(settings) < 0 || c.via != viaListener {
		return nil
	}
	c.balanced = true
	// Each node counts only its own sessions against a connection limit, and a follower cannot run serializable transactions.
	if !m.HasLeader() || !c.service.Engine.Forecast().Unlimited(user, database) || setting.DefaultTransactionIsolation.In(settings) == "serializable" {
		return nil
	}
	id, done := m.LeastLoaded(c.Living)
	if id == m.ID() {
		done(false)
		return nil
	}
	options = maps.Clone(options)
	for _, name := range []string{"default_transaction_read_only", setting.MaxStaleness.Name()} { // the other node's defaults may differ
		options[name] = settings.Setting(name)
	}
	remote, err := c.openBalanced(id, user, database, options)
	refusal, refused := errors.AsType[*pgerr.Error](err)
	done(err != nil && (!refused || refusal.Code == pgerr.CannotConnectNow)) // one client's mistake must not exclude a node
	return remote
}

func (c *client) openBalanced(id uint64, user, database string, options map[string]string) (*pgwire.RemoteSession, error) {
	who := c.introduction()
	who.Balanced = true
	dial := func(ctx context.Context) (*member.ProxyLink, error) {
		peer, err := c.Member().DialSession(ctx, id)
		if err != nil {
			return nil, err
		}
		if err := link.Send(peer, who); err != nil {
			peer.Close()
			return nil, err
		}
		return peer, nil
	}
	ctx, cancel := context.WithTimeout(c.Living, 2*c.Member().Election)
	defer cancel()
	peer, err := dial(ctx)
	if err != nil {
		return nil, err
	}
	stop := context.AfterFunc(ctx, func() { peer.Close() })
	remote, err := pgwire.OpenRemote(peer, user, database, options)
	if !stop() {
		err = ctx.Err()
	}
	if err != nil {
		peer.Close()
		return nil, err
	}
	remote.Route, remote.Node = c.route, fmt.Sprint("node ", id)
	c.setCancelKey(cancelKey{remote.PID, remote.Secret}, func() { c.cancelRemote(remote, dial) })
	return remote, nil
}

// findServiceBalanced is findService for a session that another node has sent here. It gives up early, since that node can run it too.
func (c *client) findServiceBalanced(who pgwire.Client) error {
	m := c.Member()
	ctx, cancel := context.WithTimeout(c.Living, m.Election)
	defer cancel()
	// These logins may just have changed the role's memberships.
	mapsGroups := strings.HasPrefix(c.systemUser, "ldap:") || strings.HasPrefix(c.systemUser, "oauth:")
	var ready bool
	switch c.service = c.Current(); {
	case c.service == nil || !m.TakesReaders():
	case m.State() == member.Leading:
		ready = c.service.Engine.VerifyLeadership(ctx) == nil
	default:
		ready = !mapsGroups && c.freshLocally(who) || m.Fresh(ctx, 0) == nil
	}
	if !ready {
		return CannotConnect("this node takes no sessions of other nodes now")
	}
	return nil
}

// freshLocally reports whether a read-only client may connect without a round trip to a leader in another region. Clients choose
// their staleness, so it is capped: a changed password must not go on working.
func (c *client) freshLocally(who pgwire.Client) bool {
	m := c.Member()
	if m.Region == "" {
		return false
	}
	reads, staleness := c.service.Engine.Forecast().OnlyReads(who.User, who.Database, who.Options)
	if staleness < 0 || staleness > m.Election {
		staleness = m.Election
	}
	return reads && staleness > 0 && m.FreshInRemoteRegion(staleness)
}
