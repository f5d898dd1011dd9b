//go:build arrowgo

// These tests compare with arrow-go, whose Parquet packages are slow to compile: go test -tags arrowgo [-args -rewrite]

package parquet

import (
	"archive/zip"
	"bytes"
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"strings"
	"testing"

	"datapunk/ingest/format/formattest"

	"github.com/apache/arrow-go/v18/parquet"
	"github.com/apache/arrow-go/v18/parquet/compress"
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

var encodings = []struct {
	physical parquet.Type
	encoding parquet.Encoding
}{
	{parquet.Types.Boolean, parquet.Encodings.Plain}, {parquet.Types.Boolean, parquet.Encodings.RLE},
	{parquet.Types.Int32, parquet.Encodings.DeltaBinaryPacked}, {parquet.Types.Int64, parquet.Encodings.DeltaBinaryPacked},
	{parquet.Types.Int32, parquet.Encodings.ByteStreamSplit}, {parquet.Types.Int64, parquet.Encodings.ByteStreamSplit},
	{parquet.Types.ByteArray, parquet.Encodings.DeltaLengthByteArray}, {parquet.Types.ByteArray, parquet.Encodings.DeltaByteArray},
}

// encoded has arrow-go write a random column in an encoding, and returns the file and its rows.
func encoded(t testing.TB, physical parquet.Type, encoding parquet.Encoding, seed uint64) (content []byte, want string) {
	r := rand.New(rand.NewPCG(seed, 2))
	var s struct {
		definitions []int16
		bools       []bool
		small       []int32
		integers    []int64
		bytes       []parquet.ByteArray
	}
	for shift, n := r.IntN(64), 1+r.IntN(400); n > 0; n-- {
		x, level := int64(r.Uint64())>>shift, int16(min(1, r.IntN(5)))
		var value any = "NULL"
		switch s.definitions = append(s.definitions, level); {
		case level == 0:
		case physical == parquet.Types.Boolean:
			s.bools, value = append(s.bools, x&1 == 1), "ft"[x&1:][:1]
		case physical == parquet.Types.Int32:
			s.small, value = append(s.small, int32(x)), int32(x)
		case physical == parquet.Types.Int64:
			s.integers, value = append(s.integers, x), x
		default:
			text := fmt.Sprint(strings.Repeat("p", r.IntN(9)), x)
			s.bytes, value = append(s.bytes, []byte(text)), text
		}
		want += fmt.Sprint("\n", value)
	}
	field := schema.MustPrimitive(schema.NewPrimitiveNode("c", parquet.Repetitions.Optional, physical, -1, -1))
	root := schema.MustGroup(schema.NewGroupNode("schema", parquet.Repetitions.Required, schema.FieldList{field}, -1))
	var out bytes.Buffer
	w := file.NewParquetWriter(&out, root, file.WithWriterProps(parquet.NewWriterProperties(
		parquet.WithDictionaryDefault(false), parquet.WithEncoding(encoding), parquet.WithDataPageVersion(parquet.DataPageVersion(r.IntN(2))),
		parquet.WithCompression(compress.Compression(codecs[[]string{"snappy", "gzip", "zstd", "none", "brotli", "lz4_raw"}[seed%6]])))))
	group, err := w.AppendRowGroupChecked()
	if err != nil {
		t.Fatal(err)
	}
	switch to := must(group.NextColumn()).(type) {
	case *file.BooleanColumnChunkWriter:
		_, err = to.WriteBatch(s.bools, s.definitions, nil)
		want = "c:boolean" + want
	case *file.Int32ColumnChunkWriter:
		_, err = to.WriteBatch(s.small, s.definitions, nil)
		want = "c:integer" + want
	case *file.Int64ColumnChunkWriter:
		_, err = to.WriteBatch(s.integers, s.definitions, nil)
		want = "c:bigint" + want
	case *file.ByteArrayColumnChunkWriter:
		_, err = to.WriteBatch(s.bytes, s.definitions, nil)
		want = "c:text" + want
	}
	if err := errors.Join(err, w.Close()); err != nil {
		t.Fatal(err)
	}
	return out.Bytes(), want
}

var rewrite = flag.Bool("rewrite", false, "record "+samplesFile)

func generateSamples(t *testing.T, layouts, perEncoding uint64) (samples []sample) {
	for seed := range layouts {
		content, want := paged(t, seed)
		samples = append(samples, sample{fmt.Sprint("pages-", seed), digest(want), content})
	}
	for _, c := range encodings {
		for seed := range perEncoding {
			content, want := encoded(t, c.physical, c.encoding, seed)
			samples = append(samples, sample{fmt.Sprint(c.physical, "-", c.encoding, "-", seed), digest(want), content})
		}
	}
	return samples
}

func TestArrowGoWrites(t *testing.T) {
	t.Parallel()
	checkSamples(t, generateSamples(t, 300, 36))
	if !*rewrite {
		return
	}
	var out bytes.Buffer
	z := zip.NewWriter(&out)
	for _, s := range generateSamples(t, 40, 6) {
		w, err := z.CreateHeader(&zip.FileHeader{Name: s.name, Comment: s.digest, Method: zip.Deflate})
		if err == nil {
			_, err = w.Write(s.content)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	if err := errors.Join(z.Close(), os.WriteFile(samplesFile, out.Bytes(), 0o644)); err != nil {
		t.Fatal(err)
	}
}

// TestArrowGoReads has arrow-go copy our files value by value, and compares the copies' rows.
func TestArrowGoReads(t *testing.T) {
	t.Parallel()
	for seed := range uint64(200) {
		content, want := random(t, seed)
		if got := formattest.Text(Format{}, copyFile(content), formattest.Request()); got != want {
			t.Fatalf("seed %d:\ngot  %q\nwant %q", seed, got, want)
		}
	}
}

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

func copyFile(content []byte) []byte {
	var out bytes.Buffer
	r := must(file.NewParquetReader(bytes.NewReader(content)))
	w := file.NewParquetWriter(&out, r.MetaData().Schema.Root())
	for g := range r.NumRowGroups() {
		group := must(w.AppendRowGroupChecked())
		for c := range group.NumColumns() {
			switch from := must(r.RowGroup(g).Column(c)); to := must(group.NextColumn()).(type) {
			case *file.Int32ColumnChunkWriter:
				copyChunk(from.(*file.Int32ColumnChunkReader).ReadBatch, to.WriteBatch)
			case *file.Int64ColumnChunkWriter:
				copyChunk(from.(*file.Int64ColumnChunkReader).ReadBatch, to.WriteBatch)
			case *file.ByteArrayColumnChunkWriter:
				copyChunk(from.(*file.ByteArrayColumnChunkReader).ReadBatch, to.WriteBatch)
			case *file.FixedLenByteArrayColumnChunkWriter:
				copyChunk(from.(*file.FixedLenByteArrayColumnChunkReader).ReadBatch, to.WriteBatch)
			}
		}
	}
	return must(&out, w.Close()).Bytes()
}

func copyChunk[T any](read func(int64, []T, []int16, []int16) (int64, int, error), write func([]T, []int16, []int16) (int64, error)) {
	const most = 2000
	values, definitions, repetitions := make([]T, most), make([]int16, most), make([]int16, most)
	entries, n, err := read(most, values, definitions, repetitions)
	must(write(must(values[:n], err), definitions[:entries], repetitions[:entries]))
}
