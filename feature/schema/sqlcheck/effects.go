package sqlcheck

import (
	"maps"
	"slices"

	pg "github.com/pganalyze/pg_query_go/v6"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/ext"
	"datapunk/ext/engine/dryrun"
	"datapunk/kv"
)

// reportEffects reports what DDL does to the relations that existed before the script. Others have no users yet.
func (c *checker) reportEffects(node *pg.Node, effects dryrun.Effects, before, after catalog.Snapshot) {
	for _, oid := range slices.Sorted(maps.Keys(effects.Locks)) {
		old, mode := before.Relation(oid), effects.Locks[oid]
		if old == nil || oid < desc.FirstUser || c.original.Relation(oid) == nil || old.Index != nil && effects.Locks[old.Index.Table] >= mode {
			continue
		}
		name, blocking := ext.QualifiedName(before, old), mode.Conflicts(kv.RowExclusive)
		c.report(warningIf(blocking), "lock", finding("takes %s on %s", mode, name).WithHint("It blocks %s.", blockedBy(mode)))
		if !old.HasRows() || old.Partition != nil {
			continue
		}
		now, storage := after.Relation(oid), kv.StorageID(old.Storage)
		switch {
		case now == nil:
			c.report(levelWarning, "data_loss", finding("drops %s", name))
			continue
		case now.Storage != old.Storage && node.GetTruncateStmt() != nil:
			c.report(levelWarning, "data_loss", finding("removes all rows of %s", name))
		case now.Storage != old.Storage:
			c.report(levelWarning, "rewrite", finding("rewrites %s and its indexes", name))
		case effects.Scanned[storage]:
			e := finding("scans %s", name)
			if blocking {
				e.Hint = onlineAlternative(node)
			}
			c.report(warningIf(blocking), "scan", e)
		}
		c.reportColumns(name, old, now, effects.Probed[storage])
	}
}

func (c *checker) reportColumns(table string, old, now *desc.Relation, probed bool) {
	for i, column := range now.Columns {
		switch added := i >= len(old.Columns); {
		case !added && column.Dropped && !old.Columns[i].Dropped:
			c.report(levelWarning, "data_loss", finding(`drops column "%s" of %s`, old.Columns[i].Name, table))
		case added && probed && column.NotNull && column.Default == "" && column.Identity == 0:
			c.report(levelWarning, "not_null", finding(`adding column "%s" fails unless %s is empty`, column.Name, table).WithHint("Give it a default."))
		}
	}
}

func blockedBy(mode kv.Mode) string {
	switch {
	case mode.Conflicts(kv.AccessShare):
		return "reads and writes"
	case mode.Conflicts(kv.RowExclusive):
		return "writes"
	}
	return "neither reads nor writes"
}

// onlineAlternative says how to do a statement's scan without blocking writers.
func onlineAlternative(node *pg.Node) string {
	if node.GetIndexStmt() != nil || node.GetReindexStmt() != nil {
		return "Use CONCURRENTLY."
	}
	for _, command := range node.GetAlterTableStmt().GetCmds() {
		switch command.GetAlterTableCmd().GetDef().GetConstraint().GetContype() {
		case pg.ConstrType_CONSTR_CHECK, pg.ConstrType_CONSTR_FOREIGN:
			return "Add the constraint as NOT VALID, then VALIDATE it in another transaction."
		case pg.ConstrType_CONSTR_UNIQUE:
			return "Create the index CONCURRENTLY, then add the constraint USING INDEX."
		}
	}
	return ""
}
