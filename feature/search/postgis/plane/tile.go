package plane

import "datapunk/feature/search/postgis/geo"

// ToTile maps the parts of g of the highest dimension to the integer grid of a vector tile, whose Y points down. Polygons come out
// valid. With clip, it cuts them at buffer units around the tile. The result is nil if nothing remains.
func (j *Job) ToTile(g *geometry, tile geo.Box, extent, buffer float64, clip bool) *geometry {
	t, l := geo.Point+geo.Type(g.Dimension()), layoutXY(g)
	fx, fy := extent/(tile.Max.X-tile.Min.X), -extent/(tile.Max.Y-tile.Min.Y)
	if r := bounds(g); t != geo.Point && (r.x1-r.x0)*fx < .5 && (r.y0-r.y1)*fy < .5 {
		return nil
	}
	round := func(g *geometry) *geometry { return SnapToGrid(g, coord{}, coord{X: 1, Y: 1}) }
	g = Move(l.Collect(Extract(g, t)), func(c coord) coord { return coord{X: c.X*fx - tile.Min.X*fx, Y: c.Y*fy - tile.Max.Y*fy} })
	g = j.Simplify(j.RemoveRepeated(round(g), 0), 0, false)
	frame := rect{0, 0, extent, extent}.grow(buffer)
	if !clip {
		frame = bounds(g)
	}
	if g.Empty() || !frame.meets(bounds(g)) {
		return nil
	}
	var parts []*geometry
	for _, p := range g.Parts {
		if t == geo.Point && frame.has(p.Points[0]) {
			parts = append(parts, p)
		} else if t == geo.LineString {
			parts = append(parts, round(collection(clipLine(p.Points, frame))).Parts...)
		}
	}
	if t == geo.Polygon {
		parts = j.tilePolygons(g, frame)
	}
	if len(parts) == 0 {
		return nil
	}
	return assemble(l, parts, t)
}

func (j *Job) tilePolygons(g *geometry, frame rect) []*geometry {
	if frame.union(bounds(g)) != frame || j.Validate(g, false) != nil {
		w := j.snapRound(*lineworkOf(trim(g, frame.grow(1))).add(polygon(frame.ring()), 1), 1)
		g = collection(j.arrange(&w).region(func(d depth) bool { return odd(d) && d[1] != 0 }))
	}
	Orient(g, false)
	return g.Parts
}
