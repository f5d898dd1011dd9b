package bind

import (
	"cmp"
	"slices"

	"datapunk/internal/maputil"
	"datapunk/internal/pgerr"
	"datapunk/sql/expr"
	"datapunk/sql/function"
	"datapunk/types"
)

// An expression takes its collation from its operands (manual, 24.2.2). An explicit COLLATE takes precedence, and then any
// collation but the default. If two implicit ones conflict, the expression has types.NoCollation, which is an error wherever a
// collation is needed.

// collate completes a call with the collation and operator classes of its arguments, and the kernel of the session's level.
func (b *Binder) collate(call *expr.Call, location int32) error {
	b.revise(call)
	c, err := b.combine(b.collatingArguments(call), location)
	if c != 0 {
		call.C = c
	} else if slices.Contains(jsonbOrderings, call.Func.Source) && call.Func.OID < types.FirstUser {
		call.C = b.OrderCollation(types.JSONB, call.C)
	}
	return cmp.Or(err, b.applyClasses(call))
}

var jsonbOrderings = []string{"jsonb_lt", "jsonb_le", "jsonb_gt", "jsonb_ge", "jsonb_cmp"}

// collatingArguments returns the arguments that decide a call's collation. Defaults count only if nothing else gives it one.
func (cl *collator) collatingArguments(call *expr.Call) []expr.Expr {
	if call.Defaults == 0 && call.Named == nil || legacyCollations(cl.Catalog) {
		return call.Args
	}
	written := call.Args[:len(call.Args)-call.Defaults]
	if call.Named != nil {
		written = nil
		for _, place := range call.Named.Places {
			written = append(written, call.Args[place])
		}
	}
	if call.C == 0 && !slices.ContainsFunc(written, func(a expr.Expr) bool { return CollationOf(a) != 0 }) {
		return call.Args
	}
	return written
}

// collated sets the collation of e to the one derived from its operands.
func (cl *collator) collated(e expr.Expr, args []expr.Expr) (expr.Expr, error) {
	if !e.Type().Collatable() {
		return e, nil
	}
	c, err := cl.combine(args, -1)
	if err != nil || c == 0 || c == e.Collation() {
		return e, err
	}
	switch n := e.(type) {
	case *expr.Coalesce:
		n.C = c
	case *expr.Case:
		n.C = c
	case *expr.MinMax:
		n.C = c
	case *expr.NullIf:
		n.C = c
	case *expr.Array:
		n.C = c
	}
	return e, nil
}

// combine finds the collation of operands that are compared or joined.
func (cl *collator) combine(args []expr.Expr, location int32) (types.OID, error) {
	var implicit, explicit, none types.OID
	for _, a := range args {
		switch c := CollationOf(a); {
		case c == 0:
		case c == types.NoCollation && !derives(a): // a conflict in another query yields to any collation here
			none = c
		case cl.isExplicitCollation(a):
			if explicit != 0 && explicit != c {
				return 0, cl.Errorf(location, pgerr.CollationMismatch, "collation mismatch between explicit collations \"%s\" and \"%s\"",
					cl.CollationName(explicit), cl.CollationName(c))
			}
			explicit = c
		case implicit == 0 || types.IsDefaultCollation(implicit):
			implicit = c
		case !types.IsDefaultCollation(c) && c != implicit:
			implicit = types.NoCollation
		}
	}
	return cl.OwnCollation(cmp.Or(explicit, implicit, none)), nil
}

// CollationOf returns the collation of e's values. It is 0 for a non-collatable result, whose node records only the collation
// of its inputs.
func CollationOf(e expr.Expr) types.OID {
	if t := e.Type(); !t.Collatable() && t != types.Unknown {
		return 0
	}
	return e.Collation()
}

// derives reports whether an expression derives its collation from operands in the same query.
func derives(e expr.Expr) bool {
	switch e.(type) {
	case *expr.Column, *expr.Subquery, *expr.CaseValue, *expr.Field:
		return false
	}
	return true
}

// isExplicitCollation reports whether e's collation comes from a COLLATE clause, on e or on an operand. It caches the result
// for large expressions, since each enclosing one asks again.
func (cl *collator) isExplicitCollation(e expr.Expr) bool {
	found, seen := false, 0
	expr.Walk(e, func(e expr.Expr) bool {
		if explicit, known := cl.collates[e]; known {
			found = found || explicit
			return false
		}
		seen++
		if c, ok := e.(*expr.Cast); ok && c.Form == expr.AsSQL {
			found = true
		}
		return !found && derives(e) && CollationOf(e) != 0
	})
	if seen > 16 {
		maputil.Put(&cl.collates, e, found)
	}
	return found
}

// decided refuses a sort or grouping key with an indeterminate collation. Stored definitions are always accepted.
func (cl *collator) decided(key expr.Expr, location int32) error {
	if CollationOf(cl.localize(key)) != types.NoCollation || cl.stored {
		return nil
	}
	var met []types.OID
	expr.Walk(key, func(e expr.Expr) bool {
		c := CollationOf(e)
		if c != 0 && !types.IsDefaultCollation(c) && c != types.NoCollation && !slices.Contains(met, c) {
			if met = append(met, c); len(met) == 2 {
				if column, ok := e.(*expr.Column); ok && column.Position > 0 {
					location = column.Position - 1
				}
			}
		}
		return c == types.NoCollation && derives(e)
	})
	if len(met) < 2 {
		return function.IndeterminateCollationError(function.Comparison)
	}
	return cl.conflict(met[0], met[1], location)
}

func (cl *collator) conflict(x, y types.OID, location int32) error {
	return cl.Errorf(location, pgerr.CollationMismatch, "collation mismatch between implicit collations \"%s\" and \"%s\"", cl.CollationName(x), cl.CollationName(y)).
		WithHint("You can choose the collation by applying the COLLATE clause to one or both expressions.")
}

// groupable refuses a key whose values cannot be compared for equality.
func (b *Binder) groupable(key expr.Expr, location int32) error {
	if err := b.checkEquality(key.Type(), location); err != nil {
		return err
	}
	return b.decided(key, location)
}
