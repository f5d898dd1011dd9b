package eval_test

import (
	"math/rand/v2"
	"testing"

	"datapunk/internal/testsize"
	"datapunk/sql/eval"
	"datapunk/sql/expr"
	"datapunk/sql/sqltest"
	"datapunk/types"
	"datapunk/types/vector"
)

// TestConditionsByCode: rows with codes get the answers of rows without, also where a code, a null or another dictionary comes late.
func TestConditionsByCode(t *testing.T) {
	testsize.Slow(t)
	w, random := sqltest.New(t, "t(s text)"), rand.New(rand.NewPCG(1, 2))
	words := []string{"ant", "bee", "cat", "bat", "dog", "NULL"}
	for _, cond := range []string{"s = 'bee'", "s LIKE 'b%'", "s NOT IN ('ant', 'dog')", "s IN ('ant', 'bee', 'cat', NULL)"} {
		bound := w.Exprs(t, "t", "s", cond)
		var evals [2]*eval.Eval // without codes, and with them
		for i := range evals {
			var err error
			if evals[i], err = eval.Compile(bound[1], eval.Layout{bound[0].(*expr.Column).ID: 0}, &eval.Env{Env: w.Env}); err != nil {
				t.Fatal(err)
			}
		}
		for range 30 {
			random.Shuffle(len(words), func(i, j int) { words[i], words[j] = words[j], words[i] })
			d := &vector.Dictionary{Len: len(words)}
			for batch := range 4 * len(words) {
				b, codes := vector.NewBatch([]*types.Type{types.Text}, vector.Size), make([]int32, vector.Size)
				b.N = vector.Size
				for row := range codes {
					codes[row] = int32(random.IntN(1 + batch/4))
					if b.Cols[0].SetString(row, words[codes[row]]); words[codes[row]] == "NULL" {
						b.Cols[0].SetNull(row)
					}
				}
				want, err := evals[0].Run(b, b.Selection(nil))
				if err != nil {
					t.Fatal(err)
				}
				copy(b.Cols[0].Code(d), codes)
				got, err := evals[1].Run(b, b.Selection(nil))
				if err != nil {
					t.Fatal(err)
				}
				for row, code := range codes {
					if got.Null(row) != want.Null(row) || !want.Null(row) && vector.Of[bool](got)[row] != vector.Of[bool](want)[row] {
						t.Fatalf("%s has another answer for %s in batch %d", cond, words[code], batch)
					}
				}
			}
		}
	}
}
