package codec

import (
	"html"
	"strconv"

	"datapunk/feature/search/postgis/geo"
	"datapunk/internal/budget"
)

// XML holds the options of GML and KML output.
type XML struct {
	Places          int
	Prefix, ID, CRS string
	// These are for GML 3: omit srsDimension, and write lines as LineString instead of Curve.
	NoDimension, LineStrings bool
}

type xmlWriter struct {
	printer
	XML
	layout geo.Layout
}

func (o XML) writer(g *geo.Geometry) *xmlWriter {
	if o.Prefix != "" {
		o.Prefix += ":"
	}
	return &xmlWriter{printer{places: o.Places}, o, geo.Layout{Z: g.Z}}
}

func attribute(name, value string) string {
	if value == "" {
		return ""
	}
	return " " + name + `="` + html.EscapeString(value) + `"`
}

// print checks the size of the output, which has the caller's prefix and ID in every element.
func (w *xmlWriter) print(texts ...string) {
	for _, t := range texts {
		if w.err == nil {
			w.err = budget.CheckValue(len(w.out) + len(t))
		}
		if w.err == nil {
			w.out, w.err = budget.Grow(w.out, len(t))
		}
		if w.err == nil {
			w.out = append(w.out, t...)
		}
	}
}

// open starts an element, and returns the function that ends it.
func (w *xmlWriter) open(name, attributes string) (end func()) {
	w.print("<", w.Prefix, name, attributes, ">")
	return func() { w.print("</", w.Prefix, name, ">") }
}

// nest writes content inside nested elements.
func (w *xmlWriter) nest(content func(), names ...string) {
	for _, name := range names {
		defer w.open(name, "")()
	}
	content()
}

func (w *xmlWriter) coordinates(path []geo.Coord) {
	w.nest(func() { w.positions(path, w.layout, ",", " ") }, "coordinates")
}

func (w *xmlWriter) dimension() string {
	if w.NoDimension {
		return ""
	}
	return attribute("srsDimension", strconv.Itoa(w.layout.Dims()))
}

func (w *xmlWriter) posList(name, attributes string, path ...geo.Coord) {
	defer w.open(name, attributes)()
	w.positions(path, w.layout, " ", " ")
}

// simple writes the content of a point, line or polygon, which GML 2 and KML share.
func (w *xmlWriter) simple(g *geo.Geometry) {
	if g.Type.HasPoints() {
		w.coordinates(g.Points)
	}
	for i, ring := range g.Rings {
		w.nest(func() { w.coordinates(ring) }, [...]string{"outerBoundaryIs", "innerBoundaryIs"}[min(i, 1)], "LinearRing")
	}
}

// KML returns a geometry element of KML.
func (o XML) KML(g *geo.Geometry) ([]byte, error) {
	w := o.writer(g)
	w.kml(g)
	return w.out, w.err
}

func (w *xmlWriter) kml(g *geo.Geometry) {
	switch g.Type {
	case geo.Point, geo.LineString, geo.Polygon, geo.Triangle:
		w.nest(func() { w.simple(g) }, min(g.Type, geo.Polygon).String())
	case geo.MultiPoint, geo.MultiLineString, geo.MultiPolygon, geo.TIN:
		defer w.open("MultiGeometry", "")()
		for _, p := range g.Parts {
			w.kml(p)
		}
	default:
		w.err = failf("lwgeom_to_kml2: '%s' geometry type not supported", g.Type)
	}
}

// GML returns a geometry element of GML 2 or 3, or only its envelope.
func (o XML) GML(g *geo.Geometry, version int, envelope bool) ([]byte, error) {
	w, crs := o.writer(g), attribute("srsName", o.CRS)
	switch {
	case envelope:
		w.envelope(g.Box(), version, crs)
	case version == 2:
		w.gml2(g, crs)
	default:
		w.gml3(g, crs)
	}
	return w.out, w.err
}

func (w *xmlWriter) envelope(b geo.Box, version int, crs string) {
	if version == 2 {
		defer w.open("Box", crs)()
		w.coordinates([]geo.Coord{b.Min, b.Max})
		return
	}
	defer w.open("Envelope", crs+w.dimension())()
	w.posList("lowerCorner", "", b.Min)
	w.posList("upperCorner", "", b.Max)
}

// gmlNames are the elements of a type and of its parts.
type gmlNames struct{ element, member string }

var (
	gml2Names = [...]gmlNames{{}, {"Point", ""}, {"LineString", ""}, {"Polygon", ""}, {"MultiPoint", "pointMember"},
		{"MultiLineString", "lineStringMember"}, {"MultiPolygon", "polygonMember"}, {"MultiGeometry", "geometryMember"}}
	gml3Names = [...]gmlNames{{}, {"Point", ""}, {"Curve", ""}, {"Polygon", ""}, {"MultiPoint", "pointMember"}, {"MultiCurve", "curveMember"},
		{"MultiSurface", "surfaceMember"}, {"MultiGeometry", "geometryMember"}, {"Curve", ""}, {"Curve", ""}, {"Polygon", ""},
		{"MultiCurve", "curveMember"}, {"MultiSurface", "surfaceMember"}, {"PolyhedralSurface", "polygonPatches"}, {"Triangle", ""}, {"Tin", "trianglePatches"}}
)

func (w *xmlWriter) gml2(g *geo.Geometry, crs string) {
	if g.Type > geo.Collection {
		w.err = failf("lwgeom_to_gml2: '%s' geometry type not supported", g.Type)
		return
	}
	defer w.open(gml2Names[g.Type].element, crs)()
	w.simple(g)
	for _, p := range g.Parts {
		w.nest(func() { w.gml2(p, "") }, gml2Names[g.Type].member)
	}
}

func (w *xmlWriter) gml3(g *geo.Geometry, crs string) {
	if w.err != nil {
		return
	}
	names, attributes := gml3Names[g.Type], crs+attribute(w.Prefix+"id", w.ID)
	if g.Type == geo.LineString && w.LineStrings {
		defer w.open("LineString", attributes)()
		w.posList("posList", w.dimension(), g.Points...)
		return
	}
	defer w.open(names.element, attributes)()
	switch g.Type {
	case geo.Point:
		w.posList("pos", w.dimension(), g.Points...)
	case geo.LineString, geo.CircularString, geo.CompoundCurve:
		defer w.open("segments", "")()
		for p := range g.Leaves() {
			name := "LineStringSegment"
			if p.Type == geo.CircularString {
				name = "ArcString"
			}
			w.nest(func() { w.posList("posList", w.dimension(), p.Points...) }, name)
		}
	case geo.Polygon, geo.Triangle, geo.CurvePolygon:
		w.rings(g)
	case geo.PolyhedralSurface, geo.TIN:
		defer w.open(names.member, "")()
		for _, p := range g.Parts {
			if p.Type == geo.Triangle {
				w.gml3(p, "")
			} else {
				w.nest(func() { w.rings(p) }, "PolygonPatch")
			}
		}
	default:
		for _, p := range g.Parts {
			w.nest(func() { w.gml3(p, "") }, names.member)
		}
	}
}

func (w *xmlWriter) rings(g *geo.Geometry) {
	for i, ring := range g.RingCurves() {
		if side := [...]string{"exterior", "interior"}[min(i, 1)]; ring.Type == geo.LineString {
			w.nest(func() { w.posList("posList", w.dimension(), ring.Points...) }, side, "LinearRing")
		} else {
			w.nest(func() { w.gml3(ring, "") }, side, "Ring", "curveMember")
		}
	}
}
