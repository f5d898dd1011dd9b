package proj

import (
	"math"
	"strings"
	"testing"

	"datapunk/ext/postgis/geo"
)

// TestBuiltinSystems checks that each system is either refused by name, or inverts its own projection.
func TestBuiltinSystems(t *testing.T) {
	all, supported := 0, 0
	for d := range Definitions {
		s, err := Parse(d.Proj)
		if all++; err != nil {
			if !strings.Contains(err.Error(), "not supported") {
				t.Errorf("%d: %v", d.SRID, err)
			}
			continue
		}
		supported++
		want := geo.Coord{X: s.meridian + 1, Y: 0.9*newParameters(d.Proj).number("lat_0", 20) + 1}
		if got := s.unproject(s.project(want)); !(math.Hypot(wrap(got.X-want.X), got.Y-want.Y) < 1e-9) {
			t.Errorf("%d: %v became %v", d.SRID, want, got)
		}
	}
	t.Logf("%d of %d systems", supported, all)
}

func FuzzParse(f *testing.F) {
	f.Add("+proj=utm +zone=33 +south +datum=potsdam +units=ft", 1.0, 2.0)
	f.Add("+proj=lcc +lat_1=40 +lat_2=50 +a=1 +rf=3 +pm=paris +towgs84=1,2,3", 1.0, 2.0)
	f.Fuzz(func(_ *testing.T, text string, x, y float64) {
		if s, err := Parse(text); err == nil {
			_ = Transform(geo.Layout{}.NewPoint(geo.Coord{X: x, Y: y}), s, s)
		}
	})
}
