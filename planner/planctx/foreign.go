package planctx

import (
	"cmp"

	"datapunk/catalog/desc"
	"datapunk/internal/maputil"
	"datapunk/sql/fdw"
	"datapunk/sql/logical"
	"datapunk/types"
)

// ForeignTable holds the wrapper of a foreign table and its estimates.
type ForeignTable struct {
	Wrapper  fdw.Wrapper
	Table    *fdw.Table
	Estimate fdw.Estimate
	Err      error
	Remote   map[types.OID]*fdw.RemoteTable // by user
}

// openForeign opens the wrapper of a table and asks it for an estimate. The result is cached.
func (ctx *Context) openForeign(rel *desc.Relation) *ForeignTable {
	t := ctx.Foreign[rel.OID]
	if t != nil {
		return t
	}
	t = &ForeignTable{Remote: map[types.OID]*fdw.RemoteTable{}}
	if t.Wrapper, t.Table, t.Err = fdw.Open(ctx.Catalog, rel); t.Err == nil {
		t.Estimate = t.Wrapper.Estimate(ctx.Opts.Env, t.Table)
	}
	maputil.Put(&ctx.Foreign, rel.OID, t)
	return t
}

// DescribeForeign returns the wrapper and the estimates for a reference to a foreign table. If the wrapper can run SQL,
// it also fetches the description of the remote table, as seen by the user that the reference reads it as. Errors are
// returned in the result's Err.
func (ctx *Context) DescribeForeign(f *logical.TableRef) *ForeignTable {
	t := ctx.openForeign(f.Relation)
	if t.Err == nil {
		t.Err = fdw.CheckUnrestricted(ctx.Opts.Env)
	}
	if source, ok := t.Wrapper.(fdw.SQLSource); ok && t.Err == nil && t.Remote[f.User] == nil {
		if t.Remote[f.User], t.Err = source.Describe(ctx.Opts.Env, t.Table, f.User); t.Err == nil {
			t.Estimate.Rows = cmp.Or(t.Remote[f.User].Rows, t.Estimate.Rows)
		}
	}
	return t
}
