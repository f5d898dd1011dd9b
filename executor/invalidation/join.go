package invalidation

import (
	"bytes"
	"slices"

	"datapunk/catalog"
	"datapunk/catalog/derived"
	"datapunk/catalog/desc"
	"datapunk/catalog/partition"
	"datapunk/catalog/token"
	"datapunk/types"
	"datapunk/types/vector"
)

// join is a relation other than the source that an aggregate reads and follows. A change of it invalidates all times.
type join struct {
	log, table *desc.Relation
	columns    []string // nil for all
}

type joinsKey struct{}

// joinsOf returns the joins of all aggregates that follow every commit, including the views and the relations behind them.
func joinsOf(c catalog.Snapshot) []join {
	return c.Memo(joinsKey{}, func() any {
		var joins []join
		for _, log := range catalog.InvalidationLogs(c) {
			aggregate := c.Relation(log.Dataflow.View)
			if aggregate == nil || !aggregate.Follow().All() {
				continue
			}
			views := []*desc.Relation{aggregate}
			for i := 0; i < len(views); i++ {
				for _, e := range derived.Sources(c, views[i]) {
					if e.From == nil || e.From.OID == log.Dataflow.Feeds[0].Table || !names(views[i], e.From.OID) || slices.Contains(views, e.From) {
						continue
					}
					if e.From.Kind == desc.ViewKind {
						views = append(views, e.From)
					} else if e.From.Secured {
						e.Columns = nil
					}
					joins = append(joins, join{log, e.From, e.Columns})
				}
			}
		}
		return joins
	}).([]join)
}

// names reports whether the query of a view has a relation in FROM, as opposed to the body of a function.
func names(view *desc.Relation, relation types.OID) bool {
	for t := range token.All(view.View.Query) {
		if t.Kind == token.Relation && t.Number == relation {
			return true
		}
	}
	return false
}

// joinsWith returns the joins with a table or with one of its ancestors.
func joinsWith(c catalog.Snapshot, table *desc.Relation) (list []join) {
	if len(catalog.InvalidationLogs(c)) == 0 {
		return nil
	}
	for _, j := range joinsOf(c) {
		if inherits(c, table, j.table.OID) {
			list = append(list, j)
		}
	}
	return list
}

func inherits(c catalog.Snapshot, r *desc.Relation, ancestor types.OID) bool {
	return r != nil && (r.OID == ancestor || slices.ContainsFunc(r.Parents, func(p types.OID) bool { return inherits(c, c.Relation(p), ancestor) }))
}

// JoinedLogs returns the logs of the aggregates that follow a relation other than their source.
func JoinedLogs(c catalog.Snapshot, r *desc.Relation) (logs []*desc.Relation) {
	for _, j := range joinsWith(c, r) {
		logs = append(logs, j.log)
	}
	return logs
}

// tracker returns the function that finds the times which the change of a row invalidates.
func (j join) tracker(table *desc.Relation) tracker {
	var used []int
	for i, c := range table.Columns {
		if !c.Dropped && (j.columns == nil || slices.Contains(j.columns, c.Name)) {
			used = append(used, i)
		}
	}
	return func(before, after []*vector.Vector, i int) partition.Range {
		if before == nil || after == nil || slices.ContainsFunc(used, func(k int) bool { return differ(before[k], after[k], i) }) {
			return partition.AllKeys
		}
		return noKeys
	}
}

func differ(a, b *vector.Vector, i int) bool {
	if a == nil || b == nil || a.Null(i) != b.Null(i) {
		return true
	}
	return !a.Null(i) && !bytes.Equal(vector.AppendDatum(nil, a, i), vector.AppendDatum(nil, b, i))
}
