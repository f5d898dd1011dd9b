package dataflow

import (
	"slices"
	"strings"

	"datapunk/internal/threshold"
	"datapunk/planner/estimate"
	"datapunk/sql/expr"
	"datapunk/sql/logical"
	"datapunk/types"
	"datapunk/types/vector"
)

// join is a symmetric join: each side stores its rows by key, and its changes probe the other side.
type join struct {
	out      *stream
	pairs    bool      // it emits matching pairs, unlike a semi- or anti-join
	residual evaluator // over a pair, or nil
}

type joinSide struct {
	*join
	other *joinSide
	left  bool
	rows  multiset
	// A preserved side emits its rows without a partner, with padding; a semi one those that have a partner. Either keeps the
	// weight of a row's partners in its entry.
	preserved, semi bool
	padding         string
	// cache has the entries of keys with few of them, such as those of a dimension table.
	cache      map[string][]entry
	cacheBytes int
}

func (c *Circuit) join(kind logical.JoinKind, left, right *stream, conditions []expr.Expr) *stream {
	c.describe("join", kind)
	var leftKeys, rightKeys, residual []expr.Expr
	for _, condition := range conditions {
		if a, b := equiKeys(condition, left.cols, right.cols); a != nil {
			leftKeys, rightKeys = append(leftKeys, a), append(rightKeys, b)
		} else {
			residual = append(residual, condition)
		}
	}
	j, cols := &join{pairs: kind != logical.Semi && kind != logical.Anti}, slices.Concat(left.cols, right.cols)
	if residual != nil {
		j.residual = c.evaluator(cols, expr.Conjoin(residual))
	}
	l := &joinSide{join: j, left: true, semi: kind == logical.Semi, preserved: kind == logical.Left || kind == logical.Full || kind == logical.Anti}
	r := &joinSide{join: j, other: l, preserved: kind == logical.Right || kind == logical.Full}
	if l.other = r; j.pairs {
		l.padding, r.padding = strings.Repeat(null, len(right.cols)), strings.Repeat(null, len(left.cols))
	} else {
		cols = left.cols
	}
	j.out = c.newStream(cols)
	l.connect(c, left, leftKeys)
	r.connect(c, right, rightKeys)
	return j.out
}

// equiKeys splits an equality between two inputs into values whose key encodings are equal when it holds, or returns nil.
func equiKeys(condition expr.Expr, left, right []logical.Col) (a, b expr.Expr) {
	call, ok := condition.(*expr.Call)
	if !ok || len(call.Args) != 2 || !estimate.Equality(call) || expr.HasSubquery(call) || covers(left, call) || covers(right, call) {
		return nil, nil
	}
	if a, b = call.Args[0], call.Args[1]; !covers(left, a) {
		a, b = b, a
	}
	if t := expr.Wider(a.Type().Root(), b.Type().Root()); t != nil && t != types.Timestamptz {
		a, b = expr.Widened(a, t), expr.Widened(b, t)
	}
	t := a.Type().Root()
	if !covers(left, a) || !covers(right, b) || t != b.Type().Root() || !keyable(t) {
		return nil, nil
	}
	collated := func(e expr.Expr) expr.Expr {
		return &expr.Cast{Typing: expr.Typing{T: t, M: -1, C: call.InputCollation()}, Arg: e, Method: expr.Relabel}
	}
	return collated(a), collated(b)
}

func (s *joinSide) connect(c *Circuit, in *stream, keys []expr.Expr) {
	compute, format := c.evaluator(in.cols, keys...), c.keyFormat(keys...)
	s.rows, s.cache = c.newMultiset(), map[string][]entry{}
	c.resets = append(c.resets, func() {
		clear(s.cache)
		s.cacheBytes = 0
	})
	in.consume = func(changes []change) error {
		values, err := compute(changes)
		var order []string
		byKey := map[string][]change{}
		for i := 0; i < len(changes) && err == nil; i++ {
			if slices.ContainsFunc(values, func(v *vector.Vector) bool { return v.Null(i) }) { // it never matches
				err = s.emitAlone(changes[i].row, changes[i].weight*s.shows(0))
				continue
			}
			key := identity(format.encode(values, i))
			if byKey[key] = append(byKey[key], changes[i]); len(byKey[key]) == 1 {
				order = append(order, key)
			}
		}
		for i := 0; i < len(order) && err == nil; i++ {
			err = s.apply(order[i], byKey[order[i]])
		}
		return err
	}
}

// shows returns 1 if a row with partners of this weight is emitted by itself, and else 0.
func (s *joinSide) shows(partners int64) int64 {
	if s.preserved && partners <= 0 || s.semi && partners > 0 {
		return 1
	}
	return 0
}

func (s *joinSide) pair(own, other string) string {
	if s.left {
		return own + other
	}
	return other + own
}

func (s *joinSide) emitAlone(row string, weight int64) error {
	if weight == 0 {
		return nil
	}
	return s.out.emit(s.pair(row, s.padding), weight)
}

// apply handles the changes of one key.
func (s *joinSide) apply(key string, changes []change) error {
	partners := make([]int64, len(changes))
	err := s.other.eachPage(key, func(page []entry) error {
		gained := make([]int64, len(page))
		for i, ch := range changes {
			weight, err := s.probe(ch, page, gained)
			if partners[i] += weight; err != nil {
				return err
			}
		}
		return s.other.gainPartners(page, gained)
	})
	delete(s.cache, key)
	for i := 0; i < len(changes) && err == nil; i++ {
		ch := changes[i]
		if err = s.rows.adjust(key+identity(ch.row), ch, partners[i]); err == nil {
			err = s.emitAlone(ch.row, ch.weight*s.shows(partners[i]))
		}
	}
	return err
}

func (s *joinSide) eachPage(key string, fn func([]entry) error) error {
	if page, found := s.cache[key]; found {
		return fn(page)
	}
	for rows, first := s.rows.scan(key), true; rows.rest.Start != nil; first = false {
		page, err := rows.nextPage()
		if err != nil {
			return err
		}
		if first && rows.rest.Start == nil {
			s.remember(key, page)
		}
		if err := fn(page); err != nil {
			return err
		}
	}
	return nil
}

func (s *joinSide) remember(key string, page []entry) {
	if s.cacheBytes > threshold.DataflowBufferBytes {
		clear(s.cache)
		s.cacheBytes = 0
	}
	s.cache[key], s.cacheBytes = page, s.cacheBytes+80
	for _, e := range page {
		s.cacheBytes += len(e.key) + len(e.row) + 48
	}
}

// probe joins a change with entries of the other side. It returns the weight of the matches, and adds its own to theirs in gained.
func (s *joinSide) probe(ch change, page []entry, gained []int64) (partners int64, err error) {
	pairs := make([]change, len(page))
	for k, e := range page {
		pairs[k] = change{s.pair(ch.row, e.row), ch.weight * e.weight}
	}
	var matches []*vector.Vector
	if s.residual != nil && len(pairs) > 0 {
		matches, err = s.residual(pairs)
	}
	for k := 0; k < len(pairs) && err == nil; k++ {
		if matches != nil && !isTrue(matches[0], k) {
			continue
		}
		partners, gained[k] = partners+page[k].weight, gained[k]+ch.weight
		if s.pairs {
			err = s.out.emit(pairs[k].row, pairs[k].weight)
		}
	}
	return partners, err
}

// gainPartners updates entries in place, so that the cache stays valid.
func (s *joinSide) gainPartners(page []entry, gained []int64) (err error) {
	for k := 0; (s.preserved || s.semi) && k < len(page) && err == nil; k++ {
		e := &page[k]
		if gained[k] == 0 {
			continue
		}
		before := s.shows(e.extra)
		e.extra += gained[k]
		if err = s.rows.put(*e); err == nil {
			err = s.emitAlone(e.row, e.weight*(s.shows(e.extra)-before))
		}
	}
	return err
}
