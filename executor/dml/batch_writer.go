package dml

import (
	"slices"
	"strings"

	"datapunk/catalog/desc"
	"datapunk/catalog/partition"
	"datapunk/executor/op"
	"datapunk/executor/table"
	"datapunk/internal/pgerr"
	"datapunk/planner/plan"
	"datapunk/sql/expr"
	"datapunk/sql/function"
	"datapunk/sql/logical"
	"datapunk/types"
	"datapunk/types/vector"
)

// writeSpec describes what an INSERT, UPDATE, DELETE or MERGE writes and returns. It is the input of newBatchWriter.
type writeSpec struct {
	statement *plan.Plan
	change    *logical.Change
	events    desc.Fires    // the kinds of change that the statement makes
	columns   []int16       // the columns that its updates assign
	row       []logical.Col // the columns through which expressions refer to the changed row
	indexes   []plan.IndexExprs
	// returned is the RETURNING list, and out describes its result columns. Besides the changed row, the list can refer
	// to the columns in input, such as those of the other tables in UPDATE ... FROM.
	returned   []expr.Expr
	out, input []plan.Column
}

// batchWriter writes the rows of one INSERT, UPDATE, DELETE or MERGE. It keeps a target (the write state of one table)
// for the table that the statement names, called the named table throughout this package. It opens another target for
// each partition or inheritance child when the first row reaches it.
type batchWriter struct {
	writeSpec
	env           *op.Env
	catalog       Catalog
	named         *target
	returning     *returning
	backfills     bool  // the statement is a schema migration's backfill; see isBackfill
	roleMayChange *bool // whether session_replication_role may change during the statement; nil until mayFire needs it
	hierarchy     *table.Hierarchy
	route         *table.Route // routes rows to the partitions of the named table; nil if it has none
	targets       map[types.OID]*target
	// insertPolicies and updatePolicies are the row-level security checks of new rows. They expect the columns in the
	// order of the table that the statement names, even for a row of one of its partitions.
	insertPolicies, updatePolicies *policyChecks
	queued                         []*foreignWriter // the foreign tables that have rows to flush
	// recent caches the partition that received the last row, if the table creates its range partitions automatically.
	// Consecutive rows of a time series mostly share a partition, and can then skip tuple routing.
	recent          *target
	recentExecution uint64 // the execution of the statement in which recent was locked; a later one must lock it again
}

// target is the write state of one table that a statement changes: the table that the statement names, or one of its
// partitions or inheritance children. It includes the steps that each row passes, such as triggers and constraint
// checks (see stage). A partition's column numbers may differ from those of the named table.
type target struct {
	*tableWriter
	pipeline
	writer     *batchWriter
	member     *table.Member
	bounds     *partition.Range   // the key range, if the table is an automatic partition of the named table
	constraint *table.Route       // tests the partition constraint; nil unless the table is a local partition
	arbiters   map[types.OID]bool // the arbiter indexes of ON CONFLICT, see arbitersOf
	foreign    *foreignWriter     // opened for the first row of a foreign table
	// usage records which out-of-line values of an old row must be fetched; computed for the first row that has any.
	usage *columnUsage
	// setsUniqueKey is true if the statement may update a row to a unique key that another row has.
	setsUniqueKey bool
}

func newBatchWriter(env *op.Env, catalog Catalog, spec writeSpec) (*batchWriter, error) {
	t := &batchWriter{writeSpec: spec, env: env, catalog: catalog, targets: map[types.OID]*target{}}
	named, err := newTableWriter(env, catalog, spec.change, spec.row, spec.indexes, t.mayFire)
	if err != nil {
		return nil, err
	}
	if t.backfills = spec.events == desc.OnUpdate && named.triggers.isBackfill(spec.change); t.backfills {
		named.triggers.onlyForShadows()
	}
	t.hierarchy = table.OpenHierarchy(named.Table, catalog)
	if t.insertPolicies, err = newPolicyChecks(env, named.Table.Desc, spec.change.Inserted, named.layout); err != nil {
		return nil, err
	}
	if t.updatePolicies, err = newPolicyChecks(env, named.Table.Desc, spec.change.Updated, named.layout); err != nil {
		return nil, err
	}
	if t.returning, err = newReturning(env, spec.returned, spec.out, named.layout, spec.change, spec.input); err != nil {
		return nil, err
	}
	member, err := t.hierarchy.Member(named.Table.Desc)
	if err != nil {
		return nil, err
	}
	if _, err = t.add(named, member); err != nil || named.Table.Desc.Partition == nil {
		return t, err
	}
	t.route, err = table.NewRoute(catalog, named.Table.Desc, env.Env, env.Session.Stored)
	return t, err
}

// begin starts an execution of the statement: it locks the table's incremental views and fires the BEFORE STATEMENT
// triggers. It must be called before any row is locked (see Capture.Lock).
func (t *batchWriter) begin() error {
	if c := t.named.changes; c != nil {
		if err := c.Lock(); err != nil {
			return err
		}
	}
	return t.named.triggers.beforeStatement(t.events, t.columns)
}

// end queues the AFTER STATEMENT triggers. It is called after the last row of each execution of the statement.
func (t *batchWriter) end() error { return t.named.triggers.afterStatement(t.events, t.columns) }

// add creates and registers the target for a table, and selects the stages that its rows must pass. The first call must
// be for the table that the statement names.
func (t *batchWriter) add(w *tableWriter, m *table.Member) (*target, error) {
	out := &target{tableWriter: w, writer: t, member: m}
	if t.named == nil {
		t.named = out
	}
	out.setsUniqueKey = t.events&desc.OnUpdate != 0 && slices.ContainsFunc(t.columns, func(n int16) bool { return w.mayCollide(m.Number(n)) })
	out.pipeline = derivePipeline(out, t.events)
	t.targets[m.Desc.OID] = out
	if parent, b := t.hierarchy.Named.Desc, m.Desc.Bound; b != nil && !b.Default && m.Desc.Parents[0] == parent.OID && partition.Automatic(parent) &&
		parent.Partition.Keys[0].Type != types.OIDUUID {
		// Bounds are in milliseconds for UUID keys, but a partition's range may end within one.
		bounds := partition.RangeOf(types.Builtin(parent.Partition.Keys[0].Type), b)
		out.bounds = &bounds
	}
	var err error
	if m.Desc.Bound != nil && !w.isForeign() {
		out.constraint, err = table.NewRoute(t.catalog, m.Desc, t.env.Env, t.env.Session.Stored)
	}
	return out, err
}

// targetOf returns the target for a table of the hierarchy, and opens it on first use.
func (t *batchWriter) targetOf(m *table.Member) (*target, error) {
	if have := t.targets[m.Desc.OID]; have != nil {
		return have, nil
	}
	change, indexes, err := t.env.Session.Member(m.Desc)
	if err != nil {
		return nil, err
	}
	w, err := newTableWriter(t.env, t.catalog, change, change.NewRow, indexes, t.mayFire)
	if err != nil {
		return nil, err
	}
	if t.backfills {
		w.triggers.onlyForShadows()
	}
	w.errorRow = t.named.errorRow
	w.errorRow.from = m
	return t.add(w, m)
}

// routeRow returns the target of the partition in which row i belongs, or of the table itself if that is not
// partitioned. cols is in the column order of the table that the statement names. If the table is partitioned
// automatically, routeRow creates the partition if it is missing.
func (t *batchWriter) routeRow(cols []*vector.Vector, i int) (*target, error) {
	if t.route == nil {
		return t.named, nil
	}
	parent := t.named.Table.Desc
	if t.recent != nil && t.recentExecution == uint64(t.env.Execution) {
		v := cols[parent.Partition.Keys[0].Column-1]
		if key := partition.Integer(v, i); t.recent.bounds.First <= key && key <= t.recent.bounds.Last && !v.Null(i) {
			return t.recent, nil
		}
	}
	leaf, at, err := t.route.FindOrCreate(cols, i)
	if err != nil {
		return nil, err
	}
	if leaf == nil {
		e := pgerr.Newf(pgerr.CheckViolation, "no partition of relation \"%s\" found for row", at.Name)
		if text, err := t.keyText(at, i); err != nil {
			return nil, err
		} else if text != "" {
			e.WithDetail("Partition key of the failing row contains %s.", text)
		}
		return nil, e.On(t.catalog.Schema(at.Schema).Name, at.Name)
	}
	m, err := t.hierarchy.Member(leaf)
	if err != nil {
		return nil, err
	}
	to, err := t.targetOf(m)
	if err == nil && to.bounds != nil {
		t.recent, t.recentExecution = to, uint64(t.env.Execution)
	}
	return to, err
}

// keyText formats the partition key of the last routed row as (a, b) = (1, x). It returns "" if the user may not read
// the key.
func (t *batchWriter) keyText(of *desc.Relation, i int) (string, error) {
	var names []string
	var columns []int16
	for _, k := range of.Partition.Keys {
		columns = append(columns, k.Column)
		name := ""
		if k.Column != 0 {
			name = t.env.Format.Quoting().Ident(of.Columns[k.Column-1].Name)
		} else {
			var err error
			if name, _, err = t.env.Names.Expression(k.Expr, of.OID, 0); err != nil {
				return "", err
			}
		}
		names = append(names, name)
	}
	if !readable(t.env, of, columns) {
		return "", nil
	}
	return "(" + strings.Join(names, ", ") + ") = (" + valueText(t.env, t.route.Values(of), i) + ")", nil
}

// checkPartition returns an error if row i violates the partition constraint.
func (t *target) checkPartition(cols []*vector.Vector, i int) error {
	ok, err := t.inPartition(cols, i)
	if err != nil || ok {
		return err
	}
	rel := t.Table.Desc
	return t.withFailingRow(pgerr.Newf(pgerr.CheckViolation, "new row for relation \"%s\" violates partition constraint", rel.Name).On(t.schemaName(), rel.Name), cols, i)
}

// inPartition reports whether row i satisfies the partition constraint.
func (t *target) inPartition(cols []*vector.Vector, i int) (bool, error) {
	if t.constraint == nil {
		return true, nil
	}
	return t.constraint.Fits(cols, i)
}

// checkMovable rejects moving a row out of a partition if a foreign key references a partitioned table between that
// partition and the named table. The referential actions of such a key could not follow the row.
func (t *batchWriter) checkMovable(from *target) error {
	for r := from.Table.Desc; r.OID != t.named.Table.Desc.OID; {
		r = t.catalog.Relation(r.Parents[0])
		if r.OID == t.named.Table.Desc.OID {
			break
		}
		for _, oid := range r.References {
			for _, f := range t.catalog.Relation(oid).ForeignKeys {
				if f.Target == r.OID && f.Parent == 0 {
					return pgerr.New(pgerr.FeatureNotSupported, "cannot move tuple across partitions when a non-root ancestor of the source partition is directly referenced in a foreign key").
						WithDetail("A foreign key points to ancestor \"%s\" but not the root ancestor \"%s\".", r.Name, t.named.Table.Desc.Name).
						WithHint("Consider defining the foreign key on table \"%s\".", t.named.Table.Desc.Name)
				}
			}
		}
	}
	return nil
}

// callsRoutines reports whether the statement may call a routine that can run queries, other than a trigger.
func (t *batchWriter) callsRoutines() bool {
	calls := slices.ContainsFunc(t.change.Table.Relation.Columns, func(c desc.Column) bool {
		return t.catalog.Type(c.Type).Kind == types.Domain // COPY runs domain checks outside the plan
	})
	inspect := func(e expr.Expr) { calls = calls || expr.Contains(e, mayRunQueries) }
	for _, tree := range t.statement.Trees() {
		plan.Walk(tree, func(node plan.Node) { plan.Expressions(node, inspect) })
	}
	for _, check := range t.change.Checks {
		inspect(check.Expr)
	}
	for _, policy := range slices.Concat(t.change.Inserted, t.change.Updated) {
		inspect(policy.Expr)
	}
	return calls
}

// mayRunQueries reports whether an expression node, without its operands, may call a routine that runs queries.
func mayRunQueries(e expr.Expr) bool {
	switch e := e.(type) {
	case *expr.Aggregate:
		return e.Func.OID >= types.FirstUser
	case *expr.Window:
		return e.Func.OID >= types.FirstUser
	case *expr.Cast:
		return e.Method == expr.ToDomain
	}
	return expr.NodeCalls(e, func(f *function.Func) bool { return f.HasBody() && f.Volatility != function.Immutable })
}
