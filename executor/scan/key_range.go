package scan

import (
	"bytes"
	"slices"

	"datapunk/executor/op"
	"datapunk/executor/table"
	"datapunk/index"
	"datapunk/kv"
	"datapunk/planner/plan"
	"datapunk/sql/eval"
	"datapunk/sql/expr"
	"datapunk/sql/function"
	"datapunk/types/array"
	"datapunk/types/datetime"
	"datapunk/types/fit"
	"datapunk/types/keycodec"
	"datapunk/types/vector"
)

// keyRange is a plan.Range compiled for evaluation: the conditions on key columns that bound an index or primary key
// scan. Its expressions refer only to parameters and columns of outer rows, so they can be evaluated when the scan is
// opened.
type keyRange struct {
	*plan.Range
	keys      []*eval.Eval // values of the leading key columns; nil means IS NULL
	in        *eval.Eval
	then      *keyRange
	low, high []rangeBound
	sought    []*eval.Eval
	within    []*eval.Eval // for each of sought, its maximum distance, or nil
	zone      *datetime.Zone
	env       *function.Env
}

// rangeBound is a compiled plan.Bound.
type rangeBound struct {
	values    []*eval.Eval
	inclusive bool
}

func newKeyRange(r *plan.Range, env *op.Env) (keyRange, error) {
	l := keyRange{Range: r, env: env.Env.Env}
	if env.Format != nil && env.Format.Datetime != nil {
		l.zone = env.Format.Datetime.Zone
	}
	var err error
	if l.keys, err = op.Compile(r.Keys, nil, env); err != nil {
		return l, err
	}
	ends := func(list []plan.Bound) (out []rangeBound) {
		for _, b := range list {
			if err == nil {
				e := rangeBound{inclusive: b.Inclusive}
				e.values, err = op.Compile(b.Exprs, nil, env)
				out = append(out, e)
			}
		}
		return out
	}
	l.low, l.high = ends(r.Low), ends(r.High)
	one := func(e expr.Expr) (out *eval.Eval) {
		if err == nil {
			out, err = eval.Compile(e, nil, env.Env)
		}
		return out
	}
	if r.In != nil {
		l.in = one(r.In)
	}
	for _, c := range r.SearchKeys {
		l.sought = append(l.sought, one(c.Value))
		within := (*eval.Eval)(nil)
		if c.MaxDistance != nil {
			within = one(c.MaxDistance)
		}
		l.within = append(l.within, within)
	}
	if r.Rest != nil && err == nil {
		var then keyRange
		then, err = newKeyRange(r.Rest, env)
		l.then = &then
	}
	return l, err
}

// conditions evaluates the search conditions for an index that is searched by operators rather than by key ranges, such
// as GiST or GIN.
func (l *keyRange) conditions() ([]index.Condition, error) {
	conds := make([]index.Condition, len(l.sought))
	for i, e := range l.sought {
		v, err := e.Value()
		if err != nil {
			return nil, err
		}
		conds[i] = index.Condition{Key: l.SearchKeys[i].Key, Strategy: l.SearchKeys[i].Strategy, Value: v, Exact: l.SearchKeys[i].Exact}
		if l.within[i] != nil {
			if conds[i].Within, err = l.within[i].Value(); err != nil {
				return nil, err
			}
		}
	}
	return conds, nil
}

// equalities returns how many leading key columns are constrained by = or IN.
func (l *keyRange) equalities() int {
	n := len(l.keys)
	if l.in != nil {
		if n++; l.then != nil {
			n += l.then.equalities()
		}
	}
	return n
}

// appendKeys appends the encoded values of the leading key columns to key. possible is false if no key can have them.
func (l *keyRange) appendKeys(key []byte, cols []table.KeyColumn) (_ []byte, possible bool, err error) {
	for i, k := range l.keys {
		if k == nil {
			key = keycodec.AppendNull(key, cols[i].Column)
			continue
		}
		v, err := k.Value()
		if err != nil {
			return key, false, err
		}
		v, where := fit.To(v, cols[i].Type, l.zone, true)
		if v.Null(0) || where != fit.Within {
			return key, false, nil // nothing equals NULL, or a number out of the key's range
		}
		key = keycodec.Append(key, cols[i].Column, v, 0)
	}
	return key, true, nil
}

// span returns the range of keys that start with base and whose following columns lie within l.low and l.high. These
// bounds are in key order: the planner has swapped them for DESC columns. some is false if no key can match.
func (l *keyRange) span(base []byte, cols []table.KeyColumn) (span kv.Span, some bool, err error) {
	from, to := keycodec.NotNull()
	base = slices.Clip(slices.Clone(base))
	span = kv.Span{Start: append(base, from), End: append(base, to)}
	for _, e := range l.low {
		key, known, err := l.boundKey(&e, cols, base, true)
		if !known || err != nil {
			return span, false, err
		}
		if bytes.Compare(key, span.Start) > 0 {
			span.Start = key
		}
	}
	for _, e := range l.high {
		key, known, err := l.boundKey(&e, cols, base, false)
		if !known || err != nil {
			return span, false, err
		}
		if bytes.Compare(key, span.End) < 0 {
			span.End = key
		}
	}
	return span, bytes.Compare(span.Start, span.End) < 0, nil
}

// boundKey encodes one bound of a range as a key with the prefix base: the inclusive start if low is set, and otherwise
// the exclusive end. known is false if nothing can match, because the bound's first value is NULL.
func (l *keyRange) boundKey(e *rangeBound, cols []table.KeyColumn, base []byte, low bool) (key []byte, known bool, err error) {
	behind := low != e.inclusive // the bound follows all keys with these values
	key = base[:len(base):len(base)]
	for i, x := range e.values {
		v, err := x.Value()
		if err != nil {
			return nil, false, err
		}
		c := &cols[i]
		v, where := fit.To(v, c.Type, l.zone, low != c.Desc)
		if v.Null(0) {
			// A row comparison with NULL is true only if the earlier columns decide it.
			return skipPrefix(key, low), i > 0, nil
		}
		if c.Desc && where != fit.Within {
			where = fit.Opposite[where]
		}
		switch where {
		case fit.TooLarge:
			return skipPrefix(key, true), true, nil
		case fit.TooSmall:
			return key, true, nil
		}
		key = keycodec.Append(key, c.Column, v, 0)
		if where == fit.Above {
			return skipPrefix(key, true), true, nil
		}
		if where == fit.Below {
			return key, true, nil
		}
	}
	return skipPrefix(key, behind), true, nil
}

// skipPrefix returns key itself or, if behind is true, the first key after all keys that start with it.
func skipPrefix(key []byte, behind bool) []byte {
	if behind {
		return keycodec.Successor(key)
	}
	return key
}

// mergeSpans sorts spans and merges those that overlap. If points is set, each span stands for the single key Start,
// and only duplicates are removed.
func mergeSpans(spans []kv.Span, points bool) []kv.Span {
	slices.SortFunc(spans, func(a, b kv.Span) int { return bytes.Compare(a.Start, b.Start) })
	out := spans[:0]
	for _, s := range spans {
		if len(out) == 0 {
			out = append(out, s)
			continue
		}
		last := &out[len(out)-1]
		switch {
		case points && !bytes.Equal(last.Start, s.Start), !points && last.End != nil && bytes.Compare(last.End, s.Start) < 0:
			out = append(out, s)
		case last.End != nil && (s.End == nil || bytes.Compare(last.End, s.End) < 0):
			last.End = s.End
		}
	}
	return out
}

// inKeys encodes the elements of the array v, the list of an IN or = ANY condition on column c, as keys with the prefix
// base. It returns them sorted and without duplicates.
func (l *keyRange) inKeys(v *vector.Vector, c table.KeyColumn, base []byte) ([][]byte, error) {
	zone, base := l.zone, bytes.Clone(base)
	return function.AbandonableOnRow(l.env, v, 0, func(v *vector.Vector, _ int) ([][]byte, error) { return elementKeys(v, c, base, zone) })
}

func elementKeys(v *vector.Vector, c table.KeyColumn, base []byte, zone *datetime.Zone) ([][]byte, error) {
	a, err := array.Decode(v.Bytes(0), v.Type.Root().Elem)
	if err != nil {
		return nil, err
	}
	forms := make([][]byte, 0, a.N)
	var element eval.Register
	for i := range a.N {
		if a.Elems.Null(i) {
			continue
		}
		e, w := fit.To(element.Load(a.Elems, i), c.Type, zone, true)
		if w == fit.Within {
			forms = append(forms, keycodec.Append(append(make([]byte, 0, len(base)+10), base...), c.Column, e, 0))
		}
	}
	slices.SortFunc(forms, bytes.Compare)
	return slices.CompactFunc(forms, bytes.Equal), nil
}
