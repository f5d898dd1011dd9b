package proj

import (
	"math"
	"strings"

	"datapunk/feature/search/postgis/geo"
	"datapunk/feature/search/postgis/sphere"
	"datapunk/internal/fmath"
)

// datum is an ellipsoid and, if it is known, its Helmert transformation to WGS 84 in the position vector convention: three
// translations in metres, three rotations in arc seconds and a scale in ppm.
type datum struct {
	ellipsoid
	known   bool
	helmert [7]float64
}

func (p *parameters) datum(e ellipsoid) datum {
	d := datum{ellipsoid: e}
	if text, found := p.take("towgs84"); found {
		numbers := strings.SplitN(text, ",", len(d.helmert))
		p.require(len(numbers) == 3 || len(numbers) == 7)
		for i, n := range numbers {
			d.known, d.helmert[i] = true, p.parseNumber(n)
		}
	}
	if grids, found := p.take("nadgrids"); grids == "@null" {
		return datum{ellipsoid: newEllipsoid(sphere.WGS84), known: true}
	} else if found {
		p.unsupported("the datum shift grid " + grids)
	}
	return d
}

// convert moves a longitude and latitude to another datum. As in PROJ, they stay the same if either datum is unknown.
func (d *datum) convert(c geo.Coord, to *datum) geo.Coord {
	if !d.known || !to.known || d.helmert == to.helmert && (d.ellipsoid == to.ellipsoid || d.helmert == [7]float64{}) || math.Abs(c.Y) > 90 {
		return c
	}
	x, y, z := d.cartesian(c.X, c.Y, c.Z)
	x, y, z = d.rotate(x, y, z, 1, 1+d.helmert[6]/1e6)
	x, y, z = x+d.helmert[0]-to.helmert[0], y+d.helmert[1]-to.helmert[1], z+d.helmert[2]-to.helmert[2]
	c.X, c.Y, _ = to.geodetic(to.rotate(x, y, z, -1, 1/(1+to.helmert[6]/1e6)))
	return c
}

func (d *datum) rotate(x, y, z, direction, scale float64) (_, _, _ float64) {
	second := direction * degree / 3600
	rx, ry, rz := d.helmert[3]*second, d.helmert[4]*second, d.helmert[5]*second
	return scale * (x - rz*y + ry*z), scale * (rz*x + y - rx*z), scale * (rx*y - ry*x + z)
}

// ellipsoid has a semi-major axis, a flattening, an eccentricity and its square.
type ellipsoid struct{ a, f, e, e2 float64 }

func newEllipsoid(s sphere.Spheroid) ellipsoid {
	return ellipsoid{s.A, s.F, math.Sqrt(s.F * (2 - s.F)), s.F * (2 - s.F)}
}

// normal returns the radius of curvature in the prime vertical, and parallel that of a circle of latitude, in units of a.
func (e ellipsoid) normal(lat float64) float64 {
	return 1 / math.Sqrt(1-e.e2*math.Sin(lat)*math.Sin(lat))
}
func (e ellipsoid) parallel(lat float64) float64 { return math.Cos(lat) * e.normal(lat) }

// meridianArc returns the distance from the equator in units of a, by Helmert's series.
func (e ellipsoid) meridianArc(lat float64) float64 {
	n := e.f / (2 - e.f)
	n2 := n * n
	return ((1+n2/4+n2*n2/64)*lat - 1.5*n*(1-n2/8)*math.Sin(2*lat) + 15./16*n2*(1-n2/4)*math.Sin(4*lat) -
		35./48*n2*n*math.Sin(6*lat) + 315./512*n2*n2*math.Sin(8*lat)) / (1 + n)
}

func (e ellipsoid) cartesian(lon, lat, height float64) (x, y, z float64) {
	n := e.a * e.normal(lat*degree)
	sin, cos := math.Sincos(lat * degree)
	return (n + height) * cos * math.Cos(lon*degree), (n + height) * cos * math.Sin(lon*degree), (n*(1-e.e2) + height) * sin
}

func (e ellipsoid) geodetic(x, y, z float64) (lon, lat, height float64) {
	r := math.Hypot(x, y)
	lat = fixedPoint(math.Atan2(z, r*(1-e.e2)), func(lat float64) float64 { return math.Atan2(z+e.e2*e.a*e.normal(lat)*math.Sin(lat), r) })
	return math.Atan2(y, x) / degree, lat / degree, r*math.Cos(lat) + z*math.Sin(lat) - e.a/e.normal(lat)
}

func fixedPoint(x float64, f func(float64) float64) float64 {
	for range 60 {
		last := x
		if x = f(x); !(math.Abs(x-last) > 1e-15) {
			break
		}
	}
	return x
}

func gudermannian(psi float64) float64 { return math.Atan(fmath.Sinh(psi)) }

// isometric returns the isometric latitude, on which conformal projections are based.
func (e ellipsoid) isometric(lat float64) float64 {
	return math.Asinh(math.Tan(lat)) - e.e*math.Atanh(e.e*math.Sin(lat))
}

func (e ellipsoid) fromIsometric(psi float64) float64 {
	return fixedPoint(gudermannian(psi), func(lat float64) float64 { return gudermannian(psi + e.e*math.Atanh(e.e*math.Sin(lat))) })
}

// authalic returns Snyder's q for the sine of a latitude, on which equal-area projections are based.
func (e ellipsoid) authalic(sin float64) float64 {
	if e.e == 0 {
		return 2 * sin
	}
	return (1 - e.e2) * (sin/(1-e.e2*sin*sin) + math.Atanh(e.e*sin)/e.e)
}

func (e ellipsoid) fromAuthalic(q float64) float64 {
	return asin(fixedPoint(q/2, func(sin float64) float64 { // Newton's method
		w := 1 - e.e2*sin*sin
		return sin + (q-e.authalic(sin))*w*w/(2-2*e.e2)
	}))
}

// asin forgives rounding errors at the ends of its domain.
func asin(x float64) float64 {
	if math.Abs(x) < 1+1e-12 {
		x = min(max(x, -1), 1)
	}
	return math.Asin(x)
}
