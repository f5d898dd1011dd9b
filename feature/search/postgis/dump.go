package postgis

import (
	"slices"

	"datapunk/feature/search/postgis/geo"
	"datapunk/internal/budget"
)

// dumper collects rows of geometry_dump.
type dumper struct{ rows []row }

func (d *dumper) add(g *geo.Geometry, path []int, more ...int) {
	d.rows = append(d.rows, row{slices.Concat(path, more), g})
}

// leaves calls visit for each part that has none itself, with the numbers that lead to it.
func (d *dumper) leaves(g *geo.Geometry, path []int, visit func(*dumper, *geo.Geometry, []int)) {
	if !g.Type.HasParts() {
		visit(d, g, path)
	}
	for i, p := range g.Parts {
		d.leaves(p, append(path, i+1), visit)
	}
}

func (d *dumper) points(g *geo.Geometry, path []int) {
	for i, ring := range g.RingCurves() {
		d.points(ring, append(path, i+1))
	}
	for i, p := range g.Points {
		d.add(g.NewPoint(p), path, i+1)
	}
}

func (d *dumper) segments(g *geo.Geometry, path []int) {
	for i, ring := range g.RingCurves() {
		d.segments(ring, append(path, i+1))
	}
	for i := 1; g.Type == geo.LineString && i < len(g.Points); i++ {
		d.add(g.NewLine(g.Points[i-1:i+1]), path, i)
	}
}

func (l *library) dumps() {
	dump := func(name string, visit func(*dumper, *geo.Geometry, []int)) {
		l.fn(name+"(geometry) SETOF geometry_dump", func(c *call) (any, error) {
			var d dumper
			g := c.geom(0)
			rows := g.NumPoints()
			for range g.All() { // empty parts are rows too
				rows++
			}
			err := budget.Check(int64(rows) * int64(200+8*g.Depth()))
			if err == nil && !g.Empty() {
				d.leaves(g, nil, visit)
			}
			return d.rows, err
		})
	}
	dump("ST_Dump", func(d *dumper, g *geo.Geometry, path []int) { d.add(g, path) })
	dump("ST_DumpPoints", (*dumper).points)
	dump("ST_DumpSegments", (*dumper).segments)
	l.fn("ST_DumpRings(geometry) SETOF geometry_dump", func(c *call) (any, error) {
		var d dumper
		g := c.geom(0)
		if g.Type != geo.Polygon {
			return nil, failf("Input is not a polygon")
		}
		for i, ring := range g.Rings {
			d.add(g.NewPolygon(ring), nil, i)
		}
		return d.rows, nil
	})
}
