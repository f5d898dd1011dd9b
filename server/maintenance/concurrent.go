package maintenance

import (
	"context"

	"datapunk/catalog"
	"datapunk/executor/ddl"
	"datapunk/sql/logical"
	"datapunk/types"
)

// CreateConcurrently runs CREATE INDEX CONCURRENTLY. An error after the first commit
// leaves the index invalid, as in PostgreSQL.
func (m Runner) CreateConcurrently(ctx context.Context, w catalog.Writer, u *logical.CreateIndex) error {
	index, err := m.s.DDL(ctx, w).StartIndex(u)
	if err != nil || index == 0 {
		return err
	}
	return m.finishIndex(ctx, index)
}

// finishIndex builds and validates a started index without blocking writers.
func (m Runner) finishIndex(ctx context.Context, index types.OID) error {
	if err := m.InNewTxn(ctx, func(x *ddl.Executor) error { return x.KeepIndex(index) }); err != nil {
		return err
	}
	beside := m.node.DB.NewSession()
	defer beside.Close()
	return m.InNewTxn(ctx, func(x *ddl.Executor) error { return x.FinishIndex(index, beside) })
}

// DropConcurrently runs DROP INDEX CONCURRENTLY.
func (m Runner) DropConcurrently(ctx context.Context, w catalog.Writer, u *logical.Drop) error {
	if err := m.s.DDL(ctx, w).RetireIndex(u); err != nil {
		return err
	}
	if err := m.InNewTxn(ctx, func(x *ddl.Executor) error { return x.DetachIndex(u.Objects[0].OID) }); err != nil {
		return err
	}
	return m.InNewTxn(ctx, func(x *ddl.Executor) error { return x.DropDetached(u) })
}

// DetachConcurrently runs ALTER TABLE … DETACH PARTITION … CONCURRENTLY.
func (m Runner) DetachConcurrently(ctx context.Context, w catalog.Writer, u *logical.Alter, d *logical.Detach) error {
	if err := m.s.DDL(ctx, w).RunOrRebind(u); err != nil {
		return err
	}
	return m.InNewTxn(ctx, func(x *ddl.Executor) error { return x.FinishDetach(u.Bound, d) })
}
