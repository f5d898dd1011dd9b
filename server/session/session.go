// Package session implements a client's session: its settings, its transaction, its prepared statements and portals, and the
// path of a statement through parsing, binding, planning and execution. The packages that run utility commands and serve
// functions do not import it. They get a stmtenv.Env, which wiring.go fills in (docs/internals/sessions.md).
//
// The transaction is in one of three states, which ReadyForQuery shows:
//
//	idle ──BEGIN──▶ block ──error──▶ failed
//	  ▲               │ COMMIT,        │ ROLLBACK (COMMIT rolls back),
//	  └───────────────┴ ROLLBACK ──────┘ ROLLBACK TO returns to block
//
// A statement outside a block has a transaction of its own; the statements of one
// simple-protocol message, or of a pipeline up to Sync, share one.
package session

import (
	"context"
	"encoding/binary"
	"io"
	"maps"
	"math/rand/v2"
	"sync"
	"sync/atomic"

	"datapunk/catalog/desc"
	"datapunk/catalog/store"
	"datapunk/executor/agenda"
	"datapunk/executor/op"
	"datapunk/executor/spill"
	"datapunk/executor/tally"
	"datapunk/index/inverted"
	"datapunk/internal/budget"
	"datapunk/internal/pgerr"
	"datapunk/internal/setting"
	"datapunk/internal/wait"
	"datapunk/kv"
	"datapunk/kv/shard"
	"datapunk/server/auth/login"
	"datapunk/server/cluster/distsql"
	"datapunk/server/cluster/follower"
	"datapunk/server/command/eventtrigger"
	"datapunk/server/command/locking"
	"datapunk/server/command/notify"
	"datapunk/server/extension/auditing"
	"datapunk/server/extension/extscript"
	"datapunk/server/maintenance"
	"datapunk/server/monitor/stats"
	"datapunk/server/pgwire/client"
	"datapunk/server/replication"
	"datapunk/server/runtime/call"
	"datapunk/server/runtime/deferred"
	"datapunk/server/runtime/domain"
	"datapunk/server/runtime/lo"
	"datapunk/server/runtime/partitions"
	"datapunk/server/runtime/sequence"
	"datapunk/server/runtime/serverfile"
	"datapunk/server/runtime/systable"
	"datapunk/server/runtime/tempschema"
	"datapunk/server/runtime/textsearch"
	"datapunk/server/session/hinting"
	"datapunk/server/session/interrupt"
	"datapunk/server/session/message"
	"datapunk/server/session/result"
	"datapunk/server/session/snapshots"
	"datapunk/server/session/sqlerror"
	"datapunk/server/settings/guc"
	"datapunk/sql/function"
	"datapunk/sql/parser"
	"datapunk/sql/readonly"
	"datapunk/sql/stmtenv"
	"datapunk/types"
	"datapunk/types/charset"
	"datapunk/types/datetime"
	"datapunk/types/format"
)

// Session is one client's session. Only one goroutine may use it, except for cancellation and termination.
type Session struct {
	// env has the session's role, database and transaction. The packages that work for the session get it through envs.
	env  stmtenv.Env
	envs envs
	txnState

	engine    *Engine
	kind      string     // the backend type, such as login.ClientBackend
	standIn   *desc.Role // replaces login as session_user; see StandInForOwners
	acting    string     // while it runs as another role: asDefiner or restricted; otherwise ""
	unforced  bool       // table owners bypass row security, even if it is forced
	results   client.Results
	log       logState
	explained *distsql.Explain // the EXPLAIN ANALYZE whose query runs, or nil
	bound     *Portal          // the parameters for the starting utility statement; see takeBound
	format    format.Context
	notices   message.Queue
	style     datetime.Style
	random    *rand.Rand // replaced by setseed
	lifts     lifts
	latest    store.LatestCache // cleared with each transaction, so that an idle session keeps no old catalog
	// releaseCatalog lets the database's catalog be evicted.
	releaseCatalog func()
	referenced     referencedTables
	settingsNow    current
	plans          planning
	hinting        hinting.State
	interrupt      *interrupt.Context
	memory         *budget.Account
	files          spill.Files // temporary files
	login          *desc.Role  // as authenticated
	refilling      types.OID   // the owner of a table whose rows are being restored, during which NOT VALID checks are skipped; else 0
	onKeepalives   func(Keepalives)
	tally          *tally.Session
	postings       *inverted.Writer // see postingWriter

	several bool                     // within a simple query of several statements
	calls   *call.Stack              // the active routines
	active  []*execution             // the open queries
	pulling []*execution             // those of them that are computing rows, the innermost last
	levels  map[tableEvent]*op.Level // statement-level trigger state of the running query
	lasting []*spill.Space           // the memory of transition tables
	newest  bool                     // the next query must see all committed rows, regardless of the snapshot

	// The state of the feature packages.
	backend      stats.Backend
	stats        stats.Reader
	vars         guc.Values
	replication  replication.Backend
	checks       deferred.Checks
	domains      domain.Checker
	events       eventtrigger.State
	largeObjects lo.Descriptors
	notify       notify.Backend
	scripts      extscript.Installer
	sequences    sequence.Cache
	temp         tempschema.Schema
	dump         partitions.Dump

	past        snapshots.Past
	standby     follower.State
	handover    handoverState
	localWriter atomic.Bool     // writesOnFollower, for other goroutines
	exported    *snapshots.Loan // by a replication connection's new slot, or nil

	statements  map[string]*Prepared
	stored      budget.Growth // the memory charged for statements
	portals     map[string]*Portal
	sparePortal *Portal // a closed unnamed portal for the next Bind, or nil
	unnamed     int     // counter for generated portal names
	// binding is set while Bind parses parameters. If one of them was 'now' or 'today' outside a transaction, boundAt is its
	// time, at which the next transaction counts as begun.
	binding bool
	boundAt datetime.Timestamp

	positions parser.Positions // in the last long text that was bound: a script, or the body of a function

	// interrupted is the cause passed to Interrupt since the client's message arrived. The message's next statement fails with
	// it.
	interrupted atomic.Pointer[error]

	mu struct {
		sync.Mutex
		running *interrupt.Context // of the running statement, or nil
		ended   error              // the reason for termination, or nil
		wake    func()             // interrupts the connection's reading
	}
}

// adapters holds the stateless parts of a session's function.Env in one allocation.
type adapters struct {
	names    names
	routines routines
	locks    locking.Locks
	files    serverfile.Access
	search   textsearch.Loader
	storage  maintenance.Runner
	activity activity
}

// New opens a session for a role on a database.
func (e *Engine) New(user, database string, options map[string]string) (*Session, error) {
	return e.NewAs(e.PID(), user, database, options)
}

// NewAs is like New with a PID from Engine.PID. The option client.Replication makes it a replication connection.
func (e *Engine) NewAs(pid int32, user, database string, options map[string]string) (*Session, error) {
	if _, asked := options[client.Replication]; !asked {
		return e.open(pid, login.ClientBackend, user, database, options)
	}
	options = maps.Clone(options)
	delete(options, client.Replication)
	s, err := e.open(pid, login.WALSender, user, database, options)
	if err == nil && s.onlyReads() {
		s.Close()
		return nil, readonly.Refusal("replicate")
	}
	return s, err
}

// NewWorker opens the session of a subscription's worker, with settings that its role need not be allowed to choose.
// Neither a reload nor RESET changes these.
func (e *Engine) NewWorker(user, database string, settings map[string]string) (*Session, error) {
	s, err := e.open(e.PID(), login.ApplyWorker, user, database, nil)
	if err != nil {
		return nil, err
	}
	for name, value := range settings {
		if err := s.vars.SetInitial(name, value, "override"); err != nil {
			s.Close()
			return nil, err
		}
	}
	return s, nil
}

func (e *Engine) open(pid int32, kind, user, database string, options map[string]string) (*Session, error) {
	return e.openWith(e.newStoreSession, e.Now(), pid, kind, user, database, options)
}

func (e *Engine) openWith(newStore func(database types.OID) kv.Session, started datetime.Timestamp, pid int32, kind, user, database string, options map[string]string) (*Session, error) {
	shared, err := e.Catalog.Latest(0)
	if err != nil {
		return nil, err
	}
	role, db, err := login.Check(shared, kind, user, database, options)
	if err != nil {
		return nil, err
	}
	logsIn := login.LogsIn(kind)
	if kind == login.RouteClient {
		kind = login.ClientBackend
	}
	var seed [16]byte
	if _, err := io.ReadFull(e.Entropy, seed[:]); err != nil {
		return nil, err
	}
	if err := login.CheckConnect(shared, kind, role, db, e.Backends); err != nil {
		return nil, err
	}
	if logsIn && db.Root != 0 && login.BeingDeleted(e.Context, e.DB, db) {
		return nil, &pgerr.Error{Severity: "FATAL", Code: pgerr.ObjectInUse, Message: "database \"" + database + "\" is being dropped"}
	}
	if db.Root != 0 { // whose masks apply, and must not be missed because its catalog cannot be read
		if _, err := e.Catalog.Latest(db.Root); err != nil {
			return nil, err
		}
	}
	s := &Session{engine: e, tally: e.stats.Tally.Session(db.OID), kind: kind, login: role,
		statements: map[string]*Prepared{}, portals: map[string]*Portal{},
		random: rand.New(rand.NewPCG(binary.LittleEndian.Uint64(seed[:]), binary.LittleEndian.Uint64(seed[8:])))}
	s.memory, s.files.Directory, s.files.Removed, s.log.sampler = e.Memory.Child(), e.Temporary, s.removed, s.random
	if kind == login.ExtensionWorker {
		s.StandInForOwners()
	}
	s.env.Client = stmtenv.Client{PID: pid, Database: db, User: role, Encoding: charset.UTF8}
	s.env.Locker, s.calls = newStore(db.OID), call.New(language{s})
	s.wire()
	w := &s.envs
	s.events, s.largeObjects = eventtrigger.New(&w.events), lo.New(&s.env)
	s.scripts, s.sequences, s.temp = extscript.New(&w.scripts), sequence.New(&s.env), tempschema.New(&w.temp)
	s.stats, s.replication = stats.NewReader(&w.stats, &e.stats), replication.New(&w.replication, &e.Replication)
	s.backend = stats.Backend{PID: pid, Kind: kind, Database: db.OID, Role: role.OID, Locker: s.env.Locker.ID(), Started: started}
	if kind == login.ClientBackend {
		s.backend.RecordInto(&e.stats.Workload)
	}
	s.domains = domain.New(&w.domains)
	s.checks.Init(&w.checks)
	s.notify.Init(&w.notify, &e.notifications)
	s.env.Locker.OnLongWait(s.waited)
	shard.UseContext(s.env.Locker, &s.env.Eval.Context, &s.settingsNow.lockTimeout)
	s.files.Waits = s.Waits()
	s.style = datetime.Style{Zone: e.Zone, Now: s.moment}
	a := &adapters{names{systable.NewInspector(&w.systable), s}, routines{s: s}, locking.New(&s.env), serverfile.New(&w.serverFiles), textsearch.New(&s.env), s.Maintenance(),
		activity{interrupt.NewSignals(&w.signals), s}}
	s.format = format.Context{Datetime: &s.style, ExtraFloatDigits: 1, Names: &a.names, Lax: new(atomic.Bool)}
	s.env.Eval = function.Env{Format: &s.format, Clock: clock{s}, Settings: &s.vars, Names: &a.names, Objects: &a.names, Sequences: &s.sequences,
		Locks: &a.locks, Activity: &a.activity, State: state{s}, Functions: e.Functions, Runner: runner{s}, Random: random{s},
		Routines: &a.routines, Large: &s.largeObjects, Files: &a.files, Search: &a.search, Storage: &a.storage,
		Replication: &s.replication, Aside: e.Aside, ASCIICase: db.ASCIICase, DefaultCollation: db.Collation, Ctype: db.CtypeKinds()}
	if e.Host != nil || s.kind == login.RestoreWorker { // which may write, for ext.Extension.BeforeRestore
		s.env.Eval.Session = &extensions{extSession: extSession{s}}
	}
	s.format.Notice, s.format.Decode, s.format.Interrupt = s.notices.Add, fromEncoding, s.env.Eval.Interrupt
	s.vars.Init(&w.settings, e.Configuration, e.Zone, user)
	if logsIn { // else the settings could name another role or another moment
		login.ApplyStored(&s.vars, shared, role, db, s.notices.Add)
	}
	for name, value := range options {
		if err := s.vars.SetInitial(name, value, guc.FromClient); err != nil {
			s.env.Locker.Close()
			return nil, err
		}
	}
	if !role.Superuser {
		s.vars.SetSuperuser("off")
	}
	s.vars.Start()
	s.localWriter.Store(s.writesOnFollower())
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.mu.sessions == nil {
		e.mu.sessions, e.mu.counts = map[int32]*Session{}, map[string]int64{}
	}
	if e.Sessions.Closing(db.OID) {
		s.env.Locker.Close()
		return nil, &pgerr.Error{Severity: "FATAL", Code: pgerr.ObjectNotInPrerequisiteState, Message: `database "` + db.Name + `" is being dropped`}
	}
	full := login.NoRoom(s, shared, kind, role, e.mu.counts[kind])
	if full != "" {
		s.env.Locker.Close()
		return nil, &pgerr.Error{Severity: "FATAL", Code: pgerr.TooManyConnections, Message: full}
	}
	e.mu.sessions[s.env.PID] = s
	own, root := e.Catalog.Use(db.OID, kind == login.ClientBackend), e.Catalog.Use(db.Root, kind == login.ClientBackend)
	s.releaseCatalog = func() { root(); own() }
	e.mu.counts[kind]++
	e.sessionCount.Store(int64(len(e.mu.sessions)))
	s.tally.Began()
	s.Status()
	return s, nil
}

// PID returns the process ID by which clients identify and cancel the session.
func (s *Session) PID() int32 { return s.env.PID }

// Attach sets where results and notices go.
func (s *Session) Attach(r client.Results) { s.results = r }

// Cancel ends the running statement, if there is one.
func (e *Engine) Cancel(pid int32) bool {
	s := e.session(pid)
	if s == nil {
		return false
	}
	s.Interrupt(sqlerror.Cancelled())
	return true
}

// Busy reports whether a statement runs.
func (s *Session) Busy() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.mu.running != nil
}

// Interrupt ends the running statement with an error.
func (s *Session) Interrupt(cause error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.mu.running != nil {
		s.mu.running.Cancel(cause)
	}
	s.interrupted.Store(&cause)
}

// Terminate ends the session. It interrupts the running statement, or the wait for the next one.
func (s *Session) Terminate() { s.End(sqlerror.Terminated()) }

// End is like Terminate with the given FATAL error.
func (s *Session) End(why error) {
	own := func() error { return new(*pgerr.Of(why)) } // a copy, since a statement adds its context to the error
	s.mu.Lock()
	s.mu.ended = own()
	wake := s.mu.wake
	s.mu.Unlock()
	s.Interrupt(own())
	if wake != nil {
		wake()
	}
}

// OnTerminate sets the callback that wakes the connection while it waits for the client.
func (s *Session) OnTerminate(wake func()) {
	s.notify.OnNotification(wake)
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.mu.wake = wake; s.mu.ended != nil { // it was ended while it was being opened
		wake()
	}
}

// Ended returns the reason why the session was terminated, or nil.
func (s *Session) Ended() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.mu.ended
}

// IdleTimeout returns the idle timeout in ms that applies now, inside or outside a transaction block. 0 means none.
func (s *Session) IdleTimeout() int64 {
	if !s.block {
		return s.current().idle
	}
	return s.current().idleInTransaction
}

// notice passes a notice on if client_min_messages lets it through.
func (s *Session) notice(e *pgerr.Error) {
	s.notices.Raised.Add(1)
	if s.lifts.learning {
		s.lifts.momentary = true
		return
	}
	e = sqlerror.Reword(s.format.Level, e)
	e.Locate()
	if e.Where == "" && s.calls.Inside() {
		e.Where = s.calls.Where()
	}
	if s.log.onNotice != nil {
		s.log.onNotice(auditing.Unforged(e))
	}
	// A background session has no client.
	if s.results != nil && (e.Severity == "INFO" || message.ClientRank(e.Severity) >= message.ClientRank(setting.ClientMinMessages.In(s))) {
		s.results.Notice(e)
	}
}

// Close rolls back and releases everything. It also runs after a panic, which may have left any state, so each step runs even
// if an earlier one fails.
func (s *Session) Close() {
	defer s.leave()
	defer s.endTrace(nil)
	defer s.extensions().states.Close()
	defer s.end()
	defer s.forgetTemporary()
	defer s.end()
	s.interrupt.Close()
	for name := range s.portals { // those WITH HOLD too, which may have files
		s.closePortal(name)
	}
}

// forgetTemporary drops the session's temporary objects. If that fails, the next start of the node drops them.
func (s *Session) forgetTemporary() {
	if err := s.temp.Drop(s.engine.Context); err == nil {
		s.commit(s.engine.Context)
	}
}

// leave releases what a session holds outside of transactions.
func (s *Session) leave() {
	defer func() {
		s.engine.mu.Lock()
		if s.engine.mu.sessions[s.env.PID] == s {
			s.engine.mu.counts[s.kind]--
			s.engine.sessionCount.Add(-1)
		}
		delete(s.engine.mu.sessions, s.env.PID)
		s.engine.mu.closedPlans.add(&s.lifts.counts)
		s.engine.mu.Unlock()
		if release := s.releaseCatalog; release != nil {
			s.releaseCatalog = nil
			release()
		}
	}()
	defer s.env.Locker.Close()
	s.backend.FlushStatements()
	s.engine.stats.Tally.Note(s.env.Database.OID, func(d *tally.Database) {
		if d.Times = d.Times.Plus(s.backend.Times(s.engine.Now())); s.Ended() != nil {
			d.Killed++
		}
	})
	s.notify.UnlistenAll()
	s.releaseExportedSnapshot()
	s.replication.ResetOrigin()
	s.replication.DropTemporarySlots()
	s.env.Locker.UnlockAllAdvisory()
	s.standby.Close()
	s.memory.Close()
	s.task().Close()
}

// Simple runs a Query message. Its statements share one implicit transaction, unless they include transaction control. It
// destroys the unnamed statement and portal.
func (s *Session) Simple(ctx context.Context, sql string) error {
	s.env.StatementTime = s.engine.Now()
	s.interrupted.Store(nil)
	s.reconfigure()
	s.CloseStatement("")
	s.closePortal("")
	s.running(sql)
	if s.kind == login.WALSender {
		if is, err := s.command(ctx, sql); is {
			return err
		}
	}
	parent := s.commentedParent(sql)
	s.env.Eval.Context = ctx // lifted may bind, even before the session's first statement
	if l := s.lifted(sql); l != nil {
		s.traceSimple(&parser.Statement{Text: sql, Node: l.prepared.statement.Node}, true, parent)
		s.log.phase = byWord
		return s.inImplicitTransaction(ctx, 1, func(ctx context.Context, _ int) (string, error) {
			return s.observed(sql, nil, func() (string, error) { return s.runLifted(ctx, l) })
		})
	}
	sql, err := s.conformed(sql)
	if err != nil {
		return s.fail(ctx, err)
	}
	list, err := s.parseFirst(ctx, sql)
	if err != nil {
		s.traceSimple(nil, true, parent)
		s.backend.OmitText()
		return s.fail(ctx, err)
	}
	for _, e := range parser.Truncated(sql) {
		s.notice(e)
	}
	if len(list) == 0 {
		return s.results.Empty()
	}
	return s.inImplicitTransaction(ctx, len(list), func(ctx context.Context, i int) (string, error) {
		s.log.node = list[i].Node
		s.traceSimple(&list[i], i == 0, parent)
		return s.observed(list[i].Text, list[i].Node, func() (string, error) { return s.run(ctx, sql, &list[i]) })
	})
}

// inImplicitTransaction runs n statements in one implicit transaction, unless they include transaction control.
func (s *Session) inImplicitTransaction(ctx context.Context, n int, run func(context.Context, int) (string, error)) error {
	s.several = n > 1
	defer func() { s.several = false }()
	first := s.handover.skip
	s.handover.skip = 0
	for i := first; i < n; i++ {
		var tag string
		err := s.movableStatement(ctx, i, func(ctx context.Context) (err error) {
			if cause := s.interrupted.Load(); cause != nil {
				return *cause
			}
			tag, err = run(ctx, i)
			return err
		})
		if err != nil {
			return s.fail(ctx, err)
		}
		s.log.trace.Result(&s.envs.tracer, tag)
		// Commit before reporting the last statement's completion.
		if i == n-1 && !s.block {
			if err := s.runDeferredWork(ctx); err != nil {
				return s.fail(ctx, err)
			}
			if err := s.commit(ctx); err != nil {
				return s.endTrace(s.translate(ctx, err))
			}
		}
		s.backend.AddRows(result.Count(tag))
		if err := s.results.Complete(tag); err != nil {
			return err
		}
	}
	return s.Sync(ctx)
}

// runDeferredWork runs the deferred work of an implicit transaction before its commit: checks, WITH HOLD cursors and incremental views.
// That may take long, so it can be cancelled. As in PostgreSQL, statement_timeout does not apply.
func (s *Session) runDeferredWork(ctx context.Context) error {
	if !s.checks.Pending() && !s.mustHold() && !s.extensions().views.Pending() {
		return nil
	}
	if _, within := ctx.(*interrupt.Context); !within { // otherwise a COMMIT statement is running
		i := s.statementContext(ctx)
		ctx = i
		s.enter(i)
		defer s.exit(i)
		if t := s.govern(i); t != nil {
			defer t.End()
		}
	}
	if err := s.checks.PreCommit(); err != nil {
		return s.translate(ctx, err)
	}
	if err := s.holdCursors(ctx); err != nil {
		return s.translate(ctx, err)
	} else if err := s.incremental().Commit(); err != nil { // here its wait for a lock can be cancelled
		return s.translate(ctx, err)
	}
	return nil
}

// throttle waits for the merger after a commit. A cancel or statement_timeout ends the wait without an error.
func (s *Session) throttle(ctx context.Context, xid kv.XID) {
	_ = s.interruptibly(ctx, func(ctx context.Context) error {
		defer s.Waits().Begin(wait.Admission).End()
		s.engine.Maintenance.Backlog.Throttle(ctx, xid)
		return nil
	})
}

// enter makes the session's work cancellable through i, until exit is called.
func (s *Session) enter(i *interrupt.Context) {
	s.mu.Lock()
	s.mu.running = i
	s.mu.Unlock()
	s.env.Eval.Context = i
}

func (s *Session) exit(i *interrupt.Context) {
	s.env.Eval.Context = i.Context // work between statements is not cancelled with this one
	s.mu.Lock()
	s.mu.running = nil
	s.mu.Unlock()
}

// Sync ends an implicit transaction.
func (s *Session) Sync(ctx context.Context) error {
	s.positions = parser.Positions{} // releases the text
	s.boundAt = 0
	defer s.endTrace(nil)
	if s.block {
		return nil
	}
	if err := s.runDeferredWork(ctx); err != nil {
		return s.fail(ctx, err)
	}
	s.closePortals()
	s.flushNotices() // the notices about their temporary files
	if err := s.commit(ctx); err != nil {
		return s.endTrace(s.translate(ctx, err))
	}
	return nil
}

// Refuse implements pgwire.Session.
func (s *Session) Refuse(ctx context.Context, why error) error { return s.fail(ctx, why) }

// fail aborts the transaction after an error, and returns the error for the client.
func (s *Session) fail(ctx context.Context, err error) error {
	if err == client.ErrMoved {
		return err
	}
	err = s.endTrace(s.translate(ctx, err))
	s.replication.DropTemporarySlots() // as PostgreSQL does after any error
	s.checks.Immediate = agenda.Queue{}
	_ = s.extensions().audit.ReportRemaining() // the auditor reports its own failure
	s.log.lost.xid, s.log.lost.virtual = s.Transaction(false, true)
	if i := s.interrupt; i != nil && i.Err() != nil && s.env.Txn != nil {
		shard.Of(s.env.Txn).Cancelled(i.Pinned())
	}
	if s.block {
		if !s.failed {
			s.abortedPortals = map[string]bool{}
			for name := range s.portals {
				s.abortedPortals[name] = true
			}
		}
		s.failed = true
		// Release locks, writes, settings and cursors back to the last savepoint now, so that other sessions need not wait for
		// the client's ROLLBACK.
		if n := len(s.savepoints); n > 0 && s.env.Txn != nil {
			s.closeViews(n - 1)
			s.vars.RestoreValues(s.savepoints[n-1].vars)
			if e := s.env.Txn.RollbackTo(s.savepoints[n-1].mark); e != nil {
				return s.translate(ctx, e)
			}
		} else if s.env.Txn != nil {
			s.closePortals()
			s.closeViews(wholeTxn)
			s.env.Txn.Rollback()
			s.env.CatalogChanges = nil
			s.vars.Rollback()
		}
		s.extensions().states.RollbackTo(s.engine.Context, len(s.savepoints)-1)
	} else {
		s.closePortals()
		s.end()
	}
	return err
}

// statement calls run in a statement's context, which provides cancellation, the timeout and resource control.
func (s *Session) statement(ctx context.Context, run func(context.Context) error) error {
	i := s.statementContext(ctx)
	if t := s.govern(i); t != nil {
		defer t.End()
	}
	return s.runStatement(i, run)
}

// runStatement is statement without resource control.
func (s *Session) runStatement(i *interrupt.Context, run func(context.Context) error) error {
	ctx := context.Context(i)
	if s.env.Txn == nil {
		s.log.sampled = s.sample(s.current().logging.Transactions)
	}
	defer s.limit(i)()
	s.enter(i)
	defer s.exit(i)
	defer func() {
		for _, space := range s.lasting {
			space.Close()
		}
		s.lasting, s.levels = nil, nil
	}()
	err := s.checkMayStart(ctx)
	if err == nil {
		err = run(ctx)
	}
	s.flushNotices()
	if err == nil {
		err = s.finishStatement()
	}
	if err != nil {
		err = s.translate(ctx, err)
	}
	return err
}

// flushNotices sends the queued notices to the client and the log.
func (s *Session) flushNotices() {
	for _, notice := range s.notices.Take() {
		s.notice(notice)
	}
}

// Format returns the session's context for the input and output of values.
func (s *Session) Format() *format.Context { return &s.format }

// Encoding is the client's character set; nil is UTF8.
func (s *Session) Encoding() *charset.Set { return s.env.Encoding }

func (s *Session) currentResults() client.Results { return s.results }

// noticeWithStatement sends a notice that contains its statement, so that the server log does not repeat that.
func (s *Session) noticeWithStatement(e *pgerr.Error) {
	s.log.hideStatement = true
	s.notice(e)
	s.log.hideStatement = false
}
