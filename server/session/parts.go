package session

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/catalog/partition"
	"datapunk/internal/pgerr"
	"datapunk/kv"
	"datapunk/planner/plan"
	"datapunk/server/replication"
	"datapunk/sql/eval"
	"datapunk/sql/expr"
	"datapunk/sql/logical"
	"datapunk/sql/prune"
	"datapunk/types"
	"datapunk/types/vector"
)

// Of a partitioned table a statement locks the partitions that it reads, which its plan says, and those to which rows go
// when they do. A partition that it has nothing to do with may be locked, dropped or changed by others meanwhile. DROP and
// DETACH lock the partitioned table too, so that no partition is gone when its lock is granted.

// errMoved says that the catalog has changed between planning a statement and locking what it reads.
var errMoved = errors.New("session: catalog has changed")

// untilStill prepares a statement until nothing changes meanwhile. Locks that it has got stay, so it comes to an end.
func untilStill(prepare func() (*execution, error)) (*execution, error) {
	for {
		x, err := prepare()
		if err != errMoved {
			return x, err
		}
	}
}

// lockParts locks the partitions that a plan reads when it runs with some parameters, and lists them. The error is errMoved
// if the catalog has changed while the locks were awaited.
func (s *Session) lockParts(ctx context.Context, snapshot catalog.Snapshot, p *plan.Plan, params []*vector.Vector) ([]logical.Use, error) {
	if len(p.Parts)+len(p.Choices) == 0 || s.kind == fragmentWorker { // the statement that it works for has locked them
		return nil, nil
	}
	uses := s.partsOf(snapshot, p, params)
	if err := s.writable(snapshot, uses); err != nil {
		return nil, err
	}
	if err := s.lockRelations(ctx, uses); err != nil {
		return nil, err
	}
	if now, err := s.snapshot(); err != nil || now.Version() != snapshot.Version() {
		return nil, cmp.Or(err, errMoved)
	}
	return uses, nil
}

// partsOf lists them.
func (s *Session) partsOf(snapshot catalog.Snapshot, p *plan.Plan, params []*vector.Vector) []logical.Use {
	uses := slices.Clip(p.Parts)
	for _, a := range p.Choices {
		uses = append(uses, s.chosen(snapshot, a, params)...)
	}
	return uses
}

// unpruned are the partitions that parameters leave.
func (s *Session) unpruned(snapshot catalog.Snapshot, a *plan.Append, params []*vector.Vector) []types.OID {
	env := &eval.Env{Env: &s.env, Params: params}
	kept, err := a.Prune.Leaves(snapshot, &s.env, func(e expr.Expr) (*vector.Vector, bool, error) {
		v, ok := prune.Now(e, env)
		return v, ok, nil
	})
	if err != nil {
		return a.Leaves
	}
	return kept
}

// chosen lists them, each behind those that it is a partition of.
func (s *Session) chosen(snapshot catalog.Snapshot, a *plan.Append, params []*vector.Vector) (uses []logical.Use) {
	var add func(t *desc.Relation)
	add = func(t *desc.Relation) {
		if t.OID != a.Prune.Top.OID {
			add(snapshot.Relation(t.Parents[0]))
			uses = append(uses, logical.Use{Relation: t.OID, Mode: a.Mode})
		}
	}
	for _, oid := range s.unpruned(snapshot, a, params) {
		add(snapshot.Relation(oid))
	}
	return uses
}

// entered is the catalog of a statement whose rows find their partitions as it runs (table.Entered): that of its plan until
// a partition turns out to have changed before it was locked, as by CREATE INDEX, and then the latest one. All else that
// the statement uses has been locked since it was planned, and is the same in both.
type entered struct {
	catalog.Snapshot
	x    *execution
	list map[types.OID]bool // the partitions
}

// Enter locks a partition, once.
func (e *entered) Enter(partition types.OID) (moved bool, err error) {
	if e.list[partition] {
		return false, nil
	}
	s, uses := e.x.session, []logical.Use{{Relation: partition, Mode: uint8(kv.RowExclusive)}}
	if err := s.lockRelations(e.x.env.Context, uses); err != nil {
		return false, err
	}
	now, err := s.snapshot()
	if err != nil {
		return false, err
	}
	if now.Relation(partition) == nil { // the statement's own triggers have dropped it
		return false, pgerr.Internal("could not open relation with OID %d", partition)
	}
	if moved = now.Version() != e.Version(); moved {
		e.Snapshot = now
	}
	if err := replication.CheckUpsertIdentity(now, e.x.plan, now.Relation(partition)); err != nil {
		return false, err
	}
	e.list[partition] = true
	return moved, cmp.Or(s.writable(now, uses), e.touchMarker(partition))
}

// wholeFamilies adds all partitions to what a query and those that rules have added to it use.
func wholeFamilies(snapshot catalog.Snapshot, q *logical.Query) {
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
