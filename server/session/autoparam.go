package session

import (
	"cmp"
	"context"
	"maps"
	"slices"

	"datapunk/catalog"
	"datapunk/catalog/store"
	"datapunk/internal/invariant"
	"datapunk/internal/optimization"
	"datapunk/planner/plan"
	"datapunk/planner/search"
	"datapunk/server/command/explaincmd"
	"datapunk/server/replication"
	"datapunk/server/session/plancache"
	"datapunk/server/session/resultcache"
	"datapunk/sql/function"
	"datapunk/sql/parser"
	"datapunk/types"
	"datapunk/types/datetime"
	"datapunk/types/vector"
)

// Auto-parameterization: the literals of a simple query are replaced by parameters ("lifted"), so that the statement is parsed
// and planned once for all their values. This applies if the plan does not depend on the values: lookups by a unique key,
// lookups of a few rows by another key, and plain INSERT. Literals that affect the plan, such as that of LIMIT, stay constants,
// and each of their values gets its own plan. If those keep changing, autoparam_adaptive.go reconsiders them.

// lifts is a session's statement cache. Simple queries are keyed by their text without literals.
type lifts struct {
	scratch parser.Lifted
	known   map[string]*lift
	blocks  map[string][]parser.Statement // parsed transaction control statements
	parsed  map[parsedKey]*Prepared       // unnamed statements of the extended protocol
	own     map[ownKey]*Prepared          // internal statements, such as those of foreign keys
	// learning is set while a statement is analyzed for the cache. momentary is set if that analysis raised notices or read a
	// value such as 'today', so that it is valid for only one run.
	learning, momentary bool
	// rested is a ring of the plans whose executions are kept for reuse, and next is the index to replace next.
	rested [maxIdleExecutions]*cachedPlan
	next   int
	counts planCounts
	reads  *store.Reads // of the innermost recording, or nil
}

// maxIdleExecutions limits the executions of complex plans, such as joins, that a session keeps for auto-parameterized statements.
// Unlike a plan, an execution holds memory for batches.
const maxIdleExecutions = 16

// rest adds a plan to the ring, and evicts the execution of the oldest one.
func (l *lifts) rest(k *cachedPlan) {
	if k.resting {
		return
	}
	if old := l.rested[l.next]; old != nil {
		old.idle, old.resting = noExecution, false
	}
	l.rested[l.next], k.resting = k, true
	l.next = (l.next + 1) % maxIdleExecutions
}

// lift is an entry of the statement cache. If prepared is nil, the text's literals cannot become parameters, or it was seen
// only once.
type lift struct {
	prepared *Prepared
	plan     *plan.Plan         // the plan for the literals with which it was analyzed, or nil
	result   *resultcache.Query // nil unless the result cache was asked for
	epoch    int
	params   []*vector.Vector
	literals plancache.Literals
	known    bool // the text was seen more than once
	// stay marks the literals that remain constants, and whose values are part of the cache key. It is nil if there are none.
	stay []bool
	// made counts the entries created for values of those literals, and used counts their hits.
	made, used int
	// adaptive is set if the statement was analyzed under the rules of adaptive parameterization.
	adaptive bool
	// comparisons divide the parameters' values into classes with a plan each. It is nil if one plan serves all.
	comparisons plancache.Comparisons
	classes     classPlans
	variation   variation
}

const (
	// maxLifts limits the entries of each of a session's statement caches.
	maxLifts = 512
	// idleLifts limits the entries for values of constant literals while none of them gets a hit.
	idleLifts = 4
)

// lifted returns the cached statement for a text, with its parameters set from the literals, or nil.
func (s *Session) lifted(sql string) *lift {
	if !s.env.Eval.Uses(optimization.AutoParameterization) {
		return nil
	}
	l := &s.lifts.scratch
	if s.failed || !s.current().conforming || s.current().stages != (explaincmd.Stages{}) || s.current().hintTable || !l.Lift(sql) {
		return nil
	}
	if s.engine.Follows() && s.stranded() { // an analysis would begin the transaction, before which the session has to move
		return nil
	}
	snapshot, err := s.snapshot()
	if err != nil || s.env.CatalogChanges != nil && s.env.CatalogChanges.Dirty() {
		return nil
	}
	found := s.findLift(l.Key, snapshot)
	switch {
	case found == nil || found.epoch != s.vars.Epoch():
		found = &lift{epoch: s.vars.Epoch()}
		s.keepLift(l.Key, found)
		if !invariant.Enabled && !s.env.Eval.FallsBack(optimization.AdaptiveParameterization) { // most texts come once
			return nil
		}
		fallthrough
	case !found.known:
		found = s.study(sql, l)
	case found.prepared != nil && !s.holds(&found.prepared.analyzed, snapshot): // the types of the parameters are those of columns
		made, more := s.learn(sql, l, make([]bool, len(l.Literals)), found.adaptive)
		if more != nil {
			made = s.study(sql, l)
		}
		s.keepLift(l.Key, made)
		found = made
	}
	if found.stay != nil {
		found = s.liftForConstants(sql, l, found, snapshot)
	}
	if found == nil || found.prepared == nil || !found.literals.Read(found.params, l.Literals, &s.format, s.now) {
		return nil
	}
	if found.comparisons != nil {
		found.classes.choose(found.prepared, found.comparisons.Class(found.params, s.statistics(snapshot), &s.env.Eval))
	}
	return found
}

func (s *Session) keepLift(key []byte, l *lift) {
	s.lifts.put(key, l)
	s.share(plancache.Key{Text: string(key), Normalized: true}, *l)
}

func (l *lifts) put(key []byte, entry *lift) {
	if l.known == nil || len(l.known) >= maxLifts {
		l.known = map[string]*lift{}
	}
	l.known[string(key)] = entry
}

// study determines which literals of a text must stay constants, and caches the statement.
func (s *Session) study(sql string, l *parser.Lifted) *lift {
	made, stay := s.learnAll(sql, l, make([]bool, len(l.Literals)), false)
	return s.keepStudied(l, made, stay)
}

// learnAll repeats learn until no further literal has to stay. It returns the statement, and the literals that stay in it.
func (s *Session) learnAll(sql string, l *parser.Lifted, stay []bool, adaptive bool) (*lift, []bool) {
	made, more := s.learn(sql, l, stay, adaptive)
	for more != nil {
		stay = more
		made, more = s.learn(sql, l, stay, adaptive)
	}
	if made.prepared != nil && len(made.params) > 0 && !s.sameAs(sql, made) {
		made.prepared = nil
	}
	return made, stay
}

// keepStudied stores the result of learnAll, and returns the entry of the text without its literals.
func (s *Session) keepStudied(l *parser.Lifted, made *lift, stay []bool) *lift {
	text := made
	if made.prepared != nil && slices.Contains(stay, true) {
		text = &lift{stay: stay, epoch: s.vars.Epoch(), made: 1, adaptive: made.adaptive}
	}
	text.known = true
	s.keepLift(l.Key, text)
	if text != made {
		s.keepLift(plancache.KeyWith(l, text.stay), made)
	}
	return text
}

// learning withholds notices from the client until end is called. end calls momentary if the analysis is valid for only one
// run.
func (s *Session) learning(momentary func()) (end func()) {
	s.lifts.learning, s.lifts.momentary = true, false
	return func() {
		s.lifts.learning = false
		if len(s.notices.Take()) > 0 || s.lifts.momentary {
			momentary()
		}
	}
}

// moment returns the time to which 'now' and 'today' refer. It marks the analysis as not cacheable.
func (s *Session) moment() datetime.Timestamp {
	s.lifts.momentary = true
	if s.binding && s.env.Txn == nil {
		s.boundAt = cmp.Or(s.boundAt, s.engine.Now())
		return s.boundAt
	}
	return s.env.TxnTime
}

// sameAs reports whether a parameterized statement has the same plan as its original text.
func (s *Session) sameAs(sql string, made *lift) bool {
	list, err := parser.ParseAt(sql, s.Format().Level)
	snapshot, e := s.snapshot()
	if err != nil || e != nil || made.plan == nil {
		return made.plan == nil
	}
	defer s.learning(func() {})()
	b := s.binder(sql, snapshot, nil, false)
	b.Inline = true
	query, err := b.Query(list[0].Node)
	if err != nil || !made.result.SameShape(s.analyzeForCache(made.prepared, snapshot, query, nil)) { // both must find the same entry
		return false
	}
	own, err := s.planner(snapshot, nil, false).Plan(query)
	return err == nil && plancache.Equivalent(own.Root, made.plan.Root) && plancache.WorstCost(made.plan) <= 2*plancache.WorstCost(own)+plancache.PlanningCost
}

// liftForConstants returns the cache entry for the current values of the literals that stay constants.
func (s *Session) liftForConstants(sql string, l *parser.Lifted, of *lift, snapshot catalog.Snapshot) *lift {
	key := plancache.KeyWith(l, of.stay)
	if s.adaptsNow(l, of, s.lifts.known[string(key)] == nil) {
		if made := s.adapt(sql, l, of); made != nil {
			return made
		}
	}
	found := s.findLift(key, snapshot)
	if found != nil && found.epoch == s.vars.Epoch() && (found.prepared == nil || s.holds(&found.prepared.analyzed, snapshot)) {
		of.used++
		return found
	}
	if of.made-of.used >= idleLifts {
		return nil
	}
	of.made++
	found, more := s.learn(sql, l, of.stay, of.adaptive)
	if more != nil { // with these values, further literals affect the plan
		found.prepared = nil
	}
	s.keepLift(key, found)
	return found
}

// learn prepares a statement with parameters for all literals except those marked in stay. If further literals must stay, more
// marks all that must.
func (s *Session) learn(sql string, l *parser.Lifted, stay []bool, adaptive bool) (out *lift, more []bool) {
	defer s.learning(func() { out.prepared = nil })()
	defer s.recordReads().end()
	out = &lift{epoch: s.vars.Epoch(), known: true, adaptive: adaptive}
	list, err := parser.ParseAt(sql, s.Format().Level)
	if err != nil || len(list) != 1 || !parser.IsQuery(list[0].Node) {
		return out, nil
	}
	stay, ok := slices.Clone(stay), false
	if out.literals.Negative, ok = l.Parameterize(&list[0], stay, adaptive); !ok {
		return out, stay
	}
	p := &Prepared{sql: sql, statement: &list[0], answers: true}
	// If the parameterized statement fails, the original text is run, and reports its own error.
	if declared, ok := out.literals.Declare(l.Literals, stay); !ok || s.analyze(p, declared) != nil {
		return out, nil
	}
	snapshot, err := s.snapshot()
	if err != nil {
		return out, nil
	}
	b := s.binder(sql, snapshot, p.Params, false)
	b.Inline = true
	query, err := b.Query(p.statement.Node)
	if err != nil {
		return out, nil
	}
	out.result = s.analyzeForCache(p, snapshot, query, nil)
	for _, t := range p.Params {
		if t.OID == types.OIDRegrole && query.Change != nil { // copycmd.ReplaceDroppedRoles needs the literal
			return out, nil
		}
	}
	out.params = plancache.NewParameters(p.Params)
	params, valued := out.params, out.literals.Read(out.params, l.Literals, &s.format, s.now)
	if !valued {
		params = nil
	}
	made, err := s.planQuery(snapshot, query, params, false)
	if err != nil || made.Fixed {
		return out, nil
	}
	if p.many = !plancache.ParamIndependent(made); p.many {
		if !valued || !plancache.StableEstimates(made) {
			return out, nil
		}
		weighed := slices.Collect(maps.Keys(made.Weighed))
		if adaptive && !search.Custom(snapshot, query) {
			out.comparisons, weighed = plancache.ComparisonsOf(made)
		}
		for _, n := range weighed {
			stay[out.literals.Of[n-1]] = true
		}
		if len(weighed) > 0 {
			return out, stay
		}
	}
	if p.analyzed.Version() == snapshot.Version() { // which literals stay depends on the plan too
		p.analyzed = s.dependenciesOf(snapshot)
	}
	if out.prepared = p; !valued {
		return out, nil
	}
	if out.plan = made; len(params) > 0 && search.Custom(snapshot, query) { // each run gets a custom plan, so keep the plan for these values
		if out.plan, err = s.planner(snapshot, params, true).Plan(query); err != nil {
			out.prepared = nil
		}
	} else if replication.CheckReplicaIdentity(snapshot, made, nil) == nil && !query.RewrittenByRules() && s.current().hooks.Planners == nil {
		s.keepPlan(p, made, out.result, snapshot)
	}
	return out, nil
}

// parse parses a text. It caches the trees of short transaction control statements.
func (s *Session) parse(sql string) ([]parser.Statement, error) {
	if list, ok := s.lifts.blocks[sql]; ok {
		return list, nil
	}
	level := s.Format().Level
	list, err := function.AbandonableOnText(&s.env.Eval, sql, parser.Slow, func(sql string) ([]parser.Statement, error) { return parser.ParseAt(sql, level) })
	if err == nil && len(list) == 1 && len(sql) <= 32 && list[0].Node.GetTransactionStmt() != nil {
		if s.lifts.blocks == nil || len(s.lifts.blocks) >= maxLifts {
			s.lifts.blocks = map[string][]parser.Statement{}
		}
		s.lifts.blocks[sql] = list
	}
	return list, err
}

// runLifted runs an auto-parameterized statement.
func (s *Session) runLifted(ctx context.Context, l *lift) (string, error) {
	x, err := s.reuse(ctx, l.prepared, l.prepared.statement.Node, l.params)
	if err != nil {
		return "", err
	}
	defer x.close()
	return x.answer()
}
