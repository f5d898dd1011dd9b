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

// Extend implements table.Entered.
func (e *Router) Extend(table *desc.Relation, key int64) error {
	s, ctx := e.s, e.env.Context
	if err := s.AddPartition(ctx, table.OID, key); err != nil {
		return err
	}
	now, err := s.Catalog()
	if err == nil {
		e.Snapshot = now
	}
	return err
}

// Missed reports whether a table has got an automatic partition between planning and taking the snapshot. The statement
// would then see only a part of the transaction that wrote there.
func Missed(s Session, snapshot catalog.Snapshot, p *plan.Plan) bool {
	return slices.ContainsFunc(p.Uses, func(u logical.Use) bool {
		planned := snapshot.Relation(u.Relation)
		if planned == nil || !partition.Automatic(planned) {
			return false
		}
		now, err := s.Catalog()
		return err == nil && now.Relation(u.Relation) != nil && len(now.Relation(u.Relation).Children) > len(planned.Children)
	})
}

// Create creates the partition for a key, unless it exists by now. DDL hooks see that, and event triggers do not.
func Create(ctx context.Context, s Session, oid types.OID, key int64) error {
	w, err := s.CatalogWriter()
	if err != nil {
		return err
	}
	if w.Snapshot().Relation(oid) == nil { // the coordinator that asks has lost its locks
		return pgerr.New(pgerr.TRSerializationFailure, "the table was dropped concurrently")
	}
	defer s.AsTableOwner(desc.Superuser)()
	x := s.DDL(ctx, w)
	if err := x.BeginPartition(w.Snapshot().Relation(oid)); err != nil {
		return err
	}
	c := w.Snapshot()
	table := c.Relation(oid)
	width, err := partition.WidthOf(table)
	if err != nil {
		return err
	}
	keys, missing := width.Missing(c, table, key)
	if !missing {
		return nil
	}
	reset, err := s.Settings().OverrideAll([]string{"DateStyle=ISO", "default_tablespace="}, nil)
	if err != nil {
		return err
	}
	defer reset()
	literal := func(n int64) string {
		v := vector.New(width.Type, 1)
		partition.SetInteger(v, 0, n)
		return "'" + string(format.AppendText(nil, s.Format(), v, 0)) + "'"
	}
	from, to := "MINVALUE", "MAXVALUE"
	if keys.First != math.MinInt64 {
		from = literal(keys.First)
	}
	if keys.Last != math.MaxInt64 {
		to = literal(keys.Last + 1)
	}
	schema := ext.QuoteName(c.Schema(table.Schema).Name)
	if table.Persistence == desc.Temp {
		schema = "pg_temp"
	}
	create := func(name, parent, bounds string) error {
		sql := fmt.Sprintf("CREATE TABLE %s.%s PARTITION OF %[1]s.%[3]s FOR VALUES %s", schema, ext.QuoteName(name), ext.QuoteName(parent), bounds)
		list, err := parser.Parse(sql)
		if err != nil {
			return err
		}
		_, err = s.WithDDLHooks(ctx, sql, list[0].Node, func() (string, error) {
			change, err := ddlbind.New(s.Binder(sql, w.Snapshot())).Bind(list[0].Node)
			if err != nil {
				return "", err
			}
			return change.Tag(), x.Run(change)
		})
		return err
	}
	suffix, bounds := width.Suffix(keys), fmt.Sprintf("FROM (%s) TO (%s)", from, to)
	name := x.PartitionName(table, suffix)
	column, count := partition.HashDimension(table)
	if count > 0 {
		bounds += " PARTITION BY HASH (" + ext.QuoteName(column) + ")"
	}
	err = create(name, table.Name, bounds)
	for i := 0; i < count && err == nil; i++ {
		err = create(x.PartitionName(table, fmt.Sprint(suffix, "_h", i)), name, fmt.Sprintf("WITH (MODULUS %d, REMAINDER %d)", count, i))
	}
	return err
}

// A SERIALIZABLE reader has also read the partitions that do not exist yet. Each partition has a marker key in the empty storage
// of its parent: a statement reads those after the newest partition, and a writer touches that of its partition.
func partitionMarker(parent *desc.Relation, child types.OID) []byte {
	return binary.BigEndian.AppendUint32(kv.StoragePrefix(nil, kv.StorageID(parent.Storage)), uint32(child))
}

// ReadFuture takes the predicate locks for the partitions that do not exist yet.
func ReadFuture(ctx context.Context, snapshot catalog.Snapshot, p *plan.Plan, view kv.View) error {
	for _, u := range p.Uses {
		r := snapshot.Relation(u.Relation)
		if r == nil || !partition.Automatic(r) {
			continue
		}
		var newest types.OID
		for _, child := range r.Children {
			newest = max(newest, child)
		}
		scan := view.Scan(kv.Span{Start: partitionMarker(r, newest+1), End: partitionMarker(r, math.MaxUint32)}, kv.ScanOptions{})
		err := scan.Next(ctx, new(kv.Batch), 1)
		if scan.Close(); err != nil {
			return err
		}
	}
	return nil
}

func (e *Router) touchMarker(child types.OID) error {
	txn, r := e.s.Txn(), e.Relation(child)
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
	return errors.Join(txn.Put(partitionMarker(e.Relation(r.Parents[0]), r.OID), nil), txn.RollbackTo(mark))
}
