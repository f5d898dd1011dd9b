package ddl

import (
	"slices"

	"datapunk/catalog/desc"
	"datapunk/internal/pgerr"
	"datapunk/sql/logical"
	"datapunk/types"
)

// exclusionConstraint adds an EXCLUDE constraint, or a key WITHOUT OVERLAPS, with its index.
func (x constraintDDL) exclusionConstraint(r *desc.Relation, c *logical.Constraint, oid types.OID, fresh bool) error {
	def := *c.Excludes
	def.Table = r.OID
	u := &desc.Unique{OID: oid, Name: c.Name, Deferrable: c.Deferrable, Deferred: c.Deferred, Operators: c.Operators,
		Period: c.Period, Primary: c.Kind == 'p'}
	if err := x.checkPartitionedExclusion(r, &def, c); err != nil {
		return err
	}
	def.Parent = 0
	if c.Part != 0 {
		parent := x.Writer.Snapshot().Relation(r.Parents[0])
		at := slices.IndexFunc(parent.Uniques, func(u desc.Unique) bool { return u.OID == c.Part })
		u.Parent, def.Parent = c.Part, parent.Uniques[at].Index
	}
	var parts []string
	for i := range def.Keys {
		u.Columns, parts = append(u.Columns, def.Keys[i].Column), append(parts, def.Keys[i].Name)
	}
	if u.Name == "" {
		columns, suffix := indexColumnNames(append(parts, c.Include...)), "excl"
		if u.Primary {
			columns, suffix = "", "pkey"
		} else if u.Period && c.Part == 0 { // as in PostgreSQL, a partition's copy is named like an exclusion constraint
			suffix = "key"
		}
		u.Name = x.chooseRelationName(r.Schema, r.Name, columns, suffix, x.constraintTaken(r))
	} else if x.Writer.Snapshot().RelationNamed(r.Schema, u.Name) != nil {
		return pgerr.Newf(pgerr.DuplicateTable, "relation \"%s\" already exists", u.Name)
	}
	space, err := x.tablespaces().chooseTablespace(c.Space, r.Persistence, r.Partition != nil)
	if err != nil {
		return err
	}
	index, err := x.indexes().addIndex(r, u.Name, def, c.Options, space, fresh, u)
	if err != nil {
		return err
	}
	return x.copyComment(desc.ID{Class: desc.ClassRelation, OID: index}, c.Comment)
}

// exclusionOf returns the table of an index, and the exclusion constraint that the index enforces. Either may be nil.
func (d *dropSet) exclusionOf(id desc.ID) (*desc.Relation, *desc.Unique) {
	if id.Class != desc.ClassRelation || id.Sub != 0 {
		return nil, nil
	}
	snapshot := d.x.Writer.Snapshot()
	if r := snapshot.Relation(id.OID); r != nil && r.Index != nil {
		if t := snapshot.Relation(r.Index.Table); t != nil {
			return t, t.ExclusionConstraint(r.OID)
		}
	}
	return nil, nil
}

// exclusionsUsing returns the exclusion constraints that use a column only in expressions. Unlike those that have it as
// a key, they require CASCADE.
func (d *dropSet) exclusionsUsing(r *desc.Relation, column desc.ID) []dropTarget {
	var list []dropTarget
	for i := range r.Uniques {
		u := &r.Uniques[i]
		if u.Operators == nil || slices.Contains(u.Columns, column.Sub) {
			continue
		}
		if x := d.x.Writer.Snapshot().Relation(u.Index); x != nil && indexMentions(x.Index, column.Sub) && !slices.Contains(x.Index.Include, column.Sub) {
			list = append(list, dropTarget{id: desc.ID{Class: desc.ClassConstraint, OID: u.OID}, table: r, cause: column})
		}
	}
	return list
}

// checkPartitionedExclusion rejects a constraint under which rows of different partitions could conflict.
func (x constraintDDL) checkPartitionedExclusion(r *desc.Relation, def *desc.IndexDef, c *logical.Constraint) error {
	if r.Partition == nil {
		return nil
	}
	kind := map[byte]string{'p': "PRIMARY KEY", 'u': "UNIQUE", 'x': "EXCLUDE"}[c.Kind]
	for _, k := range r.Partition.Keys {
		if k.Column == 0 {
			return pgerr.Newf(pgerr.FeatureNotSupported, "unsupported %s constraint with partition key definition", kind).
				WithDetail("%s constraints cannot be used when partition keys include expressions.", kind)
		}
		if k.OpClassName != "" {
			return pgerr.Unsupported("an exclusion constraint on a table partitioned with operator class %s", k.OpClassName)
		}
		column := r.Columns[k.Column-1].Name
		at := slices.IndexFunc(def.Keys, func(i desc.IndexKey) bool { return i.Column == k.Column && i.Collation == k.Collation })
		if at < 0 {
			return pgerr.New(pgerr.FeatureNotSupported, "unique constraint on partitioned table must include all partitioning columns").
				WithDetail("%s constraint on table \"%s\" lacks column \"%s\" which is part of the partition key.", kind, r.Name, column)
		}
		op := x.Env.Functions.Operator(c.Operators[at])
		if op == nil {
			return ErrChanged
		}
		if op.Name != "=" || !op.CanMerge && !op.CanHash {
			return pgerr.Newf(pgerr.FeatureNotSupported,
				"cannot match partition key to index on column \"%s\" using non-equal operator \"%s\"", column, op.Name)
		}
	}
	return nil
}

// sameExclusion reports whether two exclusion constraints are checked alike, or both are nil.
func sameExclusion(a, b *desc.Unique) bool {
	if a == nil || b == nil {
		return a == b
	}
	return slices.Equal(a.Operators, b.Operators) && a.Period == b.Period && a.Deferrable == b.Deferrable && a.Deferred == b.Deferred
}
