package dml

import (
	"context"
	"slices"
	"testing"

	"datapunk/catalog/desc"
	"datapunk/executor/op"
	"datapunk/executor/table"
	"datapunk/internal/pgerr"
	"datapunk/internal/testsize"
	"datapunk/kv"
	"datapunk/planner/plan"
	"datapunk/sql/eval"
	"datapunk/sql/function"
	"datapunk/sql/logical"
	"datapunk/sql/sqltest"
	"datapunk/types"
	"datapunk/types/vector"
)

// fakeSession has the services that a table without triggers needs.
type fakeSession struct {
	op.Session
	lastRow uint64
}

func (*fakeSession) RowCount(uint32, int64, int64, int64) {}

func (s *fakeSession) NextRow(_ context.Context, _ uint32, count uint64) (uint64, error) {
	s.lastRow += count
	return s.lastRow - count + 1, nil
}

// readableNames lets errors show all columns.
type readableNames struct{ function.Names }

func (readableNames) Secured(types.OID) bool         { return false }
func (readableNames) Readable(types.OID, int16) bool { return true }

func newWorld(t *testing.T) *sqltest.World {
	return sqltest.New(t, "t(a int4 not null, b int4, s text)", "unique t_a(a)", "index t_b(b)")
}

// openWriter returns the writer of a statement. edit, if not nil, may change the bound statement and its table.
func openWriter(t *testing.T, w *sqltest.World, sql string, events desc.Fires,
	edit func(*logical.Change)) *batchWriter {
	t.Helper()
	q, err := w.Bind(sql)
	if err != nil {
		t.Fatal(err)
	}
	if edit != nil {
		q.Change.Table.Relation = q.Change.Table.Relation.Clone()
		edit(q.Change)
	}
	txn, _ := w.Begin(t)
	t.Cleanup(func() { txn.Rollback() })
	base := *w.Env
	base.Context, base.Names = t.Context(), readableNames{}
	env := &op.Env{Env: &eval.Env{Env: &base}, Txn: txn, Session: new(fakeSession), ReadCommitted: true}
	spec := writeSpec{statement: new(plan.Plan), change: q.Change, events: events, columns: q.Change.Columns, row: q.Change.NewRow}
	for _, item := range q.Change.Returning {
		spec.returned = append(spec.returned, item.Expr)
	}
	writer, err := newBatchWriter(env, w.Snapshot, spec)
	if err != nil {
		t.Fatal(err)
	}
	return writer
}

func rowOf(a, b int32) []*vector.Vector {
	return []*vector.Vector{vector.Value(types.Int4, a), vector.Value(types.Int4, b), vector.NullConst(types.Text)}
}

// apply passes a change through all phases, and returns the row's storage key.
func apply(to *target, r *rowChange) (key []byte, err error) {
	if skip, err := to.before(r); skip || err != nil {
		return nil, err
	}
	if err := to.complete(r); err != nil {
		return nil, err
	}
	keyOf := func() []byte { return to.Table.RowKey(slices.Clone(to.Table.Prefix), nil, 0, r.number) }
	if r.old != nil {
		key = keyOf()
		if err := to.env.Txn.LockRow(to.env.Context, key, lockStrength(true), kv.Wait{}); err != nil {
			return nil, err
		}
	}
	err = to.write(r, key)
	return keyOf(), err
}

func TestStageTable(t *testing.T) {
	testsize.Slow(t)
	if len(stages) > 64 {
		t.Fatalf("%d stages do not fit the bit sets of a pipeline", len(stages))
	}
	last := beforePhase
	for _, s := range stages {
		if s.run == nil {
			continue
		}
		if s.phase < last {
			t.Errorf("%s is listed after a stage of a later phase", s.name)
		}
		if last = s.phase; s.events&desc.OnUpdate == 0 {
			t.Errorf("%s would miss the rows that an update moves between partitions", s.name)
		}
	}
}

func TestShortcuts(t *testing.T) {
	testsize.Slow(t)
	selfReference := func(c *logical.Change) {
		r := c.Table.Relation
		r.References = []types.OID{r.OID}
		r.ForeignKeys = []desc.ForeignKey{{OID: 30000, Columns: []int16{2}, Target: r.OID,
			Keys: []int16{1}, Index: r.Indexes[0]}}
	}
	deferrable := func(c *logical.Change) {
		r := c.Table.Relation
		r.Uniques = []desc.Unique{{OID: 30000, Index: r.Indexes[0], Deferrable: true}}
	}
	for _, c := range []struct {
		sql       string
		events    desc.Fires
		edit      func(*logical.Change)
		forbidden shortcuts
	}{
		{"INSERT INTO t VALUES (1)", desc.OnInsert, nil, 0},
		{"INSERT INTO t VALUES (1)", desc.OnInsert, selfReference, checkBeforeWrite},
		{"INSERT INTO t VALUES (1)", desc.OnInsert, deferrable, sortedWrites | checkBeforeWrite | partialRows},
		{"INSERT INTO t VALUES (1) ON CONFLICT DO NOTHING", desc.OnInsert, nil, sortedWrites | checkBeforeWrite},
		{"INSERT INTO t VALUES (1) RETURNING a", desc.OnInsert, nil, sortedWrites | wholeBatch},
		{"UPDATE t SET b = 1", desc.OnUpdate, selfReference, 0},
		{"UPDATE t SET a = 1", desc.OnUpdate, nil, wholeBatch | partialRows},
		{"DELETE FROM t", desc.OnDelete, selfReference, 0},
		{"MERGE INTO t USING (SELECT 1) s ON true WHEN MATCHED THEN DELETE", desc.OnDelete, nil,
			allShortcuts &^ (wholeBatch | reuseRows | skipReread | prelockRows)},
	} {
		if got := allShortcuts &^ openWriter(t, newWorld(t), c.sql, c.events, c.edit).named.allowed; got != c.forbidden {
			t.Errorf("%s forbids %09b, want %09b", c.sql, got, c.forbidden)
		}
	}
}

// TestNewStage adds a stage that declares no shortcuts. It must see every change, and can suppress one.
func TestNewStage(t *testing.T) {
	testsize.Slow(t)
	defer func(old []stage) { stages = old }(stages)
	var seen []desc.Fires
	stages = append(slices.Clip(stages), stage{events: onAnyRow, applies: func(*target) bool { return true },
		run: func(_ *target, r rowChange) error {
			if seen = append(seen, r.event); r.event == desc.OnDelete {
				return errRowSkipped
			}
			return nil
		}})
	to := openWriter(t, newWorld(t), "INSERT INTO t VALUES (1)", onAnyRow, nil).named
	if to.allowed != 0 {
		t.Errorf("shortcuts %09b are still allowed", to.allowed)
	}
	for _, r := range []rowChange{
		{event: desc.OnInsert, new: rowOf(1, 1)},
		{event: desc.OnUpdate, old: rowOf(1, 1), new: rowOf(1, 2), number: 1},
		{event: desc.OnDelete, old: rowOf(1, 2), number: 1},
	} {
		if _, err := apply(to, &r); err != nil {
			t.Fatal(err)
		}
	}
	if !slices.Equal(seen, rowEvents[:]) || to.env.Changed != 2 {
		t.Errorf("the stage saw %v, and %d rows were changed", seen, to.env.Changed)
	}
}

// TestWrite checks the constraints, and that the indexes follow the rows.
func TestWrite(t *testing.T) {
	testsize.Slow(t)
	to := openWriter(t, newWorld(t), "INSERT INTO t VALUES (1)", onAnyRow, nil).named
	entries := func(x *table.Index) int {
		scan := to.env.Txn.LatestScan(kv.StorageID(x.Desc.Storage).Span(), kv.ScanOptions{})
		defer scan.Close()
		var batch kv.Batch
		if err := scan.Next(t.Context(), &batch, 100); err != nil {
			t.Fatal(err)
		}
		return batch.Len()
	}
	null := rowOf(0, 0)
	null[0] = vector.NullConst(types.Int4)
	for step, c := range []struct {
		rowChange
		code pgerr.Code
		rows int
	}{
		{rowChange{event: desc.OnInsert, new: rowOf(1, 10)}, "", 1},
		{rowChange{event: desc.OnInsert, new: rowOf(2, 10)}, "", 2},
		{rowChange{event: desc.OnInsert, new: rowOf(2, 30)}, pgerr.UniqueViolation, 2},
		{rowChange{event: desc.OnInsert, new: null}, pgerr.NotNullViolation, 2},
		{rowChange{event: desc.OnUpdate, old: rowOf(2, 10), new: null, number: 2}, pgerr.NotNullViolation, 2},
		{rowChange{event: desc.OnUpdate, old: rowOf(2, 10), new: rowOf(3, 20), number: 2}, "", 2},
		{rowChange{event: desc.OnInsert, new: rowOf(2, 30)}, "", 3},
		{rowChange{event: desc.OnInsert, new: rowOf(3, 30)}, pgerr.UniqueViolation, 3},
		{rowChange{event: desc.OnDelete, old: rowOf(3, 20), number: 2}, "", 2},
		{rowChange{event: desc.OnInsert, new: rowOf(3, 30)}, "", 3},
	} {
		key, err := apply(to, &c.rowChange)
		if (err == nil) != (c.code == "") || err != nil && !pgerr.Is(err, c.code) {
			t.Fatalf("step %d: got %v, want code %q", step, err, c.code)
		}
		to.env.Txn.NextCommand()
		if err == nil {
			if row, err := to.env.Txn.Latest(t.Context(), key); err != nil || row.Found != (c.new != nil) {
				t.Errorf("step %d: found %t, error %v", step, row.Found, err)
			}
		}
		for _, x := range to.Table.Indexes {
			if n := entries(x); n != c.rows {
				t.Errorf("step %d: %s has %d entries, want %d", step, x.Desc.Name, n, c.rows)
			}
		}
	}
}

func TestEvaluatesByBatch(t *testing.T) {
	testsize.Slow(t)
	w := newWorld(t)
	for text, want := range map[string]bool{
		"a + b * 2": true, "s": true, "length(s)": true, "a::numeric / 3": true, "CASE WHEN a > 0 THEN b END": true,
		"s || 'x'": false, "length(repeat(s, a))": false, "a + random()": false, "(SELECT 1)": false,
	} {
		if got := evaluatesByBatch(w.Exprs(t, "t", text)[0]); got != want {
			t.Errorf("%s: got %t", text, got)
		}
	}
}

// TestDormantTriggers checks that triggers for the other replication role are prepared only if the role may change.
func TestDormantTriggers(t *testing.T) {
	testsize.Slow(t)
	for _, c := range []struct {
		replica, mayChange bool
		want               string
	}{{false, false, "OA"}, {true, false, "RA"}, {false, true, "ORA"}, {true, true, "ORA"}} {
		w := &batchWriter{env: &op.Env{Replica: c.replica}, roleMayChange: &c.mayChange}
		got := slices.DeleteFunc([]byte("ORAD"), func(enabled byte) bool { return !w.mayFire(enabled) })
		if string(got) != c.want {
			t.Errorf("%+v: got %s", c, got)
		}
	}
}
