package sketch

import "math"

// TimeWeight is the integral of a series over time.
type TimeWeight struct {
	Span
	// Linear connects the points by lines. Otherwise a value holds until the next point.
	Linear bool

	started bool
	area    total
}

// height returns the average between two consecutive points.
func (s *TimeWeight) height(p, q Point) float64 {
	if s.Linear {
		return p.Value/2 + q.Value/2
	}
	return p.Value
}

func (s *TimeWeight) between(p, q Point) float64 { return s.height(p, q) * Seconds(p.Time, q.Time) }

// Add adds a point that is later than all others.
func (s *TimeWeight) Add(p Point) {
	if !s.started {
		s.First = p
	} else if area := s.between(s.Last, p); math.IsInf(area, 0) { // an overflow must not pass for an infinite value
		s.area.AddProduct(s.height(s.Last, p), Seconds(s.Last.Time, p.Time))
	} else {
		s.area.Add(area)
	}
	s.Last, s.started = p, true
}

// Append adds the points of a later summary.
func (s *TimeWeight) Append(o *TimeWeight) error {
	if !s.started {
		s.Linear = o.Linear
	} else if s.Linear != o.Linear {
		return invalid("cannot roll up summaries of different methods")
	} else if err := o.checkFollows(s.Span); err != nil {
		return err
	}
	s.Add(o.First)
	s.area.Merge(&o.area.Sum)
	s.Last = o.Last
	return nil
}

// Integral returns the area below the series, in values × seconds.
func (s *TimeWeight) Integral() float64 { return s.area.Float64() }

// Interpolated returns the integral over a bucket and its length. A side whose value is unknown ends at the summary's own sample.
func (s *TimeWeight) Interpolated(b Bucket) (integral, seconds float64, err error) {
	at := func(p Point, q *Point, time int64) Point {
		if s.Linear {
			return interpolate(p, *q, time)
		}
		return Point{time, p.Value}
	}
	integral, from, to := s.Integral(), s.First.Time, s.Last.Time
	if b.Before != nil && b.Start < from {
		integral, from = integral+s.between(at(*b.Before, &s.First, b.Start), s.First), b.Start
	}
	if (b.After != nil || !s.Linear) && to < b.End {
		integral, to = integral+s.between(s.Last, at(s.Last, b.After, b.End)), b.End
	}
	return integral, Seconds(from, to), b.check(s.Span)
}

func (s *TimeWeight) transfer(c *codec) {
	c.tag('w')
	c.flag(&s.Linear)
	c.span(&s.Span)
	c.totals(&s.area)
	s.started = true
}
