package ddl

import (
	"cmp"
	"slices"
	"strings"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/catalog/partition"
	"datapunk/catalog/system"
	"datapunk/executor/distribution"
	"datapunk/internal/pgerr"
	"datapunk/kv"
	"datapunk/types"
	"datapunk/types/vector"
)

// BeginPartition prepares the executor to create a partition automatically, for a row that an INSERT cannot route. The
// inserting statement must have locked the partitioned table. BeginPartition locks the descriptors that will change.
// From then on the executor takes no lock that blocks a reader or a writer, and the new partition belongs to the owner
// of its parent.
func (x *Executor) BeginPartition(table *desc.Relation) error {
	x.User, x.extending = desc.Superuser, table.OID
	changed := append([]types.OID{table.OID}, table.References...)
	for _, f := range table.ForeignKeys {
		changed = append(changed, f.Target)
	}
	slices.Sort(changed)
	for _, oid := range changed {
		if err := x.Writer.Lock(x.Context, desc.ID{Class: desc.ClassRelation, OID: oid}); err != nil {
			return err
		}
	}
	return nil
}

// RemovalMode returns the lock that dropping a partition takes on its table.
func RemovalMode(c catalog.Snapshot, table *desc.Relation) kv.Mode {
	if table != nil && partition.Automatic(table) && partition.Of(c, table).Default == 0 {
		return kv.ShareUpdateExclusive
	}
	return kv.AccessExclusive
}

// ReleasePartition takes a partition out of the foreign keys that reference its table, so that it can be dropped alone.
// It fails if a row is referenced. The caller must have locked the partition and called BeginPartition. No user of a
// referencing table is blocked: whoever references a row has locked its partition.
func (x *Executor) ReleasePartition(partition types.OID) error {
	return x.authorizer().foreignKeys().removeGuards(partition)
}

// PartitionName reserves an unused name for a partition in a schema. If another table's partition has it, the name of the
// table's schema is put in front.
func (x *Executor) PartitionName(table *desc.Relation, schema types.OID, suffix string) (name string, err error) {
	taken := func(name string) bool {
		var found bool
		if err == nil {
			found, err = x.editor().claimName(desc.Lookup{Class: desc.ClassRelation, Namespace: schema, Name: name})
		}
		return err == nil && (found || x.Writer.Snapshot().TypeNamed(schema, name) != nil)
	}
	prefix := cmp.Or(partition.Parameter(table.Options, partition.PrefixParameter), table.Name)
	if schema != table.Schema && taken(desc.MakeName(prefix, "", suffix)) {
		prefix = x.Writer.Snapshot().Schema(table.Schema).Name + "_" + prefix
	}
	name = desc.ChooseName(prefix, "", suffix, taken)
	return name, err
}

// applyPartitioning validates the storage parameters for automatic partitioning in a new or changed table descriptor.
// If partition.ByParameter is set, it first converts the table to a partitioned one.
func (x inheritanceDDL) applyPartitioning(r *desc.Relation) error {
	if column := partition.Parameter(r.Options, partition.ByParameter); column != "" {
		if err := x.partitionBy(r, column); err != nil {
			return err
		}
	}
	if r.Partition == nil {
		return nil
	}
	for _, oid := range r.Indexes {
		if err := coversPartitionKey(r, x.Writer.Snapshot().Relation(oid).Index); err != nil {
			return err
		}
	}
	if !partition.Automatic(r) {
		for _, o := range ChunkParameters(r) {
			if !strings.HasPrefix(o, "toast.") {
				r.Options = slices.DeleteFunc(slices.Clone(r.Options), func(other string) bool { return other == o })
				x.noticeDropped(o)
			}
		}
		return nil
	}
	if _, err := partition.WidthOf(r); err != nil {
		return err
	}
	return x.checkHashDimension(r)
}

// ChunkParameters returns the storage parameters of PostgreSQL that a table has. Its automatic partitions get them.
func ChunkParameters(table *desc.Relation) []string {
	return slices.DeleteFunc(slices.Clone(table.Options), func(o string) bool { return strings.HasPrefix(o, "datapunk.") })
}

func (x inheritanceDDL) noticeDropped(option string) {
	x.notice(pgerr.SuccessfulCompletion, "dropping storage parameter %s, which a partitioned table cannot have", option)
}

// checkHashDimension validates the storage parameters that subdivide each automatic range partition by the hash of a
// column. Invalid ones would otherwise fail only when a row needs a new partition.
func (x inheritanceDDL) checkHashDimension(r *desc.Relation) error {
	name, count := partition.HashDimension(r)
	switch _, column := r.Column(name); {
	case name == "" && count == 0:
	case name == "" || count == 0:
		return pgerr.Newf(pgerr.InvalidParameterValue, "parameters \"%s\" and \"%s\" must be set together", partition.HashColumnParameter, partition.HashCountParameter)
	case column == nil:
		return pgerr.Newf(pgerr.UndefinedColumn, "column \"%s\" does not exist", name)
	case column.Generated || system.OperatorClass(system.AccessMethod("hash"), x.Writer.Snapshot().Type(column.Type), "") == 0:
		return pgerr.Newf(pgerr.InvalidParameterValue, "cannot partition by the hash of column \"%s\"", name).
			WithDetail("It is generated, or its type has no built-in hash function.")
	}
	return nil
}

// coversHashDimension rejects a unique index that lacks the column by whose hash the table's automatic partitions will
// be subdivided. The index could not be created on those partitions.
func coversHashDimension(r *desc.Relation, def *desc.IndexDef) error {
	name, _ := partition.HashDimension(r)
	number, column := r.Column(name)
	if column == nil || !def.Unique || slices.ContainsFunc(def.Keys, func(k desc.IndexKey) bool { return k.Column == number }) {
		return nil
	}
	return pgerr.Newf(pgerr.FeatureNotSupported, "cannot create a unique index without the column \"%s\" (used in partitioning)", name)
}

// partitionBy turns an empty table into one that is partitioned by range. It keeps its OID, and so its views, grants
// and policies.
func (x inheritanceDDL) partitionBy(r *desc.Relation, column string) error {
	c := x.Writer.Snapshot()
	number, col := r.Column(column)
	if col == nil {
		return pgerr.Newf(pgerr.UndefinedColumn, "column \"%s\" does not exist", column)
	}
	class, obstacle := system.OperatorClass(system.AccessMethod("btree"), c.Type(col.Type), ""), ""
	switch {
	case r.Kind != desc.Table || c.Relation(r.OID) == nil:
		obstacle = "Only an existing table can be converted."
	case len(r.Parents)+len(r.Children) > 0:
		obstacle = "It takes part in inheritance or partitioning."
	case col.Generated || class == 0 || col.Type >= desc.FirstUser:
		obstacle = "The column is generated, or its type has no built-in order."
	case slices.ContainsFunc(r.Uniques, func(u desc.Unique) bool { return u.Operators != nil }):
		obstacle = "It has an exclusion constraint."
	case slices.ContainsFunc(r.Checks, func(k desc.Check) bool { return k.NoInherit }):
		obstacle = "It has a NO INHERIT constraint."
	case slices.ContainsFunc(r.ForeignKeys, func(f desc.ForeignKey) bool { return f.NotValid }):
		obstacle = "It has a NOT VALID foreign key."
	case x.triggers().checkTransitionTriggers(r, "") != nil:
		obstacle = "It has a row trigger with a transition table."
	}
	if obstacle != "" {
		return pgerr.Newf(pgerr.FeatureNotSupported, "cannot partition \"%s\"", r.Name).WithDetail("%s", obstacle)
	}
	if err := x.backfill().EachRow(r, func([]*vector.Vector) error {
		return pgerr.Newf(pgerr.FeatureNotSupported, "table \"%s\" is not empty", r.Name)
	}); err != nil {
		return err
	}
	kept := []string{partition.GlobalParameter + "=on"}
	for _, o := range r.Options {
		if isOrganization(o) || isLayout(o) {
			kept = append(kept, o)
		} else if !strings.HasPrefix(o, partition.ByParameter) && !distribution.IsParameter(o) {
			x.noticeDropped(o)
		}
	}
	r.Options, r.Reordered = distribution.SpecOf(r).Apply(kept), false
	r.Partition = &desc.PartitionDef{Strategy: 'r', Keys: []desc.PartitionKey{{Column: number, Type: col.Type, Collation: col.Collation, OpClass: class}}}
	for _, oid := range r.References {
		for _, f := range c.Relation(oid).ForeignKeys {
			if f.Target != r.OID {
				continue
			}
			if err := x.indexes().checkReferable(r, f.Index); err != nil {
				return err
			}
		}
	}
	return nil
}
