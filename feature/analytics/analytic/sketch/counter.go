package sketch

// Bounds is the period to which a Counter is extrapolated, without End.
type Bounds struct {
	Set        bool
	Start, End int64
}

// Include widens the bounds to contain others.
func (b *Bounds) Include(o Bounds) {
	if !b.Set {
		*b = o
	} else if o.Set {
		b.Start, b.End = min(b.Start, o.Start), max(b.End, o.End)
	}
}

// Counter summarizes a series that only rises, except when it restarts from zero.
type Counter struct {
	Span
	Second, Penultimate Point // equal to First if there is one point
	Resets, Changes     int64
	Bounds              Bounds
	// Trend relates seconds since 2000 to the values as they would be without resets.
	Trend Regression

	lost total // the values before resets
}

// Increase returns how much a counter rose between two consecutive points.
func Increase(p, q Point) float64 {
	if q.Value < p.Value {
		return q.Value
	}
	return q.Value - p.Value
}

// Count returns the number of points.
func (s *Counter) Count() int64 { return s.Trend.X.Count }

// advance makes p the last point.
func (s *Counter) advance(p Point) {
	if s.Count() == 0 {
		s.First, s.Second, s.Penultimate, s.Last = p, p, p, p
		return
	}
	if s.Count() == 1 {
		s.Second = p
	}
	if p.Value != s.Last.Value {
		s.Changes++
	}
	if p.Value < s.Last.Value {
		s.Resets++
		s.lost.Add(s.Last.Value)
	}
	s.Penultimate, s.Last = s.Last, p
}

// Add adds a point that is later than all others.
func (s *Counter) Add(p Point) {
	s.advance(p)
	s.Trend.Add(float64(p.Time)/1e6, p.Value+s.lost.Float64())
}

// Append adds the points of a later summary.
func (s *Counter) Append(o *Counter) error {
	if s.Count() > 0 {
		if err := o.checkFollows(s.Span); err != nil {
			return err
		}
	}
	if s.advance(o.First); s.Count() == 0 {
		s.Second = o.Second
	}
	if o.Count() > 1 {
		s.Penultimate, s.Last = o.Penultimate, o.Last
	}
	offset := s.lost.Float64()
	s.Resets, s.Changes = s.Resets+o.Resets, s.Changes+o.Changes
	s.lost.Merge(&o.lost.Sum)
	s.Bounds.Include(o.Bounds)
	return s.Trend.mergeShifted(&o.Trend, offset)
}

// Delta returns the increase from the first point to the last.
func (s *Counter) Delta() float64 { return s.Last.Value - s.First.Value + s.lost.Float64() }

// Interpolated returns the increase in a bucket and its length. A side without a neighbouring sample ends at the summary's own.
func (s *Counter) Interpolated(b Bucket) (delta, seconds float64, err error) {
	delta, from, to := s.Delta(), s.First.Time, s.Last.Time
	if p := b.Before; p != nil && b.Start < from {
		delta, from = delta+Increase(*p, s.First)*Seconds(b.Start, from)/Seconds(p.Time, from), b.Start
	}
	if p := b.After; p != nil && to < b.End {
		delta, to = delta+Increase(s.Last, *p)*Seconds(to, b.End)/Seconds(to, p.Time), b.End
	}
	return delta, Seconds(from, to), b.check(s.Span)
}

// Extrapolated returns the increase within the bounds and their length, for at least two points. Like Prometheus 2, it extends the
// series to a bound that is within 1.1 sampling intervals, else by half an interval, and never to below zero.
func (s *Counter) Extrapolated() (delta, seconds float64, err error) {
	b := s.Bounds
	if !b.Set || s.First.Time < b.Start || s.Last.Time >= b.End {
		return 0, 0, invalid("extrapolation needs bounds that contain all points").WithHint("Pass them to counter_agg or with_bounds.")
	}
	delta, sampled, before := s.Delta(), s.Duration(), Seconds(b.Start, s.First.Time)
	if delta > 0 && s.First.Value >= 0 {
		before = min(before, sampled*s.First.Value/delta)
	}
	interval, extended := sampled/float64(s.Count()-1), sampled
	for _, gap := range []float64{before, Seconds(s.Last.Time, b.End)} {
		if gap >= 1.1*interval {
			gap = interval / 2
		}
		extended += gap
	}
	return delta * extended / sampled, Seconds(b.Start, b.End), nil
}

func (s *Counter) transfer(c *codec) {
	c.tag('c')
	c.span(&s.Span)
	c.points(&s.Second, &s.Penultimate)
	s.Trend.transfer(c)
	c.require((s.Count() == 1) == (s.First.Time == s.Last.Time))
	c.require(s.First.Time <= min(s.Second.Time, s.Penultimate.Time) && max(s.Second.Time, s.Penultimate.Time) <= s.Last.Time)
	c.integer(&s.Changes, 0, s.Count()-1)
	c.integer(&s.Resets, 0, s.Changes)
	c.totals(&s.lost)
	if c.flag(&s.Bounds.Set); s.Bounds.Set {
		c.integer(&s.Bounds.Start, MinTime, MaxTime+1)
		c.integer(&s.Bounds.End, s.Bounds.Start, MaxTime+1)
	}
}
