package postgis

import (
	"cmp"
	"fmt"
	"math"

	"datapunk/feature/search/postgis/geo"
	"datapunk/feature/search/postgis/proj"
	"datapunk/feature/search/postgis/sphere"
	"datapunk/internal/budget"
	"datapunk/internal/pgerr"
)

const wgs84, webMercator = 4326, 3857

const coercedIntoRange = "Coordinate values were coerced into range [-180 -90, 180 90] for GEOGRAPHY"

// makeGeography checks that a geometry can be a geography, and reports whether it had to move positions into range.
func makeGeography(g *geo.Geometry) (moved bool, err error) {
	if g.SRID = cmp.Or(g.SRID, wgs84); g.SRID != wgs84 {
		if s, ok := proj.Builtin(g.SRID); !ok {
			return false, pgerr.Newf(pgerr.InternalError, "Cannot find SRID (%d) in spatial_ref_sys", g.SRID).
				WithHint("The type geography accepts only built-in reference systems.")
		} else if !s.Geographic {
			return false, invalidParameter("Only lon/lat coordinate systems are supported in geography.")
		}
	}
	for p := range g.All() {
		if p.Type > geo.Collection {
			return false, invalidParameter("Geography type does not support %s", p.Type)
		}
	}
	if !sphere.Finite(g) {
		return false, invalidParameter("coordinates of a geography must be finite")
	}
	moved = sphere.Normalize(g)
	return moved, checkEdges(g, 3) // PostGIS stores any line of two points, so dumps may have them
}

// checkEdges refuses antipodal edges in the paths that have at least minPoints positions.
func checkEdges(g *geo.Geometry, minPoints int) error {
	for path := range g.Paths() {
		if len(path) >= minPoints && sphere.HasAntipodalEdge(path) {
			return failf("Antipodal (180 degrees long) edge detected!")
		}
	}
	return nil
}

// geography returns a kernel's result as a geography.
func (c *call) geography(g *geo.Geometry, err error) (any, error) {
	if err != nil {
		return nil, err
	}
	moved, err := makeGeography(g)
	if moved {
		c.noticef(coercedIntoRange)
	}
	return g, err
}

// spheroid returns that of the first argument, or its sphere if argument k, use_spheroid, is false.
func (c *call) spheroid(k int) sphere.Spheroid {
	s := spheroidOf(c.stored(0).SRID())
	if c.has(k) && !c.bool(k) {
		return s.Sphere()
	}
	return s
}

// sphericalShape is a prepared argument. Its shape is nil after an error, and for a geometry that has no place on the globe.
type sphericalShape struct {
	shape *sphere.Shape
	err   error
}

func (c *call) prepareSpherical(g *geo.Geometry) sphericalShape {
	if err := c.reservePoints(g.ChordPoints()); err != nil {
		return sphericalShape{err: err}
	}
	if g = g.Linear(); g.Empty() || !sphere.Finite(g) {
		return sphericalShape{}
	}
	if err := budget.Check(sphere.BytesPerPoint * int64(g.NumPoints())); err != nil {
		return sphericalShape{err: err}
	}
	return sphericalShape{shape: sphere.NewShape(g)}
}

// sphericalShapes prepares argument k, which is 0 or 1, and the other one.
func (c *call) sphericalShapes(k int) (_, _ *sphere.Shape, err error) {
	a, b := prepared(c, k, c.prepareSpherical), prepared(c, 1-k, c.prepareSpherical)
	if err = cmp.Or(a.err, b.err); err != nil {
		clear(c.memos[:]) // a later call may find memory
	}
	return a.shape, b.shape, err
}

// geodeticDistance returns the distance of the first two arguments as a float64, or nil if one is empty.
func (c *call) geodeticDistance(s sphere.Spheroid) (any, error) {
	if a, ok := c.stored(0).XY(); ok {
		if b, ok := c.stored(1).XY(); ok {
			return s.Distance(a, b), nil
		}
	}
	a, b, err := c.sphericalShapes(0)
	if a == nil || b == nil {
		return nil, err
	}
	return a.Distance(b, s, c.Env.Interrupt)
}

func (c *call) geodeticWithin(s sphere.Spheroid, limit float64) (any, error) {
	// The sphere is within twice the flattening of the spheroid, which decides most pairs.
	distance, err := c.geodeticDistance(s.Sphere())
	if d, ok := distance.(float64); ok && err == nil && math.Abs(d-limit) < 2*s.F*d {
		distance, err = c.geodeticDistance(s)
	}
	d, ok := distance.(float64)
	return ok && d <= limit+1e-8, err // ST_Distance rounds by less
}

func (l *library) geographyFunctions() {
	const pair, onSpheroid = "(geog1 geography, geog2 geography", ", use_spheroid bool = true) "
	l.fn("ST_Distance"+pair+onSpheroid+"float8 COST 100", func(c *call) (any, error) {
		distance, err := c.geodeticDistance(c.spheroid(2))
		if d, ok := distance.(float64); ok {
			distance = math.Round(d*1e8) / 1e8
		}
		return distance, err
	})
	l.fn("ST_DWithin"+pair+", tolerance float8"+onSpheroid+"bool INDEXED COST 100", func(c *call) (any, error) { return c.geodeticWithin(c.spheroid(3), c.float(2)) })
	l.fn("ST_Intersects"+pair+") bool INDEXED COST 100", func(c *call) (any, error) { return c.geodeticWithin(c.spheroid(2), 0) })
	for k, name := range []string{"ST_Covers", "ST_CoveredBy"} {
		l.fn(name+pair+") bool INDEXED COST 100", func(c *call) (any, error) {
			a, b, err := c.sphericalShapes(k)
			if a == nil || b == nil {
				return false, err
			}
			return a.Covers(b, c.Env.Interrupt)
		})
	}
	l.fn("ST_Area(geog geography"+onSpheroid+"float8", func(c *call) (any, error) { return c.spheroid(1).Area(c.geom(0)), nil })
	for k, name := range []string{"ST_Length", "ST_Perimeter"} {
		l.fn(name+"(geog geography"+onSpheroid+"float8", func(c *call) (any, error) {
			if g := c.geom(0); g.Type == geo.Collection || g.Dimension() == k+1 {
				return c.spheroid(1).Length(g), nil
			}
			return 0.0, nil
		})
	}
	l.fn("ST_Centroid(geography"+onSpheroid+"geography", func(c *call) (any, error) {
		g, flat := c.geom(0), geo.Layout{SRID: c.stored(0).SRID()}
		switch {
		case g.Empty():
			return flat.New(geo.Collection), nil
		case g.Type == geo.Point:
			return g, nil
		}
		return c.geography(flat.NewPoint(c.spheroid(1).Centroid(g)), nil)
	})
	l.fn("ST_Azimuth"+pair+") float8", (*call).geodeticAzimuth)
	l.fn("ST_Project(geog geography, distance float8, azimuth float8) geography", (*call).geodeticProject)
	l.fn("ST_Segmentize(geog geography, max_segment_length float8) geography", (*call).geodeticSegmentize)
	l.projectedFunctions()
	l.spheroidFunctions()
}

func (c *call) geodeticAzimuth() (any, error) {
	if c.stored(0).Type() != geo.Point || c.stored(1).Type() != geo.Point {
		return nil, failf("ST_Azimuth(geography, geography) is only valid for point inputs")
	}
	a, hasA := c.stored(0).XY()
	b, hasB := c.stored(1).XY()
	if !hasA || !hasB {
		return nil, failf("ST_Azimuth(geography, geography) cannot work with empty points")
	}
	return valueIf(a != b, c.spheroid(2).Azimuth(a, b))
}

func (c *call) geodeticProject() (any, error) {
	g, s, distance := c.geom(0), c.spheroid(3), c.float(1)
	switch limit := math.Pi * s.Sphere().A; {
	case g.Type != geo.Point:
		return nil, failf("ST_Project(geography) is only valid for point inputs")
	case g.Empty():
		return nil, failf("ST_Project(geography) cannot project from an empty start point")
	case math.Abs(distance) > limit:
		return nil, failf("Distance must not be greater than %.6g", limit)
	case distance != 0:
		g.Points[0] = s.Project(g.Points[0], distance, c.float(2))
	}
	return c.geography(g, nil)
}

func (c *call) geodeticSegmentize() (any, error) {
	g, s, length := c.geom(0), c.spheroid(2).Sphere(), c.float(1)
	if !(length > 0) {
		return nil, failf("ptarray_segmentize_sphere: maximum segment length must be positive")
	}
	err := cmp.Or(checkEdges(g, 2), c.reservePoints(2*s.Length(g)/length))
	if err != nil {
		return nil, err
	}
	for p := range g.Leaves() {
		if p.Points, err = sphere.Segmentize(p.Points, length/s.A, c.Env.Interrupt); err != nil {
			return nil, err
		}
		for i, ring := range p.Rings {
			if p.Rings[i], err = sphere.Segmentize(ring, length/s.A, c.Env.Interrupt); err != nil {
				return nil, err
			}
		}
	}
	return g, nil
}

// projectedFunctions declares the functions of geographies that compute in a local projection.
func (l *library) projectedFunctions() {
	l.fn("_ST_LocalProjection(geography, geography) text", func(c *call) (any, error) {
		return localProjection(geo.Layout{}.New(geo.Collection, c.geom(0), c.geom(1))), nil
	})
	const there, back = "@geography(@ST_Transform(", ", p, @ST_SRID($1))) FROM @_ST_LocalProjection"
	for _, style := range [][2]string{{}, {", int4", ", $3"}, {", text", ", $3"}} {
		l.wrap("ST_Buffer(geography, float8"+style[0]+") geography LOOKUP",
			there+"@ST_Buffer(@ST_Transform(@geometry($1), p), $2"+style[1]+")"+back+"($1, $1) p")
	}
	l.wrap("ST_Intersection(geography, geography) geography LOOKUP",
		there+"@ST_Intersection(@ST_Transform(@geometry($1), p), @ST_Transform(@geometry($2), p))"+back+"($1, $2) p")
}

// localProjection chooses the UTM zone of a narrow geography, and otherwise an azimuthal projection around it.
func localProjection(g *geo.Geometry) string {
	centre, size := sphere.Centre(g)
	if size.X < 6 && math.Abs(centre.Y) < 84 {
		return fmt.Sprintf("+proj=utm +datum=WGS84 +zone=%d", min(int(centre.X+180)/6+1, 60))
	}
	return fmt.Sprintf("+proj=laea +datum=WGS84 +lon_0=%.0f +lat_0=%.0f", centre.X, centre.Y)
}
