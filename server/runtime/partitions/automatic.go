package partitions

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"slices"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/catalog/partition"
	"datapunk/catalog/privilege"
	"datapunk/executor/ddl"
	"datapunk/ext"
	"datapunk/internal/pgerr"
	"datapunk/kv"
	"datapunk/planner/plan"
	ddlbind "datapunk/sql/bind/ddl"
	"datapunk/sql/logical"
	"datapunk/sql/parser"
	"datapunk/types"
	"datapunk/types/format"
	"datapunk/types/vector"
)

// Extend implements table.PartitionLocker.
func (e *Router) Extend(table *desc.Relation, key int64) error {
	env, ctx := e.env, e.ops.Context
	if err := env.AddPartition(ctx, table.OID, key); err != nil {
		return err
	}
	now, err := env.Catalog()
	if err == nil {
		e.Snapshot = now
	}
	return err
}

// automaticTable returns the table with automatic partitions that a relation is, or whose hash dimension divides it; or nil.
func automaticTable(c catalog.Snapshot, oid types.OID) *desc.Relation {
	switch r := c.Relation(oid); {
	case r == nil:
	case partition.Automatic(r):
		return r
	case partition.Divided(c, r):
		return c.Relation(r.Parents[0])
	}
	return nil
}

// newestPartition returns the greatest OID among the partitions of a table, including the parts of its hash dimension.
func newestPartition(c catalog.Snapshot, table *desc.Relation) (newest types.OID) {
	_, count := partition.HashDimension(table)
	for _, child := range table.Children {
		if newest = max(newest, child); count > 0 {
			for _, part := range c.Relation(child).Children {
				newest = max(newest, part)
			}
		}
	}
	return newest
}

// Missed reports whether a table has got an automatic partition between planning and taking the snapshot. The statement
// would then see only a part of the transaction that wrote there.
func Missed(env *Env, snapshot catalog.Snapshot, p *plan.Plan) bool {
	return slices.ContainsFunc(p.Uses, func(u logical.Use) bool {
		planned := automaticTable(snapshot, u.Relation)
		if planned == nil {
			return false
		}
		now, err := env.Catalog()
		if err != nil {
			return false
		}
		table := now.Relation(planned.OID)
		return table != nil && (len(table.Children) > len(planned.Children) || newestPartition(now, table) > newestPartition(snapshot, planned))
	})
}

// Create creates the partition for a key, or the missing parts of a table that is partition.Divided, unless they exist by now.
// DDL hooks see that, and event triggers do not.
func Create(ctx context.Context, env *Env, oid types.OID, key int64) error {
	w, err := env.CatalogWriter()
	if err != nil {
		return err
	}
	root := automaticTable(w.Snapshot(), oid)
	if root == nil { // the coordinator that asks has lost its locks
		return pgerr.New(pgerr.TRSerializationFailure, "the table was dropped concurrently")
	}
	defer env.AsTableOwner(desc.Superuser)()
	x := creator{ctx, env, env.DDL(ctx, w)}
	// Locking the root for parts too makes all of its partitions commit in the order of their OIDs.
	if err = x.ddl.BeginPartition(root); err == nil && root.OID != oid {
		err = x.ddl.BeginPartition(w.Snapshot().Relation(oid))
	}
	if err != nil {
		return err
	}
	reset, err := env.Settings.OverrideAll([]string{"DateStyle=ISO", "default_tablespace="}, nil)
	if err != nil {
		return err
	}
	defer reset()
	table := w.Snapshot().Relation(oid)
	if root.OID != oid {
		return x.createParts(table)
	}
	return x.createRange(table, key)
}

// creator runs the statements of Create.
type creator struct {
	ctx context.Context
	env *Env
	ddl *ddl.Executor
}

func (x creator) createRange(table *desc.Relation, key int64) error {
	width, err := partition.WidthOf(table)
	if err != nil {
		return err
	}
	keys, missing := width.Missing(x.ddl.Writer.Snapshot(), table, key)
	if !missing {
		return nil
	}
	literal := func(n int64) string {
		v := vector.New(width.Type, 1)
		partition.SetInteger(v, 0, n)
		return "'" + string(format.AppendText(nil, x.env.Format(), v, 0)) + "'"
	}
	from, to := "MINVALUE", "MAXVALUE"
	if keys.First != math.MinInt64 {
		from = literal(keys.First)
	}
	if keys.Last != math.MaxInt64 {
		to = literal(keys.Last + 1)
	}
	bounds := fmt.Sprintf("FROM (%s) TO (%s)", from, to)
	column, count := partition.HashDimension(table)
	if count > 0 {
		bounds += " PARTITION BY HASH (" + ext.QuoteName(column) + ")"
	}
	created, err := x.create(table, width.Suffix(keys), bounds)
	if err != nil || count == 0 {
		return err
	}
	return x.createParts(created)
}

func (x creator) createParts(table *desc.Relation) error {
	modulus, remainders := partition.MissingParts(x.ddl.Writer.Snapshot(), table)
	for _, i := range remainders {
		if _, err := x.create(table, fmt.Sprint("h", i), fmt.Sprintf("WITH (MODULUS %d, REMAINDER %d)", modulus, i)); err != nil {
			return err
		}
	}
	return nil
}

// schemaFor returns the schema of a table's new partitions: that of partition.SchemaParameter if its owner may create tables there, and
// otherwise its own.
func schemaFor(c catalog.Snapshot, table *desc.Relation) *desc.Schema {
	named, ok := c.Find(desc.Lookup{Class: desc.ClassSchema, Name: partition.Parameter(table.Options, partition.SchemaParameter)}).(*desc.Schema)
	if ok && table.Persistence != desc.Temp && !named.Temp && (named.OID >= desc.FirstUser || named.Name == "public") &&
		privilege.Uses(c, table.Owner, named) && privilege.Schema(named).Allows(c, table.Owner, desc.Create) == nil {
		return named
	}
	return c.Schema(table.Schema)
}

func (x creator) create(parent *desc.Relation, suffix, bounds string) (*desc.Relation, error) {
	w := x.ddl.Writer
	target := schemaFor(w.Snapshot(), parent)
	name, err := x.ddl.PartitionName(parent, target.OID, suffix)
	if err != nil {
		return nil, err
	}
	schema, parentSchema := ext.QuoteName(target.Name), ext.QuoteName(w.Snapshot().Schema(parent.Schema).Name)
	if parent.Persistence == desc.Temp {
		schema, parentSchema = "pg_temp", "pg_temp"
	}
	sql := fmt.Sprintf("CREATE TABLE %s.%s PARTITION OF %s.%s FOR VALUES %s", schema, ext.QuoteName(name), parentSchema, ext.QuoteName(parent.Name), bounds)
	list, err := parser.Parse(sql)
	if err != nil {
		return nil, err
	}
	_, err = x.env.WithDDLHooks(x.ctx, sql, list[0].Node, func() (string, error) {
		change, err := ddlbind.New(x.env.Binder(sql, w.Snapshot())).Bind(list[0].Node)
		if err != nil {
			return "", err
		}
		return change.Tag(), x.ddl.Run(change)
	})
	return w.Snapshot().RelationNamed(target.OID, name), err
}

// A SERIALIZABLE reader has also read the partitions that do not exist yet. Each partition has a marker key in the empty storage
// of its table: a statement reads those after the newest partition, and a writer touches that of its partition.
func partitionMarker(parent *desc.Relation, child types.OID) []byte {
	return binary.BigEndian.AppendUint32(kv.StoragePrefix(nil, kv.StorageID(parent.Storage)), uint32(child))
}

// ReadFuture takes the predicate locks for the partitions that do not exist yet.
func ReadFuture(ctx context.Context, snapshot catalog.Snapshot, p *plan.Plan, view kv.View) error {
	for _, u := range p.Uses {
		r := automaticTable(snapshot, u.Relation)
		if r == nil {
			continue
		}
		newest := newestPartition(snapshot, r)
		scan := view.Scan(kv.Span{Start: partitionMarker(r, newest+1), End: partitionMarker(r, math.MaxUint32)}, kv.ScanOptions{})
		err := scan.Next(ctx, new(kv.Batch), 1)
		if scan.Close(); err != nil {
			return err
		}
	}
	return nil
}

func (e *Router) touchMarker(child types.OID) error {
	txn, r := e.env.Txn, e.Relation(child)
	if txn.Options().Isolation != kv.Serializable {
		return nil
	}
	for r.Bound != nil && !partition.Automatic(e.Relation(r.Parents[0])) { // a part of a hash dimension
		r = e.Relation(r.Parents[0])
	}
	if r.Bound == nil {
		return nil
	}
	mark := txn.Savepoint()
	return errors.Join(txn.Put(partitionMarker(e.Relation(r.Parents[0]), child), nil), txn.RollbackTo(mark))
}
