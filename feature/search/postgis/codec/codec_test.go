package codec

import (
	"bytes"
	"encoding/binary"
	"strings"
	"testing"

	"datapunk/feature/search/postgis/geo"
)

var samples = []string{
	"POINT EMPTY", "SRID=4326;POINT(1.5 -2e+20 3 4)", "LINESTRINGM(0 0 1,1 1 2)", "MULTIPOINT(1 2,EMPTY)",
	"MULTIPOLYGON(((0 0,9 0,9 9,0 0),(2 1,3 1,3 2,2 1)),EMPTY)", "GEOMETRYCOLLECTION(POINT(1 2),GEOMETRYCOLLECTION EMPTY)",
	"MULTISURFACE(CURVEPOLYGON(COMPOUNDCURVE(CIRCULARSTRING(0 0,1 1,2 0),(2 0,0 0))))", "TIN(((0 0 0,1 0 0,1 1 1,0 0 0)))",
}

func TestRoundTrip(t *testing.T) {
	for _, want := range samples {
		g, err := Parse(want)
		if err == nil {
			g, err = Parse(string(AppendHexWKB(nil, g, binary.BigEndian)))
		}
		if err != nil {
			t.Fatal(want, err)
		}
		if got := AppendWKT(nil, g.Encode().Decode(), Extended, 15); string(got) != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}

func TestNesting(t *testing.T) {
	for _, text := range []string{strings.Repeat("GEOMETRYCOLLECTION(", 1e4), strings.Repeat("010700000001000000", 1e4),
		strings.Repeat(`{"type":"GeometryCollection","geometries":[`, 300) + strings.Repeat("]}", 300)} {
		if _, err := Parse(text); err == nil || !strings.Contains(err.Error(), "nested") {
			t.Errorf("%.30s: %v", text, err)
		}
	}
}

// exercise checks that a parsed geometry survives a dump, and that no writer panics.
func exercise(t *testing.T, g *geo.Geometry) {
	g = g.Encode().Decode()
	text := AppendHexWKB(nil, g, binary.LittleEndian)
	if again, err := Parse(string(text)); err != nil || g.NumPoints() == again.NumPoints() && !bytes.Equal(text, AppendHexWKB(nil, again, binary.LittleEndian)) {
		t.Fatalf("%s is not read back: %v", text, err)
	}
	AppendWKT(nil, g.Linear(), ISO, 3)
	Polyline(g, 5)
	_, _ = GeoJSON(g, 9, "", true)
	_, _ = SVG(g, true, 2)
	_, _ = XML{}.KML(g)
	_, _ = XML{}.GML(g, 2, false)
	_, _ = XML{}.GML(g, 3, false)
	_, _ = Geohash(g.Box(), 0)
}

func FuzzText(f *testing.F) {
	for _, s := range append(samples, `{"type":"MultiPolygon","coordinates":[[[[0,0],[1,1,2]]]]}`, "_p~iF~ps|U", "u33db") {
		f.Add(s)
	}
	f.Fuzz(func(t *testing.T, text string) {
		_, _ = ParseGeohash(text, -1)
		_, _ = ParsePolyline(text, 5)
		if g, err := Parse(text); err == nil {
			exercise(t, g)
		}
	})
}

func FuzzWKB(f *testing.F) {
	for i, s := range samples {
		g, _ := Parse(s)
		f.Add(AppendWKB(nil, g, Dialect(i%2), binary.LittleEndian), i%3 == 0)
	}
	f.Fuzz(func(t *testing.T, b []byte, strict bool) {
		if g, err := ParseWKB(b, strict); err == nil {
			exercise(t, g)
		}
	})
}

func FuzzXML(f *testing.F) {
	for i, s := range samples {
		g, _ := Parse(s)
		text, _ := XML{}.GML(g, 2+i%2, false)
		f.Add(string(text))
	}
	f.Fuzz(func(t *testing.T, text string) {
		for _, format := range []string{"GML", "KML"} {
			if g, _, err := ParseXML(text, format); err == nil {
				exercise(t, g)
			}
		}
	})
}
