package eval

import (
	"datapunk/types"
	"datapunk/types/vector"
)

// single is a step without columns that is computed as one value, without what batches need: most
// expressions of a procedural language.
type single interface {
	// one gives a vector whose row 0 is the value.
	one() (*vector.Vector, error)
}

// singly is a step as a single, if it and all of its operands can be one.
func singly(s step) (single, bool) {
	switch s := s.(type) {
	case *constant:
		return s, true
	case *param:
		return s, true
	case *logic:
		l := &singleLogic{logic: s, from: make([]single, len(s.args))}
		for i, a := range s.args {
			var ok bool
			if l.from[i], ok = singly(a); !ok {
				return nil, false
			}
		}
		return l, true
	case *call:
		c := &singleCall{call: s, from: make([]single, len(s.args))}
		for i, a := range s.args {
			var ok bool
			if c.from[i], ok = singly(a); !ok {
				return nil, false
			}
		}
		if c.simple = s.fn.Impl.Whole != nil && len(c.from) == 2; c.simple {
			for _, a := range c.from {
				if inner, ok := a.(*singleCall); ok && !inner.simple {
					c.simple = false
				}
			}
		}
		return c, true
	}
	return nil, false
}

// Own tells that what First gives is memory of the expression's own, which a caller may trade for
// a vector of the same type: the next run begins it anew.
func (e *Eval) Own() bool {
	_, ok := e.single.(*singleCall)
	return ok
}

// Constant tells that the expression is a constant, whose vector stays as it is.
func (e *Eval) Constant() bool {
	_, ok := e.root.(*constant)
	return ok
}

func (s *constant) one() (*vector.Vector, error) { return s.v, nil }
func (s *param) one() (*vector.Vector, error)    { return s.eval(nil, nil) }

// singleCall is a call of a function for one row.
type singleCall struct {
	*call
	from   []single
	simple bool // it and all below it are operators of whole numbers, which need no vectors
}

// whole computes a simple call. It gives up at a null or before an error, and has done nothing then.
func (s *singleCall) whole() (int64, bool) {
	var args [2]int64
	for i, a := range s.from {
		ok := false
		switch a := a.(type) {
		case *singleCall:
			args[i], ok = a.whole()
		case *constant:
			args[i], ok = wholeOf(a.v)
		case *param:
			if a.n <= len(a.env.Params) {
				args[i], ok = wholeOf(a.env.Params[a.n-1])
			}
		}
		if !ok {
			return 0, false
		}
	}
	r, ok := s.fn.Impl.Whole(args[0], args[1])
	switch s.run.Return.Phys {
	case types.Int16:
		ok = ok && r == int64(int16(r))
	case types.Int32:
		ok = ok && r == int64(int32(r))
	}
	return r, ok
}

func wholeOf(v *vector.Vector) (int64, bool) {
	if v.Nulls.Get(0) {
		return 0, false
	}
	switch v.Phys() {
	case types.Int16:
		return int64(vector.Of[int16](v)[0]), true
	case types.Int32:
		return int64(vector.Of[int32](v)[0]), true
	case types.Int64:
		return vector.Of[int64](v)[0], true
	}
	return 0, false
}

// give makes a whole number the result.
func (s *singleCall) give(r int64) *vector.Vector {
	s.out.Init(s.run.Return, 1)
	switch s.out.Phys() {
	case types.Bool:
		vector.Of[bool](&s.out)[0] = r != 0
	case types.Int16:
		vector.Of[int16](&s.out)[0] = int16(r)
	case types.Int32:
		vector.Of[int32](&s.out)[0] = int32(r)
	default:
		vector.Of[int64](&s.out)[0] = r
	}
	return &s.out
}

func (s *singleCall) one() (*vector.Vector, error) {
	if s.simple {
		if r, ok := s.whole(); ok {
			return s.give(r), nil
		}
	}
	null := false
	for i, a := range s.from {
		v, err := a.one()
		if err != nil {
			return nil, err
		}
		s.vals[i] = v
		null = null || len(v.Nulls) > 0 && v.Nulls.Get(0)
	}
	s.out.Init(s.run.Return, 1)
	if null && s.fn.Strict {
		s.out.SetNull(0)
		return &s.out, nil
	}
	return &s.out, s.apply(oneSel)
}

// singleLogic is AND or OR for one row.
type singleLogic struct {
	*logic
	from []single
}

func (s *singleLogic) one() (*vector.Vector, error) {
	value, null := !s.or, false
	for _, a := range s.from {
		v, err := a.one()
		if err != nil {
			return nil, err
		}
		if v.Nulls.Get(0) {
			null = true
		} else if vector.Of[bool](v)[0] == s.or {
			value, null = s.or, false
			break
		}
	}
	s.out.Init(types.BoolType, 1)
	if vector.Of[bool](&s.out)[0] = value; null {
		s.out.SetNull(0)
	}
	return &s.out, nil
}
