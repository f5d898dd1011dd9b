package codec

import (
	"strconv"
	"strings"

	"datapunk/feature/search/postgis/geo"
)

// AppendWKT appends well-known text with at most a number of decimal places.
func AppendWKT(dst []byte, g *geo.Geometry, d Dialect, places int) []byte {
	w := wktWriter{printer{out: dst, places: places}, g.Layout, d}
	if d == Extended && g.SRID != 0 {
		w.print("SRID=", strconv.Itoa(int(g.SRID)), ";")
	}
	w.tagged(g)
	return w.out
}

type wktWriter struct {
	printer
	geo.Layout
	dialect Dialect
}

// Suffix returns Z, M, ZM or nothing.
func Suffix(l geo.Layout) (s string) {
	if l.Z {
		s = "Z"
	}
	if l.M {
		s += "M"
	}
	return s
}

func bare(g *geo.Geometry) bool { return len(g.Parts) == 0 && g.Empty() }

func (w *wktWriter) tagged(g *geo.Geometry) {
	w.print(strings.ToUpper(g.Type.String()))
	suffix := Suffix(w.Layout)
	if w.dialect == Extended && suffix == "M" {
		w.print(suffix)
	}
	if w.dialect == ISO && suffix != "" {
		w.print(" ", suffix, " ")
	} else if bare(g) {
		w.print(" ")
	}
	w.body(g)
}

func (w *wktWriter) body(g *geo.Geometry) {
	if bare(g) {
		w.print("EMPTY")
		return
	}
	w.print("(")
	w.positions(g.Points, w.Layout, " ", ",")
	for i, ring := range g.Rings {
		w.separate(i, ",")
		w.body(w.NewLine(ring))
	}
	for i, p := range g.Parts {
		switch w.separate(i, ","); {
		case p.Type != g.Type.Member():
			w.tagged(p)
		case p.Type == geo.Point && w.dialect == Extended && !bare(p):
			w.positions(p.Points, w.Layout, " ", "")
		default:
			w.body(p)
		}
	}
	w.print(")")
}
