package function

import (
	"slices"

	"datapunk/internal/pgerr"
	"datapunk/types"
	"datapunk/types/collate"
	"datapunk/types/vector"
)

// Comparison names the usual reason why a function needs a collation, for error messages.
const Comparison = "string comparison"

// IndeterminateCollationError returns the error for an operation that needs a collation, but has the indeterminate one (types.NoCollation).
func IndeterminateCollationError(what string) error {
	return pgerr.Newf(pgerr.IndeterminateCollation, "could not determine which collation to use for %s", what).
		WithHint("Use the COLLATE clause to set the collation explicitly.")
}

// ForCollation returns the variant of f that runs under a collation. That variant raises an error if Impl.Exact is set and the
// collation is nondeterministic, or if Impl.Collated is set and the collation is indeterminate.
func (f *Func) ForCollation(collation types.OID) *Func {
	switch {
	case f.Impl == nil:
	case collation == types.NoCollation && f.Impl.Collated != "":
		return f.failing(IndeterminateCollationError(f.Impl.Collated))
	case f.Impl.Nondeterministic != nil && collate.Loose(uint32(collation)):
		variant := *f
		variant.Impl = f.Impl.Nondeterministic
		return &variant
	case f.Impl.Exact != "" && collate.Loose(uint32(collation)):
		return f.failing(pgerr.Newf(pgerr.FeatureNotSupported, "nondeterministic collations are not supported for %s", f.Impl.Exact))
	}
	return f
}

func (f *Func) failing(err error) *Func {
	r := *f
	r.Impl = &Impl{CanRaise: true, Eval: func(_ *Call, _ []*vector.Vector, sel []int32, _ *vector.Vector) error {
		if len(sel) == 0 {
			return nil
		}
		return &vector.RowError{Row: int(sel[0]), Err: err}
	}, Set: func(*Call, []*vector.Vector) (Rows, error) { return nil, err }}
	return &r
}

// InputCollation returns the input collation that a call passes to a user-defined function, or 0 if it has none.
func (c *Call) InputCollation() types.OID {
	if c.Collation == types.NoCollation || !slices.ContainsFunc(c.Args, (*types.Type).Collatable) {
		return 0
	}
	return c.Collation
}
