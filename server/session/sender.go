package session

import (
	"context"
	"errors"

	"datapunk/internal/pgerr"
	"datapunk/internal/setting"
	"datapunk/kv"
	"datapunk/kv/shard"
	"datapunk/server/pgwire/client"
	"datapunk/server/replication/command"
	"datapunk/server/replication/sender"
	"datapunk/server/session/sqlerror"
)

// command runs a text if it is a command of the replication protocol, and reports whether it was.
func (s *Session) command(ctx context.Context, text string) (is bool, err error) {
	s.releaseExportedSnapshot()
	c, err := sender.Parse(text)
	if err != nil {
		return true, s.fail(ctx, err)
	} else if c == nil {
		return false, nil
	}
	if setting.LogReplicationCommands.In(s) && s.log.onNotice != nil {
		s.log.onNotice(&pgerr.Error{Severity: "LOG", Message: "received replication command: " + text})
	}
	// statement_timeout does not apply, since a sender runs indefinitely.
	i := s.statementContext(ctx)
	s.enter(i)
	if s.failed {
		err = sqlerror.Aborted()
	} else {
		err = command.Run(i, &s.envs.walsender, &s.engine.Replication, s.reconfigure, c)
	}
	if s.exit(i); errors.Is(err, client.ErrLeft) {
		return true, err
	} else if err != nil {
		e := pgerr.Of(s.fail(i, err))
		if e.Severity == "FATAL" {
			s.mu.Lock()
			s.mu.ended = e
			s.mu.Unlock()
		}
		return true, e
	}
	if err := s.results.Complete(c.Name); err != nil {
		return true, err
	}
	return true, s.Sync(ctx)
}

// lendSnapshot exports a snapshot until the connection's next command.
func (s *Session) lendSnapshot(ctx context.Context, at kv.Timestamp, cut *shard.Snapshot) (name string, err error) {
	if s.exported, err = s.engine.exports.Lend(ctx, &s.envs.snapshots, at, cut); err != nil {
		return "", err
	}
	return s.exported.Name, nil
}

func (s *Session) releaseExportedSnapshot() {
	s.engine.exports.Return(s.exported)
	s.exported = nil
}
