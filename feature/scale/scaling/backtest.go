package scaling

import (
	"context"
	"math"
	"slices"
	"time"

	"datapunk/ext"
)

const (
	maxOrigins = 100
	maxTrace   = 50000
)

// score sums the errors of one method.
type score struct {
	absolute, relative float64
	count, positive    int
}

func (s *score) add(predicted, actual float64) {
	miss := math.Abs(predicted - actual)
	s.absolute, s.count = s.absolute+miss, s.count+1
	if actual > 0 {
		s.relative, s.positive = s.relative+miss/actual, s.positive+1
	}
}

func (s *score) row(method string) ext.Row {
	row := ext.Row{method, nil, round(s.absolute / float64(s.count)), s.count}
	if s.positive > 0 {
		row[1] = round(100 * s.relative / float64(s.positive))
	}
	return row
}

// backtest compares each method's forecast for some steps ahead with what happened, from origins after the second day.
func backtest(ctx context.Context, loads []float64, stepsPerDay, ahead int) ([]ext.Row, error) {
	var model, lastValue, previousDay score
	first := max(slices.IndexFunc(loads, known), 0) + 2*stepsPerDay - 1
	available, wholeDays := len(loads)-ahead-first, (ahead+stepsPerDay-1)/stepsPerDay*stepsPerDay
	origins := min(available, maxOrigins)
	for i := range origins {
		origin := first + i*available/origins
		actual, earlier := loads[origin+ahead], loads[origin+ahead-wholeDays]
		if !known(actual) || !known(earlier) || !known(loads[origin]) {
			continue
		}
		predicted, err := predict(ctx, loads[:origin+1], stepsPerDay, ahead)
		if err != nil {
			return nil, err
		}
		model.add(predicted[ahead-1], actual)
		lastValue.add(loads[origin], actual)
		previousDay.add(earlier, actual)
	}
	if model.count == 0 {
		return nil, invalid("a backtest needs the load of two days plus the horizon")
	}
	return []ext.Row{model.row("holt-winters"), lastValue.row("last value"), previousDay.row("previous day")}, nil
}

// backtestRows implements datapunk.scaling_backtest.
func backtestRows(s ext.Session, args ext.Row) ([]ext.Row, error) {
	horizon, err := horizonOf(args[0])
	step := valueOr(args[2], period)
	switch {
	case err != nil:
		return nil, err
	case args[1] == nil && args[2] != nil:
		return nil, invalid("step needs a trace")
	case step < time.Minute || day%step != 0:
		return nil, invalid("step must be at least 1 minute and divide a day")
	}
	loads, err := traceOf(s, args[1])
	if err != nil {
		return nil, err
	}
	return backtest(s.Context(), loads, int(day/step), stepsIn(horizon, step))
}

// traceOf returns the values of an array, or for null the recorded read load.
func traceOf(s ext.Session, array any) (loads []float64, err error) {
	if array == nil {
		if _, err = requirePolicy(s); err == nil {
			loads, _, err = readHistory(s, s.Host().Now())
		}
		return loads, err
	}
	rows, err := s.System("SELECT unnest($1::float8[]) LIMIT $2", array, maxTrace+1)
	if len(rows) > maxTrace {
		return nil, invalid("trace must have at most %d values", maxTrace)
	}
	for _, r := range rows {
		x := valueOr(r[0], math.NaN())
		if x < 0 || x > 1e18 {
			return nil, invalid("the values of trace must be between 0 and 1e18")
		}
		loads = append(loads, x)
	}
	return loads, err
}
