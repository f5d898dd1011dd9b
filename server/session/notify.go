package session

import (
	"datapunk/internal/pgerr"
	"datapunk/server/pgwire/client"
)

// listen runs LISTEN.
func (s *Session) listen(channel string) error {
	s.begin()
	if s.engine.Follows() && s.engine.Replication.OnStandby() {
		return pgerr.New(pgerr.ReadOnlySqlTransaction, "cannot execute LISTEN during recovery")
	}
	s.notify.Listen(channel)
	return nil
}

func (s *Session) clustered() bool {
	c := s.engine.Cluster
	return c != nil && c.Member() != nil && !c.Member().Alone()
}

// Listens implements pgwire.Session.
func (s *Session) Listens() bool { return s.notify.Listening() }

// TakeNotifications implements pgwire.Session.
func (s *Session) TakeNotifications() []client.Notification { return s.notify.Take() }

// SetIdle implements pgwire.Session.
func (s *Session) SetIdle(now bool) bool { return s.notify.SetIdle(now) }
