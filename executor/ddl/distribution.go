package ddl

import (
	"slices"

	"datapunk/catalog/desc"
	"datapunk/executor/distribution"
	"datapunk/executor/table"
	"datapunk/internal/pgerr"
	"datapunk/kv"
	"datapunk/types"
)

// checkSpec validates the storage parameters that say how a table is distributed (sharded) across the cluster.
func (x storageDDL) checkSpec(r *desc.Relation) error {
	c, spec := x.Writer.Snapshot(), distribution.SpecOf(r)
	switch {
	case r.Bound != nil && spec != distribution.SpecOf(c.Relation(r.Parents[0])):
		return pgerr.Unsupported("distributing a partition differently from its parent")
	case spec == distribution.Spec{}:
		return nil
	case c.Find(desc.Lookup{Class: desc.ClassExtension, Name: distribution.Extension}) == nil:
		return pgerr.Newf(pgerr.ObjectNotInPrerequisiteState, "distributed tables need the extension \"%s\"", distribution.Extension).
			WithHint("Run CREATE EXTENSION %s.", distribution.Extension)
	}
	return distribution.Check(c, r)
}

// requireDistributionColumn rejects distribution parameters on a table that is not distributed.
func requireDistributionColumn(r *desc.Relation) error {
	if distribution.SpecOf(r) == (distribution.Spec{}) && slices.ContainsFunc(r.Options, distribution.IsParameter) {
		return pgerr.Newf(pgerr.InvalidParameterValue, "parameter \"%s\" is required", distribution.ColumnParameter)
	}
	return nil
}

// inheritDistribution completes the distribution parameters of a new table. A partition takes its parent's by default.
func (x storageDDL) inheritDistribution(r *desc.Relation) error {
	if err := requireDistributionColumn(r); err != nil {
		return err
	}
	spec := distribution.SpecOf(r)
	if r.Bound != nil && spec == (distribution.Spec{}) {
		spec = distribution.SpecOf(x.Writer.Snapshot().Relation(r.Parents[0]))
	}
	r.Options = spec.Apply(r.Options)
	return x.checkSpec(r)
}

// applyDistribution redistributes a table if its distribution parameters have changed since old.
func (x storageDDL) applyDistribution(old *desc.Relation) error {
	r := x.Writer.Snapshot().Relation(old.OID)
	spec := distribution.SpecOf(r)
	if spec == distribution.SpecOf(old) {
		if err := requireDistributionColumn(r); err != nil {
			return err
		}
		return x.checkPlacement(r.OID)
	}
	if err := x.checkSpec(r); err != nil {
		return err
	}
	return x.redistribute(old, spec)
}

// redistribute rewrites a locked table and its partitions for a new distribution.
func (x storageDDL) redistribute(old *desc.Relation, spec distribution.Spec) (err error) {
	r := x.Writer.Snapshot().Relation(old.OID).Clone()
	r.Options = spec.Apply(r.Options)
	if spec.Reference && !distribution.Placed(x.Txn, old) {
		err = x.Writer.Put(x.Context, r)
	} else {
		err = x.backfill().Rewrite(old, r, nil, nil)
	}
	if err != nil || r.Partition == nil {
		return err
	}
	for _, oid := range r.Children {
		if err := x.lock(oid, kv.AccessExclusive); err != nil {
			return err
		}
		if child := x.Writer.Snapshot().Relation(oid); child != nil {
			if err := x.checkRelationOwner(child); err != nil {
				return err
			}
			if err := x.redistribute(child, spec); err != nil {
				return err
			}
		}
	}
	return nil
}

// distributeAttached gives a table that has become a partition the distribution of its parent.
func (x storageDDL) distributeAttached(parent *desc.Relation, oid types.OID) error {
	r, spec := x.Writer.Snapshot().Relation(oid), distribution.SpecOf(parent)
	if spec == distribution.SpecOf(r) || spec == (distribution.Spec{}) {
		return x.checkSpec(r)
	}
	return x.redistribute(r, spec)
}

// checkPlacement checks, after a table or index has changed, that the table still meets the requirements for being
// distributed or for being stored in its database's own Raft group. Other tables always pass.
func (x storageDDL) checkPlacement(oid types.OID) error {
	r := x.Writer.Snapshot().Relation(oid)
	if r.Index != nil {
		r = x.Writer.Snapshot().Relation(r.Index.Table)
	}
	if distribution.SpecOf(r).Column == "" && !distribution.Placed(x.Txn, r) {
		return nil
	}
	return distribution.Check(x.Writer.Snapshot(), r)
}

// keepDistributionColumn refuses an action on a column if the table is distributed by it.
func keepDistributionColumn(r *desc.Relation, column int16, action string) error {
	if distribution.SpecOf(r).Column != r.Columns[column-1].Name {
		return nil
	}
	return pgerr.Unsupported("%s the distribution column of \"%s\"", action, r.Name).WithHint("Call undistribute_table first.")
}

// setColumnName renames a column in a table's descriptor, including in the storage parameters for distribution and
// compression that mention it.
func setColumnName(r *desc.Relation, column int16, name string) {
	if spec := distribution.SpecOf(r); spec.Column == r.Columns[column-1].Name {
		spec.Column = name
		r.Options = spec.Apply(r.Options)
	}
	r.Options = table.RenameInLayout(r.Options, r.Columns[column-1].Name, name)
	r.Columns[column-1].Name = name
}
