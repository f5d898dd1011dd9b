package dataset

import (
	"cmp"
	"math"
	"slices"
	"strings"

	"github.com/cespare/xxhash/v2"

	"datapunk/feature/ml/pgml/learn"
	"datapunk/feature/ml/pgml/model"
	"datapunk/internal/pgerr"
	"datapunk/types"
	"datapunk/types/array"
	"datapunk/types/vector"
)

const (
	maxMagnitude = 1e100 // so that sums of squares are finite
	maxFeatures  = 100000
)

// Reader collects batches in which a Number is float8, an Array is float8[], and all else is text.
type Reader struct {
	env      *learn.Env
	columns  []*columnReader
	labelled bool
	hashes   []uint64 // of each row's values
}

type columnReader struct {
	Column
	chunks []model.Matrix // for each batch, with a row for each element; without data if all arrays are null
	width  int
	codes  map[string]float64
}

// NewReader takes columns without values. The label, if any, is the last.
func NewReader(e *learn.Env, columns []Column, labelled bool) *Reader {
	r := &Reader{env: e, labelled: labelled}
	for _, c := range columns {
		reader := &columnReader{Column: c, codes: map[string]float64{}}
		if c.Kind != model.Array {
			reader.width = 1
		}
		r.columns = append(r.columns, reader)
	}
	return r
}

// mix is the finalizer of SplitMix64. Changing it would move rows between the splits of existing projects.
func mix(x uint64) uint64 {
	x += 0x9e3779b97f4a7c15
	x = (x ^ x>>30) * 0xbf58476d1ce4e5b9
	x = (x ^ x>>27) * 0x94d049bb133111eb
	return x ^ x>>31
}

// Add appends a batch.
func (r *Reader) Add(b *vector.Batch) error {
	rows, before := b.Selection(nil), len(r.hashes)
	if before+len(rows) > math.MaxInt32 {
		return pgerr.Newf(pgerr.ProgramLimitExceeded, "training takes at most %d rows", math.MaxInt32)
	}
	r.hashes = append(r.hashes, make([]uint64, len(rows))...)
	for n, c := range r.columns {
		read := c.readTexts
		switch c.Kind {
		case model.Number:
			read = c.readNumbers
		case model.Array:
			read = c.readArrays
		}
		chunk, err := read(r.env, b.Cols[n], rows, r.hashes[before:])
		if err = cmp.Or(err, r.env.Reserve(8*len(chunk)+64)); err != nil {
			return err
		}
		if slices.ContainsFunc(chunk, func(x float64) bool { return math.Abs(x) > maxMagnitude }) {
			return pgerr.Newf(pgerr.NumericValueOutOfRange, "column %q has a value that is infinite or beyond %g", c.Name, maxMagnitude)
		}
		c.chunks = append(c.chunks, model.Matrix{Rows: c.width, Cols: len(rows), Data: chunk})
	}
	return nil
}

func (*columnReader) readNumbers(_ *learn.Env, v *vector.Vector, rows []int32, hashes []uint64) ([]float64, error) {
	chunk, values := make([]float64, len(rows)), vector.Of[float64](v)
	for i, row := range rows {
		x := math.NaN()
		if at := v.Index(int(row)); !v.Nulls.Get(at) && !math.IsNaN(values[at]) {
			x = values[at]
		}
		chunk[i], hashes[i] = x, mix(hashes[i]^math.Float64bits(x))
	}
	return chunk, nil
}

func (c *columnReader) readArrays(e *learn.Env, v *vector.Vector, rows []int32, hashes []uint64) (chunk []float64, err error) {
	var a array.Array
	for i, row := range rows {
		if v.Null(int(row)) {
			continue
		}
		if err := a.Read(v.Bytes(int(row)), types.Float8); err != nil {
			return nil, err
		}
		if c.width = cmp.Or(c.width, a.N); a.N != c.width || a.N == 0 || a.N > maxFeatures {
			return nil, invalid("the arrays of column %q must have one length, from 1 to %d", c.Name, maxFeatures)
		}
		if chunk == nil {
			if err := e.Reserve(8 * a.N * len(rows)); err != nil {
				return nil, err
			}
			chunk = slices.Repeat([]float64{math.NaN()}, a.N*len(rows))
		}
		for j, x := range vector.Of[float64](a.Elems)[:a.N] {
			if a.Elems.Null(j) || math.IsNaN(x) {
				x = math.NaN()
			}
			chunk[j*len(rows)+i], hashes[i] = x, mix(hashes[i]^math.Float64bits(x))
		}
	}
	return chunk, nil
}

func (c *columnReader) readTexts(e *learn.Env, v *vector.Vector, rows []int32, hashes []uint64) ([]float64, error) {
	chunk := make([]float64, len(rows))
	for i, row := range rows {
		if v.Null(int(row)) {
			chunk[i], hashes[i] = math.NaN(), mix(hashes[i])
			continue
		}
		text := v.String(int(row))
		code, known := c.codes[text]
		if !known {
			if err := e.Reserve(len(text) + 64); err != nil {
				return nil, err
			}
			text, code = strings.Clone(text), float64(len(c.Terms))
			c.codes[text], c.Terms = code, append(c.Terms, text)
		}
		chunk[i], hashes[i] = code, mix(hashes[i]^xxhash.Sum64String(text))
	}
	return chunk, nil
}

// arrange moves each row from its chunk to its position in Values.
func (c *columnReader) arrange(e *learn.Env, positions []int32) error {
	if c.width == 0 {
		return invalid("array column %q has only nulls", c.Name)
	}
	for j := range c.width {
		if err := cmp.Or(e.Context.Err(), e.Reserve(8*len(positions))); err != nil {
			return err
		}
		values, rest := make([]float64, len(positions)), positions
		for _, chunk := range c.chunks {
			for i, position := range rest[:chunk.Cols] {
				if chunk.Data == nil {
					values[position] = math.NaN()
				} else {
					values[position] = chunk.Data[j*chunk.Cols+i]
				}
			}
			rest = rest[chunk.Cols:]
		}
		c.Values = append(c.Values, values)
	}
	c.chunks, c.codes = nil, nil
	return nil
}
