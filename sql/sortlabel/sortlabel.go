// Package sortlabel sorts and groups by the comparison functions of user-defined operator classes. It maps each value to a label that
// compares as a byte string (opclass.Labeler), so the planner and the executor see an ordinary key.
package sortlabel

import (
	"encoding/binary"
	"math"

	"datapunk/index/opclass"
	"datapunk/internal/budget"
	"datapunk/kv"
	"datapunk/sql/eval"
	"datapunk/sql/expr"
	"datapunk/sql/function"
	"datapunk/types"
	"datapunk/types/kernel"
	"datapunk/types/vector"
)

// labeled is the type of a value together with its label, by which alone it compares. It has the label's length as a varint,
// the label, and the datum.
var labeled = &types.Type{Name: "labeled", Kind: types.Base, Phys: types.Bytes, Len: -1, Category: 'U',
	Form: &types.Form{Key: func(value string) string {
		label, _ := split(value)
		return label
	}}}

func split(value string) (label, datum string) {
	length, n := binary.Uvarint([]byte(value[:min(len(value), binary.MaxVarintLen32)]))
	return value[n : n+int(length)], value[n+int(length):]
}

// Order makes the expressions that label the values of one type. Labels hold for one execution of a statement. The calls are volatile,
// so that they are not folded, cached, or sent to a worker or another node.
type Order struct {
	classes               function.Classes
	label, attach, detach *function.Func
}

// New returns the order of a type under some operator classes.
func New(t *types.Type, classes function.Classes) *Order {
	unary := func(arg, result *types.Type, impl function.Impl) *function.Func {
		return &function.Func{OID: math.MaxUint32, Name: "sort label", Kind: function.Scalar, Cost: 1, Args: []*types.Type{arg}, Return: result,
			Strict: true, Volatility: function.Volatile, Parallel: 'u', Internal: true, Impl: &impl}
	}
	o := &Order{classes: classes}
	o.label, o.attach = unary(t, types.Bytea, function.Row(o.evalLabel)), unary(t, labeled, function.Row(o.evalLabel))
	o.detach = unary(labeled, t, function.Row(evalDetach))
	return o
}

func call(f *function.Func, typing expr.Typing, arg expr.Expr) expr.Expr {
	return &expr.Call{Typing: typing, Func: f, Args: []expr.Expr{arg}, Form: expr.Implied}
}

// Label returns the label of e.
func (o *Order) Label(e expr.Expr) expr.Expr { return call(o.label, expr.Of(types.Bytea), e) }

// Attach returns e together with its label, as one value that compares by the label.
func (o *Order) Attach(e expr.Expr) expr.Expr { return call(o.attach, expr.Of(labeled), e) }

// Detach is the inverse of Attach for a value of the given typing.
func (o *Order) Detach(e expr.Expr, typing expr.Typing) expr.Expr { return call(o.detach, typing, e) }

// Source returns the expression of which e is the label, or nil if e is no label.
func Source(e expr.Expr) expr.Expr {
	if c, ok := e.(*expr.Call); ok && c.Func.Internal && c.T == types.Bytea {
		return c.Args[0]
	}
	return nil
}

// labelsKey identifies the labels that all call sites of a statement share.
type labelsKey struct {
	order     *Order
	collation types.OID
}

type labels struct {
	opclass.Labeler
	memory budget.Growth
}

// site is the state of one call site.
type site struct {
	classes *eval.ClassComparer
	compare kernel.Compare
	stored  *vector.Vector
}

func (o *Order) evalLabel(c *function.Call, args []*vector.Vector, i int, out *vector.Vector) error {
	if c.Env.Shared == nil {
		c.Env.Shared = map[any]any{}
	}
	key := labelsKey{order: o}
	if c.Args[0].Collatable() {
		key.collation = c.Collation
	}
	l, _ := c.Env.Shared[key].(*labels)
	if l == nil {
		l = new(labels)
		c.Env.Shared[key] = l
	}
	s, _ := c.State.(*site)
	if s == nil {
		s = &site{classes: eval.NewClassComparer(c.Env, o.classes), stored: vector.New(c.Args[0], 1)}
		s.compare, c.State = kernel.ComparerWith(c.Args[0], key.collation, s.classes), s
	}
	datum, before := vector.AppendDatum(nil, args[0], i), l.Bytes
	label, err := l.Label(datum, func(stored []byte) (int, error) {
		s.stored.Init(s.stored.Type, 1)
		if _, ok := s.stored.DecodeDatum(0, stored); !ok {
			return 0, kv.ErrCorrupt
		}
		order := s.compare(args[0], i, s.stored, 0)
		return order, s.classes.Err()
	})
	if err != nil {
		return err
	}
	if c.Return == labeled {
		label = append(append(binary.AppendUvarint(nil, uint64(len(label))), label...), datum...)
	}
	out.SetBytes(i, label)
	return l.memory.Add(int(l.Bytes - before))
}

func evalDetach(_ *function.Call, args []*vector.Vector, i int, out *vector.Vector) error {
	_, datum := split(args[0].String(i))
	if _, ok := out.DecodeDatum(i, []byte(datum)); !ok {
		return kv.ErrCorrupt
	}
	return nil
}
