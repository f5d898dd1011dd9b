package session

import (
	"context"

	"datapunk/catalog/desc"
	"datapunk/catalog/privilege"
	"datapunk/internal/pgerr"
	"datapunk/server/auth/login"
)

// worksForRole reports whether the session does background work for the role that it has logged in as.
func (s *Session) worksForRole() bool {
	return s.kind == login.BackgroundWorker || s.kind == login.MaintenanceWorker || s.kind == login.ApplyWorker
}

// checkWorker terminates a worker whose role may no longer run any, and returns the reason. Any goroutine may call it.
func (s *Session) checkWorker() error {
	if !s.worksForRole() {
		return nil
	}
	shared, err := s.engine.Catalog.Latest(0)
	if err != nil {
		return err
	}
	db, _ := shared.Get(desc.ClassDatabase, s.backend.Database).(*desc.Database)
	if err = privilege.MayRunWorkers(shared, shared.Role(s.login.OID), db); err == nil {
		return nil
	}
	// The code is that of any termination, so that no worker takes it for a defect of its work.
	err = &pgerr.Error{Severity: "FATAL", Code: pgerr.AdminShutdown, Message: "terminating worker: " + pgerr.Of(err).Message}
	s.End(err)
	return err
}

// WatchWorkers checks the workers after each change of the catalog, until ctx ends. That stops those in a long statement.
func (e *Engine) WatchWorkers(ctx context.Context) {
	for version := uint64(0); e.Catalog.Await(ctx, version) == nil && ctx.Err() == nil; {
		version = e.Catalog.Version()
		var workers []*Session
		e.mu.Lock()
		for _, s := range e.mu.sessions {
			if s.worksForRole() {
				workers = append(workers, s)
			}
		}
		e.mu.Unlock()
		for _, s := range workers {
			_ = s.checkWorker() // the worker gets the error
		}
	}
}

// StandInForOwners is for the server's own sessions, whose work goes on whatever an owner may do. When they run an owner's code, such
// as an index expression, that owner is session_user too, so policies do not take the code for the superuser's.
func (s *Session) StandInForOwners() { s.standIn = s.login }
