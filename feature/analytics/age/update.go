package age

import (
	"fmt"
	"maps"
	"slices"

	"datapunk/ext"
	"datapunk/feature/analytics/age/agtype"
	"datapunk/feature/analytics/age/compile"
	"datapunk/feature/analytics/age/cypher"
	"datapunk/feature/analytics/age/raise"
	"datapunk/internal/pgerr"
	"datapunk/types"
)

// assigner returns a function that applies SET or REMOVE to a row. It locks and rereads the targets before it evaluates any
// value, and only locks them once the attempt is stale (retry.go). It reports false if a policy withheld a target.
func (x *execution) assigner(clause string, list []cypher.Assignment) func(row) bool {
	var slots []int
	var evaluators []func(row) any
	for _, a := range list {
		slots, evaluators = append(slots, x.slotOf(a.Variable, clause)), append(evaluators, x.evaluator(a.Value))
	}
	return func(r row) bool {
		found := true
		for _, slot := range slots {
			found = x.reread(r[slot], "SELECT properties FROM ONLY %s WHERE id"+isID+" FOR NO KEY UPDATE", nil) && found
		}
		if x.stale {
			return false
		}
		x.refresh(r)
		for i, value := range mapList(evaluators, func(evaluate func(row) any) any { return evaluate(r) }) {
			base := "properties"
			if list[i].Replace {
				base = "'{}'"
			}
			if r[slots[i]] != agtype.Null {
				x.reread(r[slots[i]], "UPDATE ONLY %s SET properties = ag_catalog._patch("+base+", $2) WHERE id"+isID+" RETURNING properties", mapOf(value))
			}
		}
		return found
	}
}

func (x *execution) slotOf(variable, clause string) int {
	slot := compile.Lookup(x.scope, variable)
	if slot < 0 {
		raise.Errorf(pgerr.InvalidColumnReference, "undefined reference to variable %s in %s clause", variable, clause)
	}
	return slot
}

// reread runs a statement on the table of an entity, and notes the properties that it returns. A SELECT is skipped if the
// clause has read them already.
func (x *execution) reread(stored, sql string, patch any) (found bool) {
	if stored == agtype.Null {
		return true
	}
	e := entityOf(agtype.Decode(stored), "only a vertex or an edge can be updated")
	if _, known := x.changed[e.ID]; known && patch == nil || x.deleted[e.ID] {
		return true
	}
	current := ""
	for _, r := range x.query(fmt.Sprintf(sql, x.graph.Table(e.Label)), agtype.Encode(e.ID), agtype.Encode(patch)) {
		x.changed[e.ID], current = mapOf(agtype.Decode(r[0])), r[0]
	}
	x.check(e, current)
	return current != ""
}

// refresh gives all entities in a row their current properties.
func (x *execution) refresh(r row) {
	if len(x.changed) == 0 {
		return
	}
	for i, stored := range r {
		x.bind(r, i, x.refreshed(agtype.Decode(stored)))
	}
}

func (x *execution) refreshed(value any) any {
	current := func(e agtype.Entity) agtype.Entity {
		if p, ok := x.changed[e.ID]; ok {
			e.Properties = p
		}
		return e
	}
	switch v := value.(type) {
	case agtype.Vertex:
		return agtype.Vertex(current(agtype.Entity(v)))
	case agtype.Edge:
		return agtype.Edge(current(agtype.Entity(v)))
	case agtype.Path:
		return agtype.Path(mapList(v, x.refreshed))
	case agtype.List:
		return mapList(v, x.refreshed)
	case agtype.Map:
		m := slices.Clone(v)
		for i, p := range m {
			m[i].Value = x.refreshed(p.Value)
		}
		return m
	}
	return value
}

func (x *execution) delete(c *cypher.Clause) {
	byLabel := map[string][]agtype.Entity{}
	for _, item := range c.Items {
		if item.Expr.Op == cypher.Variable {
			x.slotOf(item.Expr.Name, c.Kind)
		}
		evaluate := x.evaluator(item.Expr)
		for _, r := range x.rows {
			v := evaluate(r)
			path, ok := v.(agtype.Path)
			if !ok && v != nil {
				path = agtype.Path{v}
			}
			for _, v := range path {
				e := entityOf(v, "DELETE clause can only delete vertices, edges and paths")
				byLabel[e.Label] = append(byLabel[e.Label], e)
			}
		}
	}
	var vertices []int64
	for _, label := range slices.Sorted(maps.Keys(byLabel)) {
		for batch := range slices.Chunk(byLabel[label], idBatch) {
			if ids := x.deleteFrom(label, batch); !x.graph.Has(label, true) {
				vertices = append(vertices, ids...)
			}
		}
	}
	x.retryIfStale()
	for ids := range slices.Chunk(vertices, idBatch) {
		x.deleteEdges("start_id", idList(ids), c.Detach)
		x.deleteEdges("end_id", idList(ids), c.Detach)
	}
}

// deleteFrom deletes entities of one label, and returns the ids of those that it has found.
func (x *execution) deleteFrom(label string, entities []agtype.Entity) (deleted []int64) {
	ids, current := mapList(entities, func(e agtype.Entity) any { return e.ID }), map[int64]string{}
	for _, r := range x.query("DELETE FROM ONLY "+x.graph.Table(label)+" WHERE id"+inIDs+" RETURNING ag_catalog.graphid_to_agtype(id), properties", agtype.Encode(ids)) {
		id := agtype.Integer(agtype.Decode(r[0]))
		x.deleted[id], current[id], deleted = true, r[1], append(deleted, id)
	}
	for _, e := range entities {
		x.check(e, current[e.ID])
	}
	return deleted
}

// deleteEdges makes sure that no edge refers to deleted vertices. The graph's owner looks for them, since policies may hide some
// from the current role, which has to delete them.
func (x *execution) deleteEdges(column, ids string, detach bool) {
	find := "SELECT DISTINCT ag_catalog.int8_to_agtype(tableoid::int8) FROM " + x.graph.Table(compile.EdgeRoot) + " WHERE " + column + inIDs
	tables := x.queryAsOwner(ext.Query{SQL: find}, ids)
	if detach && tables != nil {
		snapshot := raise.Must(x.Catalog())
		for _, r := range tables {
			table := snapshot.Relation(types.OID(agtype.Integer(agtype.Decode(r[0]))))
			x.query("DELETE FROM ONLY "+ext.QualifiedName(snapshot, table)+" WHERE "+column+inIDs, ids)
		}
		if tables = x.queryAsOwner(ext.Query{SQL: find}, ids); tables != nil {
			raise.Errorf(pgerr.InsufficientPrivilege, "cannot delete a vertex whose edges are protected by a row-level security policy or a trigger")
		}
	}
	if tables != nil {
		raise.Errorf(pgerr.ForeignKeyViolation, "Cannot delete a vertex that has edge(s). Delete the edge(s) first, or try DETACH DELETE.")
	}
	if x.Setting("transaction_isolation") != "read committed" && x.queryAsOwner(ext.Query{SQL: find, Newest: true}, ids) != nil {
		raise.Errorf(pgerr.TRSerializationFailure, "could not serialize access due to a concurrently created edge")
	}
}
