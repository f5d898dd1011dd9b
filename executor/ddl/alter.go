package ddl

import (
	"cmp"
	"errors"
	"slices"
	"strings"

	"datapunk/catalog/desc"
	"datapunk/catalog/partition"
	"datapunk/executor/distribution"
	"datapunk/internal/pgerr"
	"datapunk/kv"
	"datapunk/sql/logical"
	"datapunk/types"
)

// alterDDL runs the actions of ALTER TABLE and of ALTER TYPE on a composite type.
type alterDDL struct{ authorizer }

// ErrChanged reports that an object changed between binding and locking. The caller must bind the statement again.
var ErrChanged = errors.New("ddl: relation changed")

// alter runs ALTER TABLE, or the same statement for an index, view, sequence or composite type.
func (x alterDDL) alter(u *logical.Alter) error {
	if u.Missing != "" {
		x.noticeSkipped(u.Missing)
		return nil
	}
	mode := kv.ShareUpdateExclusive
	for _, a := range u.Actions {
		mode = max(mode, lockModeFor(u.Bound, a))
	}
	if err := x.lock(u.Bound.OID, mode); err != nil {
		return err
	}
	r := x.Writer.Snapshot().Relation(u.Bound.OID)
	if r == nil {
		return pgerr.Newf(pgerr.UndefinedTable, "relation \"%s\" does not exist", u.Bound.Name)
	}
	if r != u.Bound {
		return ErrChanged
	}
	if err := x.checkRelationOwner(r); err != nil {
		return err
	}
	if err := x.inheritance().checkNoPendingDetach(r); err != nil {
		return err
	}
	for _, t := range u.Typed {
		if err := x.lock(t.Bound.OID, kv.AccessExclusive); err != nil {
			return err
		}
		if x.Writer.Snapshot().Relation(t.Bound.OID) != t.Bound {
			return ErrChanged
		}
	}
	if err := x.rebuilds().saveDependents(retypedColumns(x.Writer.Snapshot(), r, u.Actions)); err != nil {
		return err
	}
	if why := x.rewriteReasons(r, u.Actions); why != 0 && x.Rewriting != nil {
		if err := x.Rewriting(r.OID, why); err != nil {
			return err
		}
	}
	for _, change := range append([]*logical.Alter{u}, u.Typed...) {
		if err := x.actionsWithIndexes(change.Bound.OID, change.Actions, u.Only); err != nil {
			return err
		}
	}
	if slices.ContainsFunc(u.Actions, setsGeneration) {
		if err := x.checkFamilyVirtual(r.OID); err != nil {
			return err
		}
	}
	return x.withCopiesAdopted(func() error {
		if err := x.rebuilds().rebuildDependents(); err != nil {
			return err
		}
		return x.revalidateForeignKeys(u.Bound, u.Actions)
	})
}

// rewriteReasons returns the bits of pg_event_trigger_table_rewrite_reason for some actions, or 0 if PostgreSQL would
// not rewrite the table.
func (x alterDDL) rewriteReasons(r *desc.Relation, actions []logical.Action) (why int32) {
	const (
		byDefault = 1 << 1
		byColumn  = 1 << 2
	)
	if r.Kind != desc.Table && r.Kind != desc.MatView || r.Partition != nil {
		return 0
	}
	for _, a := range actions {
		switch a := a.(type) {
		case *logical.AddColumn:
			if a.Volatile && !a.Column.Virtual {
				why |= byDefault
			}
		case *logical.SetType:
			if int(a.Column) <= len(r.Columns) && r.Columns[a.Column-1].Virtual {
				continue
			}
			if a.Generated {
				why |= byDefault
				continue
			}
			from, to := x.Writer.Snapshot().Type(r.Columns[a.Column-1].Type), x.Writer.Snapshot().Type(a.Type)
			if a.Using != "" && !a.InPlace && from != to && !x.env.Bind("", x.Writer.Snapshot(), nil, false).BinaryCoercible(from, to) {
				why |= byColumn
			}
		}
	}
	return why
}

// exclusiveOptions are the storage parameters of tables and indexes that are changed under ACCESS EXCLUSIVE.
var exclusiveOptions = []string{"user_catalog_table", "fastupdate", "gin_pending_list_limit", "buffering", "pages_per_range", "autosummarize", partition.ByParameter}

// lockModeFor returns the table lock that an action needs (PostgreSQL manual, ALTER TABLE).
func lockModeFor(r *desc.Relation, a logical.Action) kv.Mode {
	switch a := a.(type) {
	case *logical.Attach:
		if partition.Automatic(r) || partition.AllowsGlobal(r) {
			// Block writers, who create partitions or check unique keys in all of them.
			return kv.ExclusiveMode
		}
		return kv.ShareUpdateExclusive
	case *logical.ValidateConstraint, *logical.AttachIndex:
		return kv.ShareUpdateExclusive
	case *logical.SetColumnOption:
		if a.Statistics != nil || a.Options != nil {
			return kv.ShareUpdateExclusive
		}
	case *logical.SetOptions:
		exclusive := func(option string) bool {
			name, _, _ := strings.Cut(option, "=")
			return slices.Contains(exclusiveOptions, name) || distribution.IsParameter(name) || isOrganization(name)
		}
		if r.Kind != desc.ViewKind && !slices.ContainsFunc(a.Options, exclusive) {
			return kv.ShareUpdateExclusive
		}
	case *logical.SetMark:
		if a.Clustered != nil {
			return kv.ShareUpdateExclusive
		}
	case *logical.Detach:
		if a.Concurrently || a.Finalize {
			return kv.ShareUpdateExclusive
		}
	case *logical.EnableTriggers:
		return kv.ShareRowExclusive
	case *logical.AddConstraintAction:
		if a.Constraint.Kind == 'f' {
			return kv.ShareRowExclusive
		}
	}
	return kv.AccessExclusive
}

// relationKindNames has PostgreSQL's name for each kind of relation.
var relationKindNames = map[desc.RelKind]string{desc.Table: "table", desc.Index: "index", desc.SequenceKind: "sequence", desc.ViewKind: "view", desc.MatView: "materialized view",
	desc.CompositeRel: "composite type", desc.ForeignTable: "foreign table"}

func (x alterDDL) runAction(oid types.OID, a logical.Action) error {
	r := x.Writer.Snapshot().Relation(oid)
	if _, drop := a.(*logical.DropColumn); r.Kind == desc.CompositeRel && !drop {
		return x.attributeAction(r, a)
	}
	switch a := a.(type) {
	case *logical.AddColumn:
		return x.addColumn(r, a)
	case *logical.DropColumn:
		return x.dropColumn(r, a)
	case *logical.SetType:
		if a.Generated {
			return x.setDefault(r, &logical.SetDefault{Column: a.Column, Default: a.Using})
		}
		return x.setType(r, a)
	case *logical.SetDefault:
		return x.setDefault(r, a)
	case *logical.SetNotNull:
		return x.setNotNull(r, a)
	case *logical.DropExpression:
		c := &r.Columns[a.Column-1]
		if !c.Generated {
			if a.IfExists {
				x.notice(pgerr.SuccessfulCompletion, "column \"%s\" of relation \"%s\" is not a stored generated column, skipping", c.Name, r.Name)
				return nil
			}
			return pgerr.Newf(pgerr.ObjectNotInPrerequisiteState, "column \"%s\" of relation \"%s\" is not a stored generated column", c.Name, r.Name)
		}
		return x.changeRelation(oid, func(r *desc.Relation) {
			c := &r.Columns[a.Column-1]
			c.Generated, c.Default, c.DefaultOID = false, "", 0
		})
	case *logical.SetIdentity:
		return x.setIdentity(r, a)
	case *logical.SetColumnOption:
		if a.ForWrapper != nil {
			if err := x.objects().validateOptions(x.objects().wrapper(r.Source.Server), desc.ClassAttribute, *a.ForWrapper); err != nil {
				return err
			}
		}
		return x.changeRelation(oid, func(r *desc.Relation) {
			if r.Index != nil {
				r.Index.Keys[a.Column-1].Statistics = a.Statistics
				return
			}
			c := &r.Columns[a.Column-1]
			if a.Statistics != nil {
				if c.Statistics = a.Statistics; *a.Statistics < 0 {
					c.Statistics = nil
				}
			}
			if a.Storage != 0 {
				c.Storage = a.Storage
			}
			if a.Compression != nil {
				c.Compression = *a.Compression
			}
			if a.Options != nil {
				c.Options = changedOptions(c.Options, a.Options)
			}
			if a.ForWrapper != nil {
				c.ForWrapper = *a.ForWrapper
			}
		})
	case *logical.SetMethod:
		return x.tables().setMethod(oid, a)
	case *logical.SetSpace:
		return x.tablespaces().setTablespace(oid, a.Space)
	case *logical.SetSource:
		if err := x.objects().validateOptions(x.objects().wrapper(a.Source.Server), desc.ClassForeignTable, a.Source.Options); err != nil {
			return err
		}
		return x.changeRelation(oid, func(r *desc.Relation) { r.Source = a.Source })
	case *logical.AddConstraintAction:
		return x.constraints().addConstraints(oid, []logical.Constraint{a.Constraint}, false)
	case *logical.DropConstraint:
		return x.constraints().dropConstraint(r, a)
	case *logical.ValidateConstraint:
		return x.constraints().validateConstraint(r, a.Name)
	case *logical.AlterConstraint:
		return x.foreignKeys().alterConstraint(r, a)
	case *logical.SetOptions:
		var invalid error
		err := x.changeRelation(oid, func(r *desc.Relation) {
			before := slices.Clone(r.Options)
			if r.Options = changedOptions(r.Options, a); r.Index != nil {
				invalid = cmp.Or(checkFixedOptions(r, before), x.backfill().ValidateRanked(r, false))
			} else {
				invalid = x.inheritance().applyPartitioning(r)
			}
		})
		if err := cmp.Or(invalid, err); err != nil {
			return err
		}
		if err = x.storage().applyDistribution(r); err == nil && slices.ContainsFunc(a.Options, isOrganization) {
			err = x.storage().applyOrganization(oid)
		}
		if err != nil || r.Index != nil {
			return err
		}
		return x.storage().applyCompression(r, a.Options)
	case *logical.EnableTriggers:
		return x.triggers().enableTriggers(r, a)
	case *logical.SetMark:
		return x.setMark(r, a)
	case *logical.SwitchRule:
		return x.changeRelation(oid, func(r *desc.Relation) {
			for i := range r.Rules {
				if r.Rules[i].Name == a.Name {
					r.Rules[i].Enabled = a.Enabled
				}
			}
		})
	case *logical.SetSecurity:
		return x.changeRelation(oid, func(r *desc.Relation) {
			if a.Secured != nil {
				r.Secured = *a.Secured
			}
			if a.Forced != nil {
				r.Forced = *a.Forced
			}
		})
	case *logical.Attach:
		return x.inheritance().attach(r, a)
	case *logical.Detach:
		return x.inheritance().detach(r, a)
	case *logical.AttachIndex:
		return x.indexes().attachIndex(r, a)
	case *logical.SetParent:
		return x.inheritance().setParent(r, a)
	case *logical.OwnerAction:
		return x.owners().setOwner(r, a.Owner)
	}
	return pgerr.Internal("no executor for %T", a)
}

func noConstraint(name string, r *desc.Relation) error {
	return pgerr.Newf(pgerr.UndefinedObject, "constraint \"%s\" of relation \"%s\" does not exist", name, r.Name)
}

// checkReplicaIdentity checks that an index can be a table's replica identity.
func checkReplicaIdentity(r, index *desc.Relation) error {
	what := ""
	switch def, temporal := index.Index, r.TemporalKey(index.OID); {
	case !def.Unique && temporal == nil:
		what = "non-unique"
	case def.Unique && !def.Immediate || temporal != nil && temporal.Deferrable:
		what = "non-immediate"
	case def.HasDerivedKey():
		return pgerr.Unsupported("a replica identity by the operator class of index \"%s\"", index.Name)
	case slices.ContainsFunc(def.Keys, func(k desc.IndexKey) bool { return k.Column == 0 }):
		what = "expression"
	case def.Predicate != "":
		what = "partial"
	}
	if what != "" {
		code := pgerr.FeatureNotSupported
		if what == "non-unique" {
			code = pgerr.WrongObjectType
		}
		return pgerr.Newf(code, "cannot use %s index \"%s\" as replica identity", what, index.Name)
	}
	for _, k := range index.Index.Keys {
		if c := &r.Columns[k.Column-1]; !c.NotNull {
			return pgerr.Newf(pgerr.WrongObjectType, "index \"%s\" cannot be used as replica identity because column \"%s\" is nullable", index.Name, c.Name)
		}
	}
	return nil
}

func (x alterDDL) setMark(r *desc.Relation, a *logical.SetMark) error {
	if a.Clustered != nil || a.Replica != 0 {
		for _, oid := range r.Indexes {
			index := x.Writer.Snapshot().Relation(oid)
			if index == nil {
				continue
			}
			if oid == a.ReplicaBy {
				if err := checkReplicaIdentity(r, index); err != nil {
					return err
				}
			}
			err := x.changeRelation(oid, func(i *desc.Relation) {
				if a.Clustered != nil {
					i.Index.Clustered = oid == *a.Clustered
				}
				if a.Replica != 0 {
					i.Index.Replica = oid == a.ReplicaBy
				}
			})
			if err != nil {
				return err
			}
		}
	}
	if a.Persistence != 0 {
		sequences, err := x.lockSequences(r.OID)
		if err != nil {
			return err
		}
		for _, oid := range slices.Concat(r.Indexes, sequences) {
			if err := x.changeRelation(oid, func(i *desc.Relation) { i.Persistence = a.Persistence }); err != nil {
				return err
			}
		}
	}
	return x.changeRelation(r.OID, func(r *desc.Relation) {
		if a.Replica != 0 {
			r.Replica = a.Replica
		}
		if a.Persistence != 0 {
			r.Persistence = a.Persistence
		}
		if a.OfType != nil {
			r.OfType = *a.OfType
		}
	})
}

// changedOptions returns a list of name=value options after a SET or RESET.
func changedOptions(options []string, by *logical.SetOptions) []string {
	options = slices.Clone(options)
	for _, o := range by.Options {
		name, _, _ := strings.Cut(o, "=")
		options = slices.DeleteFunc(options, func(old string) bool { return strings.HasPrefix(old, name+"=") })
		if !by.Reset {
			options = append(options, o)
		}
	}
	if len(options) == 0 {
		return nil
	}
	return options
}

// actionsWithIndexes runs the actions of an ALTER TABLE. If they change the table's row type, it then checks that the
// affected index keys are still valid, and rebuilds the indexes whose expressions refer to the whole row.
func (x alterDDL) actionsWithIndexes(oid types.OID, list []logical.Action, only bool) error {
	if !slices.ContainsFunc(list, changesRowType) {
		return x.runActions(oid, list, only)
	}
	before := x.Writer.Snapshot()
	family := before.Relation(oid).InheritanceTree(before)
	indexes, err := x.indexes().wholeRowIndexes(family...)
	if err != nil {
		return err
	}
	if err := x.runActions(oid, list, only); err != nil {
		return err
	}
	if err := x.indexes().recheckKeys(before, family...); err != nil {
		return err
	}
	return x.indexes().rebuildIndexes(indexes)
}
