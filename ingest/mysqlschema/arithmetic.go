package mysqlschema

import (
	"strconv"

	"github.com/pingcap/tidb/pkg/parser/ast"
	"github.com/pingcap/tidb/pkg/parser/opcode"
)

const (
	maxScale      = 30
	quotientScale = 4 // the default of div_precision_increment
)

// widened returns an operand with which integers are computed in 64 bits.
func widened(t term) string {
	if t.class == integerClass {
		return "(" + t.sql + " + 0::bigint)"
	}
	return t.sql
}

func (x *translator) arithmetic(e *ast.BinaryOperationExpr) term {
	a, b := x.number(x.term(e.L)), x.number(x.term(e.R))
	out := term{class: max(a.class, b.class), scale: max(a.scale, b.scale), digits: max(a.digits, b.digits)}
	switch e.Op {
	case opcode.Plus:
		out = out.with("(%s + %s)", widened(a), b.sql)
	case opcode.Minus:
		out = out.with("(%s - %s)", widened(a), b.sql)
	case opcode.Mul:
		out.scale, out.digits = a.scale+b.scale, a.digits+b.digits
		out = out.with("(%s * %s)", widened(a), b.sql)
	case opcode.Div:
		out = x.divide(a, b)
	case opcode.Mod:
		out.irregular = out.class == decimalClass // it can be a negative zero
		out = out.with("mod(%s, nullif(%s, 0))", a.sql, b.sql)
	case opcode.IntDiv:
		out = integerTerm("div(%s, nullif(%s, 0))", a.sql, b.sql)
	default:
		out.sql = x.refuseNode(e)
	}
	if out.class == floatClass {
		out.scale, out.digits = 0, 0
	} else if out.scale > maxScale {
		x.refuse("a result with more than 30 decimal digits")
	}
	return out
}

// divide truncates a decimal quotient as MySQL does, which computes in groups of nine digits.
func (x *translator) divide(a, b term) term {
	if a.class == floatClass || b.class == floatClass {
		return term{class: floatClass}.with("(%s / nullif(%s, 0))", a.sql, b.sql)
	}
	groups := func(digits int) int { return (digits + 8) / 9 * 9 }
	out := term{class: decimalClass, scale: a.scale + quotientScale}
	out.digits = max(groups(a.digits)+groups(b.digits), groups(a.digits+b.digits+quotientScale))
	if (a.irregular || b.irregular || a.digits > a.scale || b.digits > b.scale) && out.digits > 9 { // the operands' digits vary by row
		x.settled(out)
	}
	return out.with("(div(%s * 1e%[3]d, nullif(%[2]s, 0)) * 1e-%[3]d)", a.sql, b.sql, out.digits)
}

// round translates round, floor and ceil. The target's would turn an integer into a float.
func (x *translator) round(name string, args []term) term {
	t, places := x.number(args[0]), 0
	if len(args) > 1 {
		var err error
		if places, err = strconv.Atoi(args[1].sql); err != nil || places > maxScale {
			x.refuse("rounding to a variable number of digits")
		}
	}
	switch {
	case t.class == integerClass && places >= 0:
		return t
	case places == 0:
		return term{class: t.class}.with("%s(%s)", name, t.sql)
	}
	// Only MariaDB appends zeros.
	return term{class: t.class, scale: max(places, 0), digits: max(places, 0), irregular: places > t.scale}.with("round(%s, %d)", t.sql, places)
}
