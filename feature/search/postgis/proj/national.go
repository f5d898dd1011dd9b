package proj

import (
	"math"

	"datapunk/feature/search/postgis/geo"
	"datapunk/feature/search/postgis/sphere"
	"datapunk/internal/fmath"
)

// Projections of national and local grids.

// hotine is the oblique Mercator projection whose central line has an azimuth at lat0, and the bearing skew on the grid.
// The origin is at lat0 or, if natural is set, where the line crosses the equator of the conformal sphere.
func (e ellipsoid) hotine(lat0, k, azimuth, skew float64, natural bool) projection {
	azimuth = math.Atan2(math.Sin(azimuth), math.Abs(math.Cos(azimuth))) // the line is taken to run northwards
	return e.viaGaussSphere(lat0, k, func(centre float64) projection {
		var offset float64
		if natural {
			offset = math.Atan2(math.Tan(centre), math.Cos(azimuth))
		}
		return projection{
			func(lon, lat float64) (x, y float64) {
				east, north, up := tilt(centre, lon, lat)
				across, along := turn(east, north, azimuth)
				return turn(math.Atanh(across), math.Atan2(along, up)+offset, -skew)
			},
			func(x, y float64) (lon, lat float64) {
				v, u := turn(x, y, skew)
				east, north := turn(fmath.Sinh(v), math.Sin(u-offset), -azimuth)
				return untilt(centre, east, north, math.Cos(u-offset))
			}}
	})
}

// turn rotates a vector counterclockwise.
func turn(x, y, angle float64) (_, _ float64) {
	sin, cos := math.Sincos(angle)
	return x*cos - y*sin, x*sin + y*cos
}

// krovak is a conformal conic projection whose axis has a colatitude on the conformal sphere. The origin is the cone's apex.
func (e ellipsoid) krovak(lat0, k, colatitude float64) projection {
	const standardParallel = 78.5 * degree
	oblique := func(angle float64) func(lon, lat float64) (_, _ float64) {
		return func(lon, lat float64) (_, _ float64) {
			east, north, up := tilt(0, lon, lat)
			return untilt(angle, east, north, up)
		}
	}
	cone := ellipsoid{}.lambertConic(math.Pi/2, standardParallel, standardParallel, 1)
	return e.viaGaussSphere(lat0, k, func(float64) projection {
		return compose(projection{oblique(colatitude), oblique(-colatitude)}, cone, 1, 1)
	})
}

// cassini is exact on a sphere. On an ellipsoid it is defined by a series, which is meant for a few degrees around the meridian.
func (e ellipsoid) cassini(lat0 float64) projection {
	spherical := projection{
		func(lon, lat float64) (x, y float64) {
			east, north, up := tilt(0, lon, lat)
			return math.Asin(east), math.Atan2(north, up) - lat0
		},
		func(x, y float64) (lon, lat float64) { return untilt(y+lat0, math.Sin(x), 0, math.Cos(x)) }}
	if e.f == 0 {
		return spherical
	}
	origin := e.meridianArc(lat0)
	return withNumericInverse(func(lon, lat float64) (x, y float64) {
		n, cos, tan := e.normal(lat), math.Cos(lat), math.Tan(lat)
		a, t, c := lon*cos, tan*tan, e.e2*cos*cos/(1-e.e2)
		return n * a * polynomial(a*a, 1, -t/6, -(8-t+8*c)*t/120), e.meridianArc(lat) - origin + n*tan*polynomial(a*a, 0, 0.5, (5-t+6*c)/24)
	}, spherical.inverse)
}

// polyconic is the American polyconic projection.
func (e ellipsoid) polyconic(lat0 float64) projection {
	origin := e.meridianArc(lat0)
	return withNumericInverse(func(lon, lat float64) (x, y float64) {
		arc, angle := lon*e.parallel(lat), lon*math.Sin(lat)
		return arc * sinc(angle), e.meridianArc(lat) - origin + arc*sinc(angle/2)*math.Sin(angle/2)
	}, atOrigin)
}

// azimuthalEquidistant keeps the lengths and azimuths of the geodesics from its centre.
func (e ellipsoid) azimuthalEquidistant(lat0 float64) projection {
	s, centre := sphere.Spheroid{A: 1, F: e.f}, geo.Coord{Y: lat0 / degree}
	return projection{
		func(lon, lat float64) (x, y float64) {
			c := geo.Coord{X: lon / degree, Y: lat / degree}
			return turn(0, s.Distance(centre, c), -s.Azimuth(centre, c))
		},
		func(x, y float64) (lon, lat float64) {
			c := s.Project(centre, math.Hypot(x, y), math.Atan2(x, y))
			return c.X * degree, c.Y * degree
		}}
}

// newZealand is the New Zealand Map Grid, which Reilly's series define.
func newZealand() projection {
	const lat0 = -41 * degree
	return withNumericInverse(func(lon, lat float64) (x, y float64) {
		psi := polynomial((lat-lat0)/degree*3600e-5,
			0, 0.6399175073, -0.1358797613, 0.063294409, -0.02526853, 0.0117879, -0.0055161, 0.0026906, -0.001333, 0.00067, -0.00034)
		z := polynomial(complex(psi, lon),
			0, 0.7557853228, 0.249204646+0.003371507i, -0.001541739+0.041058560i, -0.10162907+0.01727609i, -0.26623489-0.36249218i, -0.6870983-1.1651967i)
		return imag(z), real(z)
	}, func(x, y float64) (lon, lat float64) { return x, y + lat0 })
}
