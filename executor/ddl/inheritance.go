package ddl

import (
	"slices"
	"strconv"
	"strings"

	"datapunk/catalog/desc"
	"datapunk/catalog/partition"
	"datapunk/executor/table"
	"datapunk/internal/pgerr"
	"datapunk/kv"
	"datapunk/sql/bind"
	"datapunk/sql/eval"
	"datapunk/sql/expr"
	"datapunk/sql/logical"
	"datapunk/types"
	"datapunk/types/vector"
)

// inheritanceDDL links tables to their parents and unlinks them, for inheritance and for partitioning.
type inheritanceDDL struct{ authorizer }

// setParents locks the parents of a new table and records them in r, with the bound if r is a partition.
func (x inheritanceDDL) setParents(r *desc.Relation, u *logical.CreateTable) error {
	for _, parent := range u.Parents {
		mode := kv.ShareUpdateExclusive
		if u.Bound != nil {
			mode = kv.AccessExclusive
		}
		if err := x.lock(parent.OID, mode); err != nil {
			return err
		}
		if now := x.Writer.Snapshot().Relation(parent.OID); now == nil || len(now.Columns) != len(parent.Columns) {
			return ErrChanged
		}
		if err := x.checkRelationOwner(parent); err != nil {
			return err
		}
		r.Parents = append(r.Parents, parent.OID)
	}
	if u.Bound == nil {
		return nil
	}
	var err error
	r.Bound, err = x.newBound(r, x.Writer.Snapshot().Relation(r.Parents[0]), u.Bound)
	return err
}

// linkChild adds a child to its parent's descriptor.
func (x inheritanceDDL) linkChild(parent, child types.OID) error {
	var was *desc.Relation
	err := x.changeRelation(parent, func(p *desc.Relation) {
		was, p.Children = x.Writer.Snapshot().Relation(parent), append(p.Children, child)
	})
	if now := x.Writer.Snapshot(); err == nil {
		partition.Grown(was, now.Relation(parent), now.Relation(child))
	}
	return err
}

// newBound evaluates the bound of a new partition, and checks that it overlaps no other.
func (x inheritanceDDL) newBound(r, parent *desc.Relation, b *logical.PartitionBound) (*desc.PartitionBound, error) {
	out := &desc.PartitionBound{Default: b.Default, Modulus: b.Modulus, Remainder: b.Remainder}
	values := func(list []logical.BoundValue) ([]desc.Datum, error) {
		var data []desc.Datum
		listed := map[string]bool{}
		for _, v := range list {
			if v.Edge != 0 {
				data = append(data, desc.Datum{Edge: v.Edge})
				continue
			}
			if x.VolatileError != nil && eval.Volatile(v.Expr) {
				return nil, x.VolatileError
			}
			e, err := eval.Compile(v.Expr, nil, &eval.Env{Env: x.Env})
			if err != nil {
				return nil, err
			}
			value, err := e.Value()
			if err != nil {
				return nil, err
			}
			d := desc.Datum{Null: value.Null(0)}
			if !d.Null {
				d.Value = vector.AppendDatum(nil, value, value.Index(0))
			}
			if key := strconv.FormatBool(d.Null) + string(d.Value); b.Values == nil || !listed[key] {
				data, listed[key] = append(data, d), true
			}
		}
		return data, nil
	}
	var err error
	if out.Values, err = values(b.Values); err != nil {
		return nil, err
	}
	if out.From, err = values(b.From); err != nil {
		return nil, err
	}
	if out.To, err = values(b.To); err != nil {
		return nil, err
	}
	s := partition.WithLeaving(x.Writer.Snapshot(), parent)
	fail := func(format string, args ...any) *pgerr.Error {
		e := pgerr.Newf(pgerr.InvalidObjectDefinition, format, args...)
		e.Position = int(b.Location)
		return e
	}
	if b.Modulus > 0 {
		for _, m := range s.Moduli() {
			small, large := min(m, b.Modulus), max(m, b.Modulus)
			if large%small != 0 {
				return nil, pgerr.New(pgerr.InvalidObjectDefinition, "every hash partition modulus must be a factor of the next larger modulus").
					WithDetail("The new modulus %d is not %s %d, the modulus of existing partition \"%s\".", b.Modulus,
						map[bool]string{true: "a factor of", false: "divisible by"}[b.Modulus < m], m, x.withModulus(parent, m))
			}
		}
	}
	with, empty := s.Overlap(out)
	switch {
	case empty:
		return nil, fail("empty range bound specified for partition \"%s\"", r.Name).
			WithDetail("Specified lower bound %s is greater than or equal to upper bound %s.", x.boundText(parent, out.From), x.boundText(parent, out.To))
	case with != 0 && b.Default:
		return nil, fail("partition \"%s\" conflicts with existing default partition \"%s\"", r.Name, x.Writer.Snapshot().Relation(with).Name)
	case with != 0:
		return nil, fail("partition \"%s\" would overlap partition \"%s\"", r.Name, x.Writer.Snapshot().Relation(with).Name)
	}
	return out, nil
}

func (x inheritanceDDL) withModulus(parent *desc.Relation, m int32) string {
	for _, oid := range parent.ChildrenWithDetaching() {
		if p := x.Writer.Snapshot().Relation(oid); p != nil && p.Bound != nil && p.Bound.Modulus == m {
			return p.Name
		}
	}
	return ""
}

// boundText formats one end of a range bound, such as (1, 'a', MAXVALUE).
func (x inheritanceDDL) boundText(parent *desc.Relation, list []desc.Datum) string {
	var parts []string
	for i, d := range list {
		parts = append(parts, partition.Text(x.Env.Format, x.Writer.Snapshot().Type(parent.Partition.Keys[i].Type), d))
	}
	return "(" + strings.Join(parts, ", ") + ")"
}

// cloneParentObjects copies the parent's indexes, constraints and triggers to a new partition, and extends the foreign
// keys that reference the parent to it.
func (x inheritanceDDL) cloneParentObjects(child types.OID, fresh bool) error {
	snapshot := x.Writer.Snapshot()
	parent := snapshot.Relation(snapshot.Relation(child).Parents[0])
	for _, oid := range parent.Indexes {
		if err := x.indexes().cloneIndex(snapshot.Relation(oid), child, fresh, false); err != nil {
			return err
		}
	}
	for i := range parent.ForeignKeys {
		if parent.ForeignKeys[i].Guard {
			continue
		}
		if err := x.foreignKeys().cloneForeignKey(parent, &parent.ForeignKeys[i], child, fresh); err != nil {
			return err
		}
	}
	for _, oid := range parent.Triggers {
		if err := x.triggers().cloneTrigger(snapshot.Get(desc.ClassTrigger, oid).(*desc.TriggerDef), child, false); err != nil {
			return err
		}
	}
	return x.foreignKeys().addGuardsForPartition(child)
}

// sameIndex reports whether two index definitions are equivalent.
func sameIndex(a, b *desc.IndexDef) bool {
	return a.Method == b.Method && a.Unique == b.Unique && a.Immediate == b.Immediate && a.NullsEqual == b.NullsEqual && a.Predicate == b.Predicate &&
		slices.Equal(a.Include, b.Include) && slices.EqualFunc(a.Keys, b.Keys, func(k, l desc.IndexKey) bool {
		return k.Column == l.Column && k.Expr == l.Expr && k.Collation == l.Collation && k.OpClassName == l.OpClassName && (a.Method == "hash" || k.Desc == l.Desc && k.NullsFirst == l.NullsFirst)
	})
}

// coversPartitionKey rejects a unique index that lacks a column of the partition key, unless the table allows global
// indexes.
func coversPartitionKey(r *desc.Relation, def *desc.IndexDef) error {
	if err := coversHashDimension(r, def); err != nil {
		return err
	}
	if r.Partition == nil || !def.Unique || def.Immediate && r.Bound == nil && partition.AllowsGlobal(r) {
		return nil
	}
	what := "UNIQUE"
	if def.Primary {
		what = "PRIMARY KEY"
	}
	for _, k := range r.Partition.Keys {
		if k.Column == 0 {
			return pgerr.Newf(pgerr.FeatureNotSupported, "unsupported %s constraint with partition key definition", what).
				WithDetail("%s constraints cannot be used when partition keys include expressions.", what)
		}
		if !partition.Covers(def, k) {
			return pgerr.New(pgerr.FeatureNotSupported, "unique constraint on partitioned table must include all partitioning columns").
				WithDetail("%s constraint on table \"%s\" lacks column \"%s\" which is part of the partition key.", what, r.Name, r.Columns[k.Column-1].Name)
		}
	}
	return nil
}

// unlinkFromParents removes a child from its parents' descriptors.
func (x inheritanceDDL) unlinkFromParents(r *desc.Relation) error {
	for _, oid := range r.Parents {
		if x.Writer.Snapshot().Relation(oid) == nil {
			continue
		}
		if err := x.changeRelation(oid, func(p *desc.Relation) { p.RemoveChild(r.OID) }); err != nil {
			return err
		}
	}
	return nil
}

// validatePartitionRows checks that all rows of r and its partitions satisfy their partition constraints. It skips
// the tables for which proved is true. wrong returns the error for a table that has a violation.
func (x inheritanceDDL) validatePartitionRows(r *desc.Relation, proved func(*desc.Relation) (bool, error),
	wrong func(*desc.Relation) error) error {
	snapshot := x.Writer.Snapshot()
	for _, leaf := range r.Partitions(snapshot) {
		if skip, err := proved(leaf); err != nil {
			return err
		} else if skip {
			continue
		}
		t, err := table.Open(leaf, snapshot)
		if err != nil {
			return err
		}
		route, err := table.NewRoute(snapshot, leaf, &eval.Env{Env: x.Env}, x.bindStored)
		if err != nil {
			return err
		}
		if err := x.backfill().EachRow(t.Desc, func(values []*vector.Vector) error {
			if at, err := route.Fits(values, 0); err != nil || at {
				return err
			}
			return wrong(leaf)
		}); err != nil {
			return err
		}
	}
	return nil
}

// validateDefaultPartition checks that no row of the default partition, if there is one, belongs to a new partition.
func (x inheritanceDDL) validateDefaultPartition(rest, added types.OID) error {
	if rest == 0 {
		return nil
	}
	if err := x.lock(rest, kv.AccessExclusive); err != nil {
		return err
	}
	r := x.Writer.Snapshot().Relation(rest)
	excludesAdded := func(leaf *desc.Relation) (bool, error) {
		possible, err := x.alterations().possiblePartitions(leaf, x.Writer.Snapshot().Relation(r.Parents[0]))
		return !slices.Contains(possible, added), err
	}
	return x.validatePartitionRows(r, excludesAdded, func(r *desc.Relation) error {
		return x.tableError(r, pgerr.Newf(pgerr.CheckViolation, "updated partition constraint for default partition \"%s\" would be violated by some row", r.Name))
	})
}

// bindStored binds a stored expression over a table's columns, for evaluation.
func (x inheritanceDDL) bindStored(text string, t *desc.Relation) (expr.Expr, []logical.Col, error) {
	cols := bind.StoredColumns(t, x.Writer.Snapshot().Type)
	e, err := x.env.Bind("", x.Writer.Snapshot(), nil, false).Running(text, cols)
	return e, cols, err
}
