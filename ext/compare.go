package ext

import (
	"strings"

	"datapunk/sql/builtin/loop"
	"datapunk/sql/function"
	"datapunk/types/kernel"
	"datapunk/types/vector"
)

// Compare adds the functions that compare values as their type's form does: eq, ne, lt, le, gt, ge and cmp behind a prefix.
// Operator classes of btree and hash whose operators call them serve indexes, joins, sorts and groups.
func Compare(t function.Table, prefix string) {
	for op, suffix := range loop.Suffixes {
		impl := loop.Compare(loop.Op(op), Order)
		impl.Compares = [...]string{loop.EQ: "=", loop.NE: "<>", loop.LT: "<", loop.LE: "<=", loop.GT: ">", loop.GE: ">="}[op]
		t[prefix+suffix] = impl
	}
	t[prefix+"cmp"] = loop.Cmp(Order)
}

// ComparePatterns adds the same functions, but for eq and ne, for a class like text_pattern_ops: by bytes, whatever the collation.
func ComparePatterns(t function.Table, prefix string) {
	order := func(c *function.Call, a *vector.Vector, i int, b *vector.Vector, j int) int {
		f := a.Type.Root().Form
		return strings.Compare(f.SortKey(a.String(i)), f.SortKey(b.String(j)))
	}
	for _, op := range []loop.Op{loop.LT, loop.LE, loop.GT, loop.GE} {
		impl := loop.Compare(op, order)
		impl.Compares = map[loop.Op]string{loop.LT: "~<~", loop.LE: "~<=~", loop.GT: "~>~", loop.GE: "~>=~"}[op]
		t[prefix+loop.Suffixes[op]] = impl
	}
	t[prefix+"cmp"] = loop.Cmp(order)
}

// Pick gives the greater or the smaller of two values, the second of equal ones.
func Pick(greater bool) function.Impl {
	return function.Row(func(c *function.Call, args []*vector.Vector, i int, out *vector.Vector) error {
		v := args[1]
		if order := Order(c, args[0], i, args[1], i); greater && order > 0 || !greater && order < 0 {
			v = args[0]
		}
		out.Set(i, v, i)
		return nil
	})
}

// Order is that of the form of the arguments' type.
func Order(c *function.Call, a *vector.Vector, i int, b *vector.Vector, j int) int {
	order, ok := c.State.(kernel.Compare)
	if !ok {
		order = kernel.Comparer(a.Type, c.Collation)
		c.State = order
	}
	return order(a, i, b, j)
}
