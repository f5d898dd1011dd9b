package catalog

import (
	"strconv"

	"datapunk/catalog/desc"
	"datapunk/types"
)

// DataflowName returns the name of an incremental view's state relation.
func DataflowName(view types.OID) string { return "pg_state_" + strconv.FormatUint(uint64(view), 10) }

// DataflowState returns the state relation of a view, or nil.
func DataflowState(s Snapshot, view types.OID) *desc.Relation {
	if r := s.RelationNamed(types.PgToast, DataflowName(view)); r != nil && r.Dataflow != nil {
		return r
	}
	return nil
}

type dataflowsKey struct{}

// DataflowStates returns the state relations of all incremental views. The list must not be changed.
func DataflowStates(s Snapshot) []*desc.Relation {
	return s.MemoLocal(dataflowsKey{}, func() any {
		var list []*desc.Relation
		for _, id := range s.Dependents(desc.ID{Class: desc.ClassSchema, OID: types.PgToast}) {
			if r := s.Relation(id.OID); id.Class == desc.ClassRelation && r != nil && r.Dataflow != nil && !r.Dataflow.Log {
				list = append(list, r)
			}
		}
		return list
	}).([]*desc.Relation)
}
