package parquet

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"datapunk/ingest/format/formattest"

	"github.com/apache/arrow-go/v18/parquet"
	"github.com/apache/arrow-go/v18/parquet/file"
	"github.com/apache/arrow-go/v18/parquet/schema"
)

// paged makes a file as other writers do: with small pages of either version, and dictionaries that overflow or are missing.
func paged(t testing.TB, seed uint64) (content []byte, want string) {
	check := func(err error) {
		if err != nil {
			t.Fatal(err)
		}
	}
	r := rand.New(rand.NewPCG(seed, 1))
	nulls, repetition := r.IntN(4), parquet.Repetitions.Optional // in three rows
	if nulls == 0 && r.IntN(2) == 0 {
		repetition = parquet.Repetitions.Required
	}
	root := schema.MustGroup(schema.NewGroupNode("schema", parquet.Repetitions.Required, schema.FieldList{
		schema.NewInt64Node("n", repetition, -1),
		schema.MustPrimitive(schema.NewPrimitiveNodeLogical("d", repetition, schema.NewDecimalLogicalType(9, 2), parquet.Types.Int32, -1, -1)),
		schema.MustPrimitive(schema.NewPrimitiveNodeLogical("t", repetition, schema.StringLogicalType{}, parquet.Types.ByteArray, -1, -1)),
	}, -1))
	var levels []int16
	var longs []int64
	var shorts []int32
	var texts []parquet.ByteArray
	var lines strings.Builder
	different := 1 << r.IntN(12)
	for range 1 + r.IntN(400) {
		if r.IntN(3) < nulls {
			levels = append(levels, 0)
			lines.WriteString("\nNULL|NULL|NULL")
			continue
		}
		x := r.IntN(different)
		text := fmt.Sprint(x, strings.Repeat("y", x%20))
		levels, longs, shorts, texts = append(levels, 1), append(longs, int64(-x)), append(shorts, int32(-100*x-5)), append(texts, []byte(text))
		fmt.Fprintf(&lines, "\n%d|-%d.05|%s", -x, x, text)
	}
	var out bytes.Buffer
	w := file.NewParquetWriter(&out, root, file.WithWriterProps(parquet.NewWriterProperties(
		parquet.WithDataPageVersion([]parquet.DataPageVersion{parquet.DataPageV1, parquet.DataPageV2}[r.IntN(2)]), parquet.WithDictionaryDefault(r.IntN(4) > 0),
		parquet.WithBatchSize(1+r.Int64N(50)), parquet.WithDataPageSize(1+r.Int64N(300)), parquet.WithDictionaryPageSizeLimit(1+r.Int64N(1000)))))
	group, err := w.AppendRowGroupChecked()
	check(err)
	for range root.NumFields() {
		column, err := group.NextColumn()
		check(err)
		switch to := column.(type) {
		case *file.Int64ColumnChunkWriter:
			_, err = to.WriteBatch(longs, levels, nil)
		case *file.Int32ColumnChunkWriter:
			_, err = to.WriteBatch(shorts, levels, nil)
		case *file.ByteArrayColumnChunkWriter:
			_, err = to.WriteBatch(texts, levels, nil)
		}
		check(err)
	}
	check(w.Close())
	return out.Bytes(), "n:bigint d:numeric(9,2) t:text" + lines.String()
}

// TestPages: values are the same however they lie in pages.
func TestPages(t *testing.T) {
	for seed := range uint64(300) {
		content, want := paged(t, seed)
		if got := formattest.Text(Format{}, content, formattest.Request()); got != want {
			t.Fatalf("seed %d:\ngot  %q\nwant %q", seed, got, want)
		}
	}
}

// TestHybrid: packed numbers of every width are read in any portions, up to the last byte and not behind it.
func TestHybrid(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 1))
	for width := range 33 {
		want, packed := make([]int32, 80), make([]byte, 10*width)
		for i := range want {
			want[i] = int32(r.Uint64N(1 << width))
			for bit := range width {
				at := i*width + bit
				packed[at/8] |= byte(want[i]>>bit&1) << (at % 8)
			}
		}
		h, got := hybrid{data: append([]byte{10<<1 | 1}, packed...), width: uint(width)}, make([]int32, len(want))
		for rest := got; len(rest) > 0; {
			n := 1 + r.IntN(len(rest))
			if err := h.read(rest[:n]); err != nil {
				t.Fatal(width, err)
			}
			rest = rest[n:]
		}
		if fmt.Sprint(got) != fmt.Sprint(want) || h.read(got[:1]) == nil {
			t.Errorf("%d bits: %v, not %v", width, got, want)
		}
	}
}
