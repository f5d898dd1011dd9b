package ddl

import (
	"slices"
	"strings"

	"datapunk/catalog/desc"
	"datapunk/catalog/partition"
	"datapunk/executor/backfill"
	"datapunk/executor/distribution"
	"datapunk/executor/table"
	"datapunk/internal/background"
	"datapunk/internal/pgerr"
	"datapunk/kv"
	"datapunk/types"
)

// isCompressed reports whether option, given as name or name=value, is the storage parameter that turns table
// compression on or off.
func isCompressed(option string) bool {
	name, _, _ := strings.Cut(option, "=")
	return name == desc.CompressedParameter
}

// isLayout reports whether option, given as name or name=value, is one of the storage parameters that group and order
// the rows of a compressed table.
func isLayout(option string) bool {
	name, _, _ := strings.Cut(option, "=")
	return name == desc.SegmentByParameter || name == desc.OrderByParameter
}

// checkCompression validates the parameters of compression in a new or changed descriptor.
func (x storageDDL) checkCompression(r *desc.Relation) error {
	switch {
	case !r.Compressed():
	case r.Partition != nil:
		return pgerr.Unsupported("compressing a partitioned table").WithHint("Compress its partitions.")
	case r.Persistence == desc.Temp:
		return pgerr.Unsupported("compressing a temporary table")
	case r.Maintenance() != desc.Manual:
		// The view's maintenance state refers to its row numbers, which compression changes.
		return pgerr.Unsupported("compressing an incremental materialized view")
	case strings.EqualFold(partition.Parameter(r.Options, "datapunk.columnar"), "off"):
		return pgerr.New(pgerr.InvalidParameterValue, "a compressed table cannot have datapunk.columnar = off")
	}
	if !slices.ContainsFunc(r.Options, isLayout) || int(r.BucketColumn()) > len(r.Columns) { // AddBucketColumn checks it then
		return nil
	}
	_, err := table.Layout(r, x.Writer.Snapshot())
	return err
}

// applyCompression recompresses a table after SET or RESET of storage parameters, if necessary. old is the table before
// the change.
func (x storageDDL) applyCompression(old *desc.Relation, options []string) error {
	r := x.Writer.Snapshot().Relation(old.OID)
	if err := x.checkCompression(r); err != nil || !slices.ContainsFunc(options, isCompressed) || !r.Compressed() && !old.Compressed() {
		return err
	}
	return x.recompress(r.OID, true)
}

// Recompress rewrites all of a table according to its compression parameters.
func (x *Executor) Recompress(oid types.OID) error {
	return x.authorizer().storage().recompress(oid, false)
}

// recompress rewrites a table. With reuse it may copy the segments that have no changes.
func (x storageDDL) recompress(oid types.OID, reuse bool) error {
	if err := x.lock(oid, kv.ShareUpdateExclusive); err != nil {
		return err
	}
	runner := x.backfill()
	found := x.Writer.Snapshot().Relation(oid)
	excludesReaders := found != nil && (runner.Online != nil || distribution.Placed(x.Txn, found) || distribution.SpecOf(found).Reference)
	if excludesReaders {
		if err := x.lock(oid, kv.ExclusiveMode); err != nil {
			return err
		}
	}
	old := x.Writer.Snapshot().Relation(oid)
	if old == nil {
		return nil
	}
	r, key, reorder := old.Clone(), old.ImmediateKey(), false
	if r.Compressed() && key != nil && r.Organization() == desc.KeyOrder {
		layout, err := table.Layout(r, x.Writer.Snapshot())
		if err != nil {
			return err
		}
		reorder = len(layout) > len(key.Columns) || !slices.EqualFunc(layout, key.Columns[:len(layout)], func(k table.KeyColumn, n int16) bool { return k.Number == n })
	}
	if reorder != r.Reordered {
		r.Reordered = reorder
		x.setOrganization(r, reorder)
	}
	if !excludesReaders {
		return runner.Compress(old, r, backfill.Compression{Reuse: reuse, HighestRow: x.HighestRow, LockWriters: func() error { return x.lockWriters(oid) }})
	} else if err := runner.Rewrite(old, r, nil, nil); err != nil {
		return err
	}
	return x.lock(oid, kv.AccessExclusive)
}

// lockWriters locks out those who write to a table or lock its rows. It waits as background work: other writers pass it most of
// the time, and it is the victim of any deadlock.
func (x storageDDL) lockWriters(oid types.OID) error {
	ctx := x.Context
	if background.Of(ctx) == nil {
		ctx = background.MarkUserSQL(ctx)
	}
	if err := x.Txn.LockRelation(ctx, x.lockID(oid), kv.ExclusiveMode, kv.Wait{Timeout: x.LockTimeout}); err != nil {
		return err
	}
	return x.Writer.Refresh()
}
