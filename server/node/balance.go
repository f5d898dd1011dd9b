package node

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
func (c *caller) balance(user, database string, options map[string]string) *pgwire.RemoteSession {
	m := c.Member()
	settings, err := c.service.engine.Forecast().StartupSettings(user, database, options)
	if err != nil || !setting.BalanceReads.In(settings) || setting.MaxStaleness.In(settings) < 0 || c.via != viaListener {
		return nil
	}
	c.balanced = true
	// Each node counts only its own sessions against a connection limit, and a follower cannot run serializable transactions.
	if !m.HasLeader() || !c.service.engine.Forecast().Unlimited(user, database) || setting.DefaultTransactionIsolation.In(settings) == "serializable" {
		return nil
	}
	id, done := m.LeastLoaded(c.living)
	if id == m.ID() {
		done(false)
		return nil
	}
	options = maps.Clone(options)
	for _, name := range []string{"default_transaction_read_only", setting.MaxStaleness.Name()} { // the other node's defaults may differ
		options[name] = settings.Setting(name)
	}
	far, err := c.openBalanced(id, user, database, options)
	refusal, refused := errors.AsType[*pgerr.Error](err)
	done(err != nil && (!refused || refusal.Code == pgerr.CannotConnectNow)) // one client's mistake must not exclude a node
	return far
}

func (c *caller) openBalanced(id uint64, user, database string, options map[string]string) (*pgwire.RemoteSession, error) {
	who := c.introduction()
	who.Balanced = true
	dial := func(ctx context.Context) (*member.ProxyLink, error) {
		carrier, err := c.Member().DialSession(ctx, id)
		if err != nil {
			return nil, err
		}
		if err := link.Send(carrier, who); err != nil {
			carrier.Close()
			return nil, err
		}
		return carrier, nil
	}
	ctx, cancel := context.WithTimeout(c.living, 2*c.Member().Election)
	defer cancel()
	carrier, err := dial(ctx)
	if err != nil {
		return nil, err
	}
	stop := context.AfterFunc(ctx, func() { carrier.Close() })
	far, err := pgwire.OpenRemote(carrier, user, database, options)
	if !stop() {
		err = ctx.Err()
	}
	if err != nil {
		carrier.Close()
		return nil, err
	}
	far.Route, far.Node = c.route, fmt.Sprint("node ", id)
	c.keyed(cancelKey{far.PID, far.Secret}, func() { c.cancelFar(far, dial) })
	return far, nil
}

// arriveBalanced is arrive for a session that another node has sent here. It gives up early, since that node can run it too.
func (c *caller) arriveBalanced(who pgwire.Client) error {
	m := c.Member()
	ctx, cancel := context.WithTimeout(c.living, m.Election)
	defer cancel()
	// These logins may just have changed the role's memberships.
	mapsGroups := strings.HasPrefix(c.systemUser, "ldap:") || strings.HasPrefix(c.systemUser, "oauth:")
	var ready bool
	switch c.service = c.Node.service.Load(); {
	case c.service == nil || !m.TakesReaders():
	case m.State() == member.Leading:
		ready = c.service.engine.VerifyLeadership(ctx) == nil
	default:
		ready = !mapsGroups && c.freshLocally(who) || m.Fresh(ctx, 0) == nil
	}
	if !ready {
		return errNotNow("this node takes no sessions of other nodes now")
	}
	return nil
}
