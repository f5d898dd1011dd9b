package session

import (
	"context"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/executor/build"
	"datapunk/internal/setting"
	"datapunk/kv"
	"datapunk/planner/plan"
	"datapunk/planner/search"
	"datapunk/server/auth/login"
	"datapunk/server/cluster/distsql"
	"datapunk/server/cluster/follower"
	"datapunk/server/pgwire/client"
	"datapunk/server/runtime/systable"
	"datapunk/sql/logical"
	"datapunk/types/datetime"
	"datapunk/types/vector"
)

func (s *Session) distsql() distsql.Coordinator { return s.engine.DistSQL.Coordinator(&s.envs.distsql) }

// mayDistribute reports whether other nodes can see what the next statement will: it has its own snapshot, and the transaction has
// not written. For placed tables, package distsql looks at what it has written.
func (s *Session) mayDistribute() bool {
	if s.engine.role.sure.Load() == nil && !s.standby.Coordinates || s.kind != login.ClientBackend || s.calls.Inside() || len(s.active) > 0 ||
		s.calls.Borrows() || s.newest || s.task().Confined() {
		return false
	}
	o := s.env.Txn.Options()
	shareable := o.Isolation == kv.ReadCommitted && o.Snapshot == 0 || o.Isolation == kv.RepeatableRead && o.Past == 0 && s.hasPlacedStorages()
	return setting.Distribute.In(s) != "off" && shareable && (s.env.Txn.Assigned() == 0 && s.env.CatalogChanges == nil || s.hasPlacedStorages())
}

// distributes is mayDistribute for one command. Changes have fragments only for placed tables.
func (s *Session) distributes(command logical.Command) bool {
	return s.mayDistribute() && (command == logical.Select || s.hasPlacedStorages())
}

// overlooked reports whether a cached plan is expensive and was never considered for distribution.
func (s *Session) overlooked(k *cachedPlan) bool {
	return !k.localOnly && s.distributes(k.plan.Command) &&
		(k.plan.Cost() >= distsql.MinCost || s.hasPlacedStorages() && k.plan.Cost() >= distsql.MinShardCost || setting.Distribute.In(s) == "always")
}

// runWorker implements distsql.Node.RunWorker.
func (e *Engine) runWorker(ctx context.Context, database string, settings map[string]string, now datetime.Timestamp,
	run func(context.Context, distsql.Worker) error) error {
	shared, err := e.Catalog.Latest(0)
	if err != nil {
		return err
	}
	s, err := e.open(e.PID(), login.FragmentWorker, shared.Role(desc.Superuser).Name, database, settings)
	if err != nil {
		return err
	}
	defer s.Close()
	s.Attach(&client.Local{})
	defer context.AfterFunc(ctx, s.Terminate)()
	return s.statement(e.Context, func(ctx context.Context) error {
		s.env.StatementTime = now
		s.begin()
		return run(ctx, fragmentSession{s})
	})
}

// fragmentSession implements distsql.Worker.
type fragmentSession struct{ s *Session }

func (w fragmentSession) Env() *distsql.Env { return &w.s.envs.distsql }

func (w fragmentSession) ReadAt(ctx context.Context, at kv.Timestamp, snapshot catalog.Snapshot) error {
	w.s.env.Txn.SetOptions(kv.TxnOptions{Snapshot: at})
	w.s.standby = follower.State{On: true, Catalog: snapshot}
	_, err := w.s.env.Txn.View(ctx) // it is closed with the transaction
	return err
}

func (w fragmentSession) UseCatalog(snapshot catalog.Snapshot, hidden func(*desc.Relation) bool) {
	w.s.standby = follower.State{On: true, Catalog: snapshot}
	w.s.planning().options.Hidden = hidden
}

func (w fragmentSession) PinnedCatalog() catalog.Snapshot { return w.s.standby.Catalog }

func (w fragmentSession) HasOldSnapshot() bool { return w.s.outdatedSnapshot(w.PinnedCatalog()) != 0 }

func (w fragmentSession) Execute(ctx context.Context, cached *plan.Plan, q *logical.Query, params []*vector.Vector, wrap wrapping,
	out func(*vector.Batch) error) (_ *plan.Plan, err error) {
	var x *execution
	if cached != nil {
		x, err = w.s.execute(ctx, w.PinnedCatalog(), cached, params, wrap)
	} else {
		x, err = w.s.planAs(ctx, &Prepared{wrap: wrap}, w.PinnedCatalog(), q, params, nil)
	}
	if err != nil {
		return nil, err
	}
	defer x.close()
	_, err = x.fetch(0, func(b *vector.Batch) error {
		return out(&vector.Batch{Cols: b.Cols[:len(x.plan.Targets)], N: b.N, Sel: b.Sel})
	})
	return x.plan, err
}

// emit passes rows on to the client, or holds them back while the statement can begin again.
func (x *execution) emit(b *vector.Batch, out func(*vector.Batch) error) error {
	if x.fallback == nil {
		return out(b)
	} else if x.fallback.Hold(b) {
		return nil
	}
	return x.flushHeld(out)
}

// flushHeld passes on the rows that were held back. From then on a failure stands.
func (x *execution) flushHeld(out func(*vector.Batch) error) error {
	u := x.fallback
	x.fallback = nil
	return u.Flush(out)
}

// retryLocally replaces the operators of a failed execution by a local plan. It returns false if the error stands: the client has
// rows already, rows have been changed, or the role or settings have changed.
func (x *execution) retryLocally(failure error) bool {
	s, u, params := x.session, x.fallback, x.env.Params
	if x.fallback = nil; u == nil || !distsql.MayPassLocally(failure) || x.env.Changed > 0 || u.Epoch != s.vars.Epoch() || u.User != s.env.User.OID {
		return false
	}
	said := s.notices.Len()
	q, err := u.Binder.Statement(u.Written)
	if s.notices.Truncate(said); err != nil {
		return false
	}
	p, err := s.planner(x.catalog, params, len(params) > 0 && search.Custom(x.catalog, q)).Plan(q)
	if err != nil {
		return false
	}
	if x.parts, err = s.lockParts(x.env.Context, x.catalog, p, params); err != nil {
		return false
	}
	x.shut()
	x.rows = 0
	*x.plan = *p // EXPLAIN ANALYZE holds it, and nobody else: a distributed plan is not kept
	wrap := x.builder.Wrap
	known := x.catalog
	if x.entered != nil {
		known = x.entered
	}
	x.builder = build.New(x.env, known, systable.New(&s.envs.systable, x.catalog, &x.listing), x.plan)
	x.builder.Wrap = wrap
	x.root, err = x.builder.Root()
	return err == nil
}
