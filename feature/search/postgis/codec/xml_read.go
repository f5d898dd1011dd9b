package codec

import (
	"cmp"
	"encoding/xml"
	"io"
	"slices"
	"strconv"
	"strings"

	"datapunk/feature/search/postgis/geo"
	"datapunk/internal/budget"
	"datapunk/internal/pgerr"
	"datapunk/internal/sliceutil"
)

// element is an XML element. encoding/xml limits the depth and resolves no entities.
type element struct {
	XMLName    xml.Name
	Attributes []xml.Attr `xml:",any,attr"`
	Children   []*element `xml:",any"`
	Text       string     `xml:",chardata"`
}

func (e *element) attribute(name string) string {
	return sliceutil.First(e.Attributes, func(a xml.Attr) bool { return a.Name.Local == name }).Value
}

// name returns the local name, or nothing in a namespace that is not OGC's.
func (e *element) name() string {
	if space := e.XMLName.Space; strings.Contains(space, ":") && !strings.HasPrefix(space, "http://www.opengis.net/") {
		return ""
	}
	return e.XMLName.Local
}

// find follows a path whose steps are lists of alternative names, or *.
func (e *element) find(path ...string) (found []*element) {
	if len(path) == 0 {
		return []*element{e}
	}
	names := strings.Fields(path[0])
	for _, c := range e.Children {
		if path[0] == "*" && c.name() != "" || slices.Contains(names, c.name()) {
			found = append(found, c.find(path[1:]...)...)
		}
	}
	return found
}

type xmlReader struct {
	format      string
	crs         string
	flat, solid bool // some position lacks, or has, a Z
	err         error
}

// ParseXML reads a linear geometry in the format "GML" or "KML", and returns its srsName.
func ParseXML(text, format string) (g *geo.Geometry, crs string, err error) {
	if err := budget.Check(40 * int64(len(text))); err != nil {
		return nil, "", err
	}
	r, decoder := xmlReader{format: format}, xml.NewDecoder(strings.NewReader(text))
	decoder.CharsetReader = func(_ string, in io.Reader) (io.Reader, error) { return in, nil } // the server has converted the text
	var root element
	r.require(decoder.Decode(&root) == nil && strings.HasPrefix(strings.TrimSpace(text), "<"))
	if r.inspect(&root, 1); r.err == nil {
		g = r.geometry(&root)
	}
	if r.err != nil {
		return nil, "", r.err
	}
	return g.SetLayout(geo.Layout{Z: r.solid && !r.flat}), r.crs, nil
}

func (r *xmlReader) require(ok bool) {
	if !ok && r.err == nil {
		r.err = failf("invalid %s representation", r.format)
	}
}

// inspect finds the reference system, and refuses what geometry would silently misread.
func (r *xmlReader) inspect(e *element, depth int) {
	crs := e.attribute("srsName")
	r.crs = cmp.Or(r.crs, crs)
	switch {
	case depth > geo.MaxDepth:
		r.err = TooDeep()
	case e.attribute("href") != "":
		r.err = pgerr.Unsupported("XLink in %s", r.format)
	case crs != "" && crs != r.crs:
		r.err = pgerr.Unsupported("%s with several reference systems", r.format)
	case slices.Contains([]string{"Arc", "ArcString", "Circle", "Ring"}, e.name()):
		r.err = pgerr.Unsupported("the %s element %s", r.format, e.name())
	}
	r.require(slices.Contains([]string{"", "linear", "planar"}, e.attribute("interpolation")))
	for _, c := range e.Children {
		if dims := e.attribute("srsDimension"); dims != "" {
			c.Attributes = append(c.Attributes, xml.Attr{Name: xml.Name{Local: "srsDimension"}, Value: dims})
		}
		if r.err == nil {
			r.inspect(c, depth+1)
		}
	}
}

func elementType(name string) geo.Type {
	switch name {
	case "LinearRing", "PolygonPatch", "Surface":
		return geo.Polygon
	case "TriangulatedSurface":
		return geo.TIN
	}
	named := func(n gmlNames) bool { return n.element == name }
	return geo.Type(max(slices.IndexFunc(gml2Names[:], named), slices.IndexFunc(gml3Names[:], named), 0))
}

func (r *xmlReader) geometry(e *element) *geo.Geometry {
	g := &geo.Geometry{Type: elementType(e.name())}
	switch r.require(g.Type != geo.Any); {
	case e.name() == "LinearRing":
		g.Rings = append(g.Rings, r.ring(e))
	case e.name() == "Surface":
		patches := e.find("patches", "PolygonPatch")
		if r.require(len(patches) == 1); r.err == nil {
			return r.geometry(patches[0])
		}
	case e.name() == "Curve":
		g.Points = r.curve(e)
	case e.Children == nil && e.Text == "" && r.format == "GML":
	case g.Type.HasPoints():
		g.Points = r.path(e)
		r.require(len(g.Points) > 0 && (len(g.Points) == 1) == (g.Type == geo.Point))
	case g.Type.HasRings():
		shells, holes := e.find("exterior outerBoundaryIs", "LinearRing"), e.find("interior innerBoundaryIs", "LinearRing")
		r.require(len(shells) == 1)
		for _, ring := range append(shells, holes...) {
			g.Rings = append(g.Rings, r.ring(ring))
		}
		r.require(g.Type == geo.Polygon || g.NumPoints() == 4)
	default:
		for _, member := range r.members(e) {
			part := r.geometry(member)
			r.require(g.Type.Allows(part.Type))
			g.Parts = append(g.Parts, part)
		}
	}
	return g
}

func (r *xmlReader) members(e *element) []*element {
	if r.format == "KML" {
		return e.find("Point LineString Polygon MultiGeometry")
	}
	return e.find(`pointMember pointMembers lineStringMember curveMember curveMembers polygonMember surfaceMember surfaceMembers
		geometryMember geometryMembers patches polygonPatches trianglePatches`, "*")
}

func (r *xmlReader) curve(e *element) (path []geo.Coord) {
	for _, segment := range e.find("segments", "*") {
		next := r.path(segment)
		if r.require(segment.name() == "LineStringSegment" && len(next) > 1 && (path == nil || path[len(path)-1].Same2D(next[0]))); r.err == nil {
			path = append(path, next[min(len(path), 1):]...)
		}
	}
	r.require(path != nil)
	return path
}

func (r *xmlReader) ring(e *element) []geo.Coord {
	ring := r.path(e)
	if r.require(len(ring) >= 4); r.err == nil && ring[0] != ring[len(ring)-1] {
		r.require(r.format == "KML") // whose rings are closed for the user
		ring = append(ring, ring[0])
	}
	return ring
}

func (r *xmlReader) path(e *element) (path []geo.Coord) {
	for _, c := range e.Children {
		switch c.name() {
		case "coordinates":
			path = append(path, r.tuples(c)...)
		case "pos", "posList":
			numbers := strings.Fields(c.Text)
			dims, _ := strconv.Atoi(cmp.Or(c.attribute("srsDimension"), c.attribute("dimension"), "2"))
			r.require(dims > 1 && len(numbers)%dims == 0)
			for ordinates := range slices.Chunk(numbers, max(dims, 1)) {
				path = append(path, r.position(ordinates))
			}
		case "coord":
			x, y := c.find("X"), c.find("Y")
			r.require(len(x) == 1 && len(y) == 1)
			ordinates := sliceutil.Map(slices.Concat(x, y, c.find("Z")), func(o *element) string { return o.Text })
			path = append(path, r.position(ordinates))
		case "pointProperty", "pointRep":
			points := c.find("Point")
			r.require(len(points) == 1)
			for _, point := range points {
				path = append(path, r.path(point)...)
			}
		}
	}
	return path
}

// tuples reads a coordinates element, which may choose its own separators.
func (r *xmlReader) tuples(e *element) (path []geo.Coord) {
	ts, cs, decimal := cmp.Or(e.attribute("ts"), " "), cmp.Or(e.attribute("cs"), ","), cmp.Or(e.attribute("decimal"), ".")
	r.require(len(ts+cs+decimal) == 3 && ts != cs && ts != decimal && cs != decimal && !strings.ContainsAny(ts+cs+decimal, "0123456789"))
	text := strings.NewReplacer(ts, " ", cs, ",", decimal, ".").Replace(strings.Join(strings.Fields(e.Text), " "))
	for tuple := range strings.FieldsSeq(strings.NewReplacer(" , ", ",", ", ", ",", " ,", ",").Replace(text)) {
		path = append(path, r.position(strings.Split(tuple, ",")))
	}
	return path
}

func (r *xmlReader) position(ordinates []string) geo.Coord {
	var v [3]float64
	r.require(len(ordinates) == 2 || len(ordinates) == 3)
	r.flat, r.solid = r.flat || len(ordinates) == 2, r.solid || len(ordinates) == 3
	for i := range min(len(ordinates), len(v)) {
		var err error
		v[i], err = strconv.ParseFloat(strings.TrimSpace(ordinates[i]), 64)
		r.require(err == nil)
	}
	return geo.Coord{X: v[0], Y: v[1], Z: v[2]}
}
