package distsql

import (
	"slices"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/executor/distribution"
	"datapunk/kv"
	"datapunk/kv/shard"
	"datapunk/kv/shard/placement"
	"datapunk/planner/fragment"
	"datapunk/planner/plan"
	"datapunk/sql/logical"
	"datapunk/types"
)

// mixed stands for the colocation of a table whose partitions or children differ.
const mixed = ^uint32(0)

// leaves returns the relations that store a table's rows.
func leaves(snapshot catalog.Snapshot, table *desc.Relation) []*desc.Relation {
	return slices.DeleteFunc(table.InheritanceTree(snapshot), func(r *desc.Relation) bool { return r.Partition != nil })
}

func distributions(snapshot catalog.Snapshot, m *placement.Map) fragment.Distributions {
	known := map[types.OID]fragment.Distribution{}
	return func(table *desc.Relation) fragment.Distribution {
		all, found := known[table.OID]
		if found {
			return all
		}
		for i, leaf := range leaves(snapshot, table) {
			var d fragment.Distribution
			if rule := m.Rule(kv.StorageID(leaf.Storage)); rule != nil {
				d.Colocation, d.Whole = rule.Colocation, rule.Method == placement.Whole
			}
			if column, _, ok := distribution.Of(m, leaf); ok && column > 0 {
				d.Column, _ = table.Column(leaf.Columns[column-1].Name)
			}
			if i > 0 && d != all {
				d = fragment.Distribution{Colocation: mixed}
			}
			all = d
		}
		known[table.OID] = all
		return all
	}
}

// scattered reports whether an index may have a row's entries in another group than the row.
func scattered(snapshot catalog.Snapshot, m *placement.Map, index *desc.Relation) bool {
	table := snapshot.Relation(index.Index.Table)
	if table == nil || table.Storage == index.Storage {
		return false
	}
	rule := m.Rule(kv.StorageID(table.Storage))
	return rule != nil && rule.Method != placement.Whole && !distribution.IndexFollowsRows(m, table, index)
}

// hasStableTrigger reports whether a trigger of a table or of its partitions reads with the snapshot of the statement that fires it.
func hasStableTrigger(snapshot catalog.Snapshot, table types.OID) bool {
	r := snapshot.Relation(table)
	if r == nil {
		return false
	}
	for _, member := range r.InheritanceTree(snapshot) {
		for _, oid := range member.Triggers {
			trigger := snapshot.Get(desc.ClassTrigger, oid).(*desc.TriggerDef)
			if f, ok := snapshot.Get(desc.ClassProc, trigger.Function).(*desc.Function); ok && f.Volatility != 0 {
				return true
			}
		}
	}
	return false
}

// ScopeOf returns what a statement's view has to cover.
func ScopeOf(snapshot catalog.Snapshot, m *placement.Map, q *logical.Query, p *plan.Plan) shard.Scope {
	of := distributions(snapshot, m)
	placed := func(u logical.Use) bool {
		r := snapshot.Relation(u.Relation)
		return r != nil && of(r).Colocation != 0
	}
	tables, global := fragment.References(q)
	global = global || p.Changes() && slices.ContainsFunc(q.Uses, func(u logical.Use) bool { return hasStableTrigger(snapshot, u.Relation) })
	if !global && !slices.ContainsFunc(q.Uses, placed) && !slices.ContainsFunc(tables, func(t *logical.TableRef) bool { return of(t.Relation).Colocation != 0 }) {
		return shard.Unplaced
	}
	for _, root := range p.Trees() {
		plan.Walk(root, func(n plan.Node) {
			switch n := n.(type) {
			case *plan.Scan:
				global = global || n.Index != nil && scattered(snapshot, m, n.Index)
			case *plan.FileScan:
				global = global || n.Rows.Function == Function
			}
		})
	}
	if global || !fragment.OneBucket(q, tables, of) {
		return shard.Global
	}
	return shard.OneShard
}
