package analytic

import (
	"math"

	"datapunk/ext"
	"datapunk/feature/analytics/analytic/series"
	"datapunk/internal/budget"
	"datapunk/sql/function"
	"datapunk/types"
	"datapunk/types/array"
	"datapunk/types/vector"
)

// The limits of a series. Squares of its values must not overflow.
const minValues, maxHorizon, maxMagnitude = 3, 100_000, 1e140

func seriesFunctions() []ext.BuiltinFunction {
	values := ext.Parameter{Name: "series", Type: types.BuiltinNamed("_float8"), Comment: "equally spaced values, with null for gaps", Required: true}
	season := ext.Parameter{Name: "season", Type: types.Int4, Comment: "the number of values in a cycle, or 1 for none; detected by default"}
	columns := func(names ...string) []ext.Column {
		list := []ext.Column{{Name: "step", Type: types.Int4}}
		for _, name := range names {
			list = append(list, ext.Column{Name: name, Type: types.Float8})
		}
		return list
	}
	return []ext.BuiltinFunction{
		{OID: 15650, Name: "forecast", Comment: "Continues a series by exponential smoothing.", Grantee: ext.Public, Pure: true,
			Parameters: []ext.Parameter{values, {Name: "horizon", Type: types.Int4, Comment: "the number of values to predict", Required: true}, season,
				{Name: "confidence", Type: types.Float8, Comment: "the probability of the prediction interval; 0.95 by default"}},
			Columns: columns("forecast", "lower", "upper"), Impl: function.Impl{Set: forecast}},
		{OID: 15651, Name: "anomalies", Comment: "Finds the values that depart from the trend and season of a series.", Grantee: ext.Public, Pure: true,
			Parameters: []ext.Parameter{values, season,
				{Name: "threshold", Type: types.Float8, Comment: "the least score to report, in standard deviations; 4 by default"}},
			Columns: columns("value", "expected", "score"), Impl: function.Impl{Set: anomalies}},
	}
}

// observations is a series from its first known value to its last, with NaN for gaps.
type observations struct {
	values            []float64
	leading, trailing int // the gaps that were cut off
	season            int // 0 if it is to be detected
}

// readSeries reads the first argument, and the season at a position. It returns nil if there are too few values.
func readSeries(r row, position int) (*observations, error) {
	if !r.has(0) {
		return nil, nil
	}
	a, err := array.Decode(r.bytes(0), types.Float8)
	if err == nil {
		err = budget.Check(48 * int64(a.N))
	}
	if err != nil {
		return nil, err
	} else if len(a.Dims) > 1 {
		return nil, invalid("a series must have one dimension")
	}
	y, known := vector.Of[float64](a.Elems)[:a.N], 0
	for i, x := range y {
		if a.Elems.Null(i) || math.IsNaN(x) {
			y[i] = math.NaN()
		} else if known++; math.Abs(x) > maxMagnitude {
			return nil, invalid("value %g at position %d of the series is too large", x, i+1)
		}
	}
	if known < minValues {
		return nil, nil
	}
	o := &observations{season: int(valueOr[int32](r, position, 0))}
	for math.IsNaN(y[o.leading]) {
		o.leading++
	}
	for math.IsNaN(y[len(y)-1-o.trailing]) {
		o.trailing++
	}
	o.values = y[o.leading : len(y)-o.trailing]
	if r.has(position) && (o.season < 1 || o.season > len(o.values)/2) {
		err = invalid("season must be between 1 and %d, half the length of the series", len(o.values)/2)
	}
	return o, err
}

func forecast(c *function.Call, args []*vector.Vector) (function.Rows, error) {
	r := row{args: args}
	horizon, confidence := int(valueOr[int32](r, 1, 0)), valueOr(r, 3, 0.95)
	if horizon < 1 || horizon > maxHorizon {
		return nil, invalid("horizon must be between 1 and %d", maxHorizon)
	} else if !(confidence > 0 && confidence < 1) {
		return nil, invalid("confidence must be above 0 and below 1")
	}
	o, err := readSeries(r, 2)
	if o == nil || err != nil {
		return ext.Rows(0, nil), err
	}
	seasons := series.Seasons{Short: o.season}
	if o.season == 0 {
		if seasons, err = series.DetectSeasons(o.values, c.Env.Interrupt); err != nil {
			return nil, err
		}
	}
	predictions, err := series.Forecast(o.values, seasons, o.trailing+horizon, c.Env.Interrupt)
	z := math.Sqrt2 * math.Erfinv(confidence)
	return ext.Rows(horizon, func(k int, out []*vector.Vector, i int) {
		p := predictions[o.trailing+k]
		setStep(out, i, k, p.Value, p.Value-z*p.Error, p.Value+z*p.Error)
	}), err
}

func anomalies(c *function.Call, args []*vector.Vector) (function.Rows, error) {
	r := row{args: args}
	threshold := valueOr(r, 2, 4.0)
	if !(threshold >= 0) {
		return nil, invalid("threshold must not be negative")
	}
	o, err := readSeries(r, 1)
	if o == nil || err != nil {
		return ext.Rows(0, nil), err
	}
	if o.season == 0 {
		if o.season, err = series.DetectSeason(o.values, c.Env.Interrupt); err != nil {
			return nil, err
		}
	}
	expected, deviation, err := series.Baseline(o.values, o.season, c.Env.Interrupt)
	var found []int
	for k := range expected {
		if math.Abs(o.values[k]-expected[k]) >= threshold*deviation {
			found = append(found, k)
		}
	}
	return ext.Rows(len(found), func(n int, out []*vector.Vector, i int) {
		k := found[n]
		setStep(out, i, o.leading+k, o.values[k], expected[k], (o.values[k]-expected[k])/deviation)
	}), err
}

// setStep writes a row that begins with a position, counted from 1.
func setStep(out []*vector.Vector, i, position int, values ...float64) {
	vector.Of[int32](out[0])[i] = int32(position + 1)
	for k, x := range values {
		vector.Of[float64](out[k+1])[i] = x
	}
}
