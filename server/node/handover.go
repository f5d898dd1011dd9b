package node

import (
	"context"

	"datapunk/internal/pgerr"
	"datapunk/server/pgwire"
	"datapunk/server/session"
)

// handover is the part of an introduction for a session that moves to the leader. Its state follows, and then the startup packet.
type handover struct {
	PID  int32
	Sent pgwire.Sent
	Size int64

	state []byte
}

// Move implements pgwire.Mover. The client's cancel key stays valid.
func (c *caller) Move(user, database string, options map[string]string, state []byte, sent pgwire.Sent) (far *pgwire.RemoteSession, err error) {
	who := c.introduction()
	who.Handover = &handover{PID: c.client.PID, Sent: sent, Size: int64(len(state))}
	ctx, cancel := context.WithTimeout(c.living, c.Member().Patience())
	defer cancel()
	carrier, err := c.dialLeaderAs(ctx, who)
	if carrier == nil {
		return nil, errNotMoved(err)
	}
	defer context.AfterFunc(ctx, func() { carrier.Close() })()
	if _, err = carrier.Write(state); err == nil {
		far, err = pgwire.OpenRemote(carrier, user, database, options)
	}
	if err != nil {
		carrier.Close()
		return nil, errNotMoved(err)
	}
	key := c.key
	if key == (cancelKey{}) {
		key = cancelKey{c.client.PID, c.Secret(c.client.PID)}
	}
	c.keyed(key, func() { c.cancelFar(far, c.dialLeader) })
	return far, nil
}

// errNotMoved fails the statement, but not the session. It keeps the code of the leader's refusal. cause may be nil.
func errNotMoved(cause error) error {
	e := pgerr.New(pgerr.TRSerializationFailure, "could not move the session to the meta leader")
	if cause != nil {
		refusal := pgerr.Of(cause)
		if e.Detail = refusal.Message; refusal.Code != pgerr.InternalError && refusal.Code != pgerr.CannotConnectNow {
			e.Code = refusal.Code
		}
	}
	return e
}

// Resumed implements pgwire.Mover.
func (c *caller) Resumed() *pgwire.Sent {
	if c.handover == nil {
		return nil
	}
	return &c.handover.Sent
}

// openOrResume opens the connection's session.
func (c *caller) openOrResume(user, database string, options map[string]string) (*tracked, error) {
	if c.handover == nil {
		return c.service.openSession(c.client.PID, user, database, options)
	}
	if err := c.service.fenced(); err != nil && !isAdmin(options) {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(c.living, c.Member().Patience())
	defer cancel()
	ctx, s, release := host{c.Node}.useService(ctx)
	defer release()
	if s != c.service {
		return nil, errNotNow("the database system is shutting down")
	}
	resumed, err := s.engine.Resume(ctx, c.client.PID, user, database, options, c.handover.state) // calls other nodes, so not under the service's lock
	if c.handover.state = nil; err != nil {
		return nil, err
	}
	t, err := s.trackSession(func() (*session.Session, error) { return resumed, nil })
	if err != nil {
		resumed.Close()
	}
	return t, err
}
