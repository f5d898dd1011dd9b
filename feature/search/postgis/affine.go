package postgis

import (
	"strings"

	"datapunk/feature/search/postgis/geo"
	"datapunk/feature/search/postgis/plane"
)

// affineMatrix has a row for each of X, Y and Z: three factors and an offset.
type affineMatrix [3][4]float64

func (m affineMatrix) apply(p geo.Coord) geo.Coord {
	times := func(r [4]float64) float64 { return r[0]*p.X + r[1]*p.Y + r[2]*p.Z + r[3] }
	return geo.Coord{X: times(m[0]), Y: times(m[1]), Z: times(m[2]), M: p.M}
}

func affine2D(a, b, d, e, x, y float64) affineMatrix {
	return affineMatrix{{a, b, 0, x}, {d, e, 0, y}, {0, 0, 1, 0}}
}

func rotation(angle, x, y float64) affineMatrix {
	sin, cos := plane.Sincos(angle)
	return affine2D(cos, -sin, sin, cos, x-cos*x+sin*y, y-sin*x-cos*y)
}

func (l *library) affineTransforms() {
	type numbers [12]float64
	declare := func(name string, n int, matrix func(v numbers) affineMatrix) {
		l.editFn(name+"(geometry"+strings.Repeat(", float8", n)+") geometry", func(c *planarCall, g *geo.Geometry) (any, error) {
			var v numbers
			for k := range n {
				v[k] = c.float(k + 1)
			}
			return plane.Move(g, matrix(v).apply), nil
		})
	}
	declare("ST_Affine", 6, func(v numbers) affineMatrix { return affine2D(v[0], v[1], v[2], v[3], v[4], v[5]) })
	declare("ST_Affine", 12, func(v numbers) affineMatrix {
		return affineMatrix{{v[0], v[1], v[2], v[9]}, {v[3], v[4], v[5], v[10]}, {v[6], v[7], v[8], v[11]}}
	})
	declare("ST_Translate", 2, func(v numbers) affineMatrix { return affine2D(1, 0, 0, 1, v[0], v[1]) })
	declare("ST_Translate", 3, func(v numbers) affineMatrix { return affineMatrix{{1, 0, 0, v[0]}, {0, 1, 0, v[1]}, {0, 0, 1, v[2]}} })
	declare("ST_Scale", 2, func(v numbers) affineMatrix { return affine2D(v[0], 0, 0, v[1], 0, 0) })
	declare("ST_Scale", 3, func(v numbers) affineMatrix { return affineMatrix{{v[0]}, {0, v[1]}, {0, 0, v[2]}} })
	declare("ST_TransScale", 4, func(v numbers) affineMatrix { return affine2D(v[2], 0, 0, v[3], v[0]*v[2], v[1]*v[3]) })
	declare("ST_Rotate|ST_RotateZ", 1, func(v numbers) affineMatrix { return rotation(v[0], 0, 0) })
	declare("ST_Rotate", 3, func(v numbers) affineMatrix { return rotation(v[0], v[1], v[2]) })
	declare("ST_RotateX", 1, func(v numbers) affineMatrix {
		sin, cos := plane.Sincos(v[0])
		return affineMatrix{{1}, {0, cos, -sin}, {0, sin, cos}}
	})
	declare("ST_RotateY", 1, func(v numbers) affineMatrix {
		sin, cos := plane.Sincos(v[0])
		return affineMatrix{{cos, 0, sin}, {0, 1}, {-sin, 0, cos}}
	})
	l.wrap("ST_Rotate(geometry, float8, geometry) geometry", "@ST_Rotate($1, $2, @ST_X($3), @ST_Y($3))")
	l.editFn("ST_Scale(geometry, geometry) geometry MIXED", (*planarCall).scale)
	l.editFn("ST_Scale(geometry, geometry, origin geometry) geometry MIXED", (*planarCall).scale)
}

func (c *planarCall) scale(g *geo.Geometry) (any, error) {
	f, ok := c.vertex(1)
	if !ok {
		return nil, failf("Scale factor geometry parameter must be a point")
	}
	if !c.stored(1).Layout().Z {
		f.Z = 1
	}
	if !c.stored(1).Layout().M {
		f.M = 1
	}
	o, _ := c.vertex(2)
	return plane.Move(g, func(p geo.Coord) geo.Coord {
		return geo.Coord{X: (p.X-o.X)*f.X + o.X, Y: (p.Y-o.Y)*f.Y + o.Y, Z: (p.Z-o.Z)*f.Z + o.Z, M: p.M * f.M}
	}), nil
}
