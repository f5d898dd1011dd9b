package session

import (
	"context"

	"datapunk/catalog"
	"datapunk/executor/ddl"
	"datapunk/sql/logical"
	"datapunk/types"
)

// createConcurrently runs CREATE INDEX CONCURRENTLY. An error after the first commit
// leaves the index invalid, as in PostgreSQL.
func (s *Session) createConcurrently(ctx context.Context, w catalog.Writer, u *logical.CreateIndex) error {
	index, err := s.ddl(ctx, w).StartIndex(u)
	if err != nil || index == 0 {
		return err
	}
	return s.buildBeside(ctx, index)
}

// buildBeside makes an index that was started whole and valid, beside its table's writers.
func (s *Session) buildBeside(ctx context.Context, index types.OID) error {
	if err := s.next(ctx, func(x *ddl.Executor) error { return x.KeepIndex(index) }); err != nil {
		return err
	}
	beside := s.engine.DB.NewSession()
	defer beside.Close()
	return s.next(ctx, func(x *ddl.Executor) error { return x.FinishIndex(index, beside) })
}

// dropConcurrently runs DROP INDEX CONCURRENTLY.
func (s *Session) dropConcurrently(ctx context.Context, w catalog.Writer, u *logical.Drop) error {
	if err := s.ddl(ctx, w).RetireIndex(u); err != nil {
		return err
	}
	if err := s.next(ctx, func(x *ddl.Executor) error { return x.DetachIndex(u.Objects[0].OID) }); err != nil {
		return err
	}
	return s.next(ctx, func(x *ddl.Executor) error { return x.DropDetached(u) })
}

// detachConcurrently runs ALTER TABLE … DETACH PARTITION … CONCURRENTLY.
func (s *Session) detachConcurrently(ctx context.Context, w catalog.Writer, u *logical.Alter, d *logical.Detach) error {
	if err := s.ddl(ctx, w).RunOrRebind(u); err != nil {
		return err
	}
	return s.next(ctx, func(x *ddl.Executor) error { return x.FinishDetach(u.Bound, d) })
}

// next commits what a statement has done and goes on in a new transaction.
func (s *Session) next(ctx context.Context, run func(*ddl.Executor) error) error {
	if err := s.commit(ctx); err != nil {
		return err
	}
	s.begin()
	w, err := s.changes()
	if err != nil {
		return err
	}
	return run(s.ddl(ctx, w))
}
