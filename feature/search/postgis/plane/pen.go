package plane

import (
	"math"
	"slices"

	"datapunk/internal/sliceutil"
)

// pen draws a raw offset curve.
type pen struct {
	*Job
	Style
	radius  float64
	hand    int // 1 for the left side, -1 for the right
	curve   []coord
	detours []int // where the curve returns to the path
}

func (j *Job) newPen(distance float64, style Style) *pen {
	if !(math.Abs(distance) < maxMagnitude) {
		failf("distance must be a finite value")
	}
	return &pen{Job: j, Style: style, radius: math.Abs(distance), hand: 1}
}

func (p *pen) near(a, b coord) bool { return Dist(a, b) <= p.radius*1e-6 }

func (p *pen) add(points ...coord) {
	for _, c := range points {
		if len(p.curve) == 0 || !p.near(c, last(p.curve)) {
			p.curve = append(p.curve, c)
		}
	}
}

// close returns the curve as a ring, and begins another.
func (p *pen) close() (ring []coord) {
	if len(p.curve) > 0 {
		p.add(p.curve[0])
		p.curve[len(p.curve)-1] = p.curve[0]
	}
	ring, p.curve = p.curve, nil
	return ring
}

// heading returns the vector of the given length in the direction from a to b.
func heading(a, b coord, length float64) coord {
	d := Dist(a, b)
	return coord{X: length * (b.X - a.X) / d, Y: length * (b.Y - a.Y) / d}
}

// sideways moves c to the left of the direction from a to b.
func sideways(c, a, b coord, distance float64) coord {
	u := heading(a, b, distance)
	c.X, c.Y = c.X-u.Y, c.Y+u.X
	return c
}

func (p *pen) offset(c, a, b coord) coord { return sideways(c, a, b, float64(p.hand)*p.radius) }

func angleOf(a, b coord) float64 { return math.Atan2(b.Y-a.Y, b.X-a.X) }

// arc adds the inner vertices of an arc.
func (p *pen) arc(center coord, start, sweep float64) {
	n := math.Floor(sweep/(math.Pi/2/float64(max(p.QuadSegments, 1))) + .5)
	p.Reserve(n)
	for i := 1.0; i < n; i++ {
		sin, cos := Sincos(start - float64(p.hand)*i*(sweep/n))
		p.add(coord{X: center.X + p.radius*cos, Y: center.Y + p.radius*sin})
	}
}

func (p *pen) dot(c coord) {
	switch p.Cap {
	case Round:
		p.add(coord{X: c.X + p.radius, Y: c.Y})
		p.arc(c, 0, 2*math.Pi)
	case Sharp:
		p.add(Scroll(spot(c).grow(p.radius).ring(), 2)...)
	}
}

// cap goes around the end b of the segment ab.
func (p *pen) cap(a, b coord) {
	from, to := p.offset(b, a, b), p.offset(b, b, a)
	switch p.Cap {
	case Sharp:
		u := heading(a, b, p.radius)
		p.add(shifted(from, u, 1), shifted(to, u, 1))
		return
	case Round:
		p.arc(b, angleOf(a, b)+float64(p.hand)*math.Pi/2, math.Pi)
	}
	p.add(to)
}

// side follows a line from its first bend to its end.
func (p *pen) side(path []coord) {
	path = p.fillDents(path)
	p.joins(path)
	p.add(p.offset(last(path), path[len(path)-2], last(path)))
}

func (p *pen) ring(ring []coord) []coord {
	p.joins(append([]coord{ring[len(ring)-2]}, p.fillDents(ring)...))
	return p.close()
}

// fillDents removes concave vertices of a long path that are shallow for the radius. Each would add a loop that crosses many others.
func (p *pen) fillDents(path []coord) []coord {
	const longPath, depth, maxRun = 200, .002, 200
	if len(path) < longPath {
		return path
	}
	var kept []int
	for i, c := range path {
		for len(kept) > 2 && i < len(path)-1 {
			from := kept[len(kept)-2]
			deep := func(q coord) bool { return segmentDist(q, path[from], c) > depth*p.radius }
			if p.step(i - from); orient(path[from], path[last(kept)], c) != p.hand || i-from > maxRun || slices.ContainsFunc(path[from:i], deep) {
				break
			}
			kept = kept[:len(kept)-1]
		}
		kept = append(kept, i)
	}
	return sliceutil.Map(kept, func(i int) coord { return path[i] })
}

func (p *pen) joins(path []coord) {
	rest := p.offset(path[0], path[0], path[1]) // where the undrawn part of the current offset segment begins
	for i := 2; i < len(path); i++ {
		a, b, c := path[i-2], path[i-1], path[i]
		from, to, end := p.offset(b, a, b), p.offset(b, b, c), p.offset(c, b, c)
		switch turn := orient(a, b, c); {
		case turn == 0 && p.near(from, to):
			continue
		case turn == p.hand && !p.near(from, to) && crosses(rest, from, to, end):
			p.add(crossing(rest, from, to, end))
		case Dist(from, to) < p.radius*1e-3:
			p.add(from)
		case turn == p.hand:
			p.add(from, b, to) // the detour keeps the winding numbers right
			p.detours = append(p.detours, len(p.curve)-2)
		case p.Join == Sharp:
			p.mitre(a, b, c)
		case p.Join == Flat:
			p.add(from, to)
		default:
			start := angleOf(b, from)
			sweep := float64(p.hand) * (start - angleOf(b, to))
			if sweep < 0 {
				sweep += 2 * math.Pi
			}
			p.add(from)
			p.arc(b, start, sweep)
			p.add(to)
		}
		rest = last(p.curve)
	}
}

func (p *pen) mitre(a, b, c coord) {
	from, to, limit := p.offset(b, a, b), p.offset(b, b, c), p.MitreLimit*p.radius
	if tip := lineCrossing(p.offset(a, a, b), from, to, p.offset(c, b, c)); Dist(tip, b) <= limit {
		p.add(tip)
		return
	}
	reach := max(0, limit-segmentDist(b, from, to)) * 2 * p.radius / Dist(from, to)
	if orient(a, b, c) == 0 {
		reach = 0
	}
	p.add(shifted(from, heading(a, b, reach), 1), shifted(to, heading(c, b, reach), 1))
}
