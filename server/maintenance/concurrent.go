package maintenance

import (
	"context"

	"datapunk/catalog"
	"datapunk/executor/ddl"
	"datapunk/kv"
	"datapunk/sql/logical"
)

// CreateConcurrently runs CREATE INDEX CONCURRENTLY. An error after the first commit
// leaves the index invalid, as in PostgreSQL.
func (m Runner) CreateConcurrently(ctx context.Context, w catalog.Writer, u *logical.CreateIndex) error {
	index, err := m.env.DDL(ctx, w).StartIndex(u)
	if err != nil || index == 0 {
		return err
	}
	return m.buildIndex(ctx, &Build{Index: index})
}

// DropConcurrently runs DROP INDEX CONCURRENTLY.
func (m Runner) DropConcurrently(ctx context.Context, w catalog.Writer, u *logical.Drop) error {
	if err := m.env.DDL(ctx, w).InvalidateIndex(u); err != nil {
		return err
	}
	if err := (&Build{Database: m.env.Database.OID, Index: u.Objects[0].OID}).delete(ctx, m.env.Txn); err != nil {
		return err
	}
	if err := m.InNewTxn(ctx, func(x *ddl.Executor) error { return x.DetachIndex(u.Objects[0].OID) }); err != nil {
		return err
	}
	kv.UseReserve(m.env.Txn)
	return m.InNewTxn(ctx, func(x *ddl.Executor) error {
		kv.UseReserve(x.Txn)
		return x.DropDetached(u)
	})
}

// DetachConcurrently runs ALTER TABLE … DETACH PARTITION … CONCURRENTLY.
func (m Runner) DetachConcurrently(ctx context.Context, w catalog.Writer, u *logical.Alter, d *logical.Detach) error {
	if err := m.env.DDL(ctx, w).RunOrRebind(u); err != nil {
		return err
	}
	return m.InNewTxn(ctx, func(x *ddl.Executor) error { return x.FinishDetach(u.Bound, d) })
}
