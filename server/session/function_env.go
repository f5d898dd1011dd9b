package session

import (
	"context"
	"io"
	"math"
	"math/rand/v2"
	"net/netip"
	"slices"
	"time"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/catalog/privilege"
	"datapunk/executor/asof"
	"datapunk/executor/op"
	"datapunk/index/column"
	"datapunk/internal/optimization"
	"datapunk/internal/pgerr"
	"datapunk/internal/wait"
	"datapunk/kv"
	"datapunk/kv/shard"
	"datapunk/planner/plan"
	"datapunk/server/monitor/tablestats"
	"datapunk/server/session/cursor"
	"datapunk/server/session/interrupt"
	"datapunk/server/session/result"
	"datapunk/server/session/sqlerror"
	"datapunk/sql/bind"
	"datapunk/sql/expr"
	"datapunk/sql/logical"
	"datapunk/sql/parser"
	"datapunk/sql/stmt"
	"datapunk/types"
	"datapunk/types/vector"
)

// The types in this file implement the interfaces of function.Env and op.Session for a session.

type clock struct{ s *Session }

func (c clock) Transaction() int64 { return int64(c.s.env.TxnTime) }
func (c clock) Statement() int64   { return int64(c.s.env.StatementTime) }
func (c clock) Now() int64         { return int64(c.s.engine.Now()) }

func (c clock) Sleep(ctx context.Context, micros int64) error {
	defer c.s.Waits().Begin(wait.Sleep).End()
	return c.s.engine.sleep(ctx, micros)
}

// sleep waits for a time, or until the context ends.
func (e *Engine) sleep(ctx context.Context, micros int64) error {
	done := make(chan struct{})
	stop := e.after(max(micros/1000, 1), func() { close(done) })
	defer stop()
	select {
	case <-done:
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

// after calls fn once after ms milliseconds. The returned function cancels that.
func (e *Engine) after(ms int64, fn func()) func() bool {
	return time.AfterFunc(time.Duration(ms)*time.Millisecond, fn).Stop
}

type activity struct {
	interrupt.Signals
	s *Session
}

func (a activity) PID() int32 { return a.s.env.PID }

func (a activity) XID(assign bool) uint64 {
	if a.s.env.Txn == nil || a.s.standby.On {
		return 0
	}
	if t := shard.Of(a.s.env.Txn); assign && t != nil {
		return uint64(t.RevealXID(a.s.callContext()))
	} else if assign {
		return uint64(a.s.env.Txn.XID())
	}
	return uint64(a.s.env.Txn.Assigned())
}

func (a activity) NextXID() uint64 { return uint64(a.s.engine.DB.NextXID()) }

func (a activity) TransactionStatus(xid uint64) (string, error) {
	fate := a.s.engine.DB.Fate(kv.XID(xid))
	if t := shard.Of(a.s.env.Txn); t != nil {
		var err error
		if fate, err = t.Fate(a.s.callContext(), kv.XID(xid)); err != nil {
			return "", err
		}
	}
	switch fate {
	case kv.InProgress:
		return "in progress", nil
	case kv.Committed:
		return "committed", nil
	case kv.Aborted:
		return "aborted", nil
	case kv.Future:
		return "", pgerr.Newf(pgerr.InvalidParameterValue, "transaction ID %d is in the future", xid)
	}
	if xid != 0 && xid+kv.StatusHistory >= a.NextXID() { // null would mean that it is too old
		return "", pgerr.Newf(pgerr.TransactionResolutionUnknown, "status of transaction %d is unknown", xid)
	}
	return "", nil
}

func (a activity) StartTime() int64              { return int64(a.s.engine.Start) }
func (a activity) ReloadTime() int64             { return int64(a.s.vars.LoadTime()) }
func (a activity) RotateLog() bool               { return a.s.engine.RotateLog() }
func (a activity) Reload() bool                  { return a.s.engine.Reload() == nil }
func (a activity) ClientAddress() netip.AddrPort { return a.s.backend.Status().Client }
func (a activity) ServerAddress() netip.AddrPort { return a.s.backend.Status().Server }
func (a activity) BackendStart() int64           { return int64(a.s.backend.Started) }
func (a activity) IsFollower() bool              { return a.s.engine.Follows() }

func (a activity) Notify(channel, payload string) error { return a.s.notify.Notify(channel, payload) }

func (a activity) Export() (string, error) {
	name, err := a.s.engine.exports.Export(a.s.env.Eval.Context, &a.s.envs.snapshots)
	a.s.exports = a.s.exports || err == nil
	return name, err
}

func (a activity) NotificationQueueUsage() float64 { return a.s.engine.notifications.Usage() }

// runner implements function.Runner. Its internal statements run in the current transaction, but also see rows committed after
// its snapshot, since constraints hold for those too.
type runner struct{ s *Session }

// Query runs an internal statement. It is bound with a superuser's privileges and with only pg_catalog in the search path. It
// runs as the current role, so a user's cast function, for example, gains no privileges from it.
func (r runner) Query(sql string, params []*vector.Vector, fn func(row []*vector.Vector, i int) error) error {
	return r.kept(ownKey{sql, types.PgCatalog}, params, fn)
}

// For runs a constraint's statement. That must qualify all names, since the triggers that it fires need the session's search
// path.
func (r runner) For(owner types.OID, sql string, params []*vector.Vector, fn func(row []*vector.Vector, i int) error) error {
	defer r.s.forConstraint(owner)()
	r.s.calls.EnterTrigger() // PostgreSQL runs these statements in a trigger
	defer r.s.calls.LeaveTrigger()
	return r.kept(ownKey{sql, 0}, params, fn)
}

// Select runs a query as the user. Error positions refer to its text.
func (r runner) Select(sql string, check func([]types.Field) error, fn func(row []*vector.Vector, i int) error) error {
	if err := r.s.calls.CheckDepth(); err != nil {
		return err
	}
	list, err := parser.Parse(sql)
	if err == nil && len(list) != 1 {
		return pgerr.New(pgerr.InvalidCursorDefinition, "cannot open multi-query plan as cursor")
	}
	if err == nil && !stmt.IsPlainSelect(list[0].Node) {
		return pgerr.Newf(pgerr.InvalidCursorDefinition, "cannot open %s query as cursor", r.s.tagOf(sql, list[0].Node))
	}
	if err == nil {
		err = r.run(&Prepared{sql: sql, statement: &list[0]}, nil, check, fn)
	}
	return sqlerror.Within(err, sql)
}

// Execute runs statements as the user, and gives the rows of the last.
func (r runner) Execute(sql string, check func([]types.Field) error, fn func(row []*vector.Vector, i int) error) error {
	if err := r.s.calls.CheckDepth(); err != nil {
		return err
	}
	list, err := parser.Parse(sql)
	if err != nil {
		return sqlerror.Within(err, sql)
	}
	if len(list) == 0 || list[len(list)-1].Node.GetTransactionStmt() != nil {
		return pgerr.New(pgerr.DataException, "invalid query")
	}
	for i := range list {
		if !stmt.IsPlainSelect(list[i].Node) {
			return pgerr.Of(sqlerror.NotVolatile(r.s.tagOf(sql, list[i].Node))).WithWhere("%s", text(sql).Where())
		}
		p := &Prepared{sql: sql, statement: &list[i]}
		if i < len(list)-1 {
			err = r.run(p, nil, nil, func([]*vector.Vector, int) error { return nil })
		} else {
			err = r.run(p, nil, check, fn)
		}
		if err != nil {
			return sqlerror.Within(err, sql)
		}
	}
	return nil
}

// Fetch gives the next rows of a cursor.
func (r runner) Fetch(name string, count int64, check func([]types.Field) error, fn func(row []*vector.Vector, i int) error) error {
	ctx := r.s.env.Eval.Context
	q, err := r.s.cursor(ctx, name)
	if err != nil {
		return err
	}
	if err := check(result.Fields(q.prepared.Columns)); err != nil {
		return err
	}
	_, err = q.move(ctx, name, cursor.Forward, count, func(b *vector.Batch) error {
		for k := range b.Rows() {
			if err := fn(b.Cols, b.Row(k)); err != nil {
				return err
			}
		}
		return nil
	})
	return err
}

// ownKey is the cache key of an internal statement: its text, and the schema in which its names are resolved, or 0 if they are
// all qualified.
type ownKey struct {
	sql    string
	schema types.OID
}

// kept runs an internal statement. It caches the statement and its plan, since the next row often needs it again.
func (r runner) kept(key ownKey, params []*vector.Vector, fn func(row []*vector.Vector, i int) error) error {
	l := &r.s.lifts
	p := l.own[key]
	if p == nil || !slices.EqualFunc(p.Params, params, func(t *types.Type, v *vector.Vector) bool { return t == v.Type }) {
		list, err := parser.Stored(key.sql)
		if err != nil {
			return err
		}
		p = &Prepared{sql: key.sql, statement: &list[0], internal: true, adjust: func(b *bind.Binder) {
			if b.Internal = true; key.schema != 0 {
				b.SearchPath = []types.OID{key.schema}
				b.Unchecked()
			}
		}}
		for _, v := range params {
			p.Params = append(p.Params, v.Type)
		}
		if l.own == nil || len(l.own) >= maxLifts {
			l.own = map[ownKey]*Prepared{}
		}
		l.own[key] = p
	}
	if len(params) > 0 && params[0].Type.IsArray() && !params[0].Null(0) && len(params[0].Bytes(0)) > longArray {
		p.own = 1
	}
	return r.run(p, params, nil, fn)
}

// longArray is the size in bytes of a first parameter, such as a set of keys, from which a statement gets a custom plan.
const longArray = 4 << 10

// run runs a statement. If check is not nil, it first receives the result's columns.
func (r runner) run(p *Prepared, params []*vector.Vector, check func([]types.Field) error, fn func(row []*vector.Vector, i int) error) error {
	r.s.calls.Enter(text(p.sql))
	defer r.s.calls.Leave()
	if r.s.newest = p.internal; p.internal {
		r.s.env.Txn.NextCommand()
	} else { // the user's query, as an argument of crosstab or query_to_xml
		defer r.s.calls.Borrow(nil)()
	}
	x, err := r.s.reuse(r.s.env.Eval.Context, p, p.statement.Node, params)
	r.s.newest = false
	if err != nil {
		return err
	}
	defer x.close()
	if check != nil {
		if err := check(x.described()); err != nil {
			return err
		}
	}
	var refused error // an error from fn rather than from the statement
	_, err = x.fetch(0, func(b *vector.Batch) error {
		for k := range b.Rows() {
			if refused = fn(b.Cols, b.Row(k)); refused != nil {
				return refused
			}
		}
		return nil
	})
	if refused != nil {
		return refused
	}
	if err != nil {
		return pgerr.Of(r.s.translate(r.s.env.Eval.Context, err)).WithWhere("%s", text(p.sql).Where())
	}
	return nil
}

// text is an internal statement as a line of an error's context.
type text string

func (t text) Where() string { return "SQL statement \"" + string(t) + "\"" }

type random struct{ s *Session }

func (r random) Seed(x float64) {
	r.s.random = rand.New(rand.NewPCG(math.Float64bits(x), 0x9e3779b97f4a7c15))
}
func (r random) Float64() float64 { return r.s.random.Float64() }
func (r random) Uint64() uint64   { return r.s.random.Uint64() }
func (r random) Normal() float64  { return r.s.random.NormFloat64() }
func (r random) Bytes(b []byte) {
	if _, err := io.ReadFull(r.s.engine.Entropy, b); err != nil {
		panic(err) // the system's entropy source does not fail
	}
}

// operators adapts a Session to op.Session.
type operators struct{ s *Session }

func (o operators) RowCount(storage uint32, inserted, updated, deleted int64) {
	o.s.count(tablestats.Delta{Storage: storage, Rows: inserted - deleted, Changed: inserted + updated + deleted})
}

func (o operators) NextRow(ctx context.Context, storage uint32, n uint64) (uint64, error) {
	return o.s.engine.rows.Allocate(ctx, o.s.env.Txn, storage, n)
}

type lookKey types.OID

func (o operators) LockReferenced(relation types.OID) (catalog.Snapshot, error) {
	if err := o.s.lockRelations(o.s.env.Eval.Context, []logical.Use{{Relation: relation, Mode: uint8(kv.RowShare)}}); err != nil {
		return nil, err
	}
	return o.s.snapshot()
}

// referencedTables lists some tables for which MayLook has succeeded in one version of the catalog.
type referencedTables struct {
	version uint64
	tables  []types.OID
}

const maxReferencedTables = 32

func (o operators) MayLook(table *desc.Relation) error {
	snapshot, err := o.s.snapshot()
	if err != nil {
		return err
	}
	known := &o.s.referenced
	if known.version != snapshot.Version() || len(known.tables) == maxReferencedTables || !o.s.env.Eval.Uses(optimization.CachedValidation) {
		known.version, known.tables = snapshot.Version(), known.tables[:0]
	} else if slices.Contains(known.tables, table.OID) {
		return nil
	}
	refused, _ := snapshot.Memo(lookKey(table.OID), func() any {
		if s := snapshot.Schema(table.Schema); s != nil && !s.Temp && !privilege.Uses(snapshot, table.Owner, s) {
			e := *pgerr.Of(privilege.Schema(s).Denied())
			e.Position = 1
			return &e
		}
		if held, _ := privilege.Relation(table).Held(snapshot, table.Owner); held&desc.Select == 0 || held&desc.Update == 0 {
			return privilege.Relation(table).Denied()
		}
		return nil
	}).(error)
	if refused == nil {
		known.tables = append(known.tables, table.OID)
	}
	return refused
}

func (o operators) Member(table *desc.Relation) (*logical.Change, []plan.IndexExprs, error) {
	snapshot, err := o.s.snapshot()
	if err != nil {
		return nil, nil, err
	}
	b := o.s.binder("", snapshot, nil, false)
	b.Inline = true
	change, err := b.Member(table)
	if err != nil {
		return nil, nil, err
	}
	return o.s.planner(snapshot, nil, false).Member(change)
}

func (o operators) MayRun(list []expr.Expr) error {
	snapshot, err := o.s.snapshot()
	if err != nil {
		return err
	}
	b := o.s.binder("", snapshot, nil, false)
	for _, e := range list {
		if err := b.MayRun(e); err != nil {
			return err
		}
	}
	return nil
}

func (o operators) Stored(text string, table *desc.Relation) (expr.Expr, []logical.Col, error) {
	snapshot, err := o.s.snapshot()
	if err != nil {
		return nil, nil, err
	}
	cols := bind.StoredColumns(table, snapshot.Type)
	e, err := o.s.binder("", snapshot, nil, false).Running(text, cols)
	return e, cols, err
}

// ChangeCatalog applies a superuser's direct change to a system catalog.
func (o operators) ChangeCatalog(ctx context.Context, table *desc.Relation, old, new []*vector.Vector) error {
	w, err := o.s.changes()
	if err != nil {
		return err
	}
	return o.s.ddl(ctx, w).ChangeCatalog(table, old, new)
}

// ObserveLoad implements op.Session.
func (o operators) ObserveLoad(ctx context.Context, t *desc.Relation, estimate float64) (op.LoadObserver, error) {
	if o.s.engine.dryRun != nil {
		return nil, nil
	}
	return o.s.Maintenance().ObserveLoad(ctx, t, estimate)
}

// ObserveInsert implements op.Session.
func (o operators) ObserveInsert(ctx context.Context, t *desc.Relation, estimate float64) (op.LoadObserver, error) {
	if o.s.engine.dryRun != nil {
		return nil, nil
	}
	return o.s.Maintenance().ObserveInsert(ctx, t, estimate)
}

// Segments implements op.Session.
func (o operators) Segments(t *desc.Relation, view kv.View) *column.Table {
	if old, ok := view.(*asof.View); ok && old.Corrects(kv.StorageID(t.Storage)) {
		return nil
	}
	_, direct := view.(*shard.DirectView)
	if !o.s.current().columnar || !direct && (!shard.Of(o.s.env.Txn).ReadsReplica() || o.s.engine.Placement().Rule(kv.StorageID(t.Storage)) != nil) {
		return nil
	}
	return o.s.engine.Maintenance.SegmentsToScan(o.s.env.Eval.Context, t, view)
}
