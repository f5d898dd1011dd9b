package eval_test

import (
	"bytes"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"datapunk/internal/testsize"
	"datapunk/sql/eval"
	"datapunk/sql/expr"
	"datapunk/sql/sqltest"
	"datapunk/types"
	"datapunk/types/datetime"
	"datapunk/types/format"
	"datapunk/types/vector"
)

// batchColumn has ordinary values by number, and extreme ones as text.
type batchColumn struct {
	name     string
	ordinary func(v *vector.Vector, row int, n int64)
	extremes string
}

func put[T any](value func(n int64) T) func(*vector.Vector, int, int64) {
	return func(v *vector.Vector, row int, n int64) { vector.Of[T](v)[row] = value(n) }
}

const batchTable = "t(i int4, j int8, n numeric, b bool, d date, t timestamp, z timestamptz, c time, v interval, s text, u uuid)"

var batchColumns = []batchColumn{
	{"i", put(func(n int64) int32 { return int32(n % 40) }), "2147483647|-2147483648|40000"},
	{"j", put(func(n int64) int64 { return n % 400 }), "9223372036854775807|-9223372036854775808"},
	{"n", func(v *vector.Vector, row int, n int64) { v.SetScaled(row, n%10000, 2) }, "NaN|1e30|0.005|-92233720368547758.08"},
	{"b", put(func(n int64) bool { return n%2 == 0 }), "t"},
	{"d", put(func(n int64) int32 { return int32(n % 25000) }), "infinity|-infinity|1899-12-31|1900-01-01|2079-06-05|2079-06-06|5000000-01-01"},
	{"t", put(func(n int64) int64 { return n % 1e15 }), "infinity|-infinity|0001-01-01 BC|290000-01-01"},
	{"z", put(func(n int64) int64 { return n % 1e15 }), "infinity|1800-01-01|290000-01-01"},
	{"c", put(func(n int64) int64 { return max(n, -n) % 86400e6 }), "24:00"},
	{"v", put(func(n int64) datetime.Interval { return datetime.Interval{Days: int32(n % 5), Micros: n % 1e12} }), "1 month|100000000 days|2562047788 hours"},
	{"s", func(v *vector.Vector, row int, n int64) { v.SetString(row, []string{"1", "-2.50", "007", ".5"}[n&3]) }, "1e3|-0|x"},
	{"u", func(v *vector.Vector, row int, n int64) { v.SetString(row, strings.Repeat(string(rune(n&127)), 16)) }, "ffffffff-0000-0000-0000-000000000000"},
}

func batchExpressions() []string {
	list := strings.Split(`greatest(i, 7)|least(i, j, 3)|greatest(NULL, d, '2020-01-01')|least(n, 5)|greatest(t, z)|least(s, '1')|i IN (1, 20)|j NOT IN (1, 2, 300)|
		i IN (1, NULL)|i IN (1::bigint, 4294967298)|d IN ('2020-01-01', 'infinity')|round(n)|ceil(n)|floor(n)|trunc(n, 1)|round(n, 1)|n::int2|+n|s::numeric|u::text|v::text|
		b < (i > 0)|b = true|b::int|j::int2|d < t|t = d|z >= d|d <> z|t > z|z <= t|t < date '2020-01-01'|z > timestamp '2020-01-01'|d = timestamp '2020-01-01'|
		d + 1|d - interval '1 month'|d::timestamptz|date_trunc('week', d)|to_char(d, 'YYYY-Mon')|t + interval '1 day'|date_trunc('month', z)|date_trunc('hour', t)`, "|")
	for _, field := range []string{"year", "dow", "day", "hour", "minute", "second", "epoch"} {
		for _, column := range []string{"d", "t", "z", "c", "v"} {
			list = append(list, "extract("+field+" FROM "+column+")", "date_part('"+field+"', "+column+")")
		}
	}
	return list
}

// randomBatch has nulls in half of the batches, and extreme values or dictionary codes in some.
func randomBatch(t *testing.T, r *rand.Rand, w *sqltest.World, typesOf []*types.Type) *vector.Batch {
	b := vector.NewBatch(typesOf, vector.Size)
	b.N = vector.Size
	for k, column := range batchColumns {
		v, extremes, shape := b.Cols[k], strings.Split(column.extremes, "|"), r.IntN(8)
		var codes []int32
		for row := range b.N {
			n := r.Int64() - r.Int64()
			if shape == 0 {
				codes = append(codes, int32(1+r.IntN(20)))
				n = int64(codes[row]) * 123456789012347
			}
			if column.ordinary(v, row, n); shape == 1 && r.IntN(200) == 0 {
				if err := format.ParseText(w.Env.Format, v.Type, -1, extremes[r.IntN(len(extremes))], v, row); err != nil {
					t.Fatal(err)
				}
			} else if shape >= 4 && r.IntN(2<<(2*(shape-4))) == 0 {
				v.SetNull(row)
			}
		}
		if codes != nil {
			copy(v.Code(&vector.Dictionary{Len: 21}), codes)
		}
	}
	return b
}

// Fast kernels only take batches, so single rows show the results and errors of the general ones.
func TestBatchesAgainstSingleRows(t *testing.T) {
	testsize.Slow(t)
	w, r := sqltest.New(t, batchTable), rand.New(rand.NewPCG(3, 4))
	var names []string
	for _, c := range batchColumns {
		names = append(names, c.name)
	}
	for _, zone := range []string{"UTC", "Australia/Lord_Howe"} {
		w.Env.Format.Datetime = new(datetime.Style)
		w.Env.Format.Datetime.Zone, _ = datetime.LoadZone(zone)
		for _, text := range batchExpressions() {
			bound, layout := w.Exprs(t, "t", append(slices.Clone(names), text)...), eval.Layout{}
			var typesOf []*types.Type
			for k, column := range bound[:len(names)] {
				layout[column.(*expr.Column).ID], typesOf = k, append(typesOf, column.Type())
			}
			batched, err := eval.Compile(bound[len(names)], layout, &eval.Env{Env: w.Env})
			if err != nil {
				t.Fatal(err)
			}
			single, _ := eval.Compile(bound[len(names)], layout, &eval.Env{Env: w.Env})
			for range 24 {
				b := randomBatch(t, r, w, typesOf)
				sel := b.Selection(nil)
				if r.IntN(3) == 0 {
					sel = slices.DeleteFunc(slices.Clone(sel), func(int32) bool { return r.IntN(3) == 0 })
				}
				compareWithSingleRows(t, text+" in "+zone, b, sel, batched, single)
			}
		}
	}
}

func compareWithSingleRows(t *testing.T, name string, b *vector.Batch, sel []int32, batched, single *eval.Eval) {
	got, failure := batched.Run(b, sel)
	for k, row := range sel {
		want, err := single.Run(b, sel[k:k+1])
		if at, _ := failure.(*vector.RowError); err != nil || at != nil && at.Row == int(row) {
			if err == nil || at == nil || at.Row != int(row) || at.Error() != err.Error() {
				t.Fatalf("%s, row %d: error %v, want %v", name, row, failure, err)
			}
			return
		}
		if i := int(row); got.Null(i) != want.Null(i) || !got.Null(i) && !bytes.Equal(format.AppendText(nil, nil, got, i), format.AppendText(nil, nil, want, i)) {
			t.Fatalf("%s, row %d: %s, want %s", name, row, format.AppendText(nil, nil, got, i), format.AppendText(nil, nil, want, i))
		}
	}
}
