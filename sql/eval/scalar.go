package eval

import (
	"datapunk/internal/optimization"
	"datapunk/sql/expr"
	"datapunk/types"
	"datapunk/types/numeric"
	"datapunk/types/vector"
)

// scalar evaluates a step without columns for one row, which needs no selections. The value is row 0 of the result.
type scalar func() (*vector.Vector, error)

// First is Value without a copy: the value is row 0 of the vector, until the next run.
func (e *Eval) First() (*vector.Vector, error) {
	if e.scalar == nil {
		switch e.root.(type) {
		case *constant, *param:
			return e.root.eval(nil, nil)
		}
		if !e.env.uses(optimization.ScalarEvaluation) {
			v, err := e.root.eval(&oneRow, oneSel)
			return v, vector.WithoutRow(err)
		}
		e.scalar = scalarOf(e.root)
	}
	v, err := e.scalar()
	return v, vector.WithoutRow(err)
}

// Own reports whether the result of First is the expression's own memory, which the caller may swap with a vector of the same type.
func (e *Eval) Own() bool {
	_, ok := e.root.(*call)
	return ok
}

// Constant reports whether the expression is a constant, whose vector never changes.
func (e *Eval) Constant() bool {
	_, ok := e.root.(*constant)
	return ok
}

// scalarOf evaluates steps that have no scalar form as a batch of one row.
func scalarOf(s step) scalar {
	switch s := s.(type) {
	case *constant:
		return func() (*vector.Vector, error) { return s.v, nil }
	case *call:
		return s.scalar()
	case *logic:
		return s.scalar()
	case *not:
		return s.scalar()
	case *coalesce:
		return s.scalar()
	case *caseStep:
		return s.scalar()
	case *cast:
		if s.method == expr.Relabel && s.from.Phys == s.t.Phys {
			return retyped(scalarOf(s.arg), s.t)
		}
	}
	return func() (*vector.Vector, error) { return s.eval(&oneRow, oneSel) }
}

func scalarsOf(steps []step) []scalar {
	list := make([]scalar, len(steps))
	for i, s := range steps {
		list[i] = scalarOf(s)
	}
	return list
}

// retyped gives a value another type with the same layout.
func retyped(arg scalar, t *types.Type) scalar {
	var alias vector.Vector
	return func() (*vector.Vector, error) {
		v, err := arg()
		if err != nil || v.Type == t {
			return v, err
		}
		if v.Phys() != t.Phys { // an untyped null
			return vector.NullConst(t), nil
		}
		alias = *v
		alias.Type = t
		return &alias, nil
	}
}

func (s *call) scalar() scalar {
	args := scalarsOf(s.args)
	var unboxed Unboxed
	var number unboxedNumeric
	if s.env.uses(optimization.UnboxedEvaluation) {
		unboxed, number = unboxedOf(s, maxUnboxedDepth), unboxedNumericOf(s, maxUnboxedDepth)
	}
	return func() (*vector.Vector, error) {
		if number != nil {
			if d, ok := number(); ok {
				s.out.Init(s.run.Return, 1)
				vector.Of[numeric.Decimal](&s.out)[0] = d
				return &s.out, nil
			}
		}
		if unboxed != nil {
			if x, ok := unboxed(); ok {
				s.out.Init(s.run.Return, 1)
				Box(&s.out, x)
				return &s.out, nil
			}
		}
		null := false
		for i, arg := range args {
			v, err := arg()
			if err != nil {
				return nil, err
			}
			s.vals[i], null = v, null || v.Nulls.Get(0)
		}
		s.out.Init(s.run.Return, 1)
		if null && s.fn.Strict {
			s.out.SetNull(0)
			return &s.out, nil
		}
		return &s.out, s.apply(oneSel)
	}
}

func setBool(out *vector.Vector, value, null bool) *vector.Vector {
	out.Init(types.BoolType, 1)
	if vector.Of[bool](out)[0] = value; null {
		out.SetNull(0)
	}
	return out
}

func (s *logic) scalar() scalar {
	args := scalarsOf(s.args)
	return func() (*vector.Vector, error) {
		null := false
		for _, arg := range args {
			switch v, err := arg(); {
			case err != nil:
				return nil, err
			case v.Nulls.Get(0):
				null = true
			case vector.Of[bool](v)[0] == s.or:
				return setBool(&s.out, s.or, false), nil
			}
		}
		return setBool(&s.out, !s.or, null), nil
	}
}

func (s *not) scalar() scalar {
	arg := scalarOf(s.arg)
	return func() (*vector.Vector, error) {
		v, err := arg()
		if err != nil {
			return nil, err
		}
		return setBool(&s.out, !vector.Of[bool](v)[0], v.Nulls.Get(0)), nil
	}
}

func (s *coalesce) scalar() scalar {
	args := scalarsOf(s.args)
	return retyped(func() (v *vector.Vector, err error) {
		for _, arg := range args {
			if v, err = arg(); err != nil || !v.Nulls.Get(0) {
				break
			}
		}
		return v, err
	}, s.t)
}

func (s *caseStep) scalar() scalar {
	conds, results, otherwise := scalarsOf(s.conds), scalarsOf(s.results), scalarOf(s.otherwise)
	var arg scalar
	if s.arg != nil {
		arg = scalarOf(s.arg)
	}
	return retyped(func() (v *vector.Vector, err error) {
		if arg != nil {
			if s.value.v, err = arg(); err != nil {
				return nil, err
			}
		}
		for i, cond := range conds {
			if v, err = cond(); err != nil {
				return nil, err
			}
			if !v.Nulls.Get(0) && vector.Of[bool](v)[0] {
				return results[i]()
			}
		}
		return otherwise()
	}, s.t)
}
