package connection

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
func (c *client) Move(user, database string, options map[string]string, state []byte, sent pgwire.Sent) (remote *pgwire.RemoteSession, err error) {
	who := c.introduction()
	who.Handover = &handover{PID: c.logClient.PID, Sent: sent, Size: int64(len(state))}
	ctx, cancel := context.WithTimeout(c.Living, c.Member().Patience())
	defer cancel()
	peer, err := c.dialLeaderAs(ctx, who)
	if peer == nil {
		return nil, errNotMoved(err)
	}
	defer context.AfterFunc(ctx, func() { peer.Close() })()
	if _, err = peer.Write(state); err == nil {
		remote, err = pgwire.OpenRemote(peer, user, database, options)
	}
	if err != nil {
		peer.Close()
		return nil, errNotMoved(err)
	}
	key := c.key
	if key == (cancelKey{}) {
		key = cancelKey{c.logClient.PID, c.Secret(c.logClient.PID)}
	}
	c.setCancelKey(key, func() { c.cancelRemote(remote, c.dialLeader) })
	return remote, nil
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
func (c *client) Resumed() *pgwire.Sent {
	if c.handover == nil {
		return nil
	}
	return &c.handover.Sent
}

// openOrResume opens the connection's session.
func (c *client) openOrResume(user, database string, options map[string]string) (*Tracked, error) {
	if c.handover == nil {
		return c.service.openSession(c.logClient.PID, user, database, options)
	}
	if err := c.service.Fenced(); err != nil && !isAdmin(options) {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(c.Living, c.Member().Patience())
	defer cancel()
	s := c.service
	ctx, release, ok := s.Use(ctx)
	defer release()
	if !ok || s != c.Current() {
		return nil, CannotConnect("the database system is shutting down")
	}
	resumed, err := s.Engine.Resume(ctx, c.logClient.PID, user, database, options, c.handover.state) // calls other nodes, so not under the service's lock
	if c.handover.state = nil; err != nil {
		return nil, err
	}
	t, err := s.Track(func() (*session.Session, error) { return resumed, nil })
	if err != nil {
		resumed.Close()
	}
	return t, err
}
