package jsonpath

import (
	"strings"

	"datapunk/internal/ctype"
	"datapunk/internal/regex"
	"datapunk/types/jsonb"
)

// truth is the three-valued result of a predicate.
type truth uint8

const (
	isFalse truth = iota
	isTrue
	unknown
)

func truthOf(b bool) truth {
	if b {
		return isTrue
	}
	return isFalse
}

// truth decides a condition about a value. Faults in it make it unknown.
func (x *run) truth(n *node, v item) (truth, error) {
	switch n.kind {
	case and, or:
		decisive := truthOf(n.kind == or)
		left, err := x.truth(n.left, v)
		if err != nil || left == decisive {
			return left, err
		}
		right, err := x.truth(n.right, v)
		if err != nil || right == decisive || left != unknown {
			return right, err
		}
		return unknown, nil
	case not:
		t, err := x.truth(n.left, v)
		if t != unknown {
			t = isTrue - t
		}
		return t, err
	case isUnknown:
		t, err := x.truth(n.left, v)
		return truthOf(t == unknown), err
	case exists:
		saved := x.Silent
		x.Silent = true
		found, err := x.any(n.left, v)
		x.Silent = saved
		if err == errSilent {
			return unknown, nil
		}
		return truthOf(found), err
	}
	return x.predicate(n, v)
}

// predicate compares each item of one side with each of the other. In lax mode one pair for
// which it is true is enough; strictly, none may be unknown.
func (x *run) predicate(n *node, v item) (truth, error) {
	left, right := x.list(), x.list()
	defer x.free(left)
	defer x.free(right)
	saved := x.Silent
	x.Silent = true
	err := x.operand(n.left, v, true, left)
	if err == nil && n.right != nil {
		err = x.operand(n.right, v, n.kind != startsWith, right)
	}
	x.Silent = saved
	if err == errSilent {
		return unknown, nil
	}
	if err != nil {
		return unknown, err
	}
	if n.right == nil {
		*right = append(*right, item{})
	}
	found, doubt := false, false
	for _, a := range *left {
		for _, b := range *right {
			t, err := x.test(n, a, b)
			switch {
			case err != nil || t == unknown && !x.lax || t == isTrue && x.lax:
				return t, err
			case t == unknown:
				doubt = true
			case t == isTrue:
				found = true
			}
		}
	}
	if doubt {
		return unknown, nil
	}
	return truthOf(found), nil
}

// test decides a predicate about one item, or two.
func (x *run) test(n *node, a, b item) (truth, error) {
	switch n.kind {
	case startsWith:
		if !a.is(jsonb.String) || !b.is(jsonb.String) {
			return unknown, nil
		}
		return truthOf(strings.HasPrefix(jsonb.Text(a.json), jsonb.Text(b.json))), nil
	case likeRegex:
		if !a.is(jsonb.String) {
			return unknown, nil
		}
		m := x.matchers[n.pattern]
		if m == nil {
			pattern := n.pattern
			if x.Ctype != ctype.Libc {
				var err error
				if pattern, err = regex.Compile(n.text, n.patternFlags|regex.Ctype(x.Ctype)); err != nil {
					return unknown, err
				}
			}
			m = pattern.Matcher(x.Poll)
			x.matchers[n.pattern] = m
		}
		found, err := m.Find(jsonb.Text(a.json), 0, nil)
		return truthOf(found), err
	}
	order, ok, err := x.compare(a, b)
	if !ok || err != nil {
		if a.is(jsonb.Null) != b.is(jsonb.Null) {
			return truthOf(n.kind == notEqual), nil
		}
		return unknown, err
	}
	switch n.kind {
	case equal:
		return truthOf(order == 0), nil
	case notEqual:
		return truthOf(order != 0), nil
	case less:
		return truthOf(order < 0), nil
	case lessEqual:
		return truthOf(order <= 0), nil
	case greater:
		return truthOf(order > 0), nil
	}
	return truthOf(order >= 0), nil
}

// compare orders two items; ok is false if they have no order.
func (x *run) compare(a, b item) (order int, ok bool, err error) {
	if a.moment != nil && b.moment != nil {
		if x.Zoned {
			return a.moment.Compare(b.moment, x.Style)
		}
		return a.moment.Compare(b.moment, nil)
	}
	p, q := a.kind(), b.kind()
	boolean := func(k jsonb.Kind) bool { return k == jsonb.True || k == jsonb.False }
	if a.moment != nil || b.moment != nil || p >= jsonb.Array || p != q && !(boolean(p) && boolean(q)) {
		return 0, false, nil
	}
	return jsonb.Compare(a.json, b.json), true, nil
}
