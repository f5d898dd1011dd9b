package proj

import (
	"math"
	"math/cmplx"

	"datapunk/internal/fmath"
)

// projection maps radians from the central meridian and the equator to a plane in units of the semi-major axis, and back.
type projection struct {
	forward, inverse func(a, b float64) (float64, float64)
}

func (e ellipsoid) projection(name string, p *parameters) projection {
	lat0 := p.angle("lat_0")
	switch name {
	case "merc":
		k := p.scale() * e.parallel(p.angle("lat_ts"))
		return cylindrical(k, k, e.isometric, e.fromIsometric)
	case "cea":
		k := p.scale() * e.parallel(p.angle("lat_ts"))
		return cylindrical(k, 0.5/k, func(lat float64) float64 { return e.authalic(math.Sin(lat)) }, e.fromAuthalic)
	case "eqc":
		return cylindrical(math.Cos(p.angle("lat_ts")), 1, func(lat float64) float64 { return lat - lat0 }, func(y float64) float64 { return y + lat0 })
	case "tmerc", "etmerc":
		return e.transverseMercator(lat0, p.scale())
	case "lcc":
		lat1 := p.number("lat_1", 0)
		return e.lambertConic(lat0, lat1*degree, p.number("lat_2", lat1)*degree, p.scale())
	case "aea":
		return e.albers(lat0, p.angle("lat_1"), p.angle("lat_2"))
	case "laea":
		return e.lambertAzimuthal(lat0)
	case "sterea":
		return e.viaGaussSphere(lat0, p.scale(), func(lat float64) projection {
			return azimuthal(lat, func(c float64) float64 { return 2 * math.Tan(c/2) }, func(r float64) float64 { return 2 * math.Atan(r/2) })
		})
	case "somerc":
		return e.viaGaussSphere(lat0, p.scale(), obliqueMercator)
	case "omerc":
		if azimuth := p.number("alpha", math.NaN()); !math.IsNaN(azimuth) {
			skew := p.number("gamma", azimuth)
			swiss := azimuth == 90 && skew == 90 // which PostGIS takes for somerc
			return e.hotine(lat0, p.scale(), azimuth*degree, skew*degree, p.has("no_uoff") && !swiss)
		}
		name += " without +alpha"
	case "krovak":
		if e.a == 6377397.155 {
			return e.krovak(lat0, p.scale(), p.angle("alpha"))
		}
		name += " on another ellipsoid than Bessel's"
	case "cass":
		return e.cassini(lat0)
	case "poly":
		return e.polyconic(lat0)
	case "aeqd":
		return e.azimuthalEquidistant(lat0)
	case "nzmg":
		return newZealand()
	case "sinu":
		return e.sinusoidal()
	case "eqearth":
		return e.equalEarth()
	case "robin":
		return robinson()
	case "wintri":
		return winkelTripel(p.angle("lat_1"))
	case "moll":
		return mollweide()
	case "stere":
		if polar(lat0) {
			return e.polarStereographic(lat0, math.Abs(p.number("lat_ts", 90))*degree, p.scale())
		}
		name += " away from the poles"
	}
	p.unsupported("the projection +proj=" + name)
	return projection{}
}

func polar(lat float64) bool { return math.Pi/2-math.Abs(lat) < 1e-10 }

func cylindrical(kx, ky float64, ordinate, latitude func(float64) float64) projection {
	return projection{
		func(lon, lat float64) (x, y float64) { return kx * lon, ky * ordinate(lat) },
		func(x, y float64) (lon, lat float64) { return x / kx, latitude(y / ky) }}
}

// transverseMercator uses Krüger's series to the fifth order, which is exact to a micrometre within 3,900 km of the meridian.
func (e ellipsoid) transverseMercator(lat0, k float64) projection {
	n := e.f / (2 - e.f)
	n2 := n * n
	k *= (1 + n2*(1./4+n2/64)) / (1 + n)
	alpha := [...]float64{n * (1./2 + n*(-2./3+n*(5./16+n*(41./180-n*127/288)))), n2 * (13./48 + n*(-3./5+n*(557./1440+n*281/630))),
		n2 * n * (61./240 + n*(-103./140+n*15061/26880)), n2 * n2 * (49561./161280 - n*179/168), n2 * n2 * n * 34729 / 80640}
	series := func(z complex128) complex128 { // Clenshaw summation
		if math.Abs(imag(z)) > 2.6 { // it diverges
			return cmplx.NaN()
		}
		var b1, b2 complex128
		for j, cos := len(alpha)-1, cmplx.Cos(2*z); j >= 0; j-- {
			b1, b2 = complex(alpha[j], 0)+2*cos*b1-b2, b1
		}
		return b1 * cmplx.Sin(2*z)
	}
	plane := func(lon, lat float64) complex128 {
		tan := fmath.Sinh(e.isometric(lat))
		sin, cos := math.Sincos(lon)
		z := complex(math.Atan2(tan, cos), math.Asinh(sin/math.Hypot(tan, cos)))
		return z + series(z)
	}
	origin := plane(0, lat0)
	return projection{
		func(lon, lat float64) (x, y float64) {
			z := plane(lon, lat) - origin
			return k * imag(z), k * real(z)
		},
		func(x, y float64) (lon, lat float64) {
			target := complex(y/k, x/k) + origin
			z := target
			for range 8 {
				z = target - series(z)
			}
			sinh, cos := fmath.Sinh(imag(z)), math.Cos(real(z))
			return math.Atan2(sinh, cos), e.fromIsometric(math.Asinh(math.Sin(real(z)) / math.Hypot(sinh, cos)))
		}}
}

// conic has the cone constant n, and parallels whose radius has the sign of n.
func conic(n, lat0 float64, radius, latitude func(float64) float64) projection {
	r0, sign := radius(lat0), math.Copysign(1, n)
	return projection{
		func(lon, lat float64) (x, y float64) {
			r := radius(lat)
			return r * math.Sin(n*lon), r0 - r*math.Cos(n*lon)
		},
		func(x, y float64) (lon, lat float64) {
			return math.Atan2(sign*x, sign*(r0-y)) / n, latitude(sign * math.Hypot(x, r0-y))
		}}
}

func (e ellipsoid) conformalConic(n, lat0, equator float64) projection {
	return conic(n, lat0, func(lat float64) float64 {
		if polar(lat) && lat*n > 0 {
			return 0
		}
		return equator * fmath.Exp(-n*e.isometric(lat))
	}, func(r float64) float64 { return e.fromIsometric(fmath.Log(equator/r) / n) })
}

func (e ellipsoid) lambertConic(lat0, lat1, lat2, k float64) projection {
	n := math.Sin(lat1)
	if lat1 != lat2 {
		n = fmath.Log(e.parallel(lat1)/e.parallel(lat2)) / (e.isometric(lat2) - e.isometric(lat1))
	}
	return e.conformalConic(n, lat0, k*e.parallel(lat1)*fmath.Exp(n*e.isometric(lat1))/n)
}

func (e ellipsoid) polarStereographic(pole, trueScale, k float64) projection {
	n, sin := math.Copysign(1, pole), math.Sin(trueScale)
	return e.conformalConic(n, pole, n*k*(1+sin)*e.normal(trueScale)*fmath.Exp(-e.e*math.Atanh(e.e*sin)))
}

func (e ellipsoid) albers(lat0, lat1, lat2 float64) projection {
	n, m1, m2, q1 := math.Sin(lat1), e.parallel(lat1), e.parallel(lat2), e.authalic(math.Sin(lat1))
	if lat1 != lat2 {
		n = (m1*m1 - m2*m2) / (e.authalic(math.Sin(lat2)) - q1)
	}
	c := m1*m1 + n*q1
	return conic(n, lat0, func(lat float64) float64 { return math.Sqrt(c-n*e.authalic(math.Sin(lat))) / n },
		func(r float64) float64 { return e.fromAuthalic((c - r*r*n*n) / n) })
}

// tilt returns a point of the unit sphere in the local axes of latitude lat0 on the central meridian. untilt is its inverse.
func tilt(lat0, lon, lat float64) (east, north, up float64) {
	sin0, cos0 := math.Sincos(lat0)
	x, z := math.Cos(lat)*math.Cos(lon), math.Sin(lat)
	return math.Cos(lat) * math.Sin(lon), cos0*z - sin0*x, sin0*z + cos0*x
}

func untilt(lat0, east, north, up float64) (lon, lat float64) {
	sin0, cos0 := math.Sincos(lat0)
	x := cos0*up - sin0*north
	return math.Atan2(east, x), math.Atan2(sin0*up+cos0*north, math.Hypot(x, east))
}

// azimuthal projects the unit sphere, with a radius for each angle from the centre.
func azimuthal(lat0 float64, radius, angle func(float64) float64) projection {
	return projection{
		func(lon, lat float64) (x, y float64) {
			east, north, up := tilt(lat0, lon, lat)
			sin := max(math.Hypot(east, north), 1e-300)
			k := radius(math.Atan2(sin, up)) / sin
			return k * east, k * north
		},
		func(x, y float64) (lon, lat float64) {
			r := max(math.Hypot(x, y), 1e-300)
			sin, cos := math.Sincos(angle(r))
			return untilt(lat0, x/r*sin, y/r*sin, cos)
		}}
}

func obliqueMercator(lat0 float64) projection {
	return projection{
		func(lon, lat float64) (x, y float64) {
			east, north, up := tilt(lat0, lon, lat)
			return math.Atan2(east, up), math.Atanh(north)
		},
		func(x, y float64) (lon, lat float64) { return untilt(lat0, math.Sin(x), fmath.Sinh(y), math.Cos(x)) }}
}

// compose maps the ellipsoid to a sphere, projects that, and scales the result.
func compose(toSphere, p projection, kx, ky float64) projection {
	return projection{
		func(lon, lat float64) (x, y float64) {
			x, y = p.forward(toSphere.forward(lon, lat))
			return kx * x, ky * y
		},
		func(x, y float64) (lon, lat float64) { return toSphere.inverse(p.inverse(x/kx, y/ky)) }}
}

func (e ellipsoid) lambertAzimuthal(lat0 float64) projection {
	pole := e.authalic(1)
	beta := func(lat float64) float64 { return asin(e.authalic(math.Sin(lat)) / pole) }
	r, d := math.Sqrt(pole/2), 1.0
	if !polar(lat0) {
		d = e.parallel(lat0) / (r * math.Cos(beta(lat0)))
	}
	return compose(cylindrical(1, 1, beta, func(b float64) float64 { return e.fromAuthalic(pole * math.Sin(b)) }),
		azimuthal(beta(lat0), func(c float64) float64 { return 2 * math.Sin(c/2) }, func(r float64) float64 { return 2 * asin(r/2) }), r*d, r/d)
}

// viaGaussSphere is a double projection through the conformal sphere that fits best at lat0.
func (e ellipsoid) viaGaussSphere(lat0, k float64, centred func(lat float64) projection) projection {
	n := math.Sqrt(1 + e.e2*fmath.Pow(math.Cos(lat0), 4)/(1-e.e2))
	chi0 := math.Asin(math.Sin(lat0) / n)
	shift := math.Asinh(math.Tan(chi0)) - n*e.isometric(lat0)
	k *= (1 - e.f) * e.normal(lat0) * e.normal(lat0)
	return compose(cylindrical(n, 1, func(lat float64) float64 { return gudermannian(n*e.isometric(lat) + shift) },
		func(chi float64) float64 { return e.fromIsometric((math.Asinh(math.Tan(chi)) - shift) / n) }), centred(chi0), k, k)
}
