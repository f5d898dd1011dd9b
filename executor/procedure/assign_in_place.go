package procedure

import (
	"slices"

	"datapunk/internal/budget"
	"datapunk/internal/optimization"
	"datapunk/internal/pgerr"
	"datapunk/sql/eval"
	"datapunk/sql/expr"
	lang "datapunk/sql/plpgsql"
	"datapunk/types"
	"datapunk/types/array"
	"datapunk/types/vector"
)

// inPlaceAssignment is an assignment that modifies a variable's value in place: a[i] := x, a := a || x, t := t || 'x'.
// Copying the value each time would make a loop that builds it quadratic.
type inPlaceAssignment struct {
	of   use
	kind changeKind
	args []expr.Expr // the operands other than the variable's old value
	idle []*operands
}

type changeKind uint8

const (
	store  changeKind = iota // set an element; the arguments are its subscripts and the value
	push                     // append an element
	join                     // append an array
	extend                   // append to a text or bytea
)

// operands evaluates the arguments of an in-place assignment. It serves one evaluation at a time, so a recursive call
// needs its own.
type operands struct {
	env    eval.Env
	evals  []*eval.Eval
	values []*vector.Vector
}

// matchInPlace recognizes an assignment that can modify its variable in place, such as a[i] := x, and returns nil for
// any other. target is the number of the parameter that holds the variable's old value.
func (f *frame) matchInPlace(p *prepared, target int) *inPlaceAssignment {
	if target == 0 || !f.env.Uses(optimization.InPlaceAssignment) {
		return nil
	}
	c := &inPlaceAssignment{of: p.uses[target-1]}
	d := f.Data[c.of.datum]
	if d.NotNull || d.Kind == lang.Scalar && c.of.field != scalar {
		return nil
	}
	old := func(e expr.Expr) bool {
		param, ok := stripRelabel(e).(*expr.Param)
		return ok && param.N == target
	}
	switch e := stripRelabel(p.bare).(type) {
	case *expr.Subscript:
		if e.Assign == nil || e.Slice || !isArray(e.T) || !old(e.Arg) {
			return nil
		}
		c.kind, c.args = store, append(slices.Clone(e.Upper), e.Assign)
	case *expr.Call:
		switch e.Func.Source {
		case "array_append":
			c.kind = push
		case "array_cat":
			c.kind = join
		case "textcat", "byteacat":
			c.kind = extend
		default:
			return nil
		}
		first := e
		for c.args = slices.Clone(e.Args[1:]); c.kind == extend; {
			// Collect all operands of a chain such as t || a || b.
			inner, ok := stripRelabel(first.Args[0]).(*expr.Call)
			if !ok || inner.Func.Source != e.Func.Source {
				break
			}
			first = inner
			c.args = append([]expr.Expr{inner.Args[1]}, c.args...)
		}
		if c.kind != extend && !isArray(e.T) || !old(first.Args[0]) {
			return nil
		}
	default:
		return nil
	}
	for i, a := range c.args {
		c.args[i] = scope{p}.narrowArrayUses(a)
	}
	p.recountMentions(c.args...)
	return c
}

// stripRelabel removes binary-compatible casts between variable-length types from the top of e.
func stripRelabel(e expr.Expr) expr.Expr {
	for {
		c, ok := e.(*expr.Cast)
		if !ok || c.Method != expr.Relabel || c.T.Phys != types.Bytes || c.T.Kind == types.Domain || c.Arg.Type().Phys != types.Bytes {
			return e
		}
		e = c.Arg
	}
}

// narrowArrayUses rewrites expressions such as a[i] and array_length(a, 1) to ask for only the elements or the
// dimensions of the array variable. An array that is being modified in place then need not be serialized for each read.
func (s scope) narrowArrayUses(e expr.Expr) expr.Expr {
	part := func(e expr.Expr, as form) expr.Expr {
		p, ok := e.(*expr.Param)
		if !ok || !isArray(p.T) {
			return e
		}
		u := s.uses[p.N-1]
		return s.param(u.datum, u.field, as, p.T, p.M, p.C)
	}
	return expr.Rewrite(e, func(e expr.Expr) expr.Expr {
		switch e := e.(type) {
		case *expr.Subscript:
			if !e.Slice && e.Assign == nil {
				c := *e
				c.Arg = part(e.Arg, element)
				return &c
			}
		case *expr.IsNull:
			c := *e
			c.Arg = part(e.Arg, dimensions)
			return &c
		case *expr.Call:
			if readsDimensions(e) {
				c := *e
				c.Args = append([]expr.Expr{part(e.Args[0], dimensions)}, e.Args[1:]...)
				return &c
			}
		}
		return e
	})
}

// recountMentions counts each parameter's references in the expressions, so that unused parameters are not filled.
func (p *prepared) recountMentions(left ...expr.Expr) {
	for i := range p.uses {
		p.uses[i].mentions = 0
	}
	for _, e := range left {
		expr.Walk(e, func(e expr.Expr) bool {
			if param, ok := e.(*expr.Param); ok {
				p.uses[param.N-1].mentions++
			}
			return true
		})
	}
}

// change executes an assignment that modifies its variable in place, such as a[i] := x (see inPlaceAssignment).
func (f *frame) change(p *prepared) error {
	c := p.change
	var o *operands
	if n := len(c.idle); n > 0 {
		o, c.idle = c.idle[n-1], c.idle[:n-1]
	} else {
		o = &operands{env: f.evalEnv(len(p.uses)), values: make([]*vector.Vector, len(c.args))}
		for _, a := range c.args {
			e, err := eval.Compile(a, nil, &o.env)
			if err != nil {
				return f.exprError(p.expr, err)
			}
			o.evals = append(o.evals, e)
		}
	}
	f.fillParams(p.uses, &o.env)
	var err error
	for i, e := range o.evals {
		if o.values[i], err = e.First(); err != nil {
			break
		}
	}
	if err == nil {
		err = c.apply(f, o.values)
	}
	c.idle = append(c.idle, o)
	return err
}

func (c *inPlaceAssignment) apply(f *frame, args []*vector.Vector) error {
	f.vars[c.of.datum].copyIfBorrowed()
	for _, v := range args {
		f.usage.unchecked += v.HeapBytes() + elementBytes
	}
	at := f.place(&c.of)
	if c.of.field != scalar {
		f.vars[c.of.datum].row.present = true
	}
	if r, k := f.vars[c.of.datum].row, c.of.field; r != nil && r.lent != nil && k != scalar && r.fields[k] == r.lent[k] {
		r.fields[k] = vector.NewConst(r.fields[k], 0)
	}
	if c.kind == extend {
		for _, v := range args {
			if v.Null(0) || (*at.vector).Null(0) {
				*at.vector = vector.NullConst((*at.vector).Type)
				return nil
			}
		}
		var small [64]byte
		more := args[0].Bytes(0)
		for i, v := range args[1:] { // concatenate first, since an argument may alias the target
			if i == 0 {
				more = append(small[:0], more...)
			}
			more = append(more, v.Bytes(0)...)
		}
		if n := (*at.vector).Len(0) + len(more); n > budget.Large {
			if err := budget.CheckValue(n); err != nil {
				return err
			}
			if err := budget.Check(2 * int64(n)); err != nil {
				return err
			}
		}
		(*at.vector).Extend(0, more)
		return nil
	}
	if c.kind == join && args[0].Null(0) {
		return nil
	}
	a, err := at.open()
	if err != nil {
		return err
	}
	had := a.array.N
	switch c.kind {
	case store:
		var subscripts [array.MaxDims + 1]int32
		n := len(args) - 1
		for i, v := range args[:n] {
			if v.Null(0) {
				return pgerr.New(pgerr.NullValueNotAllowed, "array subscript in assignment must not be null")
			}
			subscripts[min(i, array.MaxDims)] = vector.Of[int32](v)[0]
		}
		err = a.array.SetElement(subscripts[:min(n, array.MaxDims+1)], args[n], 0)
	case push:
		err = a.array.Push(args[0], 0)
	case join:
		var other *array.Array
		if other, err = array.Decode(args[0].Bytes(0), a.array.Elems.Type); err == nil {
			err = a.array.Join(other)
		}
	}
	a.dirty = a.dirty || err == nil
	f.usage.unchecked += elementBytes * (a.array.N - had)
	return err
}
