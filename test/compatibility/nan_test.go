package compatibility

import (
	"testing"

	"datapunk/internal/testsize"
	"datapunk/server/nodetest"
)

// The bits are those of release 0.4 on x86-64. Keys of cubes and geometries contain them, and so do the entries of expression indexes.
// With one canonical NaN, such indexes would no longer find their rows.
func TestNaNBits(t *testing.T) {
	testsize.Slow(t)
	n := nodetest.Start(t)
	n.Run("CREATE EXTENSION earthdistance CASCADE; CREATE EXTENSION postgis; CREATE TABLE t AS SELECT 'Infinity'::float8 AS inf, 'NaN'::float8 AS nan")
	for _, c := range [][2]string{
		{"float8send((point(inf, 0) - point(inf, 0))[0])", "fff8000000000000"},
		{"float8send((point(inf, 0) * point(1, 0))[1])", "fff8000000000000"},
		{"float8send(slope(point(0, 0), point(inf, inf)))", "fff8000000000000"},
		{"float8send((point(1, 0) - point(nan, 0))[0])", "fff8000000000001"},
		{"float8send((point(nan, 0) + point(inf * 0, 0))[0])", "7ff8000000000001"},
		{"cube_send('(NaN)')", "800000017ff8000000000001"},
		{"cube_send(cube(inf - inf))", "80000001fff8000000000000"},
		{"cube_send(cube_enlarge(cube(inf), inf, 1))", "00000001fff80000000000007ff0000000000000"},
		{"cube_send(cube_enlarge(cube(0), -inf, 1))", "00000001fff8000000000000fff8000000000000"},
		{"float8send(cube(inf) <-> cube(inf))", "fff8000000000000"},
		{"float8send(cube_size(cube(ARRAY[inf, 0], ARRAY[0, 0])))", "fff8000000000000"},
		{"float8send(point(inf, 0) <@> point(inf, 0))", "7ff8000000000001"},
		{"float8send(ST_X('POINT(NaN 1)'))", "7ff8000000000000"},
		{"float8send(ST_X(ST_MakePoint(nan, 1)))", "7ff8000000000001"},
		{"float8send(ST_XMin('LINESTRING(NaN 1, -2.1 2)'::geometry))", "fff8cccccccccccd"},
		{"float8send(ST_XMax('LINESTRING(NaN 1, -2.1 2)'::geometry))", "7ff8cccccccccccd"},
	} {
		n.Want("SELECT encode("+c[0]+", 'hex') FROM t", c[1])
	}
}
