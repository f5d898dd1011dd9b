package avro

import (
	"cmp"
	"compress/flate"
	"crypto/sha256"
	"encoding/binary"
	"encoding/json"
	"io"
	"math"
	"math/big"
	"regexp"

	"github.com/twmb/avro"
	"github.com/twmb/avro/ocf"

	"datapunk/ingest/format"
	"datapunk/ingest/format/decode"
	"datapunk/internal/pgerr"
	"datapunk/types"
	pgformat "datapunk/types/format"
	"datapunk/types/numeric"
	"datapunk/types/vector"
)

const blockBytes = 1 << 20

// WriteOptions implements format.Written.
func (Format) WriteOptions() []string { return []string{"compression"} }

type writer struct {
	out     *ocf.Writer
	columns []format.Column
	values  *pgformat.Context
	record  []byte
}

var (
	deflate   = ocf.DeflateCodec(flate.BestSpeed)
	codecs    = map[string]ocf.Codec{"": deflate, "deflate": deflate, "snappy": ocf.SnappyCodec(), "uncompressed": nil}
	validName = regexp.MustCompile(`^[A-Za-z_]\w*$`)
)

// Write implements format.Written.
func (Format) Write(to io.Writer, columns []format.Column, r *format.Request) (format.Writer, error) {
	codec, known := codecs[r.Options["compression"]]
	if !known {
		return nil, pgerr.Newf(pgerr.InvalidParameterValue, "compression \"%s\" not recognized", r.Options["compression"]).
			WithHint("Use deflate, snappy or uncompressed.")
	}
	fields := []any{}
	for i, name := range format.UniqueNames(format.Names(columns)) {
		if !validName.MatchString(name) {
			return nil, pgerr.Newf(pgerr.InvalidName, "\"%s\" is not a valid name in Avro", name).
				WithHint("Rename the column with AS, using ASCII letters, digits and underscores.")
		}
		fields = append(fields, map[string]any{"name": name, "type": []any{"null", schemaOf(columns[i])}, "default": nil})
	}
	text, err := json.Marshal(map[string]any{"type": "record", "name": "Row", "fields": fields})
	if err != nil {
		return nil, err
	}
	schema, err := avro.Parse(string(text))
	if err != nil {
		return nil, err
	}
	sum := sha256.Sum256(text) // a random marker would make equal exports differ
	out, err := ocf.NewWriter(to, schema, ocf.WithCodec(codec), ocf.WithBlockBytes(blockBytes), ocf.WithSyncMarker([syncSize]byte(sum[:])))
	return &writer{out: out, columns: columns, values: r.Neutral()}, err
}

func appendBytes(dst, b []byte) []byte { return append(binary.AppendVarint(dst, int64(len(b))), b...) }

// writtenTypes has the primitive and logical types. All others are strings.
var writtenTypes = map[*types.Type][2]string{types.BoolType: {"boolean"}, types.Int2: {"int"}, types.Int4: {"int"}, types.Int8: {"long"},
	types.Float4: {"float"}, types.Float8: {"double"}, types.Bytea: {"bytes"}, types.Date: {"int", "date"}, types.UUID: {"string", "uuid"},
	types.Time: {"long", "time-micros"}, types.Timestamp: {"long", "local-timestamp-micros"}, types.Timestamptz: {"long", "timestamp-micros"}}

func decimalOf(c format.Column) (precision, scale int, ok bool) {
	precision, scale, ok = numeric.SplitTypmod(c.Mod)
	return precision, scale, ok && c.Type.Root() == types.NumericType && scale >= 0 && scale <= precision
}

func schemaOf(c format.Column) any {
	if precision, scale, ok := decimalOf(c); ok {
		return map[string]any{"type": "bytes", "logicalType": "decimal", "precision": precision, "scale": scale}
	}
	t := writtenTypes[c.Type.Root()]
	if t[1] != "" {
		return map[string]any{"type": t[0], "logicalType": t[1]}
	}
	return cmp.Or(t[0], "string")
}

func (w *writer) Write(b *vector.Batch) (err error) {
	for k := range b.Rows() {
		w.record = w.record[:0]
		for i, c := range w.columns {
			if v := b.Cols[i]; v.Null(b.Row(k)) {
				w.record = append(w.record, 0)
			} else if w.record, err = w.appendValue(binary.AppendVarint(w.record, 1), c, v, v.Index(b.Row(k))); err != nil {
				return err
			}
		}
		if _, err := w.out.Write(w.record); err != nil {
			return err
		}
	}
	return nil
}

func (w *writer) appendValue(dst []byte, c format.Column, v *vector.Vector, i int) ([]byte, error) {
	switch c.Type.Root() {
	case types.BoolType:
		return binary.Append(dst, binary.LittleEndian, vector.Of[bool](v)[i])
	case types.Int2:
		return binary.AppendVarint(dst, int64(vector.Of[int16](v)[i])), nil
	case types.Int4:
		return binary.AppendVarint(dst, int64(vector.Of[int32](v)[i])), nil
	case types.Int8:
		return binary.AppendVarint(dst, vector.Of[int64](v)[i]), nil
	case types.Float4:
		return binary.LittleEndian.AppendUint32(dst, vector.Of[uint32](v)[i]), nil
	case types.Float8:
		return binary.LittleEndian.AppendUint64(dst, vector.Of[uint64](v)[i]), nil
	case types.Bytea:
		return appendBytes(dst, v.Bytes(i)), nil
	case types.Time:
		return appendShifted(dst, c, vector.Of[int64](v)[i], 0, decode.DayMicros)
	case types.Date:
		return appendShifted(dst, c, int64(vector.Of[int32](v)[i]), decode.EpochDays, math.MaxInt32)
	case types.Timestamp, types.Timestamptz:
		return appendShifted(dst, c, vector.Of[int64](v)[i], decode.EpochMicros, math.MaxInt64)
	}
	if precision, scale, ok := decimalOf(c); ok {
		d, err := v.Number(i).ApplyTypmod(precision, scale)
		if err != nil || !d.IsFinite() {
			return nil, unrepresentable(c)
		}
		b := make([]byte, d.Coefficient().BitLen()/8+1)
		modulus := new(big.Int).Lsh(big.NewInt(1), uint(8*len(b)))
		return appendBytes(dst, new(big.Int).Mod(d.Coefficient(), modulus).FillBytes(b)), nil
	}
	text, err := pgformat.Text(nil, w.values, v, i)
	return appendBytes(dst, text), err
}

func appendShifted(dst []byte, c format.Column, x, epoch, limit int64) ([]byte, error) {
	if x < -limit || x >= limit-epoch {
		return nil, unrepresentable(c)
	}
	return binary.AppendVarint(dst, x+epoch), nil
}

func unrepresentable(c format.Column) error {
	return pgerr.Newf(pgerr.DataException, "column \"%s\" has a value that is out of range for Avro", c.Name).WithHint("Write the column as text.")
}

func (w *writer) Close() error { return w.out.Close() }
