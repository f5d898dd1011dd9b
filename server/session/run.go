package session

import (
	"cmp"
	"context"
	"slices"
	"time"
	"weak"

	pg "github.com/pganalyze/pg_query_go/v6"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/executor/build"
	"datapunk/executor/op"
	"datapunk/ext"
	"datapunk/ext/engine"
	"datapunk/ext/secret"
	"datapunk/internal/meter"
	"datapunk/internal/optimization"
	"datapunk/internal/pgerr"
	"datapunk/internal/setting"
	"datapunk/kv"
	"datapunk/planner/hint"
	"datapunk/planner/plan"
	"datapunk/planner/search"
	"datapunk/server/auth/login"
	"datapunk/server/cluster/distsql"
	"datapunk/server/command/copycmd"
	"datapunk/server/command/explaincmd"
	"datapunk/server/incremental"
	"datapunk/server/monitor/profile"
	"datapunk/server/pgwire/client"
	"datapunk/server/replication"
	"datapunk/server/runtime/filesource"
	"datapunk/server/runtime/partitions"
	"datapunk/server/runtime/systable"
	"datapunk/server/session/hinting"
	"datapunk/server/session/plancache"
	"datapunk/server/session/rebind"
	"datapunk/server/session/result"
	"datapunk/server/session/sqlerror"
	"datapunk/server/session/txnmode"
	"datapunk/server/settings/guc"
	"datapunk/sql/bind"
	"datapunk/sql/eval"
	"datapunk/sql/function"
	"datapunk/sql/logical"
	"datapunk/sql/parser"
	"datapunk/sql/stmt"
	"datapunk/types"
	"datapunk/types/datetime"
	"datapunk/types/format"
	"datapunk/types/vector"
)

// run runs one statement of a text and returns its command tag.
func (s *Session) run(ctx context.Context, sql string, st *parser.Statement) (string, error) {
	if s.failed && !stmt.EndsBlock(st.Node) {
		return "", sqlerror.Aborted()
	}
	node := stmt.SelectInto(st.Node)
	switch node.Node.(type) {
	case *pg.Node_SelectStmt, *pg.Node_InsertStmt, *pg.Node_UpdateStmt, *pg.Node_DeleteStmt, *pg.Node_MergeStmt:
		x, err := s.prepareWith(ctx, &Prepared{sql: sql, ownText: st.Text, answers: true}, st.Node, nil, func(*bind.Binder) {})
		if err != nil {
			return "", err
		}
		defer x.close()
		return x.answer()
	}
	return s.extensions().audit.Utility(&s.envs.audit, sql, st, func() (string, error) {
		if n := node.GetTransactionStmt(); n != nil {
			return s.transaction(ctx, n)
		}
		return s.withUtilityHooks(ctx, sql, st)
	})
}

// binder makes a binder for a text over a snapshot.
func (s *Session) binder(sql string, snapshot catalog.Snapshot, params []*types.Type, infer bool) *bind.Binder {
	for i, t := range params {
		if now := rebind.Type(snapshot, t); now != t {
			params = slices.Clone(params)
			params[i] = now
		}
	}
	var positions *parser.Positions
	if len(sql) >= parser.Slow {
		positions = &s.positions
	}
	return bind.New(sql, bind.Options{Extension: s.scripts.Name(), Origin: s.calls.Origin(), Catalog: snapshot, Functions: s.functions(snapshot), Format: &s.format,
		Files: filesource.Readers(&s.envs.fileSource, snapshot, nil), Transitions: s.calls.Transitions(), SearchPath: s.path(snapshot).Schemas(true),
		NamesCatalog: func() bool { return slices.Contains(s.path(snapshot).Schemas(false), types.PgCatalog) },
		TempFirst:    func() bool { return s.path(snapshot).TempFirst() },
		TempSchema:   s.temp.Find(snapshot.Schema), User: s.env.User.OID, SessionUser: s.sessionUser().OID,
		Database: s.env.Database.Name, Params: params, Infer: infer, Notice: s.notice, CheckSetting: s.vars.CheckStored, CheckParameter: guc.CheckParameter, CheckLargeObject: s.largeObjects.Exists, Interrupt: s.env.Eval.Interrupt, Replica: s.current().replica, Applying: (s.kind == login.ApplyWorker && s.calls.Depth() == 0 || s.checks.Replaying()) && s.calls.Triggers() == 0, RowSecurityOff: s.current().unsecured, Unforced: s.unforced,
		Backslashes: !s.current().conforming, NullEquals: s.current().nullEquals, Positions: positions, Settings: s,
		KeepCalls: !s.env.Eval.Uses(optimization.FunctionInlining), KeepCasts: !s.env.Eval.Uses(optimization.TypedLiterals),
		KeepCTEs: !s.env.Eval.Uses(optimization.SharedCTEInlining), Masking: s})
}

// now returns the version of a type that the transaction sees.
func (s *Session) now(t *types.Type) *types.Type {
	if t.OID >= desc.FirstUser {
		if snapshot, err := s.snapshot(); err == nil {
			return rebind.Type(snapshot, t)
		}
	}
	return t
}

// execution is a running query: its plan, its operators and its snapshot.
type execution struct {
	session *Session
	env     *op.Env
	batches vector.Allocator
	builder *build.Builder
	parts   []logical.Use      // partitions that the plan reads
	entered *partitions.Router // the builder's catalog if rows go to partitions, or nil
	root    op.Operator
	plan    *plan.Plan
	catalog catalog.Snapshot // the catalog for which the plan was made
	view    kv.View
	columns []client.Column
	rows    int64
	ended   bool
	stopped bool // stopped early, since no more rows are wanted
	opened  bool
	self    weak.Pointer[execution] // made once, for keeper
	// keptUntil is the cycle of idleExecutions at which it has to be added again.
	keptUntil uint64
	keeper    *cachedPlan // receives the execution for reuse after a successful run; may be nil
	of        *Prepared   // the statement that may cache the plan, or nil
	began     datetime.Timestamp
	planned   datetime.Timestamp // when planning ended, which is where PostgreSQL's execution time begins
	lent      bool               // view is borrowed from the caller
	calls     routines
	fields    []types.Field // of columns, as a function sees them
	inner     []openSet
	optional  bool              // a custom plan: the parameter values decided which conditions it has
	ruled     *ruleActions      // what rules have added, or nil
	fallback  *distsql.Fallback // set while a distributed query can still restart locally, before the client has a row
	profile   *profile.Profile  // nil unless traced, observed or under auto_explain
	result    resultUse
	audit     queryAudit
	// functions caches Session.functions for catalog, and may be nil.
	functions  *function.Registry
	steady     bool // its plan is cached, and suits all parameter values
	conforms   bool // its columns were compared with those that the client was told
	keepsSpace bool // env.Space is still open from the last run, and empty
	// oneBatch ends a fetch after its first batch. recall, if not nil, must be called before that batch is overwritten.
	oneBatch bool
	recall   func()
	// unreadable is why the plan can be explained but not run, or nil.
	unreadable error
	// firstOnly is set if the caller takes one row and discards the others.
	firstOnly bool
	progress  *engine.CursorProgress // nil unless a function has asked for it
	listing   systable.Query
	triggers  *explaincmd.Triggers // nil unless they are measured
	metered   *meter.Counts        // the meter before it ran, if hooks observe nested queries
	planning  time.Duration        // for those hooks
}

// prepareIn binds and plans a query, which may be in the body of a function.
func (s *Session) prepareIn(ctx context.Context, p *Prepared, node *pg.Node, params []*vector.Vector) (*execution, error) {
	return s.prepareWith(ctx, p, node, params, func(b *bind.Binder) {
		if b.Routine = rebind.Routine(b.Catalog, p.routine); p.variables != nil {
			b.Variables = p.variables
		}
		if p.reading.Resume(&s.envs.rebind, b); p.adjust != nil {
			p.adjust(b)
		}
	})
}

func (s *Session) prepareWith(ctx context.Context, p *Prepared, node *pg.Node, params []*vector.Vector, adjust func(*bind.Binder)) (*execution, error) {
	s.begin()
	defer s.startSpan("plan").Set("datapunk.plan.cached", false).Enter().End()
	return s.timePlanning(func() (*execution, error) { return s.prepareOnce(ctx, p, node, params, adjust) })
}

func (s *Session) prepareOnce(ctx context.Context, p *Prepared, node *pg.Node, params []*vector.Vector, adjust func(*bind.Binder)) (*execution, error) {
	hints, err := s.hinting.Find(&s.envs.hints, p.sql, s.current().hintTable)
	if err != nil {
		return nil, err
	}
	var query *logical.Query
	var b *bind.Binder
	snapshot, err := s.locked(ctx, func(snapshot catalog.Snapshot) (uses []logical.Use, err error) {
		b = s.runBinder(p, snapshot, params, adjust)
		if query, err = b.Statement(node); err != nil {
			return nil, err
		}
		copycmd.ReplaceDroppedRoles(snapshot, node, query)
		if err := s.checkRelationOwners(snapshot, query.Uses); err != nil {
			return nil, err
		}
		if p.statement == nil { // otherwise it was checked when it was prepared
			err = s.restricted(snapshot, query.Needs)
		}
		if query.RewrittenByRules() { // some actions will have run before the last is planned
			partitions.AddAll(snapshot, query)
		}
		return query.Uses, err
	})
	if err != nil {
		return nil, err
	}
	s.current().stages.ShowParsed(&s.envs.explain, snapshot, query)
	s.lifts.counts.misses.Add(1)
	values, err := p.values(params)
	if err != nil {
		return nil, err
	}
	if query.RewrittenByRules() {
		return s.rewritten(ctx, p, snapshot, query, values, hints)
	}
	cacheable := s.analyzeForCache(p, snapshot, query, hints)
	if hints.OnlyResultCache() { // other hints disable some optimizations
		if err := hinting.Report(&s.envs.hints, hints); err != nil {
			return nil, err
		}
		hints = nil
	}
	var shared func()
	var shipment *distsql.Shipment
	if hints == nil && !p.cursor && s.distributes(query.Command) && s.outdatedSnapshot(snapshot) == 0 {
		if shipment = s.ship(snapshot, b, query, values); shipment == nil && s.env.Eval.Uses(optimization.DistributedQuery) {
			shared, err = s.distsql().Distribute(ctx, snapshot, b, node, query, values)
		}
		if shared != nil {
			defer shared()
		}
		if err != nil {
			return nil, err
		}
	}
	x, err := s.planAs(ctx, p, snapshot, query, values, hints)
	if err != nil {
		return nil, err
	}
	if shipment != nil {
		x.root, x.plan.Fixed = shipment.Before(x.env, x.root), true
	}
	if x.result.query, x.listing.Statement = cacheable, node; shared != nil {
		x.fallback = &distsql.Fallback{Binder: s.runBinder(p, snapshot, params, adjust), Written: node, Epoch: s.vars.Epoch(), User: s.env.User.OID}
	}
	return x, nil
}

// runBinder makes the binder of a statement that is about to run.
func (s *Session) runBinder(p *Prepared, snapshot catalog.Snapshot, params []*vector.Vector, adjust func(*bind.Binder)) *bind.Binder {
	b := s.binder(p.sql, snapshot, p.Params, false)
	b.Inline, b.Files = true, filesource.Readers(&s.envs.fileSource, snapshot, func() ([]*vector.Vector, error) { return p.values(params) })
	adjust(b)
	return b
}

// locked binds a statement and locks the relations that it uses. If the catalog changed while it waited, it binds again, since
// a writer must know every index.
func (s *Session) locked(ctx context.Context, bind func(catalog.Snapshot) ([]logical.Use, error)) (catalog.Snapshot, error) {
	for {
		snapshot, err := s.snapshot()
		if err != nil {
			return nil, err
		}
		said := s.notices.Len()
		uses, err := bind(snapshot)
		if err != nil {
			return nil, err
		}
		if err := s.lockRelations(ctx, uses); err != nil {
			return nil, err
		}
		now, err := s.snapshot()
		if err != nil {
			return nil, err
		}
		if now.Version() == snapshot.Version() {
			return snapshot, nil
		}
		s.notices.Truncate(said) // binding again repeats the notices
	}
}

// plan plans a bound query whose relations are locked, and builds its operators. It returns partitions.ErrMoved if the catalog
// changed while it waited for the locks of partitions.
func (s *Session) plan(ctx context.Context, snapshot catalog.Snapshot, query *logical.Query, params []*vector.Vector, hints *hint.List) (*execution, error) {
	return s.planAs(ctx, &Prepared{}, snapshot, query, params, hints)
}

// planAs is plan for a statement that may be a cursor's, or have its operators wrapped.
func (s *Session) planAs(ctx context.Context, of *Prepared, snapshot catalog.Snapshot, query *logical.Query, params []*vector.Vector, hints *hint.List) (*execution, error) {
	if s.env.ReadOnly && !of.idle {
		if err := txnmode.CheckReadOnly(snapshot, query); err != nil {
			return nil, err
		}
	}
	if err := s.checkPrivileges(snapshot, query.Needs); err != nil {
		return nil, err
	}
	if err := secret.CheckAssignments(snapshot, query); err != nil {
		return nil, err
	}
	if err := s.checkRelationOwners(snapshot, query.Uses); err != nil { // for the actions of rules
		return nil, err
	}
	if err := s.writable(snapshot, query.Uses); err != nil {
		return nil, err
	}
	optional := len(params) > 0 && !of.anyValues && search.Custom(snapshot, query)
	assumed, hypothetical := s.assumedCatalog(of, snapshot)
	p, err := hinting.Plan(&s.envs.hints, hints, func() (*plan.Plan, error) {
		o := s.planOptions(snapshot, params, optional)
		if of.anyValues {
			o.Params = nil
		}
		if of.cursor {
			o.Fraction = s.planning().fraction
		}
		o.Hints = hints
		return s.search(of, assumed, query, o)
	})
	if err != nil {
		return nil, err
	}
	parts, err := s.lockParts(ctx, snapshot, p, params)
	if err != nil {
		return nil, err
	}
	if err := replication.CheckReplicaIdentity(snapshot, p, parts); err != nil {
		return nil, err
	}
	s.planScope(of.cursor, snapshot, query, p)
	s.current().stages.ShowPlanned(&s.envs.explain, snapshot, p)
	if query.Ruled != logical.Select {
		p.Command = query.Ruled
	}
	if hypothetical {
		return s.explainOnly(ctx, snapshot, p, params)
	}
	planned := s.engine.Now()
	profile := s.newProfile(of.sql, p)
	x, err := s.execute(ctx, snapshot, p, params, profile.Wrap(of.wrap))
	if err == nil && x.missesPartition() {
		x.close()
		return nil, partitions.ErrMoved
	}
	if err == nil {
		x.parts, x.planned, x.optional, x.profile, x.audit.source = parts, planned, optional, profile, of
	}
	return x, err
}

// restricted refuses access to user-defined views if restrict_nonsystem_relation_kind says so, as pg_dump sets it.
func (s *Session) restricted(snapshot catalog.Snapshot, needs []*logical.Need) error {
	if !s.current().noViews {
		return nil
	}
	for _, need := range needs {
		if r := snapshot.Relation(need.Relation); r != nil && r.Kind == desc.ViewKind && r.OID >= desc.FirstUser {
			return pgerr.Newf(pgerr.ObjectNotInPrerequisiteState, "access to non-system view \"%s\" is restricted", r.Name)
		}
	}
	return nil
}

// lockRelations takes the relation locks of a statement, in the order of its text.
func (s *Session) lockRelations(ctx context.Context, uses []logical.Use) error {
	for _, u := range uses {
		if u.Relation < desc.FirstUser {
			continue
		}
		s.extensions().noteRead(u)
		object := kv.ObjectID{Database: uint32(s.env.Database.OID), Class: uint32(desc.ClassRelation), Object: uint32(u.Relation)}
		if err := s.env.Txn.LockRelation(ctx, object, kv.Mode(u.Mode), kv.Wait{Timeout: s.current().lockTimeout}); err != nil {
			return err
		}
	}
	return nil
}

// execute builds a plan's operators over a new view.
func (s *Session) execute(ctx context.Context, snapshot catalog.Snapshot, p *plan.Plan, params []*vector.Vector, wrap wrapping) (*execution, error) {
	if s.dump.Tables != nil {
		if err := s.dump.Check(snapshot, s.backend.Status().Query); err != nil {
			return nil, err
		}
	}
	x := &execution{session: s, plan: p, catalog: snapshot, unreadable: cmp.Or(populated(p, snapshot), checkVirtualReads(p, snapshot))}
	x.calls = routines{s, caller{x}}
	x.env = &op.Env{Env: &eval.Env{Env: new(function.Env)}, Session: operators{s}, Overtaken: &s.engine.Overtaken, Tally: s.tally, Retained: new(op.ReleaseList),
		Backlog: s.engine.Maintenance.Backlog, IndexCache: &s.engine.Maintenance.Segments.Cache, PostingLists: s.postingWriter()}
	x.env.StoredRecords, x.env.Batches = p.StoredRecords, &x.batches
	if p.Asked != nil {
		x.env.Session = hintedOperators{operators{s}, p.Asked}
	}
	if wrap != nil {
		x.triggers = explaincmd.MeasureTriggers(x.env, p, s.engine.Now)
	}
	if err := x.prepare(ctx, params); err != nil {
		return nil, err
	}
	x.listing.Env = x.env
	known := snapshot
	if p.Routes {
		x.entered = partitions.NewRouter(&s.envs.partitions, snapshot, p, x.env)
		known = x.entered
	}
	x.builder = build.New(x.env, known, systable.New(&s.envs.systable, snapshot, &x.listing), p)
	x.builder.Wrap = wrap
	var err error
	if x.root, err = x.builder.Root(); err != nil {
		x.close()
		return nil, err
	}
	for _, t := range p.Targets {
		x.columns = append(x.columns, result.Column(t))
	}
	if x.columns == nil && (p.Command == logical.Select || p.Command == logical.Values) {
		x.columns = []client.Column{}
	}
	return x, nil
}

// prepare sets the parameters of a new or reused execution, and opens a new view for it.
func (x *execution) prepare(ctx context.Context, params []*vector.Vector) error {
	s := x.session
	if err := s.standby.CheckWhole(x.plan.Uses); err != nil {
		return err
	}
	view, err := x.takeView(ctx)
	read := view
	if from, pending := view.(*incremental.Snapshot); pending && err == nil {
		view, read, err = s.incremental().Open(from, x.catalog, x.plan.Uses, x.lent, func() (kv.View, error) { return x.takeView(ctx) })
	}
	if err != nil {
		return err
	}
	*x.env.Env.Env = s.env.Eval
	functions := x.functions
	if recording := s.lifts.reads != nil; functions == nil || recording {
		if functions = s.functions(x.catalog); !recording {
			x.functions = functions
		}
	}
	x.env.Env.Env.Context, x.env.Env.Env.Functions, x.env.Env.Env.Routines = ctx, functions, &x.calls
	x.env.Params, x.env.Txn, x.env.View, x.env.Changed, x.env.OwnCommands = params, s.env.Txn, read, 0, nil
	if x.keepsSpace && s.task() == nil {
		s.configure(x.env.Space)
	} else {
		x.env.Space = s.space()
	}
	x.keepsSpace = false
	x.batches.Begin(x.env.Space.Memory)
	x.env.Execution++
	isolation := s.env.Txn.Options().Isolation
	x.env.ReadCommitted, x.env.LockTimeout = isolation == kv.ReadCommitted, s.current().lockTimeout
	x.env.Replica = s.current().replica
	x.view, x.rows, x.ended, x.stopped, x.opened = view, 0, false, false, false
	if x.metered = nil; s.current().hooks.Kinds&ext.NestedQueries != 0 {
		x.metered, x.planning = new(s.meter().Read()), 0
	}
	s.env.Queried, s.active = true, append(s.active, x)
	if x.env.View, err = x.followCompression(ctx, read); err == nil && isolation == kv.Serializable {
		if err = partitions.ReadFuture(ctx, x.catalog, x.plan, x.view); err == nil {
			err = incremental.ReadHeaders(ctx, x.catalog, x.plan.Uses, x.view)
		}
	}
	if err != nil {
		x.close()
	}
	return err
}

// populated refuses to read a materialized view without data.
func populated(p *plan.Plan, snapshot catalog.Snapshot) error {
	for _, u := range p.Uses {
		if r := snapshot.Relation(u.Relation); r != nil && r.Kind == desc.MatView && r.View.Empty {
			return pgerr.Newf(pgerr.ObjectNotInPrerequisiteState, "materialized view \"%s\" has not been populated", r.Name).
				WithHint("Use the REFRESH MATERIALIZED VIEW command.")
		}
	}
	return nil
}

// answer sends the row description and all rows to the client, and returns the command tag. As in PostgreSQL, two kinds of
// query report errors before the description: one that reads no table, since constants are folded during planning, and one that
// changes data, since it runs to completion first.
func (x *execution) answer() (string, error) {
	results, described := x.session.results, x.columns == nil
	describe := func() error {
		if described {
			return nil
		}
		described = true
		return results.Columns(x.columns)
	}
	if x.unreadable != nil {
		return "", x.unreadable
	}
	changes := x.plan.Changes()
	if !changes && !plancache.Constant(x.plan.Root) {
		if err := describe(); err != nil {
			return "", err
		}
	}
	if _, err := x.fetch(0, func(b *vector.Batch) error {
		if err := describe(); err != nil {
			return err
		}
		return results.Batch(b)
	}); err != nil {
		return "", err
	}
	return x.tag(), describe()
}

// fetch runs the query for up to limit rows (0: all) and reports whether it is at
// its end.
func (x *execution) fetch(limit int64, out func(*vector.Batch) error) (ended bool, err error) {
	return x.run(limit, limit == 0, out)
}

// first is like fetch for a caller that will not ask for more rows. The query may then read ahead and use parallel workers.
func (x *execution) first(limit int64, out func(*vector.Batch) error) (ended bool, err error) {
	return x.run(limit, true, out)
}

func (x *execution) run(limit int64, whole bool, out func(*vector.Batch) error) (ended bool, err error) {
	x.recallBatch()
	calls := x.session.calls
	defer calls.Activate(calls.Activate(x.completeView()))
	x.session.pulling = append(x.session.pulling, x)
	defer x.endPull()
	if x.result.query != nil {
		defer x.stopRecording() // settings may change before the next fetch
	}
	if x.profile != nil {
		pause := x.profile.Resume(&x.session.envs.profile)
		defer func() { pause(err) }()
	}
	if ended, err = x.pull(limit, whole, out); err != nil && x.retryLocally(err) {
		ended, err = x.pull(limit, whole, out)
	}
	if txn := x.session.env.Txn; txn != nil && (err != nil || x.env.Changed == 0) { // an error or an unaffected row can reveal a commit too
		if failure := txn.WaitVisible(x.env.Context); err == nil {
			err = failure
		}
	}
	return ended, err
}

// recallBatch takes back the batch that a loop has borrowed, if any.
func (x *execution) recallBatch() {
	if recall := x.recall; recall != nil {
		x.recall = nil
		recall()
	}
}

func (x *execution) endPull() {
	s := x.session
	s.pulling = slices.Delete(s.pulling, len(s.pulling)-1, len(s.pulling))
	if p := x.progress; p != nil {
		p.Rows, p.Ended = max(p.Rows, x.rows), p.Ended || x.ended
	}
}

// pull takes rows from the operators.
func (x *execution) pull(limit int64, whole bool, out func(*vector.Batch) error) (ended bool, err error) {
	s := x.session
	if x.ruled != nil && len(x.ruled.after) > 0 && limit > 0 {
		return x.some(limit, out)
	}
	if !x.opened {
		if x.unreadable != nil {
			return false, x.unreadable
		}
		if d := s.engine.dryRun; d != nil {
			d.SkipExecution(x.plan)
			x.ended = true
			return true, nil
		}
		if err := s.incremental().CheckReadable(x.env.Context, x.catalog, x.plan.Uses, x.env.View); err != nil {
			return false, err
		}
		if err := x.startAudit(false); err != nil {
			return false, err
		}
		x.opened, x.env.RunsToCompletion, x.firstOnly = true, whole, whole && limit == 1
		if err := x.open(); err != nil {
			return false, err
		}
	}
	given := int64(0)
	x.stopped = false
	x.env.Fetches++
	for !x.ended && (limit == 0 || given < limit) && !(x.oneBatch && given > 0) {
		budget := int64(vector.Size)
		if limit > 0 {
			budget = min(budget, limit-given)
		}
		if err := x.env.Context.Err(); err != nil { // a join of buffered rows does not check the context
			return false, err
		}
		b, err := x.next(int(budget))
		if err == nil && x.fallback != nil && x.plan.Command == logical.Select {
			err = x.fallback.Forced(x.env.Env.Env)
		}
		if err != nil {
			return false, err
		}
		if b == nil {
			if err := x.flushHeld(out); err != nil {
				return false, err
			}
			x.ended = true
			if err := cmp.Or(x.builder.Finish(), x.checkReplicationRole()); err != nil {
				return false, err
			}
			s.env.Txn.NextCommand()
			if r := x.ruled; r != nil {
				if err := s.follow(r.ctx, x.catalog, r.after, x.env.Params, r.answers); err != nil {
					return false, err
				}
			}
			break
		}
		if err := s.env.Txn.WaitVisible(x.env.Context); err != nil {
			return false, err
		}
		given += int64(b.Rows())
		x.rows += int64(b.Rows())
		if err := x.emit(b, out); err != nil {
			return false, err
		}
	}
	if err := x.flushHeld(out); err != nil {
		return false, err
	}
	if x.stopped = !x.ended; x.stopped { // the caller may never fetch again, and data-modifying WITH queries must complete anyway
		if err := x.builder.Finish(); err != nil || !whole {
			return false, err
		}
		return false, x.endAudit()
	}
	return true, x.endAudit()
}

// drain runs a query to completion, and discards its rows.
func drain(x *execution) error {
	_, err := x.fetch(0, func(*vector.Batch) error { return nil })
	return err
}

func (x *execution) tag() string { return result.Tag(x.plan.Command, x.env.Changed, x.rows) }

// shut closes the operators.
func (x *execution) shut() {
	x.recallBatch()
	for _, set := range x.inner {
		set.end()
	}
	x.inner = nil
	if x.opened && !x.result.access.Hit() {
		x.root.Close()
		x.builder.Close()
	}
	x.result.access.Close()
	x.opened, x.result.access = false, nil
	x.env.Retained.Release()
	x.env.Shared = nil
}

func (x *execution) close() {
	_ = x.endAudit() // the auditor reports its own failure
	x.audit, x.progress = queryAudit{}, nil
	x.endProfile()
	x.shut()
	if at := slices.Index(x.session.active, x); at >= 0 {
		x.session.active = slices.Delete(x.session.active, at, at+1)
	}
	// Queued events may still use the environment, and what they charged to an open Space would never be released.
	s := x.session
	x.keepsSpace = x.keeper != nil && (x.ended || x.stopped) && s.task() == nil && s.checks.Immediate.Empty() && !s.checks.Pending() && x.env.Space.Empty()
	if !x.keepsSpace {
		x.env.Space.Close()
	}
	x.releaseView()
	p := x.of
	if p != nil && x.session.calls.Depth() > 0 && (x.ended || x.stopped) {
		x.observeNested(p)
	}
	if x.of = nil; p != nil && !x.steady && len(x.env.Params) > 0 && x.session.engine.Now()-x.began > longRun && !plancache.ParamIndependent(x.plan) {
		p.slow, p = x.env.Params, nil
	}
	if k := x.keeper; k != nil {
		if x.keeper = nil; (x.ended || x.stopped) && (k.idle == noExecution || k.idle.Value() == nil) && !x.env.Space.WasLarge() {
			if k.many {
				x.session.lifts.rest(k)
			}
			if x.self == noExecution {
				x.self = weak.Make(x)
			}
			s.engine.idle.keep(x, s.engine.Memory.Limit()/(2*sessionBytes))
			if k.idle = x.self; p != nil && p.variables == nil && !p.fromSQL && !slices.ContainsFunc(x.env.Params, long) {
				p.spare = x.env.Params // safe to reuse: the plan predates them, so it has no reference to them
			}
		}
	}
}

var noExecution weak.Pointer[execution]

// long reports whether a parameter vector is too large to keep for reuse.
func long(v *vector.Vector) bool { return v.HeapBytes() > 64<<10 }

// pathNames returns the schema names in search_path, with "$user" replaced.
func (s *Session) pathNames() []string {
	names := format.SplitNames(setting.SearchPath.In(s))
	if s.env.User.Name == catalog.BuiltinName { // the built-in schema is not that role's own
		if c, err := s.snapshot(); err == nil && c.Schema(catalog.BuiltinSchema).Name == s.env.User.Name {
			return slices.DeleteFunc(names, func(name string) bool { return name == "$user" })
		}
	}
	for i, name := range names {
		if name == "$user" {
			names[i] = s.env.User.Name
		}
	}
	return names
}

func (s *Session) path(c catalog.Snapshot) guc.Path {
	return guc.Path{Catalog: c, Names: s.pathNames(), Role: s.env.User.OID, Temp: s.temp.Find(c.Schema)}
}

// retryUntilStable repeats prepare until no concurrent catalog change invalidates it. That terminates because the locks acquired so
// far are kept.
func retryUntilStable(prepare func() (*execution, error)) (*execution, error) {
	for {
		x, err := prepare()
		if err != partitions.ErrMoved && err != errCompressed {
			return x, err
		}
	}
}

// lockParts locks the partitions that a plan reads. For a fragment, the coordinating statement has already done so.
func (s *Session) lockParts(ctx context.Context, snapshot catalog.Snapshot, p *plan.Plan, params []*vector.Vector) ([]logical.Use, error) {
	if len(p.Parts)+len(p.Choices) == 0 || s.kind == login.FragmentWorker {
		return nil, nil
	}
	return partitions.Lock(ctx, &s.envs.partitions, snapshot, p, params)
}
