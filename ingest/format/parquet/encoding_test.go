package parquet

import (
	"bytes"
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"datapunk/ingest/format/formattest"

	"github.com/apache/arrow-go/v18/parquet"
	"github.com/apache/arrow-go/v18/parquet/file"
	"github.com/apache/arrow-go/v18/parquet/schema"
)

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
	var s sink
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
		parquet.WithCompression(codecs[[]string{"snappy", "gzip", "zstd", "none", "brotli", "lz4_raw"}[seed%6]]))))
	group, err := w.AppendRowGroupChecked()
	if err != nil {
		t.Fatal(err)
	}
	column, err := group.NextColumn()
	if err := errors.Join(err, s.flush(column), w.Close()); err != nil {
		t.Fatal(err)
	}
	return out.Bytes(), want
}

func TestEncodings(t *testing.T) {
	for _, c := range encodings {
		for seed := range uint64(36) {
			content, want := encoded(t, c.physical, c.encoding, seed)
			got := formattest.Text(Format{}, content, formattest.Request("binary_as_string", "true"))
			if _, rows, _ := strings.Cut(got, "\n"); "\n"+rows != want {
				t.Fatalf("%s as %s, seed %d:\ngot  %q\nwant %q", c.physical, c.encoding, seed, got, want)
			}
		}
	}
}

func TestDeltaPageWithoutValues(t *testing.T) {
	var d deltas
	if err := d.begin([]byte{0, 0, 0, 0}); err != nil {
		t.Fatal(err)
	}
	if values, err := d.read(1); err == nil {
		t.Errorf("read %v from a page without values", values)
	}
}
