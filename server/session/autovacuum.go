package session

import (
	"context"
	"sync"

	"datapunk/internal/pgerr"
	"datapunk/kv"
	"datapunk/server/auth/login"
	"datapunk/server/pgwire/client"
	"datapunk/server/session/interrupt"
)

// NewAutovacuum opens a session for the automatic maintenance of a database's tables. It gives up on a table whose lock it cannot
// get at once, and on a follower it reads the node's own replica.
func (e *Engine) NewAutovacuum(superuser, database string) (*Session, error) {
	s, err := e.open(e.PID(), login.AutovacuumWorker, superuser, database, map[string]string{"lock_timeout": "100", "statement_timeout": "0",
		"datapunk.max_staleness": "-1"})
	if err == nil {
		s.StandInForOwners()
	}
	return s, err
}

// NewScrubber opens a session of the scrubber. It is an autovacuum worker that may write, and wait for locks.
func (e *Engine) NewScrubber(superuser, database string) (*Session, error) {
	s, err := e.open(e.PID(), login.AutovacuumWorker, superuser, database, map[string]string{"application_name": "scrubber",
		"lock_timeout": "0", "statement_timeout": "0", "transaction_timeout": "0", "datapunk.max_staleness": "-1", "datapunk.distribute": "off",
		"default_transaction_isolation": "read committed", "default_transaction_read_only": "off"})
	if err == nil {
		s.StandInForOwners()
		s.Attach(&client.Local{})
	}
	return s, err
}

// runUpkeep implements maintenance.Env.RunUpkeep.
func (s *Session) runUpkeep(ctx context.Context, query string, run func(context.Context) error) error {
	if err := s.Ended(); err != nil {
		return err
	}
	s.env.StatementTime = s.engine.Now()
	s.interrupted.Store(nil) // a cancel was meant for the previous table
	s.running(query)
	defer s.Status()
	i := s.statementContext(ctx)
	if y, ok := s.env.Locker.(kv.Yielder); ok && s.kind == login.AutovacuumWorker {
		defer s.cancelWhenBlocking(y, i)()
	}
	panicked := true
	err := pgerr.Guard(func() error {
		err := s.runStatement(i, run)
		panicked = false
		return err
	})
	if panicked { // the task has failed, and the session's state cannot be trusted for another
		s.Terminate()
	}
	return err
}

// giveWayPoll is the interval, in ms, at which an autovacuum worker checks whether it blocks a user.
const giveWayPoll = 100

// cancelWhenBlocking cancels a statement as soon as it blocks a user. The returned function stops the watch.
func (s *Session) cancelWhenBlocking(y kv.Yielder, statement *interrupt.Context) (stop func()) {
	var mu sync.Mutex
	var stopTimer func() bool // nil after stop
	var poll func()
	poll = func() {
		mu.Lock()
		defer mu.Unlock()
		switch {
		case stopTimer == nil:
		case y.KeepsUserWaiting():
			statement.Cancel(pgerr.New(pgerr.QueryCanceled, "canceling autovacuum task"))
		default:
			stopTimer = s.engine.after(giveWayPoll, poll)
		}
	}
	mu.Lock()
	defer mu.Unlock()
	stopTimer = s.engine.after(giveWayPoll, poll)
	return func() {
		mu.Lock()
		defer mu.Unlock()
		stopTimer()
		stopTimer = nil
	}
}
