package scrub

import (
	"errors"
	"slices"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/catalog/token"
	"datapunk/internal/background"
	"datapunk/internal/pgerr"
	"datapunk/server/maintenance"
	"datapunk/types"
	"datapunk/types/term"
)

// Release 0.6 has changed case rules, character classes, and the hashes of arrays, rows and ranges. This file checks what earlier
// releases have computed by them, except for the places of rows (partitions.go).

// The functions and operators whose results earlier releases had wrong.
var (
	corrected = []types.OID{
		6384, 232, 1346, 1368, // lgamma and power of double precision, below 2.3e-308
		1159, 2069, // timezone, in a POSIX zone before 1970
		1172, 1273, 1385, 2021, // date_part, in the last digit of seconds
		1738, 1739, 2169, // power of numerics, in its scale
	}
	correctedOperators = []types.OID{965, 1038} // ^
)

// mayHaveChanged reports whether a stored expression calls a corrected function, or reads a column that can contain text.
func mayHaveChanged(c catalog.Snapshot, r *desc.Relation, stored string) bool {
	for t := range token.All(stored) {
		if (t.Kind == token.Call || t.Kind == token.SyntaxCall) && slices.Contains(corrected, t.Number) ||
			t.Kind == token.Operator && slices.Contains(correctedOperators, t.Number) {
			return true
		}
	}
	return token.HasWholeRow(stored) || slices.ContainsFunc(token.Columns(stored), func(n int16) bool {
		return n > 0 && c.Type(r.Columns[n-1].Type).Phys == types.Bytes
	})
}

// obstacle says why a repair has left rows as they were. It quotes no data.
func obstacle(left error) string {
	e, ok := errors.AsType[*pgerr.Error](left)
	switch {
	case !ok:
		return left.Error()
	case e.Code == pgerr.UniqueViolation:
		return "they would violate a unique key"
	case e.Code == pgerr.ForeignKeyViolation:
		return "they would violate a foreign key"
	}
	return "writing them fails with SQLSTATE " + string(e.Code)
}

// rewritten is the finding for rows that a repair has written again.
func (s subject) rewritten(format string, args ...any) Finding {
	f := s.repaired(format, args...)
	f.Kind = rewritten
	return f
}

// checkGenerated computes generated columns again where they differ from their expressions.
func (u *upgrade) checkGenerated(tables []subject) {
	for _, t := range tables {
		affected := func(c desc.Column) bool {
			return c.Generated && !c.Dropped && mayHaveChanged(t.catalog, t.relation, c.Default)
		}
		if u.regenerated[t.object()] || !slices.ContainsFunc(t.relation.Columns, affected) {
			continue
		}
		u.regenerated[t.object()] = u.try(t, func() error {
			return u.inSession(t.database, func(m maintenance.Runner) error {
				result, columns, err := m.Regenerate(background.Mark(u.ctx), t.relation)
				if len(columns) > 0 && int(slices.Max(columns)) > len(t.relation.Columns) {
					return maintenance.ErrGone
				} else if errors.Is(result.Left, maintenance.ErrFollower) {
					return result.Left
				}
				names := maintenance.ColumnNames(t.relation, columns)
				if result.Repaired > 0 {
					u.report(u.ctx, t.rewritten("generated %s of %v had outdated values, which were computed again", names, t), "")
				}
				if result.Left != nil && err == nil {
					u.report(u.ctx, t.lasting(outdated, "Remove the cause, and UPDATE the table with SET column = DEFAULT."+thenAcknowledge,
						"generated %s of %v keeps outdated values: %s", names, t, obstacle(result.Left)), result.Left.Error())
				}
				return err
			})
		})
	}
}

// checkTrigrams reports an index that keeps the case rules of its creation, so that plans use it for patterns only.
func (u *upgrade) checkTrigrams(index subject) {
	kind := catalog.Ctype(index.catalog).Ctype
	if slices.ContainsFunc(index.relation.Index.Keys, func(k desc.IndexKey) bool { return k.Variant != term.Variant(k.Support, kind) }) {
		f := index.lasting(outdated, "Drop it and create it again.", "%v has the case rules of an earlier release, and serves no search by similarity", index)
		f.Storage = 0 // REINDEX keeps them
		u.report(u.ctx, f, "")
	}
}
