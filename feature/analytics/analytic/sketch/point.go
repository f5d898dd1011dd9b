package sketch

import (
	"cmp"
	"math"
)

// Point is a sample. Its time is a finite timestamp, in microseconds since 2000.
type Point struct {
	Time  int64
	Value float64
}

// MinTime and MaxTime bound the finite timestamps.
const MinTime, MaxTime = -211813488000000000, 9223371331199999999

// Compare orders points by time, and then by value.
func (p Point) Compare(q Point) int {
	if p.Time != q.Time {
		return cmp.Compare(p.Time, q.Time)
	}
	return cmp.Compare(p.Value, q.Value)
}

// Seconds returns the time from one timestamp to a later one, which may exceed an int64 of microseconds.
func Seconds(from, to int64) float64 { return float64(uint64(to-from)) / 1e6 }

// interpolate returns the point at a time between two others, on their line.
func interpolate(p, q Point, time int64) Point {
	return Point{time, p.Value + (q.Value-p.Value)*(Seconds(p.Time, time)/Seconds(p.Time, q.Time))}
}

func (c *codec) points(list ...*Point) {
	for _, p := range list {
		c.integer(&p.Time, MinTime, MaxTime)
		c.float(&p.Value)
	}
}

// Span has the ends of a series.
type Span struct{ First, Last Point }

// Duration returns the seconds between the ends.
func (s Span) Duration() float64 { return Seconds(s.First.Time, s.Last.Time) }

// Ends returns the span of a summary that embeds it.
func (s Span) Ends() Span { return s }

func (c *codec) span(s *Span) {
	c.points(&s.First, &s.Last)
	c.require(s.First.Time <= s.Last.Time)
}

func (s Span) checkFollows(earlier Span) error {
	if s.First.Time <= earlier.Last.Time {
		return invalid("cannot roll up summaries that overlap in time").WithHint("Group by the series.")
	}
	return nil
}

// Bucket is a period, with the nearest samples before and after it if there are any.
type Bucket struct {
	Start, End    int64
	Before, After *Point
}

func (b Bucket) check(s Span) error {
	if s.First.Time < b.Start || s.Last.Time > b.End || b.Before != nil && b.Before.Time > b.Start || b.After != nil && b.After.Time < b.End {
		return invalid("the summary must lie within the interval, prev before it and next after it")
	}
	return nil
}

// Timevector is a list of points.
type Timevector []Point

func (v *Timevector) transfer(c *codec) {
	c.tag('v')
	list(c, (*[]Point)(v), 9, func(p *Point) { c.points(p) })
}

// Downsample picks n points, at least 3, of a sorted series by Largest-Triangle-Three-Buckets (Steinarsson, 2013).
func (v Timevector) Downsample(n int) Timevector {
	if len(v) <= n {
		return v
	}
	bound := func(i int) int { return min(1+i*(len(v)-2)/(n-2), len(v)) }
	picked := append(make(Timevector, 0, n), v[0])
	origin := Point{Time: v[0].Time} // the last picked point that is not NaN
	for i := range n - 2 {
		if !math.IsNaN(picked[i].Value) {
			origin = picked[i]
		}
		candidates := v[bound(i):bound(i+1)]
		var x, y float64 // a multiple of the next bucket's centre, relative to origin
		for _, p := range v[bound(i+1):bound(i+2)] {
			if x += Seconds(origin.Time, p.Time); !math.IsNaN(p.Value) {
				y += p.Value - origin.Value
			}
		}
		best, largest := candidates[0], -1.0
		for _, p := range candidates {
			if area := math.Abs(x*(p.Value-origin.Value) - y*Seconds(origin.Time, p.Time)); area > largest {
				best, largest = p, area
			}
		}
		picked = append(picked, best)
	}
	return append(picked, v[len(v)-1])
}
