// Package partitions locks the partitions that a statement uses, and creates automatic ones.
package partitions

import (
	"cmp"
	"context"
	"errors"
	"slices"

	pg "github.com/pganalyze/pg_query_go/v6"

	"datapunk/catalog"
	"datapunk/catalog/derived"
	"datapunk/catalog/desc"
	"datapunk/catalog/partition"
	"datapunk/executor/ddl"
	"datapunk/executor/op"
	"datapunk/internal/pgerr"
	"datapunk/kv"
	"datapunk/planner/plan"
	"datapunk/server/replication"
	"datapunk/server/settings/guc"
	"datapunk/sql/eval"
	"datapunk/sql/expr"
	"datapunk/sql/logical"
	"datapunk/sql/prune"
	"datapunk/sql/stmtenv"
	"datapunk/types"
	"datapunk/types/vector"
)

// Env extends the statement environment with this package's other dependencies on the session.
type Env struct {
	*stmtenv.Env
	Settings *guc.Values

	DDL func(ctx context.Context, w catalog.Writer) *ddl.Executor
	// AsTableOwner switches to a role, without row security.
	AsTableOwner func(owner types.OID) func()
	// CheckWritable refuses relations that were rewritten after the transaction's snapshot.
	CheckWritable func(c catalog.Snapshot, uses []logical.Use) error
	WithDDLHooks  func(ctx context.Context, sql string, node *pg.Node, run func() (string, error)) (string, error)
	// AddPartition creates the automatic partition for a key, in whichever transaction and on whichever node can.
	AddPartition func(ctx context.Context, table types.OID, key int64) error
}

// Of a partitioned table a statement locks the partitions that it reads, which its plan says, and those to which rows go
// when they do. A partition that it has nothing to do with may be locked, dropped or changed by others meanwhile. DROP and
// DETACH lock the partitioned table too, so that no partition is gone when its lock is granted. Automatic partitions may be:
// a reader then plans again, and a writer routes its row again.

// ErrMoved says that the catalog has changed between planning a statement and locking what it reads.
var ErrMoved = errors.New("session: catalog has changed")

// Lock locks the partitions that a plan reads when it runs with some parameters, and lists them. The error is errMoved
// if the catalog has changed while the locks were awaited.
func Lock(ctx context.Context, env *Env, snapshot catalog.Snapshot, p *plan.Plan, params []*vector.Vector) ([]logical.Use, error) {
	uses := Of(env, snapshot, p, params)
	if err := env.CheckWritable(snapshot, uses); err != nil {
		return nil, err
	}
	if err := env.LockRelations(ctx, uses); err != nil {
		return nil, err
	}
	if now, err := env.Catalog(); err != nil || now.Version() != snapshot.Version() {
		return nil, cmp.Or(err, ErrMoved)
	}
	return uses, nil
}

// Of lists the partitions that a plan reads.
func Of(env *Env, snapshot catalog.Snapshot, p *plan.Plan, params []*vector.Vector) []logical.Use {
	uses := slices.Clip(p.Parts)
	for _, a := range p.Choices {
		uses = append(uses, chosen(env, snapshot, a, params)...)
	}
	return uses
}

// Unpruned are the partitions that parameters leave.
func Unpruned(env *Env, snapshot catalog.Snapshot, a *plan.Append, params []*vector.Vector) []types.OID {
	evalEnv := &eval.Env{Env: &env.Eval, Params: params}
	kept, err := a.Prune.Leaves(snapshot, &env.Eval, func(e expr.Expr) (*vector.Vector, bool, error) {
		v, ok := prune.Now(e, evalEnv)
		return v, ok, nil
	})
	if err != nil {
		return a.Leaves
	}
	return kept
}

// chosen lists them, each behind those that it is a partition of.
func chosen(env *Env, snapshot catalog.Snapshot, a *plan.Append, params []*vector.Vector) (uses []logical.Use) {
	var add func(t *desc.Relation)
	add = func(t *desc.Relation) {
		if t.OID != a.Prune.Top.OID {
			add(snapshot.Relation(t.Parents[0]))
			uses = append(uses, logical.Use{Relation: t.OID, Mode: a.Mode})
		}
	}
	for _, oid := range Unpruned(env, snapshot, a, params) {
		add(snapshot.Relation(oid))
	}
	return uses
}

// Router is the catalog of a statement whose rows find their partitions as it runs (table.PartitionLocker): that of its plan until
// a partition turns out to have changed before it was locked, as by CREATE INDEX, and then the latest one. All else that
// the statement uses has been locked since it was planned, and is the same in both.
type Router struct {
	catalog.Snapshot
	env  *Env
	plan *plan.Plan
	ops  *op.Env
	list map[types.OID]bool // the partitions
}

// NewRouter returns the Router of a running plan.
func NewRouter(env *Env, snapshot catalog.Snapshot, p *plan.Plan, ops *op.Env) *Router {
	return &Router{snapshot, env, p, ops, map[types.OID]bool{}}
}

// Entered reports whether rows have gone to a partition. e may be nil.
func (e *Router) Entered(partition types.OID) bool { return e != nil && e.list[partition] }

// Enter locks a partition, once.
func (e *Router) Enter(partition types.OID) (moved bool, err error) {
	if e.list[partition] {
		return false, nil
	}
	env, uses := e.env, []logical.Use{{Relation: partition, Mode: uint8(kv.RowExclusive)}}
	if err := env.LockRelations(e.ops.Context, uses); err != nil {
		return false, err
	}
	now, err := env.Catalog()
	if err != nil {
		return false, err
	}
	if now.Relation(partition) == nil {
		if was := e.Relation(partition); was != nil && derived.KindOf(e.Snapshot, was) != derived.Chunk { // the statement's own triggers have dropped it
			return false, pgerr.Internal("could not open relation with OID %d", partition)
		}
		e.Snapshot = now
		return true, nil
	}
	if moved = now.Version() != e.Version(); moved {
		e.Snapshot = now
	}
	if err := replication.CheckUpsertIdentity(now, e.plan, now.Relation(partition)); err != nil {
		return false, err
	}
	e.list[partition] = true
	return moved, cmp.Or(env.CheckWritable(now, uses), e.touchMarker(partition))
}

// AddAll adds all partitions to what a query and those that rules have added to it use.
func AddAll(snapshot catalog.Snapshot, q *logical.Query) {
	uses := slices.Clone(q.Uses)
	for _, u := range q.Uses {
		r := snapshot.Relation(u.Relation)
		if r == nil || r.Partition == nil {
			continue
		}
		for _, part := range partition.Under(snapshot, r).All[1:] {
			uses = append(uses, logical.Use{Relation: part.OID, Mode: u.Mode})
		}
	}
	q.Uses = uses
	for _, also := range slices.Concat(q.Before, q.After) {
		also.Uses = uses
	}
}
