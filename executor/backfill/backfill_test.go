package backfill_test

import (
	"fmt"
	"testing"

	"datapunk/catalog/desc"
	"datapunk/executor/backfill"
	"datapunk/executor/backfill/backfilltest"
	"datapunk/internal/pgerr"
	"datapunk/kv"
	"datapunk/types/vector"
)

func contents(t *testing.T, x *backfill.Runner, r *desc.Relation) (text string) {
	t.Helper()
	err := x.EachRow(r, func(row []*vector.Vector) error {
		text += fmt.Sprintf("(%d,%d)", vector.Of[int32](row[0])[0], vector.Of[int32](row[1])[0])
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return text
}

// TestRewrite recomputes a column, and then orders the table by the index that the first rewrite has built.
func TestRewrite(t *testing.T) {
	x, old := backfilltest.New(t, [2]int32{1, 30}, [2]int32{2, 10}, [2]int32{3, 20})
	changed := old.Clone()
	if err := x.Rewrite(old, changed, &backfill.Changes{Exprs: map[int16]string{1: `"@c1" + "@c2"`}}, nil); err != nil {
		t.Fatal(err)
	}
	if got := contents(t, x, changed); got != "(31,30)(12,10)(23,20)" || changed.Storage == old.Storage {
		t.Errorf("recomputed: %s in storage %d", got, changed.Storage)
	}
	clustered, index := changed.Clone(), x.Writer.Snapshot().Relation(old.Indexes[0])
	if err := x.Rewrite(changed, clustered, nil, kv.StoragePrefix(nil, kv.StorageID(index.Storage))); err != nil {
		t.Fatal(err)
	}
	if got := contents(t, x, clustered); got != "(12,10)(23,20)(31,30)" {
		t.Errorf("clustered: %s", got)
	}
}

func TestRewriteViolations(t *testing.T) {
	for code, exprs := range map[pgerr.Code]map[int16]string{
		pgerr.UniqueViolation:  {1: `"@c2"`},
		pgerr.NotNullViolation: {2: `nullif("@c1", 2)`},
		pgerr.DivisionByZero:   {2: `1 / ("@c1" - 2)`},
	} {
		x, r := backfilltest.New(t, [2]int32{1, 7}, [2]int32{2, 7})
		if err := x.Rewrite(r, r.Clone(), &backfill.Changes{Exprs: exprs}, nil); !pgerr.Is(err, code) {
			t.Errorf("%v: got %v, want %s", exprs, err, code)
		}
	}
}

func TestValidateCheck(t *testing.T) {
	x, r := backfilltest.New(t, [2]int32{1, 7}, [2]int32{2, 7})
	if err := x.ValidateCheck(r, &desc.Check{Name: "c", Expr: `nullif("@c1", 2) < 2`}); err != nil {
		t.Errorf("a null result passes: %v", err)
	}
	if err := x.ValidateCheck(r, &desc.Check{Name: "c", Expr: `"@c1" < 2`}); !pgerr.Is(err, pgerr.CheckViolation) {
		t.Errorf("got %v", err)
	}
}
