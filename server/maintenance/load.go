package maintenance

import (
	"bytes"
	"context"
	"errors"
	"math/rand/v2"
	"slices"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/executor/distribution"
	"datapunk/executor/op"
	"datapunk/executor/spill"
	"datapunk/executor/table"
	"datapunk/executor/tally"
	"datapunk/executor/utility"
	"datapunk/index/column"
	"datapunk/internal/setting"
	"datapunk/internal/threshold"
	"datapunk/kv"
	"datapunk/types/datetime"
	"datapunk/types/vector"
)

// maxSampleBytes limits the sample of a load, whose rows hold their large values inline.
const maxSampleBytes = 64 << 20

// loadObserver implements op.LoadObserver. It does for a new table what autovacuum would do after the commit, without
// reading the rows back. Both results are written by the loading transaction, so they commit or roll back with the rows.
// It gives up either one if memory or disk space is short, and leaves it to autovacuum.
type loadObserver struct {
	Runner
	table  *table.Table
	space  *spill.Space
	memory *spill.Memory
	rows   int
	sample *utility.Reservoir // nil: no statistics

	segments *column.Writer // nil: no segments
	made     *column.Table
	storage  kv.StorageID
	load     kv.Load
	disk     func() error
	begun    datetime.Timestamp
	keys     kv.Batch // of the rows since the last AddBatch
	last     []byte
	// end is set if other transactions can see the table. It is the result of kv.InitialWriter.BeginInitialWrite.
	end func() (kv.Timestamp, error)
}

// ObserveLoad returns the observer for a bulk load of an empty table with about so many rows, or nil if it needs none.
func (m Runner) ObserveLoad(ctx context.Context, rel *desc.Relation, estimate float64) (op.LoadObserver, error) {
	txn := m.env.Txn
	if estimate < threshold.EagerLoadRows/4 && !m.node.Segmented || rel.OID < desc.FirstUser || rel.Compressed() || distribution.Placed(txn, rel) {
		return nil, nil
	}
	snapshot, err := m.env.Catalog()
	if err != nil {
		return nil, err
	}
	o := &loadObserver{Runner: m, begun: m.node.Now()}
	if o.table, err = table.Open(rel, snapshot); err != nil {
		return nil, err
	}
	// ANALYZE evaluates the expressions of statistics objects and indexes as the table's owner. Their errors must not fail the load.
	if m.node.policy().forTable(rel).on && statisticsObjects(snapshot, rel) == nil && !slices.ContainsFunc(o.table.Indexes, hasExpression) {
		// The session's generator would change the results of random() after setseed.
		random := rand.New(rand.NewPCG(uint64(rel.OID), uint64(rel.Storage)))
		o.sample = utility.NewReservoir(utility.SampleSize(rel, int(setting.DefaultStatisticsTarget.In(m.env))), random)
	}
	if m.loadWritesSegments(snapshot, rel) {
		if err := o.beginSegments(ctx); err != nil {
			return nil, err
		}
	}
	o.space = m.env.Space()
	o.memory = o.space.Sorting()
	return o, nil
}

// ObserveInsert is ObserveLoad for a table that other transactions can see. It returns nil unless the table is empty.
// The observer writes only segments, since statistics would need a lock that conflicts with VACUUM and ANALYZE.
func (m Runner) ObserveInsert(ctx context.Context, rel *desc.Relation, estimate float64) (op.LoadObserver, error) {
	txn, rows := m.env.Txn, kv.StorageID(rel.Storage)
	writer, ok := kv.As[kv.InitialWriter](txn)
	if !ok || estimate < threshold.EagerLoadRows/4 || rel.OID < desc.FirstUser || rel.Compressed() || distribution.Placed(txn, rel) || m.node.Segments.Newest(rows) != nil {
		return nil, nil
	}
	snapshot, err := m.env.Catalog()
	if err != nil || !m.loadWritesSegments(snapshot, rel) {
		return nil, err
	}
	o := &loadObserver{Runner: m, begun: m.node.Now(), end: writer.BeginInitialWrite(rows)}
	if o.end == nil {
		return nil, nil
	}
	if o.table, err = table.Open(rel, snapshot); err != nil {
		return nil, err
	}
	if err := o.beginSegments(ctx); err != nil {
		return nil, err
	}
	o.space = m.env.Space()
	o.memory = o.space.Sorting()
	return o, nil
}

// loadWritesSegments reports whether the transaction may write the segments of a table that it fills. Segments are local
// to a node, and registered in its memory at the commit. So a transaction that other nodes replay, or that may be
// prepared, does not write them. Nor does one whose composite values have another form in the rows than in its vectors.
func (m Runner) loadWritesSegments(snapshot catalog.Snapshot, rel *desc.Relation) bool {
	txn := m.env.Txn
	txn.XID() // which decides whether it is streamed
	return rel.Persistence != desc.Temp && columnarMode(snapshot, rel) != "off" && m.node.worthSegments(snapshot, rel, threshold.AutoSegmentRows) &&
		!txn.Streamed() && setting.MaxPreparedTransactions.In(m.env) == 0 && !slices.ContainsFunc(rel.Columns, hasDroppedFields)
}

func hasDroppedFields(c desc.Column) bool { return len(c.DroppedFields) > 0 }

func hasExpression(x *table.Index) bool {
	return slices.ContainsFunc(x.Desc.Index.Keys, func(k desc.IndexKey) bool { return k.Column == 0 })
}

func (o *loadObserver) beginSegments(ctx context.Context) (err error) {
	txn := o.env.Txn
	view, err := txn.View(ctx)
	if err != nil {
		return err
	}
	defer view.Close()
	if o.storage, err = txn.CreateStorage(ctx); err != nil {
		return err
	}
	// The loaded rows have a timestamp that is already visible, and any later change gets a higher one.
	o.made = &column.Table{Since: max(view.Snapshot(), o.node.DB.Visible()), Numbered: o.table.Desc.KeyedByNumber()}
	o.load, o.disk = txn.NewLoad(o.storage), diskBudget(o.node.DB)
	o.segments = utility.NewSegmentWriter(o.table, o.made, o.storage, o.load, o.segmentBytes())
	return nil
}

// AddRow implements op.LoadObserver.
func (o *loadObserver) AddRow(key, value []byte) {
	if bytes.Compare(key, o.last) <= 0 { // both segments and the sample's correlation need key order
		o.segments, o.sample = nil, nil
	}
	o.last = append(o.last[:0], key...)
	if o.rows++; o.sample != nil {
		if o.sample.Add(value); o.sample.Bytes() > maxSampleBytes {
			o.sample = nil
		}
	}
	if o.segments != nil {
		o.keys.Append(key, nil)
	}
}

// AddBatch implements op.LoadObserver.
func (o *loadObserver) AddBatch(ctx context.Context, cols []*vector.Vector) error {
	var held int64
	if o.segments != nil && o.keys.Len() > 0 {
		if err := o.addToSegments(ctx, cols); err != nil {
			return err
		}
		if held = o.segments.Held(); o.disk() != nil {
			o.segments = nil
		}
	}
	if o.keys.Reset(); o.sample != nil {
		held += int64(o.sample.Bytes())
	}
	if o.memory.Hold(held) != nil {
		o.segments, o.sample = nil, nil
		return o.memory.Hold(0)
	}
	return nil
}

// addToSegments adds the rows of a batch. It splits one that exceeds a segment, so that segments are full.
func (o *loadObserver) addToSegments(ctx context.Context, cols []*vector.Vector) error {
	n := o.keys.Len()
	fit := min(n, column.Rows-(o.rows-n)%column.Rows)
	if err := o.segments.Add(ctx, cols, fit, o.keys.Key); err != nil || fit == n {
		return err
	}
	rest, sel := make([]*vector.Vector, len(cols)), vector.Sequence(nil, n)[fit:]
	for k, v := range cols {
		rest[k] = vector.New(v.Type, len(sel))
		rest[k].Gather(0, v, sel)
	}
	return o.segments.Add(ctx, rest, len(sel), func(i int) []byte { return o.keys.Key(fit + i) })
}

// claimSegments reports whether the segments are worth keeping and have all rows of the table. If so, it locks the
// table's entry in the directory of segments.
func (o *loadObserver) claimSegments(ctx context.Context) (bool, error) {
	txn, rows := o.env.Txn, o.table.Storage()
	if o.segments == nil || o.rows == 0 || o.rows < threshold.EagerLoadRows && (!o.node.Segmented || o.end != nil) {
		return false, nil
	}
	if o.end == nil {
		// DropSegments may briefly hold the lock, and leaves the table alone once this transaction has it.
		return true, txn.LockRow(ctx, column.Key(rows), kv.Exclusive, kv.Wait{})
	}
	since, err := o.end()
	if since == 0 || err != nil {
		return false, err
	}
	if err := txn.LockRow(ctx, column.Key(rows), kv.Exclusive, kv.Wait{Policy: kv.Skip}); errors.Is(err, kv.ErrSkipped) {
		return false, nil
	} else if err != nil {
		return false, err
	}
	if o.node.Segments.Newest(rows) != nil { // they were built meanwhile
		txn.UnlockLast()
		return false, nil
	}
	// The segments' own keys must stay visible to every snapshot, so the last of them are written before Since changes.
	err = o.segments.Flush(ctx)
	o.made.Since = since
	return true, err
}

// Finish implements op.LoadObserver.
func (o *loadObserver) Finish(ctx context.Context) error {
	txn, rows := o.env.Txn, o.table.Storage()
	publish, err := o.claimSegments(ctx)
	if err != nil {
		return err
	}
	if publish {
		if err := errors.Join(o.segments.Flush(ctx), o.load.Finish(ctx)); err != nil {
			return err
		}
		if err := o.node.DB.Remember(rows, o.made.Since); err != nil {
			return err
		}
		o.made.Finish(o.segments)
		if made := o.made; o.end != nil {
			txn.OnCommit(func(at kv.Timestamp) { made.NotBefore = at })
		}
		if err := o.publishSegments(txn, rows, o.made, o.storage, &o.node.Segments, o.begun); err != nil {
			return err
		}
	} else if o.load != nil {
		o.load.Abandon()
		txn.DropStorage(o.storage)
	}
	if o.sample == nil || o.rows < threshold.EagerLoadRows {
		return nil
	}
	return o.analyzeWith(ctx, o.table.Desc, func(t *tally.Total) *tally.Upkeep { return &t.AutoAnalyze },
		func(ctx context.Context, t *table.Table, computed []utility.Computed, objects []*desc.StatisticsObject) (*desc.Statistics, error) {
			return o.sample.Analyze(ctx, txn, t, computed, objects, int(setting.DefaultStatisticsTarget.In(o.env)))
		})
}

// Close implements op.LoadObserver.
func (o *loadObserver) Close() {
	if o.load != nil {
		o.load.Abandon()
	}
	o.memory.Close()
	o.space.Close()
}
