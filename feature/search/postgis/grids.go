package postgis

import (
	"math"

	"datapunk/feature/search/postgis/geo"
	"datapunk/feature/search/postgis/plane"
	"datapunk/sql/function"
	"datapunk/types/vector"
)

// tiling covers the plane with cells. Its functions work in units of the length of an edge.
type tiling struct {
	cell    func(i, j float64) []geo.Coord
	columns func(low, high float64) (first, last float64)
	rows    func(i, low, high float64) (first, last float64)
}

func squareTiling() tiling {
	cover := func(low, high float64) (float64, float64) { return math.Floor(low), math.Floor(high) }
	return tiling{
		cell: func(i, j float64) []geo.Coord {
			return geo.Box{Min: geo.Coord{X: i, Y: j}, Max: geo.Coord{X: i + 1, Y: j + 1}}.Ring()
		},
		columns: cover,
		rows:    func(_, low, high float64) (float64, float64) { return cover(low, high) },
	}
}

func hexagonTiling() tiling {
	height := math.Sqrt(3)
	lift := func(i float64) float64 { return math.Abs(math.Mod(i, 2)) / 2 }
	return tiling{
		cell: func(i, j float64) (ring []geo.Coord) {
			for _, d := range [][2]float64{{-1, 0}, {-.5, -.5}, {.5, -.5}, {1, 0}, {.5, .5}, {-.5, .5}, {-1, 0}} {
				ring = append(ring, geo.Coord{X: 1.5*i + d[0], Y: height * (j + lift(i) + d[1])})
			}
			return ring
		},
		columns: func(low, high float64) (float64, float64) {
			return math.Ceil((low - 1) / 1.5), math.Floor((high + 1) / 1.5)
		},
		rows: func(i, low, high float64) (float64, float64) {
			return math.Floor(low/height + .5 - lift(i)), math.Floor(high/height + .5 - lift(i))
		},
	}
}

func (t tiling) polygon(srid int32, size, i, j float64, origin geo.Coord) *geo.Geometry {
	return plane.Move(geo.Layout{SRID: srid}.NewPolygon(t.cell(i, j)), affine2D(size, 0, 0, size, origin.X, origin.Y).apply)
}

func (l *library) grids() {
	declare := func(name string, t tiling) {
		l.fn(name+"(size float8, cell_i int4, cell_j int4, origin geometry = 'POINT(0 0)') geometry", func(c *call) (any, error) {
			origin, ok := c.stored(3).XY()
			if !ok {
				return nil, failf("%s: origin must be a point that is not empty", name)
			}
			return t.polygon(c.stored(3).SRID(), c.float(0), float64(c.int(1)), float64(c.int(2)), origin), nil
		})
		l.impl(name+"Grid(size float8, bounds geometry, OUT geom geometry, OUT i int4, OUT j int4) SETOF record", function.Impl{CanRaise: true, Set: t.open})
	}
	declare("ST_Square", squareTiling())
	declare("ST_Hexagon", hexagonTiling())
}

// gridCursor streams the cells that cover a box, column by column.
type gridCursor struct {
	tiling
	c               *call
	srid            int32
	size, low, high float64
	i, lastColumn   float64
	done            float64 // cells of column i
}

func (t tiling) open(site *function.Call, args []*vector.Vector) (function.Rows, error) {
	c := &call{Call: site, args: args}
	size, b := c.float(0), c.stored(1).Box()
	if !(size > 0) || b.Empty() {
		return &resultSet{c: c}, nil
	}
	if !(max(-b.Min.X, b.Max.X, -b.Min.Y, b.Max.Y)/size < math.MaxInt32) {
		return nil, failf("%s: cell numbers are out of range for type integer", site.Func.Name)
	}
	g := &gridCursor{tiling: t, c: c, srid: c.stored(1).SRID(), size: size, low: b.Min.Y / size, high: b.Max.Y / size}
	g.i, g.lastColumn = t.columns(b.Min.X/size, b.Max.X/size)
	return g, nil
}

func (g *gridCursor) Next(out []*vector.Vector, limit int) (int, error) {
	if err := g.c.Env.Interrupt(); err != nil {
		return 0, err
	}
	batch := resultSet{c: g.c}
	for len(batch.rest) < limit && g.i <= g.lastColumn {
		first, last := g.rows(g.i, g.low, g.high)
		j := first + g.done
		batch.rest = append(batch.rest, row{g.polygon(g.srid, g.size, g.i, j, geo.Coord{}), int(g.i), int(j)})
		if g.done++; j >= last {
			g.i, g.done = g.i+1, 0
		}
	}
	return batch.Next(out, limit)
}
