package distribution

import (
	"datapunk/catalog/desc"
	"datapunk/kv/shard/placement"
	"datapunk/sql/eval"
	"datapunk/sql/expr"
	"datapunk/sql/function"
	"datapunk/types"
	"datapunk/types/array"
	"datapunk/types/collate"
	"datapunk/types/keycodec"
	"datapunk/types/vector"
)

// Pruner does shard pruning: it finds the buckets that can satisfy conditions on a distribution column.
type Pruner struct {
	Env *eval.Env
	// Distributes reports whether a column is the distribution column, or equal to it.
	Distributes func(expr.ColumnID) bool
	// Known, if not nil, reports whether a column belongs to an outer row whose value is available in Env.Outer, so
	// that it can be treated as a constant.
	Known func(expr.ColumnID) bool
}

// Value evaluates an expression that is constant for all rows. It returns nil for any other expression. It also returns
// nil if the evaluation fails, so that the error is raised only if a row actually needs the value.
func (p *Pruner) Value(e expr.Expr) *vector.Vector {
	constant := !eval.Volatile(e)
	expr.Walk(e, func(e expr.Expr) bool {
		switch e := e.(type) {
		case *expr.Column:
			constant = constant && p.Known != nil && p.Known(e.ID)
		case *expr.Subquery, *expr.CaseValue:
			constant = false
		}
		return constant
	})
	if !constant {
		return nil
	}
	if compiled, err := eval.Compile(e, nil, p.Env); err == nil {
		if v, err := compiled.Value(); err == nil {
			return v
		}
	}
	return nil
}

// Buckets returns the buckets whose rows can satisfy all conditions, or nil if that may be any bucket.
func (p *Pruner) Buckets(conds ...expr.Expr) (all *placement.BucketSet) {
	for _, cond := range conds {
		if set := p.buckets(cond); all == nil {
			all = set
		} else if set != nil {
			for i := range all {
				all[i] &= set[i]
			}
		}
	}
	return all
}

func (p *Pruner) buckets(cond expr.Expr) *placement.BucketSet {
	switch e := cond.(type) {
	case *expr.And:
		return p.Buckets(e.Args...)
	case *expr.Or:
		union := new(placement.BucketSet)
		for _, arm := range e.Args {
			set := p.buckets(arm)
			if set == nil {
				return nil
			}
			for i := range union {
				union[i] |= set[i]
			}
		}
		return union
	case *expr.Call:
		for side := range e.Args {
			if !p.compares(e, side) {
				continue
			}
			if v := p.Value(e.Args[1-side]); v != nil {
				return bucketsOf(e.Args[1-side].Type(), v, 1)
			}
		}
	case *expr.AnyAll:
		if e.All || !p.compares(e.Call, 0) {
			return nil
		}
		element, unchanged := expr.StripRelabel(e.Call.Args[1]).(*expr.CaseValue)
		if v := p.Value(e.Array); v != nil && !v.Null(0) && unchanged && HashType(element.T) == HashType(e.Call.Args[1].Type()) {
			if a, err := array.Decode(v.Bytes(0), e.Array.Type().Root().Elem); err == nil {
				return bucketsOf(element.T, a.Elems, a.N)
			}
		}
	}
	return nil
}

// compares reports whether call is a built-in equality whose argument number side is the distribution column, and whose
// other argument has a type that hashes the same way. Such a condition selects a single bucket.
func (p *Pruner) compares(call *expr.Call, side int) bool {
	if !call.Func.Equality || call.Func.OID >= desc.FirstUser || len(call.Args) != 2 || collate.Loose(uint32(call.InputCollation())) {
		return false
	}
	column, ok := expr.StripRelabel(call.Args[side]).(*expr.Column)
	return ok && p.Distributes(column.ID) && HashType(column.T) == HashType(call.Args[0].Type()) && HashType(column.T) == HashType(call.Args[1].Type())
}

func bucketsOf(t *types.Type, v *vector.Vector, n int) *placement.BucketSet {
	set := new(placement.BucketSet)
	for i := range n {
		if !v.Null(i) {
			set.Add(bucket(t, v, i))
		}
	}
	return set
}

// Hashable reports whether a type can be that of a distribution column.
func Hashable(t *types.Type) bool { return hashable(keycodec.Column{Type: t}) }

// InBuckets is an internal function that reports whether the bucket of a value, which may be null, is in a bitmap.
var InBuckets = &function.Func{Name: "hash_partition", Schema: types.PgCatalog, Return: expr.Bool().T, Leakproof: true, Volatility: function.Immutable, Parallel: 's', Cost: 1,
	Impl: &function.Impl{Eval: func(_ *function.Call, args []*vector.Vector, sel []int32, out *vector.Vector) error {
		column := keycodec.Column{Type: args[0].Type}
		field, _ := fieldOf(column)
		var key []byte
		for _, i := range sel {
			key = keycodec.Append(key[:0], column, args[0], int(i))
			b := field.Bucket(key)
			vector.Of[bool](out)[i] = args[1].Bytes(int(i))[b/8]&(1<<(b%8)) != 0
		}
		return nil
	}}}
