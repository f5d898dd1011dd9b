package postgis

import (
	"strings"

	"datapunk/feature/search/postgis/geo"
	"datapunk/feature/search/postgis/plane"
)

const twoGeometries = "(geom1 geometry, geom2 geometry"

// relation is a topological predicate.
type relation struct {
	test     func(j *plane.Job, a, b *plane.Shape) bool
	encloses bool    // a has to cover b; the other relations are symmetric
	point    [3]bool // the result for a polygon and a point, by plane.Location
}

func (l *library) predicates() {
	inside, closure := [3]bool{plane.Interior: true}, [3]bool{plane.Interior: true, plane.Boundary: true}
	intersects := relation{(*plane.Job).Intersects, false, closure}
	contains, covers := relation{(*plane.Job).Contains, true, inside}, relation{(*plane.Job).Covers, true, closure}
	declare := func(name, flags string, r relation, first int) {
		l.planarFn(name+twoGeometries+") bool INDEXED COST 10000"+flags, func(c *planarCall) (any, error) { return c.holds(r, first), nil })
	}
	declare("ST_Intersects", " TEXT", intersects, 0)
	declare("ST_Contains", "", contains, 0)
	declare("ST_Within", "", contains, 1)
	declare("ST_Covers", " TEXT", covers, 0)
	declare("ST_CoveredBy", " TEXT", covers, 1)
	declare("ST_ContainsProperly", "", relation{(*plane.Job).ContainsProperly, true, inside}, 0)
	declare("ST_Touches", "", relation{(*plane.Job).Touches, false, [3]bool{plane.Boundary: true}}, 0)
	declare("ST_Crosses", "", relation{test: (*plane.Job).Crosses}, 0)
	declare("ST_Overlaps", "", relation{test: (*plane.Job).Overlaps}, 0)
	l.planarFn("ST_Disjoint"+twoGeometries+") bool COST 10000", func(c *planarCall) (any, error) { return !c.holds(intersects, 0), nil })
	l.planarFn("ST_Equals"+twoGeometries+") bool INDEXED COST 10000", func(c *planarCall) (any, error) {
		a, b := c.stored(0), c.stored(1)
		return a == b || a.Box() == b.Box() && (a.Empty() || c.job.Equals(c.shape(0), c.shape(1))), nil
	})
	l.planarFn("ST_Relate"+twoGeometries+") text COST 10000", func(c *planarCall) (any, error) { return c.relate(plane.Mod2), nil })
	l.planarFn("ST_Relate"+twoGeometries+", int4) text COST 10000", func(c *planarCall) (any, error) {
		rule := plane.BoundaryRule(c.int(2))
		if rule < plane.Mod2 || rule > plane.Monovalent {
			return nil, failf("GEOSRelate: Invalid boundary node rule %d", rule)
		}
		return c.relate(rule), nil
	})
	l.planarFn("ST_Relate"+twoGeometries+", text) bool COST 10000", func(c *planarCall) (any, error) {
		return matchMatrix(c.relate(plane.Mod2), strings.ToUpper(c.text(2)))
	})
	l.fn("ST_RelateMatch(text, text) bool", func(c *call) (any, error) { return matchMatrix(c.text(0), c.text(1)) })
}

func (c *planarCall) relate(rule plane.BoundaryRule) string {
	return c.job.Relate(c.linear(0), c.linear(1), rule)
}

func matchMatrix(matrix, pattern string) (any, error) {
	for _, s := range []string{matrix, pattern} {
		if len(s) != 9 {
			return nil, failf("IllegalArgumentException: Should be length 9, is [%s] instead", s)
		}
	}
	return plane.Matches(matrix, pattern), nil
}

// holds tests a relation between argument first and the other one.
func (c *planarCall) holds(r relation, first int) bool {
	a, b := c.stored(first), c.stored(1-first)
	if !r.encloses && a.Type() == geo.Point {
		a, b, first = b, a, 1-first
	}
	outer, inner := a.Box(), b.Box()
	if a.Empty() || b.Empty() || !outer.Intersects(inner) || r.encloses && !outer.Covers(inner) {
		return false
	}
	if b.Type() != geo.Point || !plane.Polygonal(a.Type()) {
		return r.test(c.job, c.shape(first), c.shape(1-first))
	}
	if c.worthIndexing(a) {
		return r.point[c.shape(first).Locate(inner.Min)]
	}
	return r.point[plane.LocateStored(inner.Min, a)]
}
