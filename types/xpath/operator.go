package xpath

import (
	"math"

	"datapunk/types/xml"
)

type constant struct{ value Value }

func (c constant) eval(place) (Value, error) { return c.value, nil }

// variable is $name: there are none.
type variable struct{}

func (variable) eval(place) (Value, error) { return Value{}, noVariable }

// filter is an expression with predicates.
type filter struct {
	from       expression
	predicates []expression
}

func (f *filter) eval(at place) (Value, error) {
	v, err := f.from.eval(at)
	if err != nil {
		return v, err
	}
	if v.Kind != Nodes {
		return v, badType
	}
	v.Nodes, err = at.run.filter(append([]*xml.Node(nil), v.Nodes...), f.predicates)
	return v, err
}

type union struct{ parts []expression }

func (u *union) eval(at place) (Value, error) {
	var all []*xml.Node
	for _, e := range u.parts {
		v, err := e.eval(at)
		if err != nil {
			return v, err
		}
		if v.Kind != Nodes {
			return v, badType
		}
		all = append(all, v.Nodes...)
	}
	return Value{Nodes: sorted(all)}, nil
}

// negation is an expression as a number, perhaps with the other sign.
type negation struct {
	of       expression
	negative bool
}

func (n *negation) eval(at place) (Value, error) {
	v, err := n.of.eval(at)
	if err != nil {
		return v, err
	}
	if n.negative {
		return ofNumber(-v.number()), nil
	}
	return ofNumber(v.number()), nil
}

type binary struct {
	sign        string
	left, right expression
}

func (b *binary) eval(at place) (Value, error) {
	x, err := b.left.eval(at)
	if err != nil {
		return x, err
	}
	if b.sign == "or" && x.truth() || b.sign == "and" && !x.truth() {
		return ofTruth(x.truth()), nil
	}
	y, err := b.right.eval(at)
	if err != nil {
		return y, err
	}
	switch b.sign {
	case "or", "and":
		return ofTruth(y.truth()), nil
	case "=", "!=":
		return at.run.equal(x, y, b.sign == "!=")
	case "<", "<=", ">", ">=":
		return at.run.ordered(x, y, b.sign)
	}
	m, n := x.number(), y.number()
	switch b.sign {
	case "+":
		return ofNumber(m + n), nil
	case "-":
		return ofNumber(m - n), nil
	case "*":
		return ofNumber(m * n), nil
	case "div":
		return ofNumber(m / n), nil
	}
	return ofNumber(math.Mod(m, n)), nil
}

// equal is =, or != with not. Of node sets, one node for which it holds is enough.
func (r *run) equal(x, y Value, not bool) (Value, error) {
	if x.Kind != Nodes {
		x, y = y, x
	}
	if x.Kind != Nodes {
		same := false
		switch {
		case x.Kind == Truth || y.Kind == Truth:
			same = x.truth() == y.truth()
		case x.Kind == Number || y.Kind == Number:
			same = x.number() == y.number()
		default:
			same = x.Text == y.Text
		}
		return ofTruth(same != not), nil
	}
	if err := r.look(len(x.Nodes) + len(y.Nodes)); err != nil {
		return Value{}, err
	}
	switch y.Kind {
	case Truth:
		return ofTruth((x.truth() == y.Truth) != not), nil
	case Number:
		for _, n := range x.Nodes {
			if (parseNumber(n.Text()) == y.Number) != not {
				return ofTruth(true), nil
			}
		}
		return ofTruth(false), nil
	}
	texts := map[string]bool{y.Text: true}
	if y.Kind == Nodes {
		clear(texts)
		for _, n := range y.Nodes {
			texts[n.Text()] = true
		}
	}
	for _, n := range x.Nodes {
		same := texts[n.Text()]
		if !not && same || not && (len(texts) > 1 || len(texts) == 1 && !same) {
			return ofTruth(true), nil
		}
	}
	return ofTruth(false), nil
}

// ordered evaluates <, <=, > and >=, which compare numbers.
func (r *run) ordered(x, y Value, sign string) (Value, error) {
	if x.Kind == Nodes && y.Kind == Truth {
		x = ofTruth(x.truth())
	}
	if y.Kind == Nodes && x.Kind == Truth {
		y = ofTruth(y.truth())
	}
	// It holds for some pair if it does for the least of one side and the greatest of the other.
	low, high, some := r.bounds(x)
	from, to, others := r.bounds(y)
	if err := r.look(len(x.Nodes) + len(y.Nodes)); err != nil || !some || !others {
		return ofTruth(false), err
	}
	switch sign {
	case "<":
		return ofTruth(low < to), nil
	case "<=":
		return ofTruth(low <= to), nil
	case ">":
		return ofTruth(high > from), nil
	}
	return ofTruth(high >= from), nil
}

// bounds are the least and the greatest number that a value has; ok: it has any.
func (r *run) bounds(v Value) (low, high float64, ok bool) {
	if v.Kind != Nodes {
		n := v.number()
		return n, n, !math.IsNaN(n)
	}
	for _, node := range v.Nodes {
		n := parseNumber(node.Text())
		if math.IsNaN(n) {
			continue
		}
		if !ok {
			low, high, ok = n, n, true
		}
		low, high = min(low, n), max(high, n)
	}
	return low, high, ok
}
