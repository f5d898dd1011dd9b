package format

import (
	"datapunk/types"
	"datapunk/types/vector"
)

// CheckDomain checks row i of v, which may be null, against a domain's constraints.
func CheckDomain(ctx *Context, t *types.Type, v *vector.Vector, i int) error {
	err := CheckDomains(ctx, t, v, []int32{int32(i)})
	return vector.WithoutRow(err)
}

// CheckDomains is like CheckDomain for several rows. It returns a *vector.RowError for the first violation.
func CheckDomains(ctx *Context, t *types.Type, v *vector.Vector, sel []int32) error {
	if ctx == nil || ctx.Names == nil {
		return nil
	}
	return ctx.Names.CheckDomain(t, v, sel)
}

// SetNull makes row i of out null, if its type allows that.
func SetNull(ctx *Context, t *types.Type, out *vector.Vector, i int) error {
	out.SetNull(i)
	if t.Kind != types.Domain {
		return nil
	}
	return CheckDomain(ctx, t, out, i)
}

// base is the type under all domains, with its modifier.
func base(t *types.Type, mod int32) (*types.Type, int32) {
	for ; t.Kind == types.Domain; t = t.Base {
		mod = t.BaseMod
	}
	return t, mod
}
