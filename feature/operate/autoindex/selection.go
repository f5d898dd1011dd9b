package autoindex

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/ext/engine/whatif"
	"datapunk/internal/sliceutil"
	"datapunk/planner/plan"
	"datapunk/types"
)

// Selection follows AutoAdmin (Chaudhuri and Narasayya, VLDB 1997): the optimizer picks the best candidates for each query alone, and a
// greedy search combines them for the workload.

const (
	// minGain is the part of a query's cost that must be saved. Less is within the error of estimates.
	minGain = 0.3
	// bytesPerMs prices space: a megabyte must save a millisecond.
	bytesPerMs = 1 << 20
	// maxPerTable is the number of indexes beyond which a table gets no more.
	maxPerTable = 12
	// maxPartial is the fraction of a table's rows above which a partial index is not worth its loss of generality.
	maxPartial = 0.25
	// maxEntryBytes rules out indexes on long values.
	maxEntryBytes = 512
)

// mention is the first key of a candidate. A query is planned only with candidates whose first key it searches.
type mention struct {
	table types.OID
	sql   string
}

// candidate is a hypothetical index. Times are milliseconds of the workload.
type candidate struct {
	id        int
	mention   mention
	table     *desc.Relation
	index     *desc.Relation
	clauses   string  // from USING on
	leaves    []*leaf // on the table or its partitions, where there is no such index yet
	bytes     int64
	writeCost float64
	// These are set once it is chosen.
	benefit float64
	helped  []*query
}

// leaf is the part of a candidate on one stored table.
type leaf struct {
	*desc.Relation
	of     *candidate
	bytes  int64
	usedBy []*query
}

func (c *candidate) price() float64 { return c.writeCost + float64(c.bytes)/bytesPerMs }
func (c *candidate) score() float64 { return c.benefit - c.price() }

// signature identifies an index within its table. That of an index on the leading keys of another is a prefix of the other's.
func signature(def *desc.IndexDef) string {
	text := def.Method + def.Predicate + ":"
	for _, k := range def.Keys {
		reversed := def.Keys[0].Desc
		text += fmt.Sprintf(" %d%s/%d/%s%s;", k.Column, k.Expr, k.Collation, k.OpClassName, ordering(k.Desc != reversed, k.NullsFirst != reversed))
	}
	return text
}

func (a *analysis) wanted(def *desc.IndexDef) bool {
	return (a.excluded == nil || !a.excluded(def)) && !covered(a.catalog, def)
}

// covered reports whether an index is a prefix of a real one. Invisible indexes count: somebody has turned them off.
func covered(c catalog.Snapshot, def *desc.IndexDef) bool {
	return slices.ContainsFunc(c.Relation(def.Table).Indexes, func(oid types.OID) bool {
		real := c.Relation(oid).Index
		return !real.Invalid && strings.HasPrefix(signature(real), signature(def))
	})
}

// bind returns nil if a proposal is unwanted or invalid, as for a type without an operator class.
func (a *analysis) bind(p proposal) *candidate {
	ddl := p.ddl(a.catalog)
	if c, known := a.candidates[ddl]; known {
		return c
	}
	a.candidates[ddl] = nil
	bound, err := a.session.BindIndexes(a.catalog, ddl)
	if err != nil {
		return nil
	}
	c := &candidate{id: len(a.candidates), mention: mention{bound[0].Table, p.keys[0].sql}, table: bound[0].Bound, index: whatif.NewIndex(bound[0])}
	entriesPerRow, fraction := 0.0, a.selectivity(c.table, p.predicate)
	if p.predicate != "" && fraction > maxPartial {
		return nil
	}
	for _, index := range whatif.Leaves(a.catalog, c.index) {
		if f := whatif.Estimate(a.catalog, a.session.TableStatistics(a.catalog), index.Index); a.wanted(index.Index) && !tooWide(index.Index, f) {
			f.Rows *= fraction
			c.leaves = append(c.leaves, &leaf{Relation: index, of: c, bytes: f.Bytes()})
			c.bytes, entriesPerRow = c.bytes+f.Bytes(), max(entriesPerRow, f.EntriesPerRow)
		}
	}
	if c.clauses, err = a.session.IndexClauses(a.catalog, c.index); err != nil || c.leaves == nil || c.bytes > a.budget {
		return nil
	}
	c.writeCost, a.candidates[ddl] = a.writeCost(c, entriesPerRow*fraction), c
	return c
}

// selectivity estimates the fraction of a table's rows that satisfy a predicate. It is 1 if that is empty or cannot be planned.
func (a *analysis) selectivity(table *desc.Relation, predicate string) float64 {
	if predicate == "" {
		return 1
	}
	fraction, err := whatif.Selectivity(a.session, table.Owner, "pg_catalog", a.catalog, table, predicate)
	if err != nil {
		return 1
	}
	return fraction
}

// tooWide is false for expressions, whose width is a guess.
func tooWide(def *desc.IndexDef, f whatif.Footprint) bool {
	return f.EntryBytes > maxEntryBytes && def.Method == "btree" && !slices.ContainsFunc(def.Keys, func(k desc.IndexKey) bool { return k.Column == 0 })
}

// ddl returns the statement that a user would run.
func (c *candidate) ddl(table string) string {
	if c.table.Partition != nil {
		return "CREATE INDEX ON " + table + c.clauses
	}
	return "CREATE INDEX CONCURRENTLY ON " + table + c.clauses
}

// outcome is the plan of a query under some candidates.
type outcome struct {
	cost    float64
	scanned []*leaf
}

func (o outcome) used() (list []*candidate) {
	for _, l := range o.scanned {
		list = sliceutil.AppendUnique(list, l.of)
	}
	return list
}

// whatIf plans a query with those of the candidates that concern it. Results are memoized.
func (a *analysis) whatIf(q *query, assumed []*candidate) outcome {
	assumed = slices.DeleteFunc(slices.Clone(assumed), func(c *candidate) bool { return !q.mentions[c.mention] })
	id := identify(assumed)
	if o, known := q.outcomes[id]; known {
		return o
	}
	overlay, leaves := a.overlay(q), map[types.OID]*leaf{}
	for _, c := range assumed {
		for _, l := range c.leaves {
			leaves[overlay.Add(l.Relation)] = l
		}
	}
	o := q.outcomes[""]
	if p, err := a.session.PlanAs(q.role, overlay, q.query, q.params); err == nil {
		o.cost = planCost(p)
		for _, oid := range scannedIndexes(p) {
			if leaves[oid] != nil {
				o.scanned = append(o.scanned, leaves[oid])
			}
		}
	}
	q.outcomes[id] = o
	return o
}

func identify(list []*candidate) (id string) {
	for _, c := range list {
		id += fmt.Sprint(c.id, " ")
	}
	return id
}

// step is a move of the greedy search: one index, or all of a query's best plan, since some help only together.
type step struct {
	add   []*candidate
	score float64 // per index
	round int     // the number of chosen indexes when score was computed
}

// planQueries plans each query with the real indexes, records its writes, and calls fn. It skips the queries that their roles can no
// longer run.
func (a *analysis) planQueries(fn func(*query, *plan.Plan)) {
	for i := 0; i < len(a.queries) && a.session.Context().Err() == nil; i++ { // foreign keys append to the list
		q := a.queries[i]
		if a.expired() && q.query.Change == nil {
			continue
		}
		q.query = cloneQuery(q.query)
		p, err := a.session.PlanAs(q.role, a.overlay(q), q.query, q.params)
		if err != nil {
			continue
		}
		cost := planCost(p)
		q.estimated, q.outcomes, q.mentions = cmp.Or(q.estimated, cost), map[string]outcome{"": {cost: cost}}, map[mention]bool{}
		a.addWrites(q, p)
		fn(q, p)
	}
}

// proposals returns the proposals of each query that is worth an index. Expressions and predicates must be the same in all samples
// of a statement: otherwise their constants are values of single calls.
func (a *analysis) proposals() map[*query][]proposal {
	all, samples := map[*query][]proposal{}, map[*statement][]*query{}
	a.planQueries(func(q *query, p *plan.Plan) {
		if q.rare {
			return
		}
		if all[q] = a.propose(q, p); q.statement != nil {
			samples[q.statement] = append(samples[q.statement], q)
		}
	})
	stable := map[*query][]proposal{}
	for q, list := range all {
		if q.outcomes[""].cost < minCost {
			continue
		}
		stable[q] = slices.DeleteFunc(slices.Clone(list), func(p proposal) bool {
			computed := p.computed()
			return computed != "" && slices.ContainsFunc(samples[q.statement], func(other *query) bool {
				return !slices.ContainsFunc(all[other], func(o proposal) bool { return o.computed() == computed })
			})
		})
	}
	return stable
}

// steps returns the moves that are best for some query, and the single keys that those start with.
func (a *analysis) steps(proposals map[*query][]proposal) (list []*step) {
	seen := map[string]bool{"": true}
	add := func(candidates ...*candidate) {
		if id := identify(candidates); !seen[id] {
			seen[id], list = true, append(list, &step{add: slices.Clone(candidates)})
		}
	}
	for _, q := range a.queries {
		if proposals[q] == nil || a.expired() {
			continue
		}
		var own []*candidate
		for _, p := range proposals[q] {
			q.mentions[mention{p.keys[0].of.table.OID, p.keys[0].sql}] = true
			if c := a.bind(p); c != nil {
				own = sliceutil.AppendUnique(own, c)
			}
		}
		// Partial indexes are cheaper, but full ones may serve more queries. So the best of each kind is a move.
		only := func(partial bool) []*candidate {
			return slices.DeleteFunc(slices.Clone(own), func(c *candidate) bool { return c.index.Index.Predicate != "" != partial })
		}
		for _, assumed := range [][]*candidate{only(false), only(true), own} {
			best := a.whatIf(q, assumed).used()
			for _, c := range assumed {
				if slices.ContainsFunc(best, func(b *candidate) bool {
					return b == c || b.mention == c.mention && b.index.Index.Method == c.index.Index.Method && len(c.index.Index.Keys) == 1
				}) {
					add(c)
				}
			}
			add(best...)
		}
	}
	return list
}

// benefit returns the time that adding some indexes to others saves.
func (a *analysis) benefit(others, added []*candidate) (total float64) {
	all := slices.Concat(others, added)
	for _, q := range a.queries {
		if slices.ContainsFunc(added, func(c *candidate) bool { return q.mentions[c.mention] }) {
			if before, after := a.whatIf(q, others).cost, a.whatIf(q, all).cost; before-after > max(minGain*before, minCost/2) {
				total += (before - after) * q.weight()
			}
		}
	}
	return total
}

// fits checks the budget and the number of indexes per table.
func (a *analysis) fits(list []*candidate) bool {
	bytes, added := int64(0), map[types.OID]int{}
	for _, c := range list {
		bytes += c.bytes
		for _, l := range c.leaves {
			table := l.Index.Table
			if added[table]++; added[table]+len(a.catalog.Relation(table).Indexes) > maxPerTable {
				return false
			}
		}
	}
	return bytes <= a.budget
}

func (a *analysis) evaluate(s *step, chosen []*candidate) {
	s.add = slices.DeleteFunc(s.add, func(c *candidate) bool { return slices.Contains(chosen, c) })
	if s.round, s.score = len(chosen), 0; len(s.add) == 0 || !a.fits(slices.Concat(chosen, s.add)) {
		return
	}
	s.score = a.benefit(chosen, s.add)
	for _, c := range s.add {
		s.score -= c.price()
	}
	s.score /= float64(len(s.add))
}

// selectIndexes is a lazy greedy search: scores mostly fall as indexes are chosen, so only the best step is evaluated again.
func (a *analysis) selectIndexes() (chosen []*candidate) {
	a.startPhase()
	proposals := a.proposals()
	a.startPhase()
	steps := a.steps(proposals)
	a.startPhase()
	for _, s := range steps {
		if !a.expired() {
			a.evaluate(s, nil)
		}
	}
	for a.startPhase(); len(steps) > 0 && !a.expired(); {
		best := slices.MaxFunc(steps, func(s, t *step) int { return cmp.Compare(s.score, t.score) })
		if best.score <= a.minScore {
			break
		} else if best.round == len(chosen) {
			chosen = append(chosen, best.add...)
		}
		a.evaluate(best, chosen)
	}
	return a.attribute(a.prune(chosen))
}

// prune removes the indexes that later ones have made redundant.
func (a *analysis) prune(chosen []*candidate) []*candidate {
	a.startPhase()
	for _, c := range chosen {
		others := slices.DeleteFunc(slices.Clone(chosen), func(other *candidate) bool { return other == c })
		if !a.expired() && a.benefit(others, []*candidate{c})-c.price() <= a.minScore {
			chosen = others
		}
	}
	return chosen
}

// attribute divides the time that each query saves among the indexes of its plan, and sorts them by score.
func (a *analysis) attribute(chosen []*candidate) []*candidate {
	for _, q := range a.queries {
		if len(q.mentions) == 0 {
			continue
		}
		o := a.whatIf(q, chosen)
		for _, l := range o.scanned {
			l.usedBy = append(l.usedBy, q)
		}
		for _, c := range o.used() {
			c.benefit += max(q.outcomes[""].cost-o.cost, 0) * q.weight() / float64(len(o.used()))
			c.helped = append(c.helped, q)
		}
	}
	slices.SortStableFunc(chosen, func(c, d *candidate) int { return cmp.Compare(d.score(), c.score()) })
	return slices.DeleteFunc(chosen, func(c *candidate) bool { return c.helped == nil })
}
