package codec

import (
	"errors"
	"math"
	"strconv"
	"strings"

	"datapunk/feature/search/postgis/geo"
	"datapunk/internal/budget"
)

const (
	invalidSyntax = "parse error - invalid geometry"
	mixedDims     = "can not mix dimensionality in a geometry"
	morePoints    = "geometry requires more points"
	openRing      = "geometry contains non-closed rings"
)

// Parse reads the input of the type geometry: EWKT, hexadecimal EWKB or GeoJSON.
func Parse(text string) (g *geo.Geometry, err error) {
	r := wktReader{text: text}
	srid := r.srid()
	switch rest := text[r.at:]; {
	case r.err != nil:
		return nil, r.err
	case strings.HasPrefix(rest, "0"):
		if g, err = parseHexWKB(rest); err == nil && srid != 0 {
			g.SRID = srid
		}
		return g, err
	case strings.HasPrefix(text, "{"):
		return ParseGeoJSON(text, 0)
	}
	return ParseWKT(text)
}

// ParseWKT reads well-known text in either dialect.
func ParseWKT(text string) (*geo.Geometry, error) {
	r := wktReader{text: text}
	srid := r.srid()
	g := r.geometry(geo.Collection, 1)
	r.skipSpace()
	if r.require(r.at == len(text), invalidSyntax); r.err != nil {
		return nil, r.err
	}
	l := geo.Layout{SRID: srid, Z: r.dims > 2 && r.suffix != "M", M: r.dims == 4 || r.suffix == "M"}
	if r.suffix == "M" {
		for c := range g.Coords() {
			c.M = c.Z
		}
	}
	return g.SetLayout(l), nil
}

// wktReader is a recursive descent parser. After an error it accepts no token.
type wktReader struct {
	text   string
	at     int
	dims   int
	suffix string
	memory budget.Growth
	err    error
}

func (r *wktReader) require(ok bool, message string) {
	if ok || r.err != nil {
		return
	}
	end := min(r.at+2, len(r.text))
	seen := r.text[:end]
	if end > 40 {
		seen = "..." + seen[end-37:]
	}
	r.err = failf("%s", message).WithHint(`"%s" <-- parse error at position %d within geometry`, strings.ToValidUTF8(seen, ""), end)
}

func (r *wktReader) span(of string) string {
	start := r.at
	for r.at < len(r.text) && strings.IndexByte(of, r.text[r.at]) >= 0 {
		r.at++
	}
	return r.text[start:r.at]
}

func (r *wktReader) skipSpace() { r.span(" \t\r\n") }

func (r *wktReader) accept(token string) bool {
	r.skipSpace()
	if end := r.at + len(token); r.err == nil && end <= len(r.text) && strings.EqualFold(r.text[r.at:end], token) {
		r.at = end
		return true
	}
	return false
}

func (r *wktReader) srid() int32 {
	if !r.accept("SRID=") {
		return 0
	}
	n, err := strconv.Atoi(r.span("-0123456789"))
	r.require(err == nil && r.accept(";"), invalidSyntax)
	return ClampSRID(n)
}

// list reads items between parentheses.
func (r *wktReader) list(item func()) {
	r.require(r.accept("("), invalidSyntax)
	for more := r.err == nil; more; more = r.accept(",") {
		r.err = r.memory.Add(partSize)
		item()
	}
	r.require(r.accept(")"), invalidSyntax)
}

func (r *wktReader) setDims(n int) {
	r.require(r.dims == 0 || r.dims == n, mixedDims)
	r.dims = n
}

func (r *wktReader) coord() geo.Coord {
	var v [4]float64
	n := 0
	for ; n < len(v); n++ {
		if r.accept("NaN") {
			v[n] = math.Float64frombits(quietNaN)
			continue
		}
		token := r.span("0123456789.-+eE")
		if token == "" {
			break
		}
		var err error
		v[n], err = strconv.ParseFloat(token, 64)
		r.require(token[0] != '+' && !errors.Is(err, strconv.ErrSyntax), invalidSyntax)
	}
	r.require(n >= 2, invalidSyntax)
	r.setDims(n)
	return geo.Coord{X: v[0], Y: v[1], Z: v[2], M: v[3]}
}

func (r *wktReader) path() (path []geo.Coord) {
	r.list(func() { path = append(path, r.coord()) })
	return path
}

// tag reads the name and dimensions of a type, and returns geo.Any if there is none.
func (r *wktReader) tag() geo.Type {
	for t := geo.Point; t <= geo.TIN; t++ {
		if !r.accept(t.String()) {
			continue
		}
		for _, suffix := range []string{"ZM", "Z", "M"} {
			if r.accept(suffix) {
				r.require(r.suffix == "" || r.suffix == suffix, mixedDims)
				r.suffix = suffix
				r.setDims(2 + len(suffix))
				break
			}
		}
		return t
	}
	return geo.Any
}

func (r *wktReader) geometry(parent geo.Type, depth int) *geo.Geometry {
	g := &geo.Geometry{Type: r.tag()}
	if g.Type == geo.Any {
		g.Type = parent.Member()
	} else {
		r.require(parent >= geo.Collection && parent <= geo.MultiSurface, invalidSyntax)
	}
	switch r.require(g.Type != geo.Any && parent.Allows(g.Type), invalidSyntax); {
	case depth > geo.MaxDepth:
		r.err = TooDeep()
	case r.accept("EMPTY"):
		return g
	case parent == geo.MultiPoint && !strings.HasPrefix(r.text[r.at:], "("):
		g.Points = []geo.Coord{r.coord()}
	case g.Type.HasPoints():
		g.Points = r.path()
	case g.Type.HasRings():
		r.list(func() { g.Rings = append(g.Rings, r.path()) })
	default:
		r.list(func() { g.Parts = append(g.Parts, r.geometry(g.Type, depth+1)) })
	}
	if r.err == nil {
		r.check(g)
	}
	return g
}

// check enforces the structure that a type requires.
func (r *wktReader) check(g *geo.Geometry) {
	switch g.Type {
	case geo.Point:
		r.require(len(g.Points) == 1, "geometry has too many points")
	case geo.LineString:
		r.require(len(g.Points) >= 2, morePoints)
	case geo.CircularString:
		r.require(len(g.Points) >= 3, morePoints)
		r.require(len(g.Points)%2 == 1, "geometry must have an odd number of points")
	case geo.Triangle:
		r.require(len(g.Rings) == 1, invalidSyntax)
		r.require(len(g.Rings[0]) == 4, "triangle must have exactly 4 points")
	case geo.CompoundCurve:
		var end geo.Coord
		for i, p := range g.Parts {
			first, last := p.Ends()
			r.require(!p.Empty() && (i == 0 || first.Same2D(end)), "incontinuous compound curve")
			end = last
		}
	case geo.CurvePolygon:
		for _, p := range g.Parts {
			first, last := p.Ends()
			r.require(p.NumPoints() > 3 || p.NumPoints() == 3 && p.Type != geo.LineString, morePoints)
			r.require(first.Same2D(last), openRing)
		}
	}
	for _, ring := range g.Rings {
		r.require(len(ring) >= 4, morePoints)
		r.require(closed(ring) && (g.Type == geo.Polygon || r.suffix == "M" || ring[0].Z == ring[len(ring)-1].Z), openRing)
	}
}

// closed also accepts a ring that begins and ends with NaN.
func closed(ring []geo.Coord) bool {
	a, b := ring[0], ring[len(ring)-1]
	return a.Same2D(b) || math.IsNaN(a.X+a.Y) && math.IsNaN(b.X+b.Y)
}
