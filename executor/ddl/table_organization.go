package ddl

import (
	"slices"
	"strings"

	"datapunk/catalog/desc"
	"datapunk/catalog/partition"
	"datapunk/executor/distribution"
	"datapunk/internal/optimization"
	"datapunk/internal/pgerr"
	"datapunk/internal/setting"
	"datapunk/internal/threshold"
	"datapunk/kv"
	"datapunk/kv/shard/placement"
	"datapunk/sql/bind"
	"datapunk/types"
)

// isOrganization reports whether option, given as name or name=value, is the storage parameter that chooses between
// storing rows in primary key order and in insertion order.
func isOrganization(option string) bool {
	name, _, _ := strings.Cut(option, "=")
	return name == desc.OrganizationParameter
}

// wantsInsertionOrder reports whether a table should store its rows in insertion order, like a heap, instead of in
// primary key order. Its storage parameter decides. Without one, a partition follows its parent, and other tables
// follow the setting setting.DefaultOrganization, except those that extensions and built-in features create for their own
// use.
func (x storageDDL) wantsInsertionOrder(r *desc.Relation) (bool, error) {
	c, named := x.Writer.Snapshot(), partition.Parameter(r.Options, desc.OrganizationParameter)
	switch {
	case r.Kind != desc.Table && named != "":
		return false, pgerr.Unsupported("parameter \"%s\" for a %s", desc.OrganizationParameter, relationKindNames[r.Kind])
	case r.Kind != desc.Table || named != "":
		return strings.EqualFold(named, desc.InsertionOrder), nil
	case r.Bound != nil:
		return c.Relation(r.Parents[0]).ByInsertion, nil
	case x.Extension != 0 || setting.DefaultOrganization.In(x.Env.Settings) != desc.InsertionOrder:
		return false, nil
	}
	origin := x.env.Bind("", c, nil, false).Origin
	return origin.Kind == bind.FromUser || origin.UserTables, nil
}

// applyOrganization converts a table between primary key order and insertion order, after SET or RESET of the storage
// parameter that selects one. Its partitions lose their own parameter, and are converted too.
func (x storageDDL) applyOrganization(oid types.OID) error {
	r := x.Writer.Snapshot().Relation(oid)
	byInsertion, err := x.wantsInsertionOrder(r)
	switch {
	case err != nil:
	case r.AwaitsKeyOrder() && (!byInsertion || r.OpaqueKeys):
		err = x.reorganize(r, byInsertion)
	case byInsertion == (r.Organization() == desc.InsertionOrder):
	case r.Reordered:
		err = x.changeRelation(oid, func(r *desc.Relation) { r.Reordered = false })
	default:
		err = x.reorganize(r, byInsertion)
	}
	if err != nil || r.Partition == nil {
		return err
	}
	return x.eachChild(r, func(child *desc.Relation) error {
		if err := x.checkRelationOwner(child); err != nil {
			return err
		}
		if err := x.changeRelation(child.OID, func(c *desc.Relation) { c.Options = slices.DeleteFunc(c.Options, isOrganization) }); err != nil {
			return err
		}
		return x.applyOrganization(child.OID)
	})
}

// reorganize rewrites a locked table in insertion order or in primary key order. If its rows are not, and never were,
// stored by a primary key, the two orders are the same, and only the descriptor changes.
func (x storageDDL) reorganize(old *desc.Relation, byInsertion bool) error {
	r := old.Clone()
	r.Reordered = false
	if x.setOrganization(r, byInsertion); r.ImmediateKey() == nil && !r.OpaqueKeys {
		return x.Writer.Put(x.Context, r)
	}
	return x.backfill().Rewrite(old, r, nil, nil)
}

// keepsStorageKeys reports whether a key constraint can be added or dropped without a rewrite, by leaving rows and index
// entries under the keys that they are stored by now. An empty table is rewritten, since that costs nothing. So is a
// distributed one, whose keys determine the shards of its rows, and one that an extension's script changes.
func (x storageDDL) keepsStorageKeys(r *desc.Relation) (bool, error) {
	rule := distribution.MapOf(x.Txn).Rule(kv.StorageID(r.Storage))
	if r.Partition != nil || distribution.SpecOf(r).Column != "" || rule != nil && rule.Method != placement.Whole ||
		x.Extension != 0 {
		return false, nil
	}
	if x.env.DryRun {
		return true, nil
	}
	empty, err := x.isEmpty(r)
	return !empty, err
}

// leavesUnsorted reports whether ADD PRIMARY KEY only builds an index, and leaves it to the next rewrite to sort the table by
// the key (desc.Relation.AwaitsKeyOrder). It does so for a large table whose other indexes a rewrite would build again.
//
// Lookups by key take two steps until then. So the table is sorted at once if it is being loaded, which is assumed of one
// without indexes and during the restore of a dump, or if it was or is meant to be in key order.
func (x storageDDL) leavesUnsorted(r *desc.Relation) (bool, error) {
	c := x.Writer.Snapshot()
	stats, _ := c.Get(desc.ClassStatistics, r.OID).(*desc.Statistics)
	if stats == nil || stats.Emptied || stats.Rows < threshold.MinUnsortedKeyRows || len(r.Indexes) == 0 || !x.Env.Uses(optimization.KeyAsIndex) {
		return false, nil
	}
	restoring := !setting.CheckFunctionBodies.In(x.Env.Settings) // every dump turns it off
	if restoring || r.OpaqueKeys || partition.Parameter(r.Options, desc.OrganizationParameter) != "" ||
		x.Online != nil || r.Bound != nil || r.Compressed() || x.env.Bind("", c, nil, false).Origin.Kind != bind.FromUser {
		return false, nil
	}
	return x.keepsStorageKeys(r)
}

// setOrganization marks a table's descriptor as being in insertion order or in primary key order. In key order the
// primary key needs no separate index, so that index's storage is dropped. The caller must then rewrite the table.
func (x storageDDL) setOrganization(r *desc.Relation, byInsertion bool) {
	r.ByInsertion, r.Primary = byInsertion, 0
	if key := r.ImmediateKey(); key != nil && !byInsertion {
		r.Primary = key.Index
		x.Txn.DropStorage(kv.StorageID(x.Writer.Snapshot().Relation(key.Index).Storage))
	}
}
