package maintenance

import (
	"context"
	"slices"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/executor/table"
	"datapunk/executor/tally"
	"datapunk/executor/utility"
	"datapunk/internal/pgerr"
	"datapunk/internal/setting"
	"datapunk/kv"
	"datapunk/server/monitor/tablestats"
	"datapunk/server/runtime/lo"
	"datapunk/sql/bind"
	"datapunk/sql/eval"
	"datapunk/sql/expr"
	"datapunk/types"
	"datapunk/types/vector"
)

// countCatalog stores how many rows a table of the catalog has, for pg_class to show. No plan goes by that.
func (m Runner) countCatalog(ctx context.Context, rel *desc.Relation) error {
	if lo.IsCatalog(rel) { // they would all have to be read
		return nil
	}
	w, err := m.env.CatalogWriter()
	if err != nil {
		return err
	}
	snapshot := w.Snapshot()
	rows := m.env.System.Rows(snapshot, rel)
	stored, _ := snapshot.Get(desc.ClassStatistics, rel.OID).(*desc.Statistics)
	if stored.Counted() && stored.Said == nil && stored.Rows == float64(rows.N) {
		return nil
	}
	now := stored.Recounted(rel.OID, float64(rows.N))
	now.Bytes = int64(rows.N) * tablestats.BytesPerRow
	return w.Put(ctx, now)
}

// analyzeTable gathers a table's statistics and stores them, and records it where the table's tally has it.
func (m Runner) analyzeTable(ctx context.Context, rel *desc.Relation, noted func(*tally.Total) *tally.Upkeep) error {
	return m.analyzeWith(ctx, rel, noted, m.gather)
}

// analyzeWith is analyzeTable with the function that samples the table.
func (m Runner) analyzeWith(ctx context.Context, rel *desc.Relation, noted func(*tally.Total) *tally.Upkeep,
	gather func(context.Context, *table.Table, []utility.Computed, []*desc.StatisticsObject) (*desc.Statistics, error)) error {
	if err := m.env.Txn.LockRelation(ctx, m.env.LockID(rel), kv.ShareUpdateExclusive, kv.Wait{Timeout: m.env.LockTimeout()}); err != nil {
		return err
	}
	w, err := m.env.CatalogWriter()
	if err != nil {
		return err
	}
	if rel = w.Snapshot().Relation(rel.OID); rel == nil {
		return nil // dropped while its lock was awaited
	}
	t, err := table.Open(rel, w.Snapshot())
	if err != nil {
		return err
	}
	objects := statisticsObjects(w.Snapshot(), rel)
	computed, err := m.statisticsExprs(w.Snapshot(), t, objects)
	if err != nil {
		return err
	}
	defer m.env.Backend.BeginProgress("ANALYZE", 0, rel)()
	if rel.Source != nil {
		defer m.env.ForMaintenance(rel.Owner)() // reading runs the checks of domains
		found, err := utility.AnalyzeForeign(&m.env.Eval, w.Snapshot(), t, computed, objects, int(setting.DefaultStatisticsTarget.In(m.env)), m.env.Random())
		if found != nil {
			return w.Put(ctx, found)
		}
		if err == nil {
			m.env.Warn("skipping \"%s\" --- cannot analyze this foreign table", rel.Name)
		}
		return err
	}
	start := m.node.Now()
	found, err := gather(ctx, t, computed, objects)
	if err != nil {
		return err
	}
	found.Bytes = m.node.Tables.StorageSize(rel.Storage)
	if err := w.Put(ctx, found); err != nil {
		return err
	}
	rows, own := int64(found.Rows), m.env.Statistics(w.Snapshot()).Uncommitted(rel.Storage)
	m.env.Txn.OnCommit(func(kv.Timestamp) {
		now := m.node.Now()
		m.node.failures.remove(taskKey{AnalyzeTask, m.env.Database.OID, rel.OID})
		m.node.Tables.Rows.Analyzed(rel.Storage, rows, own, now)
		m.updateCounters(rel, func(t *tally.Total) { t.Analyzed(noted(t), start, now) })
	})
	return nil
}

// statisticsObjects returns the extended statistics objects of a table.
func statisticsObjects(snapshot catalog.Snapshot, rel *desc.Relation) (objects []*desc.StatisticsObject) {
	for o := range snapshot.All(desc.ClassStatisticsObject) {
		if o := o.(*desc.StatisticsObject); o.Relation == rel.OID {
			objects = append(objects, o)
		}
	}
	return objects
}

// sparseSample is how many rows a table has for each one of the sample, at least, if looking those up is faster than reading all.
const sparseSample = 30

// gather samples a table by its column segments if that pays. Above READ COMMITTED their scan would count as the transaction's read.
func (m Runner) gather(ctx context.Context, t *table.Table, computed []utility.Computed, objects []*desc.StatisticsObject) (*desc.Statistics, error) {
	txn, target, progress := m.env.Txn, int(setting.DefaultStatisticsTarget.In(m.env)), &m.env.Backend.Progress
	if txn.Options().Isolation == kv.ReadCommitted && m.node.HasSegments(true, func() kv.Txn { return m.env.Txn })(t.Desc) {
		view, err := txn.Newest(ctx)
		if err != nil {
			return nil, err
		}
		defer view.Close()
		if segments := m.node.Segments.ToScan(t.Storage(), view.Snapshot()); segments != nil && segments.Rows() >= sparseSample*utility.SampleSize(t.Desc, target) {
			return utility.AnalyzeSegments(ctx, txn, view, t, segments, computed, objects, target, m.env.Random(), progress)
		}
	}
	return utility.Analyze(ctx, txn, t, computed, objects, target, m.env.Random(), progress)
}

// statisticsExprs returns the expressions of which ANALYZE gathers statistics: the keys of a table's indexes, and those that
// statistics objects name. They run as the table's owner.
func (m Runner) statisticsExprs(snapshot catalog.Snapshot, t *table.Table, objects []*desc.StatisticsObject) (list []utility.Computed, err error) {
	cols, layout := bind.StoredColumns(t.Desc, snapshot.Type), eval.Layout{}
	for i, c := range cols {
		layout[c.ID] = i
	}
	compile := func(c *utility.Computed, text string) func(*vector.Batch, []int32) (*vector.Vector, error) {
		defer m.env.ForMaintenance(t.Desc.Owner)()
		e, fault := m.env.Binder("", snapshot).Running(text, cols)
		var x *eval.Eval
		if fault == nil {
			used := map[expr.ColumnID]bool{}
			expr.Columns(e, used)
			for i := range t.Types {
				if n := int16(i + 1); used[cols[i].ID] && !slices.Contains(c.Inputs, n) {
					c.Inputs = append(c.Inputs, n)
				}
			}
			x, fault = eval.Compile(e, layout, &eval.Env{Env: &m.env.Eval})
		}
		denied := pgerr.Is(fault, pgerr.InsufficientPrivilege) // an error only if there are rows
		if fault != nil && !denied && err == nil {
			err = fault
		}
		return func(rows *vector.Batch, sel []int32) (*vector.Vector, error) {
			if denied {
				return nil, fault
			}
			defer m.env.ForMaintenance(t.Desc.Owner)()
			return x.Run(rows, sel)
		}
	}
	add := func(of types.OID, number int16, text string, typ, collation types.OID) *utility.Computed {
		list = append(list, utility.Computed{Of: of, Number: number, Type: snapshot.Type(typ), Collation: collation})
		c := &list[len(list)-1]
		c.Values = compile(c, text)
		return c
	}
	for _, oid := range t.Desc.Indexes {
		def := snapshot.Relation(oid).Index
		for i, k := range def.Keys {
			if k.Column != 0 {
				continue
			}
			c := add(oid, int16(i+1), k.Expr, k.Type, k.Collation)
			if c.Target = k.Statistics; def.Predicate != "" {
				c.Where = compile(c, def.Predicate)
			}
		}
	}
	for _, o := range objects {
		for i, e := range o.Exprs {
			add(o.OID, int16(-1-i), e.Expr, e.Type, e.Collation)
		}
	}
	return list, err
}
