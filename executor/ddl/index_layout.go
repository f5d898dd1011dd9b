package ddl

import (
	"slices"

	"datapunk/catalog/access"
	"datapunk/catalog/desc"
	"datapunk/catalog/system"
	"datapunk/executor/distribution"
	"datapunk/index/inverted"
	"datapunk/index/ranked"
	"datapunk/internal/optimization"
	"datapunk/internal/pgerr"
)

// canCompact returns the value of IndexDef.Compact for an index of r that is about to be built.
func (x indexDDL) canCompact(r *desc.Relation, def *desc.IndexDef) bool {
	return access.CanCompact(r, def, x.Writer.Snapshot().Type)
}

// canStoreLists returns the value of IndexDef.PostingLists for an index of r that is about to be built. The merger does not
// see temporary tables, and would be far from those in other Raft groups.
func (x indexDDL) canStoreLists(r *desc.Relation, def *desc.IndexDef, options []string) bool {
	if def.Method != "gin" || !inverted.FastUpdate(options) || r.Partition != nil || r.Persistence == desc.Temp ||
		distribution.SpecOf(r) != (distribution.Spec{}) || distribution.Placed(x.Txn, r) || !x.Env.Uses(optimization.PostingLists) {
		return false
	}
	return x.Writer.Admits(x.Context, &desc.Relation{OID: desc.FirstUser, Kind: desc.Index, Index: &desc.IndexDef{Method: def.Method, PostingLists: true}})
}

// chooseLayout sets IndexDef.Compact and PostingLists for a new index, and tells the user if a BRIN index will not be small.
func (x indexDDL) chooseLayout(r *desc.Relation, name string, def *desc.IndexDef, options []string) {
	def.PostingLists = x.canStoreLists(r, def, options)
	if def.Compact = x.canCompact(r, def); def.Method == "brin" && !def.Compact && def.Parent == 0 && r.Persistence != desc.Temp {
		x.notice(pgerr.SuccessfulCompletion, "BRIN index \"%s\" will have an entry for each row: "+
			"range summaries need plain columns with minmax classes, no predicate, and column segments", name)
	}
}

// checkFixedOptions rejects a change of the storage parameters on which the entries of an extension's index depend.
func checkFixedOptions(index *desc.Relation, before []string) error {
	m := access.Custom(index.Index.Method)
	if m == nil {
		return nil
	}
	was, is := ranked.ParseOptions(m.Options, before), ranked.ParseOptions(m.Options, index.Options)
	for _, o := range m.Options {
		if was[o.Name] != is[o.Name] {
			return pgerr.Unsupported("changing parameter \"%s\" of a %s index", o.Name, index.Index.Method).WithHint("Create a new index.")
		}
	}
	return nil
}

// withDefaultClass gives a key of a constraint the default operator class of its type, if that derives its keys.
func (x indexDDL) withDefaultClass(k desc.IndexKey) desc.IndexKey {
	t, derived := x.Writer.Snapshot().Type(k.Type), k
	class := system.OwnDefault(x.Writer.Snapshot(), "btree", t)
	if class == nil || x.backfill().Binder().SetOperatorClass(&derived, class) != nil || derived.Function == 0 {
		return k
	}
	return derived
}

// checkDerivedKeys rejects the uses of an index with derived keys that need to compare them with keys outside of it.
func checkDerivedKeys(r *desc.Relation, def *desc.IndexDef) error {
	if !def.HasDerivedKey() {
		return nil
	} else if def.Primary {
		return pgerr.Unsupported("a primary key by an operator class with its own comparison function").WithHint("Use UNIQUE and NOT NULL.")
	}
	lacks := func(p desc.PartitionKey) bool {
		return !slices.ContainsFunc(def.Keys, func(k desc.IndexKey) bool { return p.Column != 0 && k.Column == p.Column && k.Function == 0 })
	}
	if def.Unique && r.Partition != nil && slices.ContainsFunc(r.Partition.Keys, lacks) {
		return pgerr.Unsupported("a unique index across partitions by an operator class with its own comparison function").
			WithHint("Include the partition key with its default operator class.")
	}
	return nil
}
