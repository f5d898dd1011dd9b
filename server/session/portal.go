package session

import (
	"context"
	"encoding/binary"
	"slices"
	"weak"

	pg "github.com/pganalyze/pg_query_go/v6"

	"datapunk/catalog"
	"datapunk/executor/op"
	"datapunk/executor/procedure"
	"datapunk/internal/optimization"
	"datapunk/internal/pgerr"
	"datapunk/internal/sliceutil"
	"datapunk/kv/shard/placement"
	"datapunk/planner/plan"
	"datapunk/server/cluster/distsql"
	"datapunk/server/command/callcmd"
	"datapunk/server/monitor/tablestats"
	"datapunk/server/monitor/tracer"
	"datapunk/server/pgwire/client"
	"datapunk/server/replication"
	"datapunk/server/runtime/partitions"
	"datapunk/server/session/cursor"
	"datapunk/server/session/plancache"
	"datapunk/server/session/rebind"
	"datapunk/server/session/result"
	"datapunk/server/session/resultcache"
	"datapunk/server/session/sqlerror"
	"datapunk/server/session/txnmode"
	"datapunk/sql/bind"
	"datapunk/sql/logical"
	"datapunk/sql/parser"
	"datapunk/sql/stmt"
	"datapunk/types"
	"datapunk/types/datetime"
	"datapunk/types/vector"
)

// Prepared is a prepared statement.
type Prepared struct {
	sql       string
	ownText   string            // its part of sql, if statement has no text
	statement *parser.Statement // nil for an empty query
	Params    []*types.Type
	mods      []int32          // type modifiers applied to parameter input, or nil
	Columns   []client.Column  // nil if it returns no rows
	reading   *rebind.Settings // the settings under which a client's query was prepared, or nil
	cached    *cachedPlan
	others    []*cachedPlan    // for other users or settings
	shared    *sharedStatement // its entry in the node's cache, or nil
	customs   plancache.Customs
	kind      bindKind
	anyValues bool          // it is being planned generically
	call      callcmd.Cache // of a CALL in PL/pgSQL, while it does not run
	made      datetime.Timestamp
	runs      int64
	reruns    int64               // the runs that used a cached or generic plan
	slow      []*vector.Vector    // the parameters of a slow run, or nil
	own       int                 // the number of coming runs that get a custom plan
	executed  bool                // by an Execute message since its Parse
	internal  bool                // an internal statement, such as a foreign key check
	fromSQL   bool                // made by PREPARE
	routine   *bind.Routine       // the function that contains it, or nil
	answers   bool                // all rows go to the client, including those of rule actions
	explained *explaining         // the EXPLAIN for which it is planned, or nil
	idle      bool                // it is only explained, not run
	cursor    bool                // it is read through a cursor
	outlives  bool                // it is still read after its function has assigned to the variables, so it needs copies of them
	wrap      wrapping            // wraps its operators, or nil
	described bool                // its columns may have been described to the client
	variables procedure.Variables // the enclosing function's variables, which are its parameters, or nil
	spare     []*vector.Vector    // the parameter vectors of a finished run, for reuse
	adjust    func(*bind.Binder)  // customizes its binder, or nil
	many      bool                // the session may cache many like it (see lifts.rest)
	// analyzed is what the analysis read of the catalog, and epoch is the settings' epoch at that time.
	analyzed dependencies
	epoch    int
}

// wrapping wraps each operator of a query, for EXPLAIN ANALYZE and cursors.
type wrapping = func(plan.Node, op.Operator) op.Operator

// values returns the parameter values: the function's variables if there are any, and otherwise given.
func (p *Prepared) values(given []*vector.Vector) ([]*vector.Vector, error) {
	var err error
	if p.variables != nil {
		given, err = p.variables.Values()
	}
	if p.outlives { // before planning, since a custom plan has them as constants
		given = slices.Clone(given)
		for i, v := range given {
			given[i] = vector.NewConst(v, 0)
		}
	}
	return given, err
}

// cachedPlan is a plan for any parameter values. It is valid while its dependencies hold, for one epoch of the session's
// settings.
type cachedPlan struct {
	plan      *plan.Plan
	result    *resultcache.Query // nil unless the result cache was asked for
	depends   dependencies
	placement *placement.Map
	releases  int64 // maintenance.Node.IndexReleases
	epoch     int
	user      types.OID // the role whose privileges and policies apply
	// unforced is Session.unforced at planning time.
	unforced  bool
	runs      int  // runs before replanning, since tables grow; increases while the plan stays the same
	left      int  // runs remaining
	localOnly bool // distributed execution was considered and rejected
	trusted   bool // it had a slow run, but replanning found nothing better
	// repeats is set if an execution of the plan can be reused, and idle is a free one. The pointer is weak, so the garbage
	// collector reclaims the buffers of an idle session.
	repeats bool
	idle    weak.Pointer[execution]
	// many is Prepared.many. resting is set while the plan is in the session's ring of kept executions.
	many, resting bool
	// sizes has the row counts, at planning time, of the tables that it may read. It is nil if the plan is best at any size.
	sizes []tableSize
	// authorized is the version of the catalog in which the user had the privileges that it needs, or 0.
	authorized uint64
}

type tableSize struct {
	table types.OID
	rows  float64
}

const (
	// planRuns is the number of runs after which a cached plan is first replanned.
	planRuns    = 256
	maxPlanRuns = planRuns << 8
	// longRun is the run time, in µs, above which planning time is negligible.
	longRun = 10000
	// parsing is the memory needed to parse a parameter, as a multiple of its length.
	parsing = 2
	// preparedBytes is the approximate memory of a prepared statement, apart from its parse tree.
	preparedBytes = 8 << 10
)

// Portal is a statement bound to parameter values. It may be partially executed.
type Portal struct {
	opened   *opened // the cursor as PL/pgSQL sees it, or nil
	prepared *Prepared
	params   []*vector.Vector
	formats  []int16 // result format codes, as in the Bind message
	run      *execution
	cursor   *cursor.Declared // set for DECLARE, or if its rows are read in parts
	depth    int              // the number of savepoints when it was created
	moving   bool             // its cursor is moving, so functions that its query calls may not move or close it
	over     bool             // the statement has finished, and all its rows were returned
	direct   bool             // it was bound directly, so its statement and parameters are small enough to keep after it is closed
	tag      string           // of the statement, once it has begun
}

// Parse prepares a statement; declared are parameter types (0: to be inferred).
func (s *Session) Parse(ctx context.Context, name, sql string, declared []types.OID) error {
	return s.step(ctx, func(ctx context.Context) error {
		s.log.sql, s.log.phase = sql, "PARSE"
		s.traceExtended(sql, false)
		defer s.startSpan("parse").Enter().End()
		if name != "" && s.statements[name] != nil {
			return pgerr.Newf(pgerr.DuplicatePstatement, "prepared statement \"%s\" already exists", name)
		}
		sql, err := s.conformed(sql)
		if err != nil {
			return err
		}
		key := keyOf(sql, declared)
		if p := s.parsedBefore(name, key); p != nil {
			p.setText(sql)
			s.log.trace.Describe(p.statement.Text, p.statement.Node)
			return s.keep(name, p)
		}
		list, err := s.parse(sql)
		if err != nil {
			return err
		}
		cut := parser.Truncated(sql)
		for _, e := range cut {
			s.notice(e)
		}
		if len(list) > 1 {
			return pgerr.New(pgerr.SyntaxError, "cannot insert multiple commands into a prepared statement")
		}
		p := &Prepared{sql: sql, made: s.env.StatementTime, described: true}
		if len(list) == 1 {
			p.statement = &list[0]
			s.log.trace.Describe(p.statement.Text, p.statement.Node)
			if s.failed && !stmt.EndsBlock(list[0].Node) {
				return sqlerror.Aborted()
			}
			s.lifts.momentary = false
			if err := s.analyze(p, declared); err != nil {
				return err
			}
		}
		if err := s.keep(name, p); err != nil {
			return err
		}
		if cut == nil && !s.lifts.momentary && p.statement != nil && parser.IsQuery(p.statement.Node) {
			s.rememberParsed(name, key, p)
			s.shareParsed(key, p)
		}
		return nil
	})
}

// Modify sets the type modifiers of a named statement's parameters. It implements subscriber.Session.
func (s *Session) Modify(statement string, mods []int32) { s.statements[statement].mods = mods }

// keep stores a prepared statement under a name. It charges named ones to the session's memory, since there may be thousands.
func (s *Session) keep(name string, p *Prepared) error {
	if name != "" {
		if err := s.stored.Add(preparedBytes + parser.TreeSize(p.sql)); err != nil {
			return err
		}
	}
	s.statements[name] = p
	return nil
}

// parsedKey is an unnamed statement of the extended protocol: its text, and the types that the client gave its
// parameters, four bytes each.
type parsedKey struct{ sql, declared string }

func keyOf(sql string, declared []types.OID) parsedKey {
	var list []byte
	for _, t := range declared {
		list = binary.LittleEndian.AppendUint32(list, uint32(t))
	}
	return parsedKey{tracer.MaskComment(sql), string(list)}
}

// parsedBefore returns a still valid statement that this session or another has prepared for the same key, or nil.
func (s *Session) parsedBefore(name string, key parsedKey) *Prepared {
	if p := s.lifts.parsed[key]; p != nil && name == "" && !s.failed && p.epoch == s.vars.Epoch() {
		s.begin()
		if snapshot, err := s.snapshot(); err == nil && s.holds(&p.analyzed, snapshot) && (s.env.CatalogChanges == nil || !s.env.CatalogChanges.Dirty()) {
			return p
		}
	}
	p := s.parsedElsewhere(key)
	if p != nil {
		s.rememberParsed(name, key, p)
	}
	return p
}

// rememberParsed keeps an unnamed query for parsedBefore.
func (s *Session) rememberParsed(name string, key parsedKey, p *Prepared) {
	if name != "" || len(p.sql) > 4096 || s.env.CatalogChanges != nil && s.env.CatalogChanges.Dirty() {
		return
	}
	if s.lifts.parsed == nil || len(s.lifts.parsed) >= maxLifts {
		s.lifts.parsed = map[parsedKey]*Prepared{}
	}
	p.epoch = s.vars.Epoch()
	s.lifts.parsed[key] = p
}

// analyze finds a statement's parameter types and result columns.
func (s *Session) analyze(p *Prepared, declared []types.OID) error {
	if !parser.IsQuery(p.statement.Node) {
		return s.analyzeUtility(p, declared)
	}
	query, err := s.analyzeQuery(p, p.statement.Node, declared)
	if err != nil {
		return err
	}
	p.Columns = result.Columns(query)
	return nil
}

// inferring returns a binder that infers the types of parameters.
func (s *Session) inferring(p *Prepared, declared []types.OID) (*bind.Binder, error) {
	s.begin()
	snapshot, err := s.snapshot()
	if err != nil {
		return nil, err
	}
	params := make([]*types.Type, len(declared))
	for i, oid := range declared {
		if oid != 0 {
			if params[i] = snapshot.Type(oid); params[i] == nil {
				return nil, pgerr.Newf(pgerr.UndefinedObject, "type with OID %d does not exist", oid)
			}
		}
	}
	return s.binder(p.sql, snapshot, params, true), nil
}

// analyzeQuery binds a query of the statement and finds the types of its parameters.
func (s *Session) analyzeQuery(p *Prepared, node *pg.Node, declared []types.OID) (*logical.Query, error) {
	defer s.recordReads().end()
	b, err := s.inferring(p, declared)
	if err != nil {
		return nil, err
	}
	query, err := b.Query(node)
	if err != nil {
		return nil, err
	}
	if err := s.restricted(b.Catalog, query.Needs); err != nil {
		return nil, err
	}
	if p.described {
		p.reading = rebind.Capture(&s.envs.rebind, b.Catalog, query.Uses)
	}
	p.Params, err = b.ParamTypes()
	p.analyzed = s.dependenciesOf(b.Catalog)
	return query, err
}

// Statement describes a prepared statement.
func (s *Session) Statement(name string) ([]*types.Type, []client.Column, error) {
	p, err := s.named(name)
	if err != nil {
		return nil, nil, err
	}
	if s.failed && p.Columns != nil {
		return nil, nil, sqlerror.Aborted()
	}
	return p.Params, p.Columns, nil
}

// named finds a prepared statement.
func (s *Session) named(name string) (*Prepared, error) {
	switch p := s.statements[name]; {
	case p != nil:
		return p, nil
	case name == "":
		return nil, pgerr.New(pgerr.InvalidSqlStatementName, "unnamed prepared statement does not exist")
	}
	return nil, sqlerror.NoStatement(name)
}

// countRun counts a run or an EXPLAIN of a statement with parameter values.
func (s *Session) countRun(p *Prepared) {
	if p.runs++; s.planning().generic {
		p.reruns++
	}
}

// SetFormats sets the result formats of a portal that was just bound.
func (s *Session) SetFormats(ctx context.Context, portal string, formats []int16) error {
	q := s.portals[portal]
	if cols := q.prepared.Columns; cols != nil && len(formats) > 1 && len(formats) != len(cols) {
		return s.fail(ctx, pgerr.Newf(pgerr.ProtocolViolation, "bind message has %d result formats but query has %d columns", len(formats), len(cols)))
	}
	q.formats = append(q.formats[:0], formats...)
	return nil
}

// Portal describes a portal's result: its columns and their formats.
func (s *Session) Portal(ctx context.Context, name string) ([]client.Column, []int16, error) {
	q := s.portals[name]
	if q == nil {
		return nil, nil, s.fail(ctx, s.noPortal(name))
	}
	return q.prepared.Columns, q.formats, nil
}

// noPortal returns the error for a missing portal. To the client, one that an error has closed still exists until the
// transaction block ends.
func (s *Session) noPortal(name string) error {
	if s.abortedPortals[name] {
		return sqlerror.Aborted()
	}
	return pgerr.Newf(pgerr.InvalidCursorName, "portal \"%s\" does not exist", name)
}

// Execute runs a portal for up to limit rows (0: all) and reports whether more may
// follow.
func (s *Session) Execute(ctx context.Context, name string, limit int64) (suspended bool, err error) {
	var tag string
	empty := false
	err = s.step(ctx, func(ctx context.Context) error {
		q := s.portals[name]
		if q == nil {
			return s.noPortal(name)
		}
		if q.prepared.statement == nil {
			empty = true
			return nil
		}
		s.tracePrepared(q.prepared)
		q.prepared.executed = true
		s.running(q.prepared.sql)
		s.log.node = q.prepared.statement.Node
		if s.failed && !stmt.EndsBlock(q.prepared.statement.Node) {
			return sqlerror.Aborted()
		}
		tag, err = s.observed(q.prepared.statement.Text, q.prepared.statement.Node, func() (tag string, err error) {
			tag, suspended, err = s.runPortal(ctx, name, q, limit)
			return tag, err
		})
		return s.withParameters(ctx, err, name, q.params)
	})
	s.log.trace.Result(&s.envs.tracer, tag)
	switch {
	case err != nil:
		return false, err
	case empty:
		return false, s.results.Empty()
	case suspended:
		s.backend.AddRows(limit)
		return true, nil
	}
	s.backend.AddRows(result.Count(tag))
	return false, s.results.Complete(tag)
}

// reuse starts a prepared statement with its cached plan if that is still valid. Otherwise it plans again, and caches the
// result.
func (s *Session) reuse(ctx context.Context, p *Prepared, node *pg.Node, params []*vector.Vector) (*execution, error) {
	s.begin()
	x, err := s.again(ctx, p, node, params)
	if err != nil {
		return nil, err
	}
	if p.described && !x.conforms && !slices.EqualFunc(p.Columns, x.columns, result.SameColumn) {
		x.close()
		return nil, sqlerror.ChangedResult()
	}
	if x.of, x.conforms = p, p.described; !x.steady || x.metered != nil {
		x.began = s.engine.Now()
	}
	return x, nil
}

func (s *Session) again(ctx context.Context, p *Prepared, node *pg.Node, params []*vector.Vector) (*execution, error) {
	if err := s.replanAfterSlowRun(ctx, p, node); err != nil {
		return nil, err
	}
	if p.own > 0 {
		p.own--
		return s.prepareIn(ctx, p, node, params)
	}
	if k := s.fitting(p); (k == nil || k.left == 0) && p.customs.Due() {
		if err := s.generic(ctx, p, node, params); err != nil {
			return nil, err
		}
	}
	if k := s.fitting(p); k != nil && k.left > 0 && !s.overlooked(k) && s.env.Eval.Uses(optimization.PlanCache) {
		k.left--
		if x, err := s.rerun(ctx, p, k, params); err != partitions.ErrMoved && err != errCompressed {
			if !s.planning().generic { // otherwise countRun has counted it
				p.reruns++
			}
			return x, err
		}
		k.left = 0
	}
	if p.customs.Runs == 0 { // otherwise this plan will not be kept either
		defer s.recordReads().end()
	}
	x, err := s.prepareIn(ctx, p, node, params)
	switch {
	case err != nil:
		return nil, err
	case x.ruled != nil || s.outdatedSnapshot(x.catalog) != 0:
	case !x.plan.Fixed:
		s.keepPlan(p, x.plan, x.result.query, x.catalog)
		p.cached.localOnly = s.mayDistribute() && (s.env.Txn.Assigned() == 0 || x.plan.Cost() < distsql.MinCost) // its writes may have ruled out fragments
	case x.optional:
		p.customs.Add(x.plan.Root.Estimate().Total)
	}
	return x, nil
}

// maxOtherPlans limits the plans that a statement caches besides its latest. A pooled connection may alternate between roles or
// settings.
const maxOtherPlans = 3

// suits reports whether a plan was made for the current user and settings.
func (s *Session) suits(k *cachedPlan) bool {
	return k.epoch == s.vars.Epoch() && k.user == s.env.User.OID && k.unforced == s.unforced
}

// fitting returns a statement's cached plan for the current user and settings, and makes it the latest. It returns nil if there
// is none.
func (s *Session) fitting(p *Prepared) *cachedPlan {
	if p.cached == nil || s.suits(p.cached) {
		return p.cached
	}
	at := slices.IndexFunc(p.others, s.suits)
	if at < 0 {
		return nil
	}
	p.cached, p.others[at] = p.others[at], p.cached
	return p.cached
}

// keepPlan caches a statement's plan for its next runs.
func (s *Session) keepPlan(p *Prepared, made *plan.Plan, result *resultcache.Query, snapshot catalog.Snapshot) {
	runs := planRuns
	if k := p.cached; k != nil && plancache.Equivalent(made.Root, k.plan.Root) {
		runs = min(4*k.runs, maxPlanRuns)
	}
	if k := p.cached; k != nil && !s.suits(k) {
		p.others = slices.Insert(p.others[:min(len(p.others), maxOtherPlans-1)], 0, k)
	}
	if result.DependsOnCatalog() {
		snapshot.DependOnAll()
	}
	p.cached = &cachedPlan{plan: made, result: result, depends: s.dependenciesOf(snapshot), placement: s.engine.Placement(), epoch: s.vars.Epoch(), user: s.env.User.OID,
		releases: s.engine.Maintenance.IndexReleases.Load(), unforced: s.unforced, runs: runs, left: runs, repeats: plancache.Reopenable(made) && !p.cursor, many: p.many}
	if !plancache.ParamIndependent(made) && !plancache.ByKeys(made) {
		p.cached.measure(s.statistics(snapshot))
	}
	s.sharePlan(p)
}

// rerun starts a statement with its cached plan. It returns partitions.ErrMoved if the statement must be planned again.
func (s *Session) rerun(ctx context.Context, p *Prepared, k *cachedPlan, params []*vector.Vector) (*execution, error) {
	if s.log.trace.Trace != nil {
		defer s.startSpan("plan").Set("datapunk.plan.cached", true).Enter().End()
	}
	if err := s.lockRelations(ctx, k.plan.Uses); err != nil {
		return nil, err
	}
	snapshot, err := s.snapshot()
	if err != nil {
		return nil, err
	}
	if !s.holds(&k.depends, snapshot) || s.engine.Placement() != k.placement || s.masksOutdated(snapshot) || s.outdatedSnapshot(snapshot) != 0 || s.env.ReadOnly && txnmode.Writes(snapshot, k.plan.Needs) ||
		k.sizes != nil && k.outgrown(s.statistics(snapshot)) || s.engine.Maintenance.IndexReleases.Load() != k.releases {
		return nil, partitions.ErrMoved
	}
	if err := s.authorize(k, snapshot); err != nil {
		return nil, err
	}
	if params, err = p.values(params); err != nil {
		return nil, err
	}
	parts, err := s.lockParts(ctx, snapshot, k.plan, params)
	if err == nil && len(parts) > 0 { // the other tables were checked at planning time
		err = replication.CheckReplicaIdentity(snapshot, k.plan, parts)
	}
	if err != nil {
		return nil, err
	}
	x, profile := k.idle.Value(), s.newProfile(p.sql, k.plan)
	if x != nil && x.catalog.Version() != snapshot.Version() { // operators keep their catalog
		x, k.idle = nil, noExecution
	}
	if x != nil && !profile.Instrumented() {
		k.idle = noExecution
		err = x.prepare(ctx, params)
	} else {
		x, err = s.execute(ctx, snapshot, k.plan, params, profile.Wrap(p.wrap))
	}
	if err != nil {
		return nil, err
	}
	if x.missesPartition() {
		x.close()
		return nil, partitions.ErrMoved
	}
	s.lifts.counts.hits.Add(1)
	if x.result.query, x.audit.source, x.steady = k.result, p, k.sizes == nil; p.statement != nil {
		x.listing.Statement = p.statement.Node
	}
	if x.parts, x.profile = parts, profile; k.repeats && !profile.Instrumented() && !s.engine.crowded() &&
		s.env.Eval.Uses(optimization.OperatorReuse) {
		x.keeper = k
	}
	return x, nil
}

// authorize checks the privileges that a cached plan needs. Unless secrets are concealed or an older copy of the database is read,
// they depend only on the catalog, and are checked once for each of its versions.
func (s *Session) authorize(k *cachedPlan, snapshot catalog.Snapshot) error {
	if s.current().conceals || s.env.InBranch() || s.past.At != 0 || !s.env.Eval.Uses(optimization.CachedValidation) {
		return s.checkPrivileges(snapshot, k.plan.Needs)
	}
	if k.authorized != snapshot.Version() {
		if err := s.checkPrivileges(snapshot, k.plan.Needs); err != nil {
			return err
		}
		k.authorized = snapshot.Version()
	}
	return nil
}

// measure records the sizes of the tables that a plan may read.
func (k *cachedPlan) measure(now tablestats.Provider) {
	tables := sliceutil.Map(slices.Concat(k.plan.Uses, k.plan.Parts), func(u logical.Use) types.OID { return u.Relation })
	for _, a := range k.plan.Choices {
		tables = append(tables, a.Leaves...)
	}
	slices.Sort(tables)
	k.sizes = []tableSize{}
	for _, oid := range slices.Compact(tables) {
		k.sizes = append(k.sizes, tableSize{oid, now.Rows(oid)})
	}
}

// outgrown reports whether a table has grown so much since planning that another plan may be far better.
func (k *cachedPlan) outgrown(now tablestats.Provider) bool {
	const few = 100
	return slices.ContainsFunc(k.sizes, func(then tableSize) bool { return now.Rows(then.table) > 2*then.rows+few })
}

// trial returns a copy of p for a plan that is only examined. Its operators are not wrapped.
func (p *Prepared) trial() *Prepared {
	c := *p
	c.wrap = nil
	return &c
}

// replanAfterSlowRun replans a statement after a slow run, with that run's parameters. If the plan differs, the next runs get custom plans.
// Otherwise the cached plan is trusted from then on.
func (s *Session) replanAfterSlowRun(ctx context.Context, p *Prepared, node *pg.Node) error {
	slow, k := p.slow, p.cached
	p.slow = nil
	if s.current().custom {
		p.own = 1
	}
	if slow == nil || k == nil || k.trusted || p.own > 0 {
		return nil
	}
	x, err := s.prepareIn(ctx, p.trial(), node, slow)
	if err != nil {
		return err
	}
	defer x.close()
	if k.trusted = plancache.Equivalent(x.plan.Root, k.plan.Root); !k.trusted {
		p.own = planRuns
		if p.customs.Runs > 0 { // the generic plan was a mistake
			p.cached, p.customs = nil, plancache.Customs{Refused: true}
		}
	}
	return nil
}

func writes(c logical.Command) bool { return c != logical.Select && c != logical.Values }

// step runs one message of the extended protocol.
func (s *Session) step(ctx context.Context, run func(context.Context) error) error {
	s.reconfigure()
	s.env.StatementTime = s.engine.Now()
	if err := s.movableStatement(ctx, 0, run); err != nil {
		return s.fail(ctx, err)
	}
	return nil
}

// CloseStatement removes a prepared statement. An unknown name is no error.
func (s *Session) CloseStatement(name string) { delete(s.statements, name) }

// ClosePortal closes a portal. An unknown name is no error.
func (s *Session) ClosePortal(name string) {
	s.closePortal(name)
	delete(s.abortedPortals, name)
}

func (s *Session) closePortal(name string) {
	if q := s.portals[name]; q != nil {
		if q.run != nil {
			q.run.close()
		}
		if q.cursor != nil {
			q.cursor.Close()
		}
		if delete(s.portals, name); q.direct && q.over && q.cursor == nil {
			q.run, s.sparePortal = nil, q
		}
	}
}

// closePortals closes all portals at the end of a transaction, except materialized WITH HOLD cursors.
func (s *Session) closePortals() {
	for name, q := range s.portals {
		if q.cursor == nil || !q.cursor.Held() || q.run != nil {
			s.closePortal(name)
		}
	}
}

// closePortalsSince closes those made after a savepoint.
func (s *Session) closePortalsSince(savepoint int) {
	for name, q := range s.portals {
		if q.depth > savepoint && !(q.cursor != nil && q.cursor.Held() && q.run == nil) {
			s.closePortal(name)
		}
	}
}
