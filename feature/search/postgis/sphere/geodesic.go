// Package sphere computes on the globe: geodesics on a spheroid, and the topology of shapes whose edges are great circles.
// Positions are longitudes and latitudes in degrees.
package sphere

import (
	"math"

	"datapunk/feature/search/postgis/geo"
)

const degree = math.Pi / 180

// Spheroid is an ellipsoid of revolution with a semi-major axis and a flattening.
type Spheroid struct{ A, F float64 }

// WGS84 is the spheroid of GPS.
var WGS84 = Spheroid{6378137, 1 / 298.257223563}

// Sphere returns the sphere of the mean radius.
func (s Spheroid) Sphere() Spheroid { return Spheroid{A: (2*s.A + s.A*(1-s.F)) / 3} }

// geodesic is a shortest path as a great circle on Bessel's auxiliary sphere. The notation and the integrals are those of Karney,
// "Algorithms for geodesics" (2013). They are evaluated by quadrature instead of series.
type geodesic struct {
	Spheroid
	sinAlpha0, cosAlpha0 float64 // azimuth at the equator
	sigma1, sigma12      float64 // arcs from the equator to the start, and on to the end
	alpha1, omega12      float64 // initial azimuth, and difference of spherical longitudes
}

// Nodes and weights of Gauss-Legendre quadrature with four points.
var gauss = [...][2]float64{{0.3399810435848563, 0.6521451548625461}, {0.8611363115940526, 0.3478548451374538}}

// integrate integrates a function of sin σ and k² sin² σ along the geodesic.
func (g *geodesic) integrate(f func(sin, x float64) float64) (sum float64) {
	k2 := g.secondEccentricity2() * g.cosAlpha0 * g.cosAlpha0
	panels := min(math.Floor(8*math.Abs(g.sigma12))+1, 64)
	half := g.sigma12 / panels / 2
	for i := 0.0; i < panels; i++ {
		middle := g.sigma1 + (2*i+1)*half
		for _, node := range gauss {
			a, b := math.Sin(middle-node[0]*half), math.Sin(middle+node[0]*half)
			sum += node[1] * (f(a, k2*a*a) + f(b, k2*b*b))
		}
	}
	return sum * half
}

func (s Spheroid) secondEccentricity2() float64 { return s.F * (2 - s.F) / ((1 - s.F) * (1 - s.F)) }

func (g *geodesic) length() float64 {
	return g.A * (1 - g.F) * (g.sigma12 + g.integrate(func(_, x float64) float64 { return x / (1 + math.Sqrt(1+x)) }))
}

// lag returns by how much the longitude on the spheroid falls behind that on the sphere.
func (g *geodesic) lag() float64 {
	return g.F * g.sinAlpha0 * g.integrate(func(_, x float64) float64 { return (2 - g.F) / (1 + (1-g.F)*math.Sqrt(1+x)) })
}

func unit(y, x float64) (sin, cos float64) {
	if r := math.Sqrt(x*x + y*y); r != 0 {
		return y / r, x / r
	}
	return 0, 1
}

// reduced returns the latitude on the auxiliary sphere.
func (s Spheroid) reduced(latitude float64) (sin, cos float64) {
	sin, cos = math.Sincos(latitude * degree)
	return unit((1-s.F)*sin, cos)
}

func (g *geodesic) start(sinBeta, cosBeta, east, north float64) {
	sin, cos := unit(east, north)
	g.sinAlpha0, g.cosAlpha0, g.sigma1 = sin*cosBeta, math.Hypot(cos, sin*sinBeta), math.Atan2(sinBeta, cos*cosBeta)
}

// inverse finds the geodesic between two points by fixed-point iteration on ω, or by bisection if they are nearly antipodal.
func (s Spheroid) inverse(a, b geo.Coord) geodesic {
	lambda := math.Remainder(b.X-a.X, 360) * degree
	sin1, cos1 := s.reduced(a.Y)
	sin2, cos2 := s.reduced(b.Y)
	g := geodesic{Spheroid: s, omega12: lambda}
	var east, north float64
	aim := func(sin, cos float64) {
		if east, north = cos2*sin, cos1*sin2-sin1*cos2*cos; north == 0 && cos < 0 {
			north = 1e-20 // of two equally short paths take the northern
		}
		g.start(sin1, cos1, east, north)
		g.sigma12 = math.Atan2(math.Hypot(east, north), sin1*sin2+cos1*cos2*cos)
	}
	converged := false
	for i := 0; i < 20 && !converged && g.sigma12 < 3; i++ {
		aim(math.Sincos(g.omega12))
		next := lambda + g.lag()
		g.omega12, converged = next, math.Abs(next-g.omega12) <= 3e-16*math.Abs(next)
	}
	low, high := 0.0, math.Pi-math.Abs(lambda) // of π - |ω|, which keeps its precision near the antipode
	for i := 0; i < 130 && (!converged || g.sigma12 >= 3); i++ {
		rest := (low + high) / 2
		aim(math.Copysign(math.Sin(rest), lambda), -math.Cos(rest))
		if g.omega12, converged = math.Copysign(math.Pi-rest, lambda), false; rest+math.Abs(g.lag()) < math.Pi-math.Abs(lambda) {
			low = rest
		} else {
			high = rest
		}
	}
	g.alpha1 = math.Atan2(east, north)
	return g
}

// Distance returns the length of the geodesic between two points.
func (s Spheroid) Distance(a, b geo.Coord) float64 {
	if s.F == 0 {
		return s.A * Angle(a, b)
	}
	g := s.inverse(a, b)
	return g.length()
}

// Azimuth returns the direction from a to b, in radians clockwise from north.
func (s Spheroid) Azimuth(a, b geo.Coord) float64 {
	alpha := s.inverse(a, b).alpha1
	if alpha < 0 {
		alpha += 2 * math.Pi
	}
	return alpha
}

// Project returns the end of the geodesic with a start, a length and an azimuth.
func (s Spheroid) Project(from geo.Coord, distance, azimuth float64) geo.Coord {
	g := geodesic{Spheroid: s}
	sin1, cos1 := s.reduced(from.Y)
	east, north := math.Sincos(azimuth)
	g.start(sin1, cos1, east, north)
	for range 8 {
		g.sigma12 += (distance - g.length()) / s.A
	}
	sin, cos := math.Sincos(g.sigma12)
	x, y, z := cos1*cos-sin1*sin*north, sin*east, sin1*cos+cos1*sin*north
	from.X = math.Remainder(from.X+(math.Atan2(y, x)-g.lag())/degree, 360)
	from.Y = math.Atan2(z, (1-s.F)*math.Hypot(x, y)) / degree
	return from
}

// Length returns the length of all lines and rings, including differences in height.
func (s Spheroid) Length(g *geo.Geometry) (sum float64) {
	for path := range g.Paths() {
		for i, c := range path[1:] {
			sum += math.Hypot(s.Distance(path[i], c), c.Z-path[i].Z)
		}
	}
	return sum
}

// Area returns the area of all polygons. A ring encloses the smaller part of the globe.
func (s Spheroid) Area(g *geo.Geometry) (sum float64) {
	for p := range g.Leaves() {
		sign := 1.0
		for _, ring := range p.Rings {
			sum, sign = sum+sign*s.ringArea(ring), -1
		}
	}
	return sum
}

// ringArea adds up the areas between each edge and the equator.
func (s Spheroid) ringArea(ring []geo.Coord) float64 {
	e2, authalic2 := s.F*(2-s.F), s.A*s.A
	if e := math.Sqrt(e2); e > 0 {
		authalic2 *= (1 + (1-e2)*math.Atanh(e)/e) / 2
	}
	halfTan := func(sin, cos float64) float64 { return sin / (1 + cos) }
	var sum, turn float64
	for i := 1; i < len(ring); i++ {
		g, t1, t2 := s.inverse(ring[i-1], ring[i]), halfTan(s.reduced(ring[i-1].Y)), halfTan(s.reduced(ring[i].Y))
		excess := 2 * math.Atan2(math.Tan(g.omega12/2)*(t1+t2), 1+t1*t2)
		sum += authalic2*excess - e2*s.A*s.A*g.cosAlpha0*g.sinAlpha0*g.integrate(s.areaIntegrand)
		turn += g.omega12
	}
	hemisphere := 2 * math.Pi * authalic2
	return math.Abs(math.Remainder(sum+math.Round(turn/(2*math.Pi))*hemisphere, 2*hemisphere))
}

// areaIntegrand is that of I₄, with the divided difference of the power series of t.
func (s Spheroid) areaIntegrand(sin, x float64) float64 {
	var t, difference float64
	for _, c := range [...]float64{-256. / 9009, 128. / 3465, -16. / 315, 8. / 105, -2. / 15, 4. / 3} {
		t = t*s.secondEccentricity2() + c
		difference = difference*x + t
	}
	return difference * sin / 2
}
