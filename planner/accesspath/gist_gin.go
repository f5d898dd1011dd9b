package accesspath

import (
	"math"
	"slices"

	"datapunk/catalog"
	"datapunk/catalog/access"
	"datapunk/catalog/desc"
	"datapunk/catalog/system"
	"datapunk/index"
	"datapunk/planner/clause"
	"datapunk/planner/estimate"
	"datapunk/planner/plan"
	"datapunk/sql/expr"
	"datapunk/sql/function"
	"datapunk/types"
	"datapunk/types/extent"
	"datapunk/types/term"
	"datapunk/types/vector"
)

// matchSearchKeys finds the predicates that a GiST or GIN index can evaluate. It returns them as search keys, and their
// positions in conds. Such a predicate applies an operator of a key's operator class to that key and a value that does
// not depend on the table. A GiST index is usable only with a predicate on its leading key.
func (s *Selector) matchSearchKeys(def *desc.IndexDef, keys, conds []expr.Expr,
	own map[expr.ColumnID]bool) (r plan.Range, used []int) {
	list := make([]index.Key, len(keys))
	for pos := range keys {
		list[pos] = s.indexKey(def, pos)
	}
	first := access.Finder(def).First(list)
	leads := false
	for i, c := range conds {
		for pos, k := range def.Keys {
			class := k.OpClass
			if class == 0 {
				class = system.OperatorClass(system.AccessMethod(def.Method), keys[pos].Type(), "")
			}
			at, ok := s.matchRadius(c, def, pos, keys[pos], class)
			if !ok {
				at, ok = matchSpatial(c, def, pos, keys[pos])
			}
			if ok && !clause.MentionsAny(at.Value, own) && !clause.IsVolatile(c) &&
				(at.MaxDistance == nil || !clause.MentionsAny(at.MaxDistance, own)) {
				r.SearchKeys, used, leads = append(r.SearchKeys, at), append(used, i), leads || pos == first || first < 0
				break
			}
			strategy, value := s.matchStrategy(c, keys[pos], class)
			if strategy == 0 || clause.MentionsAny(value, own) || clause.IsVolatile(value) ||
				!s.agreesWithKey(c.(*expr.Call).Func, &k) ||
				!clause.CollationMatches(c.(*expr.Call), &k) {
				continue
			}
			if call := c.(*expr.Call); changesOrder(call, keys[pos]) || estimate.Nondeterministic(call) {
				continue
			}
			answer := s.support(def, pos, value, strategy)
			if !answer.Helps {
				continue
			}
			r.SearchKeys = append(r.SearchKeys, plan.SearchKey{Key: pos, Strategy: strategy, Value: value, Exact: answer.Exact})
			used = append(used, i)
			leads = leads || pos == first || first < 0
			break
		}
	}
	if !leads {
		return plan.Range{}, nil
	}
	return r, used
}

// searchCost returns what a search by operators costs besides the entries that it finds, in an index of so many rows.
func (s *Selector) searchCost(def *desc.IndexDef, rows float64) float64 {
	switch {
	case access.Ability(def).Exhaustive:
		return s.Cost.IndexSearch + s.Cost.Index(rows, 0)/2 // the entries are not decoded
	case def.Method == "btree": // a binary search in the dictionary of an operator class
		return s.Cost.IndexSeek * math.Log2(rows+2)
	}
	return s.Cost.IndexSearch
}

// changesOrder reports whether a comparison casts the key to a type with another order, such as citext to text.
func changesOrder(call *expr.Call, key expr.Expr) bool {
	return estimate.Comparison(call) != "" && slices.ContainsFunc(call.Args, func(arg expr.Expr) bool {
		return clause.SameKey(arg, key) && !clause.SameOrder(arg.Type(), key.Type())
	})
}

// indexKey describes a key column to the index's access method.
func (s *Selector) indexKey(def *desc.IndexDef, pos int) index.Key {
	return access.Key(def, pos, s.Catalog.Type(def.Keys[pos].Type), nil)
}

// support asks the index's access method whether the key at pos can evaluate the operator with the given strategy
// number for value, and whether it does so without false positives.
func (s *Selector) support(def *desc.IndexDef, pos int, value expr.Expr, strategy int) index.Answer {
	var known *vector.Vector
	if c, ok := value.(*expr.Const); ok {
		known = c.Value
	}
	return access.Finder(def).Answers(s.indexKey(def, pos), strategy, value.Type(), known)
}

// needsNoFetch predicts whether a GIN scan can be index-only. That is so if every column that the index does not store
// is referenced only by the predicates in answered, which the index evaluates without false positives. The prediction
// is for costing; the column pruning pass makes the final decision.
func (s *Selector) needsNoFetch(n *plan.Scan, answered []expr.Expr) bool {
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
		if id := n.Out[i].ID; times[id] < s.References.Of(id) && !s.Covers(n.Table, n.Index, []int16{number}) {
			return false
		}
	}
	return !s.Opts.NoIndexOnlyScan
}

// jsonbFalsePositives is the assumed number of jsonb documents that a GIN index returns for each true match. The false
// positives contain the searched keys and values, but at other paths.
const jsonbFalsePositives = 1.5

// manyPostingLists reports whether a GIN search has to combine the row lists (posting lists) of many index terms. If
// the rows are fetched anyway, rechecking them is then cheaper than making the index search exact.
func (s *Selector) manyPostingLists(list []plan.SearchKey, def *desc.IndexDef) bool {
	return len(list) != 1 || s.support(def, list[0].Key, list[0].Value, list[0].Strategy).Many
}

// matchStrategy matches a predicate "key operator value" whose operator is a search operator of the given operator
// class. It returns the operator's strategy number, or 0 if there is no match, and the value.
func (s *Selector) matchStrategy(c, key expr.Expr, class types.OID) (int, expr.Expr) {
	return s.matchOperator(c, key, class, system.StrategyIn)
}

// matchRadius matches the predicate "key <-> value <= radius" that the planner adds for a nearest-neighbour search, and
// returns it as a search key. The distance operator must be an ordering operator of the key's operator class.
func (s *Selector) matchRadius(c expr.Expr, def *desc.IndexDef, pos int, key expr.Expr,
	class types.OID) (at plan.SearchKey, ok bool) {
	call, ok := c.(*expr.Call)
	if !ok || call.Operator != RealNotFarther && call.Operator != NotFarther {
		return at, false
	}
	radius, ok := call.Args[1].(*expr.Column)
	if !ok {
		return at, false
	}
	strategy, value := s.matchOperator(call.Args[0], key, class, system.OrderingIn)
	if strategy == 0 || !access.Finder(def).Nears(s.indexKey(def, pos), value.Type()) {
		return at, false
	}
	return plan.SearchKey{Key: pos, Strategy: strategy, Value: value, MaxDistance: radius}, true
}

// matchSpatial turns a call such as ST_Intersects(key, value) or ST_DWithin(key, value, distance) into a bounding box
// search.
func matchSpatial(c expr.Expr, def *desc.IndexDef, pos int, key expr.Expr) (at plan.SearchKey, ok bool) {
	call, ok := c.(*expr.Call)
	if !ok || call.Operator != 0 || def.Keys[pos].Space == "" {
		return at, false
	}
	distance, ok := estimate.Spatial(call)
	for side := 0; ok && side < 2; side++ {
		if value := call.Args[1-side]; clause.SameKey(call.Args[side], key) &&
			value.Type().Root() == key.Type().Root() {
			return plan.SearchKey{Key: pos, Strategy: extent.Overlaps, Value: value, MaxDistance: distance}, true
		}
	}
	return at, false
}

// agreesWithKey reports whether an index finds all rows for which the function of an operator of its class is true. It finds no
// nulls, which a function that is not strict may accept.
func (s *Selector) agreesWithKey(f *function.Func, k *desc.IndexKey) bool {
	return f.IsBuiltin() || (f.Strict || k.Function == 0) && !s.hasOtherCtype(k)
}

// hasOtherCtype reports whether a key's terms follow another LC_CTYPE than the operators of its extension do. It still serves patterns.
func (s *Selector) hasOtherCtype(k *desc.IndexKey) bool {
	return k.Support != "" && k.Variant != term.Variant(k.Support, catalog.Ctype(s.Catalog).Ctype)
}

// textILike and textIRegex are the functions of the operators ~~* and ~*.
const textILike, textIRegex types.OID = 1633, 1238

// matchOperator matches c as "key operator value", commuting the operator if the key is on the right. The callback
// number looks the operator up in the operator class. It returns the operator's strategy number, or 0 if there is no
// match, and the value.
func (s *Selector) matchOperator(c, key expr.Expr, class types.OID,
	number func(s catalog.Snapshot, class, operator types.OID) int) (int, expr.Expr) {
	call, ok := c.(*expr.Call)
	if !ok || call.Operator == 0 || len(call.Args) != 2 || call.Func.Classes != nil {
		return 0, nil
	}
	if impl := call.Func.Impl; impl != nil && impl.Nondeterministic != nil && estimate.Nondeterministic(call) {
		// The index compares its terms byte by byte, and would miss matches under a nondeterministic collation.
		return 0, nil
	}
	if (call.Func.OID == textILike || call.Func.OID == textIRegex) && s.Opts.Env.CaseRules(call.InputCollation()).HasOwnI() {
		// The index folds its terms by the rules that all languages share.
		return 0, nil
	}
	if clause.SameKey(call.Args[0], key) {
		if n := number(s.Catalog, class, call.Operator); n != 0 {
			return n, call.Args[1]
		}
	}
	if clause.SameKey(call.Args[1], key) && s.Opts.Env != nil && s.Opts.Env.Functions != nil {
		if o := s.Opts.Env.Functions.Operator(call.Operator); o != nil && o.Commutator != 0 {
			return number(s.Catalog, class, o.Commutator), call.Args[0]
		}
	}
	return 0, nil
}

// OIDs of the operators that compare a distance with the radius of a nearest-neighbour search.
const (
	NotFarther     types.OID = 673  // double precision <= double precision
	RealNotFarther types.OID = 1124 // real <= double precision
)

// SupportsDistance reports whether an index can find the rows within a given distance of a value, as measured by a
// distance operator such as <->.
func (s *Selector) SupportsDistance(def *desc.IndexDef, operator *function.Operator) bool {
	finder := access.Finder(def)
	for pos, k := range def.Keys {
		if finder != nil && !s.hasOtherCtype(&k) && (system.OrderingIn(s.Catalog, k.OpClass, operator.OID) != 0 ||
			system.OrderingIn(s.Catalog, k.OpClass, operator.Commutator) != 0) &&
			finder.Nears(s.indexKey(def, pos), s.Catalog.Type(k.Type)) {
			return true
		}
	}
	return false
}
