package scrub

import (
	"context"
	"strings"

	"datapunk/executor/ddl"
	"datapunk/internal/background"
	"datapunk/internal/pgerr"
	"datapunk/server/maintenance"
	"datapunk/types"
	"datapunk/types/format"
)

// checkForeignKeys repairs the foreign keys of a table that earlier releases have not enforced, and marks those that rows violate.
func (u *upgrade) checkForeignKeys(t subject) {
	var violated []string
	for i := range t.relation.ForeignKeys {
		f := &t.relation.ForeignKeys[i]
		if !ddl.SuspectForeignKey(t.catalog, t.relation, f) {
			continue
		}
		u.try(t, func() error {
			return u.inSession(t.database, func(m maintenance.Runner) error {
				step := func(work func(*ddl.Executor, types.OID, types.OID) error) error {
					return m.Unattended(background.Mark(u.ctx), func(ctx context.Context) error {
						return m.InNewTxn(ctx, func(x *ddl.Executor) error { return work(x, t.relation.OID, f.OID) })
					})
				}
				err := step((*ddl.Executor).RepairForeignKey)
				if !pgerr.Is(err, pgerr.ForeignKeyViolation) {
					return err
				}
				violated = append(violated, format.QuoteIdent(f.Name))
				found := t.lasting(orphans, "Correct or delete those rows, and run ALTER TABLE … VALIDATE CONSTRAINT."+thenAcknowledge,
					"an earlier release has admitted rows of %v that violate %s, now NOT VALID", t, strings.Join(violated, ", "))
				found.Storage = 0 // a rewrite keeps the rows
				u.report(u.ctx, found, err.Error())
				return step((*ddl.Executor).InvalidateForeignKey)
			})
		})
	}
}
