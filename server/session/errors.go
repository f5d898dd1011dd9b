package session

import (
	"context"

	"datapunk/server/session/sqlerror"
)

// translate converts an error of the engine to what the client sees.
func (s *Session) translate(ctx context.Context, err error) error {
	s.noteNeedsLeader(err)
	return sqlerror.Translate(ctx, &s.envs.errors, err)
}
