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

// limits are a range's expressions, which are over outer columns only.
type limits struct {
	*plan.Range
	keys      []*eval.Eval // nil: NULL
	in        *eval.Eval
	then      *limits
	low, high []end
	sought    []*eval.Eval
	within    []*eval.Eval // of sought, or nil
	zone      *datetime.Zone
	env       *function.Env
}

// end is a plan.Bound.
type end struct {
	values    []*eval.Eval
	inclusive bool
}

func newLimits(r *plan.Range, env *op.Env) (limits, error) {
	l := limits{Range: r, env: env.Env.Env}
	if env.Format != nil && env.Format.Datetime != nil {
		l.zone = env.Format.Datetime.Zone
	}
	var err error
	if l.keys, err = op.Compile(r.Keys, nil, env); err != nil {
		return l, err
	}
	ends := func(list []plan.Bound) (out []end) {
		for _, b := range list {
			if err == nil {
				e := end{inclusive: b.Inclusive}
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
	for _, c := range r.Sought {
		l.sought = append(l.sought, one(c.Value))
		within := (*eval.Eval)(nil)
		if c.Within != nil {
			within = one(c.Within)
		}
		l.within = append(l.within, within)
	}
	if r.Then != nil && err == nil {
		var then limits
		then, err = newLimits(r.Then, env)
		l.then = &then
	}
	return l, err
}

// conditions are those by which an index is searched.
func (l *limits) conditions() ([]index.Condition, error) {
	conds := make([]index.Condition, len(l.sought))
	for i, e := range l.sought {
		v, err := e.Value()
		if err != nil {
			return nil, err
		}
		conds[i] = index.Condition{Key: l.Sought[i].Key, Strategy: l.Sought[i].Strategy, Value: v, Exact: l.Sought[i].Exact}
		if l.within[i] != nil {
			if conds[i].Within, err = l.within[i].Value(); err != nil {
				return nil, err
			}
		}
	}
	return conds, nil
}

// equal is how many of the first key columns have one value each, or one of an array's.
func (l *limits) equal() int {
	n := len(l.keys)
	if l.in != nil {
		if n++; l.then != nil {
			n += l.then.equal()
		}
	}
	return n
}

// span bounds the key columns after base by low and high, in key order: DESC columns have swapped
// them in the plan.
func (l *limits) span(base []byte, cols []table.KeyColumn) (span kv.Span, some bool, err error) {
	from, to := keycodec.NotNull()
	base = slices.Clip(slices.Clone(base))
	span = kv.Span{Start: append(base, from), End: append(base, to)}
	for _, e := range l.low {
		key, known, err := l.place(&e, cols, base, true)
		if !known || err != nil {
			return span, false, err
		}
		if bytes.Compare(key, span.Start) > 0 {
			span.Start = key
		}
	}
	for _, e := range l.high {
		key, known, err := l.place(&e, cols, base, false)
		if !known || err != nil {
			return span, false, err
		}
		if bytes.Compare(key, span.End) < 0 {
			span.End = key
		}
	}
	return span, bytes.Compare(span.Start, span.End) < 0, nil
}

// place is the key at which a range begins (low) or before which it ends. It is not known if nothing can match:
// the first value is NULL.
func (l *limits) place(e *end, cols []table.KeyColumn, base []byte, low bool) (key []byte, known bool, err error) {
	behind := low != e.inclusive // the key comes behind all that begins with the values
	key = base[:len(base):len(base)]
	for i, x := range e.values {
		v, err := x.Value()
		if err != nil {
			return nil, false, err
		}
		c := &cols[i]
		v, where := fit.To(v, c.Type, l.zone, low != c.Desc)
		if v.Null(0) {
			// Rows with the values before it match only if these decide.
			return pass(key, low), i > 0, nil
		}
		if c.Desc && where != fit.Within {
			where = fit.Opposite[where]
		}
		switch where {
		case fit.TooLarge:
			return pass(key, true), true, nil
		case fit.TooSmall:
			return key, true, nil
		}
		key = keycodec.Append(key, c.Column, v, 0)
		if where == fit.Above {
			return pass(key, true), true, nil
		}
		if where == fit.Below {
			return key, true, nil
		}
	}
	return pass(key, behind), true, nil
}

// pass is the key behind all that begin with one, or (not behind) the key itself.
func pass(key []byte, behind bool) []byte {
	if behind {
		return keycodec.Successor(key)
	}
	return key
}

// united brings spans into their order, each key being in one of them alone.
func united(spans []kv.Span, points bool) []kv.Span {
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

// inForms are the key forms of an array's elements, in key order and each once.
func (l *limits) inForms(v *vector.Vector, c table.KeyColumn, base []byte) ([][]byte, error) {
	zone, base := l.zone, bytes.Clone(base)
	return function.Apart(l.env, v, 0, func(v *vector.Vector, _ int) ([][]byte, error) { return formsOf(v, c, base, zone) })
}

func formsOf(v *vector.Vector, c table.KeyColumn, base []byte, zone *datetime.Zone) ([][]byte, error) {
	a, err := array.Decode(v.Bytes(0), v.Type.Root().Elem)
	if err != nil {
		return nil, err
	}
	var forms [][]byte
	for i := range a.N {
		if a.Elems.Null(i) {
			continue
		}
		e, w := fit.To(vector.NewConst(a.Elems, i), c.Type, zone, true)
		if w == fit.Within {
			forms = append(forms, keycodec.Append(base[:len(base):len(base)], c.Column, e, 0))
		}
	}
	slices.SortFunc(forms, bytes.Compare)
	return slices.CompactFunc(forms, bytes.Equal), nil
}
