package function

import (
	_ "embed"
	"slices"

	"datapunk/types"
)

// The functions of PostgreSQL 16 and later are kept apart from those of 15, because applications define functions of the same names.
// Func finds them by OID; Named, NamedIn and Funcs list them only at a level that has them (see At).
// A kernel is registered under its signature,
// such as "uuidv7(interval)". The OIDs are PostgreSQL's, except for the two-argument json_strip_nulls and
// jsonb_strip_nulls, which there took over the OIDs of the one-argument forms.
var (
	//go:embed facts/newer_proc.tsv
	newerProcFacts string
	//go:embed facts/newer_aggregate.tsv
	newerAggregateFacts string
	//go:embed facts/newer_argnames.tsv
	newerArgNameFacts string
)

// unlisted is the Since of functions that no level lists.
const unlisted = 99

// addNewer registers the newer functions and marks their kernels as used. One without a kernel is unlisted, and calling it raises 0A000.
func (r *Registry) addNewer(impls Table, used map[string]bool) {
	r.newer = map[string][]*Func{}
	for _, row := range types.Facts(newerProcFacts) {
		fn := readFunc(row)
		fn.Since = unlisted
		if impl, ok := impls[fn.Signature()]; ok {
			used[fn.Signature()] = true
			fn.Impl, fn.Since = &impl, uint8(types.FactOID(row[len(row)-1]))
		}
		r.funcs[fn.OID], r.newer[fn.Name] = fn, append(r.newer[fn.Name], fn)
	}
	for _, row := range types.Facts(newerAggregateFacts) {
		if fn := r.funcs[types.FactOID(row[0])]; fn != nil {
			fn.Agg = readAggregate(row)
		}
	}
	for _, row := range types.Facts(newerArgNameFacts) {
		named := *r.funcs[types.FactOID(row[0])]
		named.ArgNames, named.Since = braced(row[1]), 18
		r.newer[named.Name] = append(r.newer[named.Name], &named)
	}
}

// Newer lists the functions of a name that pg_catalog gained after PostgreSQL 15, and copies of those that gained parameter names.
// The result must not be changed.
func (r *Registry) Newer(name string) []*Func { return r.newer[name] }

// NewerCast returns the function of an explicit cast that was added after PostgreSQL 15, or nil.
func (r *Registry) NewerCast(source, target *types.Type) *Func {
	for _, c := range types.NewerCasts {
		if c.Source == source.OID && c.Target == target.OID {
			return r.funcs[c.Func]
		}
	}
	return nil
}

// HiddenBy reports whether f is a newer function over which one of the visible functions of its name may take precedence.
func (f *Func) HiddenBy(visible []*Func) bool {
	for _, other := range visible {
		if f.Since != 0 && !other.IsBuiltin() && !slices.Contains(visible, f) {
			return true
		}
	}
	return false
}
