package session

import (
	"datapunk/internal/clusterversion"
	"datapunk/internal/pgerr"
	"datapunk/server/pgwire/client"
)

// listen runs LISTEN.
func (s *Session) listen(channel string) error {
	s.begin()
	if s.engine.Follows() {
		if s.engine.Replication.OnStandby() {
			return pgerr.New(pgerr.ReadOnlySqlTransaction, "cannot execute LISTEN during recovery")
		}
		if old := s.engine.Cluster.Member().Below(clusterversion.Relays); old != 0 {
			return pgerr.New(pgerr.ReadOnlySqlTransaction, "cannot execute LISTEN during recovery").
				WithDetail("Node %d is of a version that passes no notifications on when it leads.", old).WithHint("Upgrade it, or listen in a session that may write.")
		}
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

// Heard implements pgwire.Session.
func (s *Session) Heard() []client.Notification { return s.notify.Take() }

// Silent implements pgwire.Session.
func (s *Session) Silent(now bool) bool { return s.notify.SetIdle(now) }
