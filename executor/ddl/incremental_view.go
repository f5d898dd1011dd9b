package ddl

import (
	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/kv"
	"datapunk/types"
)

// SetDataflow stores d, the maintenance plan of an incrementally maintained view, in the hidden relation that holds the
// view's intermediate state. It creates that relation if necessary, or drops it if d is nil. If fresh is true, any
// existing state is discarded.
func (x *Executor) SetDataflow(view types.OID, d *desc.Dataflow, fresh bool) error {
	j := x.authorizer()
	if err := j.lock(view, kv.AccessExclusive); err != nil {
		return err
	}
	if old := catalog.DataflowState(x.Writer.Snapshot(), view); old != nil && d != nil && !fresh {
		return j.changeRelation(old.OID, func(r *desc.Relation) { r.Dataflow = d })
	} else if old != nil {
		if err := j.drops().deleteObject(old.ID()); err != nil {
			return err
		}
	}
	if d == nil {
		return nil
	}
	state, err := j.tables().newRelation(types.PgToast, catalog.DataflowName(view), desc.StateKind)
	if err != nil {
		return err
	}
	state.Owner, state.Dataflow, state.Replica = desc.Superuser, d, 'n'
	state.Depends = []desc.Need{{On: desc.ID{Class: desc.ClassRelation, OID: view}, Kind: desc.Internal}}
	return x.Writer.Put(x.Context, state)
}
