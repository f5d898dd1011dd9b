package function

import (
	"cmp"
	"maps"
	"slices"

	"datapunk/internal/compat"
	"datapunk/types"
)

// Revision is the kernel that a function has since an incompatible change.
type Revision struct {
	Change compat.Change
	Impl   Impl
}

// Revise gives the function of a key another kernel at the levels that have a change. It follows the function's earlier revisions.
func (t Table) Revise(key string, change compat.Change, revised Impl) {
	t[key] = t[key].then(change, func(Impl) Impl { return revised })
}

// Mark is Revise for a kernel that serves both sides of a change, and asks Func.Has.
func (t Table) Mark(key string, change compat.Change) {
	t[key] = t[key].then(change, func(latest Impl) Impl { return latest })
}

// then returns impl with a last revision, which next derives from the latest kernel.
func (impl Impl) then(change compat.Change, next func(latest Impl) Impl) Impl {
	if r := impl.Revision; r != nil {
		impl.Revision = &Revision{r.Change, r.Impl.then(change, next)}
	} else {
		impl.Revision = &Revision{change, next(impl)}
	}
	return impl
}

// AddVariants gives a complete function a variant for each revision of its kernel. All levels share the variants, so that their
// expressions are equal.
func (f *Func) AddVariants() {
	for last := f; last.Impl != nil && last.Impl.Revision != nil; last = last.next {
		variant, r := *last, last.Impl.Revision
		variant.Impl, variant.RevisedIn, variant.next = &r.Impl, r.Change.Since, nil
		last.next = &variant
	}
}

// Variant returns the variant of f that computes as a major version of PostgreSQL does.
func (f *Func) Variant(major int) *Func {
	for f.next != nil && f.next.RevisedIn <= major {
		f = f.next
	}
	return f
}

// Has reports whether f is a variant with a change.
func (f *Func) Has(change compat.Change) bool { return f.RevisedIn >= change.Since }

// At returns the built-in functions of a level: those that its version has are ordinary members of pg_catalog.
func (r *Registry) At(level compat.Level) *Registry {
	if at := r.levels[level]; at != nil {
		return at()
	}
	return r
}

// Functions whose attributes depend on the level.
const (
	OIDDateTruncInZone types.OID = 1284
	oidResetShared     types.OID = 3775
)

func (r *Registry) buildLevel(level compat.Level) *Registry {
	out := *r
	out.level = level
	out.funcs, out.byName, out.newer = maps.Clone(r.funcs), map[string][]*Func{}, map[string][]*Func{}
	out.list = slices.Clone(r.list)
	for name, list := range r.newer {
		for _, f := range list {
			if int(f.Since) <= level.Major() && r.funcs[f.OID] == f {
				out.list = append(out.list, f)
			} else {
				out.newer[name] = append(out.newer[name], f)
			}
		}
	}
	slices.SortFunc(out.list, func(a, b *Func) int { return cmp.Compare(a.OID, b.OID) })
	for i, f := range out.list {
		for _, named := range r.newer[f.Name] {
			if named.OID == f.OID && named != f && int(named.Since) <= level.Major() { // it has gained parameter names
				renamed := *f
				renamed.ArgNames = named.ArgNames
				f, out.list[i], out.funcs[f.OID] = &renamed, &renamed, &renamed
			}
		}
		if f.OID == oidResetShared && compat.ResetAllOnNull.In(level) {
			lax := *f
			lax.Strict = false
			f, out.list[i], out.funcs[f.OID] = &lax, &lax, &lax
		}
		if f.OID == OIDDateTruncInZone && compat.ImmutableDateTrunc.In(level) {
			immutable := *f
			immutable.Volatility = Immutable
			f, out.list[i], out.funcs[f.OID] = &immutable, &immutable, &immutable
		}
		if f.Schema == types.PgCatalog {
			out.byName[f.Name] = append(out.byName[f.Name], f)
		}
	}
	return &out
}
