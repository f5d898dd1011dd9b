package catalog

import (
	"strconv"

	"datapunk/catalog/desc"
	"datapunk/types"
)

// InvalidationLogName returns the name of the relation that has a windowed aggregate's invalidation log.
func InvalidationLogName(view types.OID) string {
	return "pg_invalidations_" + strconv.FormatUint(uint64(view), 10)
}

// InvalidationLog returns that relation, or nil. Its Dataflow has one feed, with the time column of the source.
func InvalidationLog(s Snapshot, view types.OID) *desc.Relation {
	if r := s.RelationNamed(types.PgToast, InvalidationLogName(view)); r != nil && r.Dataflow != nil {
		return r
	}
	return nil
}

type invalidationLogsKey struct{}

// InvalidationLogs returns the logs of all windowed aggregates. The list must not be changed.
func InvalidationLogs(s Snapshot) []*desc.Relation {
	return s.MemoLocal(invalidationLogsKey{}, func() any {
		var list []*desc.Relation
		for _, id := range s.Dependents(desc.ID{Class: desc.ClassSchema, OID: types.PgToast}) {
			if r := s.Relation(id.OID); id.Class == desc.ClassRelation && r != nil && r.Dataflow != nil && r.Dataflow.Log {
				list = append(list, r)
			}
		}
		return list
	}).([]*desc.Relation)
}
