package postgis

import (
	"fmt"
	"strings"

	"datapunk/feature/search/postgis/proj"
	"datapunk/feature/search/postgis/sphere"
)

// parseSpheroid reads SPHEROID["name",semi-major axis,inverse flattening]. Values of the type are stored as that text.
func parseSpheroid(text string) (name string, s sphere.Spheroid, err error) {
	if !strings.HasPrefix(text, "SPHEROID") {
		return "", s, failf("SPHEROID parser - doesn't start with SPHEROID")
	}
	var inverse float64
	if parts := strings.SplitN(text, `"`, 3); len(parts) == 3 {
		if _, err := fmt.Sscanf(parts[2], ",%g,%g", &s.A, &inverse); err == nil {
			if inverse != 0 {
				s.F = 1 / inverse
			}
			return parts[1], s, nil
		}
	}
	return "", s, failf("SPHEROID parser - couldnt parse the spheroid")
}

func readSpheroid(text string) (string, error) {
	_, _, err := parseSpheroid(text)
	return text, err
}

func writeSpheroid(dst []byte, value string) []byte {
	name, s, _ := parseSpheroid(value)
	return fmt.Appendf(dst, `SPHEROID("%s",%.15g,%.15g)`, name, s.A, 1/s.F)
}

// spheroidOf returns the spheroid of a geography's SRID.
func spheroidOf(srid int32) sphere.Spheroid {
	if srid != wgs84 {
		if s, _ := proj.Builtin(srid); s.Geographic {
			return s.Spheroid
		}
	}
	return sphere.WGS84
}

// spheroidFunctions declares the measures of geometries on a given spheroid.
func (l *library) spheroidFunctions() {
	given := func(c *call, k int) sphere.Spheroid {
		if !c.has(k) {
			return spheroidOf(c.stored(0).SRID())
		}
		_, s, _ := parseSpheroid(c.text(k))
		return s
	}
	distance := func(c *call) (any, error) { return c.geodeticDistance(given(c, 2)) }
	l.fn("ST_DistanceSpheroid(geom1 geometry, geom2 geometry) float8", distance)
	l.fn("ST_DistanceSpheroid(geom1 geometry, geom2 geometry, spheroid) float8", distance)
	l.wrap("ST_DistanceSphere(geom1 geometry, geom2 geometry) float8", "@ST_Distance(@geography($1), @geography($2), false)")
	l.fn("ST_DistanceSphere(geom1 geometry, geom2 geometry, radius float8) float8", func(c *call) (any, error) {
		return c.geodeticDistance(sphere.Spheroid{A: c.float(2)})
	})
	l.planarFn("ST_LengthSpheroid(geometry, spheroid) float8", func(c *planarCall) (any, error) { return given(c.call, 1).Length(c.linear(0)), nil })
	l.wrap("ST_Length2DSpheroid(geometry, spheroid) float8", "@ST_LengthSpheroid(@ST_Force2D($1), $2)")
}
