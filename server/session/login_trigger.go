package session

import (
	"context"

	"datapunk/server/command/eventtrigger"
)

// FireLoginTriggers runs and commits the database's login triggers. After an error the caller must close the session.
func (s *Session) FireLoginTriggers(ctx context.Context) error {
	latest, err := s.engine.Catalog.Latest(s.env.Database.OID)
	if err != nil || !eventtrigger.HasLogin(latest) {
		return err
	}
	s.env.StatementTime = s.engine.Now()
	if err := s.statement(ctx, s.events.Login); err != nil {
		return s.fail(ctx, err)
	}
	return s.Sync(ctx)
}
