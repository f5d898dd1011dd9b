package predict

import (
	"math"
	"slices"
	"sync"

	"datapunk/feature/ml/pgml/model"
	"datapunk/internal/pgerr"
	"datapunk/sql/function"
	"datapunk/types"
	"datapunk/types/array"
	"datapunk/types/vector"
)

// decoder turns SQL values into the features of one model.
type decoder struct {
	env     *function.Env
	session *sync.Mutex // guards env, which the decoders of a batch share while the session waits
	inputs  []model.Input
	starts  []int // of each input's features, and their end
	// numeric is set if all inputs are numbers or arrays, and plain if they also need no preprocessing.
	numeric, plain bool
	raw            []any // if not nil, receives Prediction.Inputs

	layout   rowLayout
	elements array.Array
	scratch  vector.Vector
	datum    []byte
}

func newDecoder(env *function.Env, m *model.Model) *decoder {
	d := &decoder{env: env, session: new(sync.Mutex), inputs: m.Inputs, starts: make([]int, len(m.Inputs)+1), numeric: true, plain: true}
	for k := range m.Inputs {
		in := &m.Inputs[k]
		d.starts[k+1] = d.starts[k] + in.Features()
		d.numeric = d.numeric && isNumeric(in)
		d.plain = d.plain && d.numeric && in.Fill == nil && in.Scale == nil
	}
	return d
}

func isNumeric(in *model.Input) bool { return in.Kind == model.Number || in.Kind == model.Array }
func isArray(t *types.Type) bool     { return t.Category == 'A' || t.Elem != nil && isRow(t.Elem) }
func isRow(t *types.Type) bool       { return t.Kind == types.Composite || t.OID == types.OIDRecord }

// width returns the number of array elements that make a row.
func (d *decoder) width() int {
	if d.numeric {
		return d.starts[len(d.inputs)]
	}
	return len(d.inputs)
}

func errCount(want, got int) error {
	return pgerr.Newf(pgerr.InvalidParameterValue, "the model takes %d values, but got %d", want, got)
}

// decode writes the features for row i of v to x.
func (d *decoder) decode(v *vector.Vector, i int, x []float64) error {
	switch t := v.Type.BaseType(); {
	case isRow(t):
		return d.decodeRow(t, v.Bytes(i), x)
	case d.numeric:
		return d.decodeFlat([]field{{t, d.datumOf(v, i)}}, x)
	case isArray(t):
		a, err := array.Decode(v.Bytes(i), t.Elem)
		if err != nil {
			return err
		}
		if a.N != d.width() {
			return errCount(d.width(), a.N)
		}
		return d.decodeElements(a.Elems, 0, x)
	case d.width() != 1:
		return errCount(d.width(), 1)
	}
	return d.decodeElements(v, i, x)
}

// decodeElements reads width values of v.
func (d *decoder) decodeElements(v *vector.Vector, start int, x []float64) (err error) {
	t := v.Type.BaseType()
	for k := range d.width() {
		f := field{t: t}
		if !v.Null(start + k) {
			f.datum = d.datumOf(v, start+k)
		}
		if d.numeric {
			x[k], err = d.number(f)
		} else {
			err = d.decodeInput(k, f, x)
		}
		if err != nil {
			return err
		}
	}
	d.encodeNumbers(x)
	return nil
}

// decodeFlat concatenates numbers and arrays, for a numeric model.
func (d *decoder) decodeFlat(fields []field, x []float64) error {
	if err := d.fill(x, fields...); err != nil {
		return err
	}
	d.encodeNumbers(x)
	return nil
}

// fill sets x to the numbers in some fields, which must have as many.
func (d *decoder) fill(x []float64, fields ...field) (err error) {
	numbers := x[:0:len(x)]
	for _, f := range fields {
		if numbers, err = d.appendNumbers(numbers, f); err != nil {
			return err
		}
	}
	if len(numbers) != len(x) {
		return errCount(len(x), len(numbers))
	}
	return nil
}

// decodeInput writes the features of input k. Numbers stay raw until encodeNumbers.
func (d *decoder) decodeInput(k int, f field, x []float64) (err error) {
	in, features := &d.inputs[k], x[d.starts[k]:d.starts[k+1]]
	switch {
	case in.Kind == model.Number:
		features[0], err = d.number(f)
	case in.Kind == model.Array && f.datum != nil:
		err = d.fill(features, f)
	case in.Kind == model.Array:
		for i := range features {
			features[i] = math.NaN()
		}
	case f.datum == nil:
		in.EncodeText(model.NullTerm, features)
	default:
		text := d.text(f)
		if in.EncodeText(text, features); d.raw != nil {
			d.raw[k] = text
		}
	}
	if err != nil {
		return pgerr.Of(err).WithDetail("The value is for input %d of the model, %q.", k+1, in.Name)
	}
	return nil
}

// encodeNumbers imputes and scales the numeric inputs.
func (d *decoder) encodeNumbers(x []float64) {
	if d.plain && d.raw == nil {
		return
	}
	for k := range d.inputs {
		in, features := &d.inputs[k], x[d.starts[k]:d.starts[k+1]]
		if !isNumeric(in) {
			continue
		}
		if d.raw != nil && in.Kind == model.Array {
			d.raw[k] = slices.Clone(features)
		} else if d.raw != nil && !math.IsNaN(features[0]) {
			d.raw[k] = features[0]
		}
		in.EncodeNumbers(features)
	}
}
