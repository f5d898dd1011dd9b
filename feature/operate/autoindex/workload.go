package autoindex

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/ext"
	"datapunk/ext/engine"
	"datapunk/ext/engine/whatif"
	"datapunk/internal/sliceutil"
	"datapunk/planner/plan"
	"datapunk/sql/logical"
	"datapunk/types"
)

const (
	// analysisTime limits each phase of an analysis. The result then covers the most expensive statements.
	analysisTime = 10 * time.Second
	// maxReplanTime limits the replanning before a drop, which must cover all statements.
	maxReplanTime = 5 * time.Minute
	// minCost, in µs, is that of the cheapest query that an index could help.
	minCost = 20
	// maxScale bounds the ratio of measured to estimated time, since the former includes waits.
	maxScale = 30
	// entryCost is the time to write an index entry, in µs.
	entryCost = 3
)

// request says what to analyze.
type request struct {
	database ext.Name
	role     types.OID // whose statements count; 0 for all
	budget   int64     // bytes
	minScore float64   // ms
	minCalls int64     // of a statement that gets an index
	// period, if set, adds that much of datapunk.top_statements to the samples. Without samples, the default is a day.
	period string
	// infallible rules out expressions that may raise an error, and so would make writes fail.
	infallible bool
	// lacksTrigrams, if not nil, is set if a pattern search cannot get an index because pg_trgm is not installed.
	lacksTrigrams *bool
	// only, if not nil, restricts the workload to one normalized statement of role, and receives its plan.
	only *explained
	// excluded, if set, rules out an index on a stored table.
	excluded func(*desc.IndexDef) bool
}

// analysis is one search for indexes. It has its own read-only session and takes no lock on a user's table.
type analysis struct {
	request
	node       *node
	own        ext.Session
	session    whatif.Session // of own
	catalog    catalog.Snapshot
	deadline   time.Time
	queries    []*query
	writes     map[types.OID][]write // by root table
	inserts    map[types.OID]*insertCount
	candidates map[string]*candidate // by DDL; nil for those that are ruled out
}

// query is a sample with its weight in the workload.
type query struct {
	sample
	statement *statement // nil for a normalized statement or the lookup of a foreign key
	role      types.OID
	calls     float64
	avoided   []types.OID // indexes that its statement is kept off
	rare      bool        // it has fewer than minCalls, so only its writes count
	// measured is the mean time in µs, and estimated the cost of the plans that took it.
	measured, estimated float64

	mentions map[mention]bool
	outcomes map[string]outcome // by the candidates that are assumed
}

// weight converts the query's cost to milliseconds of the workload.
func (q *query) weight() float64 { return q.calls * min(q.measured/q.estimated, maxScale) / 1000 }

// overlay returns the catalog that a query is planned with today.
func (a *analysis) overlay(q *query) *whatif.Catalog { return without(a.catalog, q.avoided) }

// write is the rows that a statement has changed.
type write struct {
	command logical.Command
	columns []string // of an UPDATE
	rows    float64
}

// insertCount follows a table's cumulative counter, which unlike the statements includes COPY and pipelines.
type insertCount struct {
	last int64
	rows decayed
}

func (c *insertCount) advance(now time.Time, count int64) {
	c.rows.add(now, float64(max(count-c.last, 0)))
	c.last = count
}

// recommend returns the chosen indexes, the best first.
func (n *node) recommend(ctx context.Context, r request) (chosen []*candidate, _ error) {
	err := n.analyze(ctx, r, func(a *analysis) error {
		err := a.countInserts()
		if err == nil {
			chosen = a.selectIndexes()
		}
		return err
	})
	return chosen, err
}

// analyze loads the workload and calls fn.
func (n *node) analyze(ctx context.Context, r request, fn func(*analysis) error) error {
	select {
	case n.analyzing <- struct{}{}:
		defer func() { <-n.analyzing }()
	case <-ctx.Done():
		return context.Cause(ctx)
	}
	reader := login(r.database.Name)
	reader.Local = true
	err := ext.WithSession(ctx, n.host, reader, func(s ext.Session) (err error) {
		a := &analysis{request: r, node: n, own: s, session: engine.SessionOf(s).WhatIf(), writes: map[types.OID][]write{}, candidates: map[string]*candidate{}}
		if a.catalog, err = s.Catalog(); err != nil {
			return err
		}
		if err := a.loadQueries(); err != nil {
			return err
		}
		return fn(a)
	})
	return cmp.Or(context.Cause(ctx), err)
}

func (a *analysis) startPhase() { a.deadline = a.node.host.Now().Add(analysisTime) }

func (a *analysis) expired() bool {
	return a.session.Context().Err() != nil || a.node.host.Now().After(a.deadline)
}

func (a *analysis) countInserts() error {
	rows, err := a.session.System(`SELECT oid, pg_stat_get_tuples_inserted(oid) FROM pg_class WHERE relkind = 'r' AND oid >= 16384`)
	if err != nil {
		return err
	}
	db := a.node.database(a.database.OID)
	a.inserts = map[types.OID]*insertCount{}
	for _, row := range rows {
		table, count := types.OID(row.Int(0)), row.Int(1)
		c := cmp.Or(db.inserts[table], &insertCount{last: count})
		c.advance(a.node.host.Now(), count)
		a.inserts[table] = c
	}
	db.inserts = a.inserts
	return nil
}

// loadQueries lists the workload, the most expensive queries first.
func (a *analysis) loadQueries() (err error) {
	sampled := a.only == nil && a.node.host.Setting(modeSetting) != "off"
	if !sampled || a.period != "" {
		err = a.loadNormalized()
	}
	if sampled {
		a.node.eachStatement(a.database.OID, a.loadSampled)
	}
	a.queries = slices.DeleteFunc(a.queries, func(q *query) bool { return a.catalog.Role(q.role) == nil || q.relations == nil || a.readsRemote(q) })
	slices.SortFunc(a.queries, func(p, q *query) int { return cmp.Compare(q.calls*q.measured, p.calls*p.measured) })
	return err
}

func (a *analysis) readsRemote(q *query) bool {
	return slices.ContainsFunc(q.relations, func(r *desc.Relation) bool {
		return slices.ContainsFunc(r.InheritanceTree(a.catalog), func(member *desc.Relation) bool { return member.Source != nil })
	})
}

func (a *analysis) loadSampled(st *statement) {
	if a.role != 0 && a.role != st.key.role {
		return
	}
	st.samples = slices.DeleteFunc(st.samples, func(s sample) bool { return !s.current(a.catalog) })
	latest := st.variants[len(st.variants)-1]
	for _, s := range st.samples {
		a.queries = append(a.queries, &query{sample: s, statement: st, role: st.key.role, rare: st.calls < a.minCalls, measured: latest.mean(),
			estimated: latest.estimated / float64(latest.times.Calls), avoided: st.avoided(), calls: st.weight.value(a.node.host.Now()) / float64(len(st.samples))})
	}
}

// loadNormalized binds the statements of datapunk.top_statements under their roles' default search paths. It skips those that do not
// bind without their constants.
func (a *analysis) loadNormalized() error {
	period, only := cmp.Or(a.period, "1 day"), ""
	if a.only != nil {
		period, only = "7 days", a.only.text
	}
	rows, err := a.session.System(`SELECT r.oid, query, calls, (total_ms * 1000)::bigint,
			(SELECT substr(c, length('search_path=') + 1) FROM pg_db_role_setting, unnest(setconfig) c
				WHERE setrole IN (0, r.oid) AND setdatabase IN (0, $1::oid) AND starts_with(c, 'search_path=') ORDER BY setrole DESC, setdatabase DESC LIMIT 1)
		FROM pg_datapunk.top_statements($4::interval) t JOIN pg_roles r ON r.rolname = t.rolname
		WHERE datname = current_database() AND $2::oid IN (0, r.oid) AND calls > 0 AND $5 IN ('', query) ORDER BY total_ms DESC LIMIT $3`,
		a.database.OID, a.role, maxStatements, period, only)
	for _, row := range rows {
		var role types.OID
		var text, searchPath string
		var calls, micros int64
		if err := row.Scan(&role, &text, &calls, &micros, &searchPath); err != nil {
			return err
		}
		bound, err := a.session.BindAs(role, cmp.Or(searchPath, a.node.host.Setting("search_path")), a.catalog, text)
		if a.only != nil {
			if a.only.err = err; err == nil {
				a.only.plan, a.only.err = a.session.ExplainAs(role, a.catalog, cloneQuery(bound))
			}
		}
		if err == nil {
			a.queries = append(a.queries, &query{sample: sample{text: text, query: bound, relations: relationsOf(a.catalog, bound)},
				role: role, calls: float64(calls), measured: float64(micros) / float64(calls)})
		}
	}
	return err
}

// addWrites records the changes of a query and of its WITH clause.
func (a *analysis) addWrites(q *query, p *plan.Plan) {
	a.addWrite(q, q.query, p.Root)
	for _, cte := range q.query.CTEs {
		if i := slices.IndexFunc(p.CTEs, func(c *plan.CTE) bool { return c.Name == cte.Name }); i >= 0 {
			a.addWrite(q, cte.Query, p.CTEs[i].Root)
		}
	}
}

func (a *analysis) addWrite(q *query, part *logical.Query, root plan.Node) {
	if part.Change == nil || len(root.Inputs()) == 0 {
		return
	}
	table := a.catalog.Relation(part.Change.Table.Relation.OID)
	w := write{command: part.Command, rows: q.calls * max(root.Inputs()[0].Estimate().Rows, 1)}
	w.columns = sliceutil.Map(part.Change.Columns, table.ColumnName)
	top := table.Root(a.catalog).OID
	a.writes[top] = append(a.writes[top], w)
	for _, oid := range table.References {
		child := a.catalog.Relation(oid)
		for _, key := range child.ForeignKeys {
			assigned := slices.ContainsFunc(key.Keys, func(n int16) bool { return slices.Contains(part.Change.Columns, n) })
			if key.Target == table.OID && key.Parent == 0 && (w.command == logical.Delete || w.command == logical.Update && assigned) {
				a.addLookup(q, child, key.Columns, w.rows)
			}
		}
	}
}

// addLookup adds the search for referencing rows that a foreign key makes as its table's owner.
func (a *analysis) addLookup(cause *query, table *desc.Relation, columns []int16, calls float64) {
	var conditions []string
	for i, n := range columns {
		conditions = append(conditions, fmt.Sprintf("%s = $%d", ext.QuoteName(table.ColumnName(n)), i+1))
	}
	sql := "SELECT FROM " + ext.QualifiedName(a.catalog, table) + " WHERE " + strings.Join(conditions, " AND ") + " FOR KEY SHARE"
	if bound, err := a.session.BindAs(table.Owner, "pg_catalog", a.catalog, sql); err == nil {
		a.queries = append(a.queries, &query{sample: sample{text: cause.text, query: bound}, role: table.Owner, calls: calls,
			rare: cause.rare, measured: 1, estimated: 1})
	}
}

// writeCost returns the milliseconds that maintaining an index would have taken.
func (a *analysis) writeCost(c *candidate, entriesPerRow float64) float64 {
	var counted float64
	for _, leaf := range c.leaves {
		if count := a.inserts[leaf.Index.Table]; count != nil {
			counted += count.rows.sum
		}
	}
	inserted, changed := a.writtenEntries(c.table, c.index.Index)
	return (max(counted, inserted) + changed) * entriesPerRow * entryCost / 1000
}

// writtenEntries estimates the entries of a B-tree that the workload's inserts write, and those that its other statements write.
func (a *analysis) writtenEntries(table *desc.Relation, def *desc.IndexDef) (inserted, changed float64) {
	for _, w := range a.writes[table.Root(a.catalog).OID] {
		switch {
		case w.command == logical.Insert:
			inserted += w.rows
		case w.command != logical.Update:
			changed += w.rows
		case slices.ContainsFunc(whatif.Columns(def), func(n int16) bool { return slices.Contains(w.columns, table.ColumnName(n)) }):
			changed += 2 * w.rows
		}
	}
	return inserted, changed
}
