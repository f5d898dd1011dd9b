package codec

import (
	"math"

	"datapunk/feature/search/postgis/geo"
)

// SVG returns path data, or the attributes of a point. The Y axis points down.
func SVG(g *geo.Geometry, relative bool, places int) ([]byte, error) {
	w := svgWriter{printer{places: min(max(places, 0), 15)}, relative, "c", " L ", " Z"}
	if relative {
		w.center, w.lineTo, w.closePath = "", " l ", " z"
	}
	w.geometry(g)
	return w.out, w.err
}

type svgWriter struct {
	printer
	relative                  bool
	center, lineTo, closePath string
}

func (w *svgWriter) geometry(g *geo.Geometry) {
	separator := " "
	switch {
	case g.Empty():
		return
	case g.Type > geo.Collection:
		w.err = failf("lwgeom_to_svg: '%s' geometry type not supported", g.Type)
		return
	case g.Type == geo.Point:
		w.number(w.center+`x="`, g.Points[0].X)
		w.number(`" `+w.center+`y="`, -g.Points[0].Y)
		w.print(`"`)
	case g.Type == geo.LineString:
		w.path(g.Points)
	case g.Type == geo.MultiPoint:
		separator = ","
	case g.Type == geo.Collection:
		separator = ";"
	}
	for i, ring := range g.Rings {
		w.separate(i, " ")
		w.path(ring[:max(len(ring)-1, 0)])
		w.print(w.closePath)
	}
	for i, p := range g.Parts {
		w.separate(i, separator)
		w.geometry(p)
	}
}

func (w *svgWriter) path(path []geo.Coord) {
	var origin geo.Coord
	scale := math.Pow10(w.places)
	for i, c := range path {
		if w.relative { // rounding first keeps errors from adding up
			c.X, c.Y = math.Round(c.X*scale)/scale, math.Round(c.Y*scale)/scale
		}
		w.number([...]string{"M ", w.lineTo, " "}[min(i, 2)], c.X-origin.X)
		if w.number(" ", origin.Y-c.Y); w.relative {
			origin = c
		}
	}
}
