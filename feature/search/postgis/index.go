package postgis

import (
	"fmt"
	"math"
	"strings"

	"datapunk/ext"
	"datapunk/feature/search/postgis/geo"
	"datapunk/types/extent"
)

// indexOrigin is added to coordinates in index keys. types/extent measures sizes in the bits of floats, by which a box across zero
// is huge. After the shift, degrees and metres on Earth all lie in one binade, where the bits are linear.
const indexOrigin = 3 << 26

// indexBox maps a box monotonically to the plane of the index. Empty geometries lie together, far from all others.
func indexBox(b geo.Box) (low, high [2]float64, ok bool) {
	if b.Empty() {
		return [2]float64{1e300, 1e300}, [2]float64{1e300, 1e300}, true
	}
	return [2]float64{b.Min.X + indexOrigin, b.Min.Y + indexOrigin}, [2]float64{b.Max.X + indexOrigin, b.Max.Y + indexOrigin}, boxMagnitude(b) < math.MaxFloat32
}

func boxMagnitude(b geo.Box) float64 { return max(0, -b.Min.X, -b.Min.Y, b.Max.X, b.Max.Y) }

func registerIndexClasses() {
	const rounding = 0x1p-21 // more than floatBox moves two sides, relatively
	extent.RegisterClass("geometry_gist_consistent_internal", extent.Class{
		Box:   func(v string) (low, high [2]float64, ok bool) { return indexBox(geo.Stored(v).Box()) },
		Slack: func(v string) float64 { return rounding * boxMagnitude(geo.Stored(v).Box()) },
		Around: func(v string, distance float64) (low, high [2]float64, ok bool) {
			b, d := geo.Stored(v).Box(), max(distance, 0)
			d += rounding * (d + boxMagnitude(b))
			return indexBox(b.Expand(geo.Coord{X: d, Y: d}))
		}})
	extent.RegisterClass("geography_gist_consistent_internal", extent.Class{
		Box: func(v string) (low, high [2]float64, ok bool) { return indexBox(geographyBounds(v, 0)) },
		Around: func(v string, metres float64) (low, high [2]float64, ok bool) {
			return indexBox(geographyBounds(v, metres))
		}})
}

// indexClasses declares PostGIS's operator classes. All of them index X and Y, and leave other dimensions to the recheck.
func (l *library) indexClasses() {
	const (
		flat    = "1 <<, 2 &<, 3 &&, 4 &>, 5 >>, 6 ~=, 7 ~, 8 @, 9 &<|, 10 <<|, 11 |>>, 12 |&>"
		nd      = "3 &&&, 6 ~~=, 7 ~~, 8 @@"
		nearest = ", 13 <-> FOR ORDER BY float_ops"
	)
	l.impl("geometry_gist_consistent|geography_gist_consistent(internal) bool", ext.Uncallable)
	for _, class := range [][2]string{
		{"gist_geometry_ops_2d DEFAULT", flat + nearest + ", 14 <#> FOR ORDER BY float_ops"},
		{"gist_geometry_ops_nd", nd},
		{"gist_geography_ops DEFAULT", "3 &&" + nearest},
		{"spgist_geometry_ops_2d DEFAULT", flat},
		{"spgist_geometry_ops_3d", "3 &/&, 6 ~==, 7 @>>, 8 <<@"},
		{"spgist_geometry_ops_nd", nd},
		{"spgist_geography_ops_nd DEFAULT", "3 &&"},
		{"brin_geometry_inclusion_ops_2d DEFAULT", flat},
		{"brin_geometry_inclusion_ops_3d", nd},
		{"brin_geometry_inclusion_ops_4d", nd},
		{"brin_geography_inclusion_ops DEFAULT", "3 &&"},
	} {
		words := strings.Split(class[0], "_")
		l.sql(fmt.Sprintf("CREATE OPERATOR CLASS %s FOR TYPE %s USING %s AS OPERATOR %s, FUNCTION 1 %[2]s_gist_consistent(internal);",
			class[0], words[1], words[0], strings.ReplaceAll(class[1], ",", ", OPERATOR")))
	}
}
