package search

import (
	"slices"

	"datapunk/catalog"
	"datapunk/catalog/access"
	"datapunk/catalog/desc"
	"datapunk/catalog/system"
	"datapunk/index"
	"datapunk/planner/estimate"
	"datapunk/planner/plan"
	"datapunk/sql/expr"
	"datapunk/types"
	"datapunk/types/extent"
	"datapunk/types/vector"
)

// sought finds the conditions that a gist or gin index is searched by, and their places: operators of its
// classes between a key and something that does not depend on the table. For gist there are none unless
// the column is among them by which the entries are first ordered.
func (s *Search) sought(def *desc.IndexDef, keys, conds []expr.Expr, own map[expr.ColumnID]bool) (r plan.Range, used []int) {
	list := make([]index.Key, len(keys))
	for place := range keys {
		list[place] = s.key(def, place)
	}
	first := access.Finder(def).First(list)
	leads := false
	for i, c := range conds {
		for place, k := range def.Keys {
			class := k.OpClass
			if class == 0 {
				class = system.OperatorClass(system.AccessMethod(def.Method), keys[place].Type(), "")
			}
			at, ok := s.within(c, def, place, keys[place], class)
			if !ok {
				at, ok = spatial(c, def, place, keys[place])
			}
			if ok && !mentionsAny(at.Value, own) && !volatile(c) && (at.Within == nil || !mentionsAny(at.Within, own)) {
				r.Sought, used, leads = append(r.Sought, at), append(used, i), leads || place == first || first < 0
				break
			}
			strategy, value := s.strategy(c, keys[place], class)
			if strategy == 0 || mentionsAny(value, own) || volatile(value) || !collationFits(c.(*expr.Call), &k) {
				continue
			}
			if call := c.(*expr.Call); reordered(call, keys[place]) || estimate.Loose(call) {
				continue
			}
			answer := s.answer(def, place, value, strategy)
			if !answer.Helps {
				continue
			}
			r.Sought = append(r.Sought, plan.Sought{Key: place, Strategy: strategy, Value: value, Exact: answer.Exact})
			used = append(used, i)
			leads = leads || place == first || first < 0
			break
		}
	}
	if !leads {
		return plan.Range{}, nil
	}
	return r, used
}

// reordered tells a comparison that takes a key for a value of a type with another order, as a citext for a text.
func reordered(call *expr.Call, key expr.Expr) bool {
	return estimate.Comparison(call) != "" && slices.ContainsFunc(call.Args, func(arg expr.Expr) bool {
		return sameKey(arg, key) && !sameOrder(arg.Type(), key.Type())
	})
}

// key is a key column as the index's kind sees it.
func (s *Search) key(def *desc.IndexDef, place int) index.Key {
	return access.Key(def, place, s.catalog.Type(def.Keys[place].Type), nil)
}

// answer tells of what use a key is for an operator with a value.
func (s *Search) answer(def *desc.IndexDef, place int, value expr.Expr, strategy int) index.Answer {
	var known *vector.Vector
	if c, ok := value.(*expr.Const); ok {
		known = c.Value
	}
	return access.Finder(def).Answers(s.key(def, place), strategy, value.Type(), known)
}

// tells tells whether a gin index that has answered some conditions has nothing left to be read from the rows: no column
// that the index does not hold is mentioned elsewhere. It is an estimate (hide looks at the whole plan).
func (s *Search) tells(n *plan.Scan, answered []expr.Expr) bool {
	times := map[expr.ColumnID]int{}
	for _, c := range answered {
		expr.Walk(c, func(e expr.Expr) bool {
			if c, ok := e.(*expr.Column); ok {
				times[c.ID]++
			}
			return true
		})
	}
	for i, number := range n.Numbers {
		if id := n.Out[i].ID; times[id] < s.mentions.of(id) && !s.covers(n.Table, n.Index, []int16{number}) {
			return false
		}
	}
	return !s.opts.NoIndexOnlyScan
}

// besides is how many documents a gin index finds for each that has the keys and values asked for: others have them at other
// places.
const besides = 1.5

// manyLists tells whether many lists of entries are compared for conditions. If rows are read anyway, the conditions are better
// tested on them.
func (s *Search) manyLists(list []plan.Sought, def *desc.IndexDef) bool {
	return len(list) != 1 || s.answer(def, list[0].Key, list[0].Value, list[0].Strategy).Many
}

// strategy takes a condition apart that is an operator of a class between the key and a value.
func (s *Search) strategy(c, key expr.Expr, class types.OID) (int, expr.Expr) {
	return s.member(c, key, class, system.StrategyIn)
}

// within takes a condition apart like those that Search.alike makes: that an operator by which the class orders gives no more than a
// radius.
func (s *Search) within(c expr.Expr, def *desc.IndexDef, place int, key expr.Expr, class types.OID) (at plan.Sought, ok bool) {
	call, ok := c.(*expr.Call)
	if !ok || call.Operator != realNotFarther && call.Operator != notFarther {
		return at, false
	}
	radius, ok := call.Args[1].(*expr.Column)
	if !ok {
		return at, false
	}
	strategy, value := s.member(call.Args[0], key, class, system.OrderingIn)
	if strategy == 0 || !access.Finder(def).Nears(s.key(def, place), value.Type()) {
		return at, false
	}
	return plan.Sought{Key: place, Strategy: strategy, Value: value, Within: radius}, true
}

// spatial turns a function call such as ST_Intersects(key, value) or ST_DWithin(key, value, distance) into a search for extents.
func spatial(c expr.Expr, def *desc.IndexDef, place int, key expr.Expr) (at plan.Sought, ok bool) {
	call, ok := c.(*expr.Call)
	if !ok || call.Operator != 0 || def.Keys[place].Space == "" {
		return at, false
	}
	distance, ok := estimate.Spatial(call)
	for side := 0; ok && side < 2; side++ {
		if value := call.Args[1-side]; sameKey(call.Args[side], key) && value.Type().Root() == key.Type().Root() {
			return plan.Sought{Key: place, Strategy: extent.Overlaps, Value: value, Within: distance}, true
		}
	}
	return at, false
}

// member finds the number that a class has for the operator of a call between the key and a value.
func (s *Search) member(c, key expr.Expr, class types.OID, number func(s catalog.Snapshot, class, operator types.OID) int) (int, expr.Expr) {
	call, ok := c.(*expr.Call)
	if !ok || call.Operator == 0 || len(call.Args) != 2 {
		return 0, nil
	}
	if impl := call.Func.Impl; impl != nil && impl.Nondeterministic != nil && estimate.Loose(call) { // index terms are compared bytewise
		return 0, nil
	}
	if sameKey(call.Args[0], key) {
		if n := number(s.catalog, class, call.Operator); n != 0 {
			return n, call.Args[1]
		}
	}
	if sameKey(call.Args[1], key) && s.opts.Env != nil && s.opts.Env.Functions != nil {
		if o := s.opts.Env.Functions.Operator(call.Operator); o != nil && o.Commutator != 0 {
			return number(s.catalog, class, o.Commutator), call.Args[0]
		}
	}
	return 0, nil
}
