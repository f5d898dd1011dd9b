package eval

import (
	"cmp"

	"datapunk/internal/pgerr"
	"datapunk/sql/expr"
	"datapunk/sql/function"
	"datapunk/types"
	"datapunk/types/kernel"
	"datapunk/types/vector"
)

// Support is a compiled call of an operator class's support function.
type Support struct {
	call   *Eval
	args   vector.Batch
	stored *vector.Vector
}

// CompileSupport prepares calls of a support function, with one or two arguments, on values of a type.
func CompileSupport(f *function.Func, of expr.Typing, env *Env) (*Support, error) {
	call, layout := &expr.Call{Typing: expr.Of(types.Int4), Func: f}, Layout{}
	of.T = of.T.BaseType() // a search value need not meet the domain's constraints
	for i := range f.Args {
		layout[expr.ColumnID(i+1)] = i
		arg := &expr.Column{Typing: of, ID: expr.ColumnID(i + 1)}
		if f.Args[i].BaseType() != f.Args[i] {
			arg.T = f.Args[i]
		}
		call.Args = append(call.Args, arg)
	}
	compiled, err := Compile(call, layout, env)
	return &Support{call: compiled, stored: vector.New(of.T, 1)}, err
}

// Run calls the function on constants.
func (c *Support) Run(args ...*vector.Vector) (int32, error) {
	c.args.Cols, c.args.N = args, 1
	v, err := c.call.Run(&c.args, vector.Sequence(nil, 1))
	if err != nil {
		return 0, vector.WithoutRow(err)
	} else if v.Null(0) {
		return 0, pgerr.New(pgerr.NullValueNotAllowed, "support function of an operator class returned NULL")
	}
	return vector.Of[int32](v)[v.Index(0)], nil
}

// With returns a function that compares a constant with stored values.
func (c *Support) With(value *vector.Vector) func(stored []byte) (int, error) {
	return func(stored []byte) (int, error) {
		c.stored.Init(c.stored.Type, 1)
		if _, ok := c.stored.DecodeDatum(0, stored); !ok {
			return 0, pgerr.New(pgerr.DataCorrupted, "a value in the dictionary of an operator class is corrupt")
		}
		order, err := c.Run(value, c.stored)
		return int(order), err
	}
}

// ClassComparer implements kernel.Classes by calling the classes' functions. It is for one goroutine.
type ClassComparer struct {
	env      *function.Env
	classes  function.Classes
	compiled map[[2]types.OID]kernel.Compare // by type and collation
	err      error
}

// NewClassComparer returns a comparer that calls functions in env.
func NewClassComparer(env *function.Env, classes function.Classes) *ClassComparer {
	return &ClassComparer{env: env, classes: classes, compiled: map[[2]types.OID]kernel.Compare{}}
}

// Err returns and clears the first error of a comparison. All values compare equal until then.
func (c *ClassComparer) Err() (err error) {
	err, c.err = c.err, nil
	return err
}

// Type implements kernel.Classes.
func (c *ClassComparer) Type(oid types.OID) *types.Type {
	if t := types.Builtin(oid); t != nil || c.env.Names == nil {
		return t
	}
	return c.env.Names.TypeByOID(oid)
}

// Comparer implements kernel.Classes.
func (c *ClassComparer) Comparer(t *types.Type, collation types.OID) kernel.Compare {
	oid, key := c.classes.Function(t), [2]types.OID{t.OID, collation}
	switch {
	case oid == 0 && t.Root() == types.JSONB:
		return kernel.Comparer(t, c.env.OrderCollation(t, collation))
	case oid == 0 || c.compiled[key] != nil:
		return c.compiled[key]
	}
	support, invalid := CompileSupport(c.env.Functions.Func(oid), expr.Typing{T: t, M: -1, C: collation}, &Env{Env: c.env})
	c.compiled[key] = func(a *vector.Vector, i int, b *vector.Vector, j int) int {
		var order int32
		if c.err = cmp.Or(c.err, invalid); c.err == nil {
			order, c.err = support.Run(vector.NewConst(a, i), vector.NewConst(b, j))
		}
		return int(order)
	}
	return c.compiled[key]
}

// useClasses makes a call of a function with Classes compare by them.
func (s *call) useClasses() {
	comparer := NewClassComparer(s.run.Env, s.fn.Classes)
	f, impl, inner := *s.fn, *s.fn.Impl, s.fn.Impl.Eval
	impl.CanRaise = true
	impl.Eval = func(c *function.Call, args []*vector.Vector, sel []int32, out *vector.Vector) error {
		err := inner(c, args, sel, out)
		return cmp.Or(comparer.Err(), err)
	}
	f.Impl, s.fn, s.run.Classes = &impl, &f, comparer
}
