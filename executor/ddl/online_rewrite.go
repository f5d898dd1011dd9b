package ddl

import (
	"errors"
	"slices"

	"datapunk/catalog/desc"
	"datapunk/executor/backfill"
	"datapunk/internal/pgerr"
	"datapunk/sql/logical"
	"datapunk/types"
)

// AdoptCopies completes the online table rewrites of a multi-statement script. It switches each table to the copy of
// its rows that was made while writers continued (see backfill.Online).
func (x *Executor) AdoptCopies() error { return x.backfill().Adopt() }

// withCopiesAdopted calls rest, the final steps of an ALTER TABLE, which may read the rewritten tables. In an online
// rewrite it first switches those tables to the copies of their rows. If the copies do not exist yet, it still calls
// rest, so that its errors are reported before the long copy starts, and then returns backfill.ErrNotCopied.
func (x alterDDL) withCopiesAdopted(rest func() error) (adoption error) {
	if runner := x.backfill(); runner.Online != nil && !runner.Online.Scripted {
		if adoption = runner.Adopt(); adoption != nil && !errors.Is(adoption, backfill.ErrNotCopied) {
			return adoption
		}
	}
	if err := rest(); err != nil {
		return err
	}
	return adoption
}

// exactNumbers are the integer types and numeric. A cast from an integer type to any of them either preserves the value
// or fails; a cast from numeric may round.
var exactNumbers = []types.OID{types.OIDInt2, types.OIDInt4, types.OIDInt8, types.OIDNumeric}

// keepsEquality reports whether a type change converts a column by a cast that cannot break a foreign key.
func (x alterDDL) keepsEquality(c *desc.Column, a *logical.SetType) bool {
	from, to := x.Writer.Snapshot().Type(c.Type).Root(), x.Writer.Snapshot().Type(a.Type)
	return !a.Explicit && !a.Generated && a.Mod == -1 && from.OID != types.OIDNumeric && slices.Contains(exactNumbers, from.OID) &&
		slices.Contains(exactNumbers, to.OID)
}

// skipsValidation decides how a foreign key is validated during an online table rewrite. It reports true in a
// multi-statement script if the rows of either table have not been copied yet; the script's caller then guarantees that
// the key holds. A single statement that rewrites either table gets an error, since the validation would block writers.
func (x foreignKeyDDL) skipsValidation(r, target *desc.Relation, f *desc.ForeignKey) (bool, error) {
	o, snapshot := x.Online, x.Writer.Snapshot()
	if o == nil {
		return false, nil
	}
	tables := append(r.InheritanceTree(snapshot), target.InheritanceTree(snapshot)...)
	if o.Scripted {
		return slices.ContainsFunc(tables, o.Deferring), nil
	}
	if slices.ContainsFunc(tables, func(t *desc.Relation) bool { return o.Rewrites(t.OID) }) {
		return false, pgerr.Unsupported("validating foreign key \"%s\" in an online rewrite", f.Name).
			WithHint("Add the foreign key afterwards with NOT VALID, and then use VALIDATE CONSTRAINT.")
	}
	return false, nil
}
