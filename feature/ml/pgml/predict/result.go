package predict

import (
	"encoding/binary"
	"math"
	"slices"
	"strconv"

	"datapunk/feature/ml/pgml/model"
	"datapunk/internal/pgerr"
	"datapunk/types"
	"datapunk/types/array"
	"datapunk/types/vector"
)

// Class returns the index of the most probable class, or -1 if the probabilities are NaN.
func Class(outputs []float64) int { return slices.Index(outputs, slices.Max(outputs)) }

func value(classes, outputs []float64) float64 {
	if len(classes) == 0 {
		return outputs[0]
	}
	if class := Class(outputs); class >= 0 {
		return classes[class]
	}
	return math.NaN()
}

// classValues returns the labels if all are numbers or booleans, and otherwise their positions from 1.
func classValues(m *model.Model) []float64 {
	if slices.Equal(m.Classes, []string{"false", "true"}) {
		return []float64{0, 1}
	}
	values, positions := make([]float64, len(m.Classes)), make([]float64, len(m.Classes))
	var err error
	for i, label := range m.Classes {
		if positions[i] = float64(i + 1); err == nil {
			values[i], err = strconv.ParseFloat(label, 64)
		}
	}
	if err != nil {
		return positions
	}
	return values
}

// checkClasses fails if a real would turn a class into another number.
func checkClasses(m *model.Model) error {
	for i, x := range classValues(m) {
		printed, _ := strconv.ParseFloat(strconv.FormatFloat(x, 'g', -1, 32), 64)
		if x != printed && x != float64(float32(x)) && !math.IsNaN(x) {
			return pgerr.Newf(pgerr.NumericValueOutOfRange, "class %s of the model does not fit type real", m.Classes[i]).WithHint("Use pgml.predict_label.")
		}
	}
	return nil
}

// writer stores the rows of y in the selected rows of out.
type writer func(m *model.Model, y model.Matrix, sel []int32, out *vector.Vector)

func writeValue(m *model.Model, y model.Matrix, sel []int32, out *vector.Vector) {
	classes, values := classValues(m), vector.Of[float32](out)
	for k, i := range sel {
		x := value(classes, y.Row(k))
		if values[i] = float32(x); math.IsNaN(x) {
			out.SetNull(int(i))
		}
	}
}

func writeLabel(m *model.Model, y model.Matrix, sel []int32, out *vector.Vector) {
	for k, i := range sel {
		if class := Class(y.Row(k)); class >= 0 {
			out.SetString(int(i), m.Classes[class])
		} else {
			out.SetNull(int(i))
		}
	}
}

func writeOutputs(_ *model.Model, y model.Matrix, sel []int32, out *vector.Vector) {
	header := slices.Grow(array.AppendHeader(nil, types.OIDFloat4, []array.Dim{{Length: int32(y.Cols), Lower: 1}}, false), 4*y.Cols)
	for k, i := range sel {
		if slices.ContainsFunc(y.Row(k), math.IsNaN) {
			out.SetNull(int(i))
			continue
		}
		encoded := header
		for _, x := range y.Row(k) {
			encoded = binary.LittleEndian.AppendUint32(encoded, math.Float32bits(float32(x)))
		}
		out.SetBytes(int(i), encoded)
	}
}
