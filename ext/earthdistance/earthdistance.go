// Package earthdistance is the extension earthdistance: how far places lie apart on the surface of the earth.
package earthdistance

import (
	"embed"
	"math"

	"datapunk/ext"
	"datapunk/sql/function"
	"datapunk/types/geometry"
)

//go:embed *.control *.sql
var files embed.FS

func init() {
	ext.Register(ext.Extension{Name: "earthdistance", Files: files, Functions: function.Table{"geo_distance": function.Map2(distance)}})
}

// radius is that of the earth in miles.
const radius = 3958.747716

// distance takes two points for longitudes and latitudes in degrees (the haversine formula).
func distance(a, b []byte) float64 {
	radians := func(degrees float64) float64 { return degrees / 360 * (2 * math.Pi) }
	from, to := geometry.ToPoint(a), geometry.ToPoint(b)
	x, y := radians(from.Y), radians(to.Y)
	across := math.Abs(radians(from.X) - radians(to.X))
	if across > math.Pi {
		across = 2*math.Pi - across
	}
	up, side := math.Sin(math.Abs(x-y)/2), math.Sin(across/2)
	if sine := math.Sqrt(up*up + math.Cos(x)*math.Cos(y)*side*side); !math.IsNaN(sine) {
		return 2 * radius * math.Asin(min(sine, 1))
	}
	return math.NaN() // the same bits on all processors
}
