package invalidation

import (
	"bytes"
	"slices"

	"datapunk/catalog"
	"datapunk/catalog/derived"
	"datapunk/catalog/desc"
	"datapunk/catalog/partition"
	"datapunk/catalog/privilege"
	"datapunk/catalog/token"
	"datapunk/internal/sliceutil"
	"datapunk/types"
	"datapunk/types/vector"
)

// join is a relation that an aggregate reads besides its source, which may be the source again. A change of it invalidates all times.
type join struct {
	log, table *desc.Relation
	columns    []string // nil for all
	// denied means that the aggregate's owner lacks TRIGGER on the table. Its writers then ignore the log, whose lock could block them.
	denied bool
}

type joinsKey struct{}

// joinsOf returns the joins of all aggregates, including the views and the relations behind them. Of an aggregate that does not follow
// every commit, it has only those with its own source.
func joinsOf(c catalog.Snapshot) []join {
	return c.Memo(joinsKey{}, func() any {
		var joins []join
		for _, log := range catalog.InvalidationLogs(c) {
			aggregate := c.Relation(log.Dataflow.View)
			if aggregate == nil {
				continue
			}
			views, source := []*desc.Relation{aggregate}, log.Dataflow.Feeds[0].Table
			for i := 0; i < len(views); i++ {
				for _, e := range derived.Sources(c, views[i]) {
					if e.From == nil || e.From.OID == source && Reads(c, aggregate, source) < 2 || !names(views[i], e.From.OID) || slices.Contains(views, e.From) {
						continue
					}
					if e.From.Kind == desc.ViewKind {
						views = append(views, e.From)
					} else if e.From.Secured {
						e.Columns = nil
					}
					if !aggregate.FollowsCommits() && !partition.Descends(c, e.From, source) {
						continue
					}
					denied := e.From.Kind != desc.ViewKind && !partition.Descends(c, e.From, source) &&
						privilege.Relation(e.From).Allows(c, aggregate.Owner, desc.Trigger) != nil
					joins = append(joins, join{log, e.From, e.Columns, denied})
				}
			}
		}
		return joins
	}).([]join)
}

// Unfollowed returns a table whose changes an aggregate misses because its owner lacks TRIGGER on it, or nil.
func Unfollowed(c catalog.Snapshot, aggregate types.OID) *desc.Relation {
	return sliceutil.First(joinsOf(c), func(j join) bool { return j.denied && j.log.Dataflow.View == aggregate }).table
}

// Reads returns 0, 1 or 2 for how often the query of a view names a source or its chunks, including through plain views.
func Reads(c catalog.Snapshot, view *desc.Relation, source types.OID) int {
	return countReads(c, view, source, map[types.OID]int{})
}

func countReads(c catalog.Snapshot, view *desc.Relation, source types.OID, known map[types.OID]int) (n int) {
	if count, found := known[view.OID]; found {
		return count
	}
	known[view.OID] = 0 // views can form a cycle
	for t := range token.All(view.View.Query) {
		switch r := c.Relation(t.Number); {
		case t.Kind != token.Relation || r == nil:
		case partition.Descends(c, r, source):
			n++
		case r.Kind == desc.ViewKind:
			n += countReads(c, r, source, known)
		}
	}
	known[view.OID] = min(n, 2)
	return min(n, 2)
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
func joinsWith(c catalog.Snapshot, table *desc.Relation) []join {
	if len(catalog.InvalidationLogs(c)) == 0 {
		return nil
	}
	return sliceutil.Filter(joinsOf(c), func(j join) bool { return !j.denied && partition.Inherits(c, table, j.table.OID) })
}

// JoinedLogs returns the logs of the aggregates that follow a relation as a join.
func JoinedLogs(c catalog.Snapshot, r *desc.Relation) []*desc.Relation {
	return sliceutil.Map(joinsWith(c, r), func(j join) *desc.Relation { return j.log })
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
