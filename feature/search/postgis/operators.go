package postgis

import (
	"fmt"
	"math"

	"datapunk/ext"
	"datapunk/feature/search/postgis/geo"
	"datapunk/feature/search/postgis/sphere"
	"datapunk/internal/pgerr"
	"datapunk/sql/function"
	"datapunk/types/vector"
)

// floatBox rounds a box outwards to float4, the precision of PostGIS's box operators.
func floatBox(b geo.Box) geo.Box {
	up := func(x float64) float64 {
		f := float32(x)
		if float64(f) < x {
			f = math.Nextafter32(f, float32(math.Inf(1)))
		}
		return float64(f)
	}
	return geo.Box{Min: geo.Coord{X: -up(-b.Min.X), Y: -up(-b.Min.Y), Z: -up(-b.Min.Z), M: -up(-b.Min.M)},
		Max: geo.Coord{X: up(b.Max.X), Y: up(b.Max.Y), Z: up(b.Max.Z), M: up(b.Max.M)}}
}

// operator declares an operator on two values of a type, and its function.
func (l *library) operator(t, symbol, commutator, name, result, options string, impl function.Impl) {
	l.impl(fmt.Sprintf("%[1]s_%[2]s(%[1]s, %[1]s) %[3]s", t, name, result), impl)
	if commutator != "" {
		options += ", COMMUTATOR = " + commutator
	}
	l.sql(fmt.Sprintf("CREATE OPERATOR %[2]s (LEFTARG = %[1]s, RIGHTARG = %[1]s, FUNCTION = %[1]s_%[3]s%[4]s);", t, symbol, name, options))
}

func (l *library) operators() {
	l.comparisons("geometry")
	l.comparisons("geography")
	l.boxOperators()
	l.boxOperatorsND()
	overlaps := scalarImpl(func(c *call) (any, error) {
		// PostGIS compares only the geocentric boxes. The first test keeps the answer equal to that of an index.
		return geographiesNear(c.text(0), c.text(1), 0) && prepared(c, 0, sphere.GeocentricBox).Intersects3D(prepared(c, 1, sphere.GeocentricBox)), nil
	})
	overlaps.Near = geographiesNear
	l.operator("geography", "&&", "&&", "overlaps", "bool", "", overlaps)
	l.operator("geography", "<->", "<->", "distance_knn", "float8", "", scalarImpl(func(c *call) (any, error) {
		if err := c.checkSRID(c.stored(0), c.stored(1)); err != nil {
			return nil, err
		}
		return c.geodeticDistance(spheroidOf(c.stored(0).SRID()).Sphere())
	}))
	l.operator("geometry", "<->", "<->", "distance_centroid", "float8", "", *l.symbols["st_distance_geometry_geometry"])
	l.operator("geometry", "|=|", "|=|", "distance_cpa", "float8", "", *l.symbols["st_distancecpa_geometry_geometry"])
	l.operator("geometry", "<<->>", "<<->>", "distance_centroid_nd", "float8", "", l.distanceND())
	l.operator("geometry", "<#>", "<#>", "distance_box", "float8", "", function.Map2(func(a, b string) float64 {
		if geo.Stored(a).Empty() || geo.Stored(b).Empty() {
			return math.MaxFloat32
		}
		return floatBox(geo.Stored(a).Box()).Distance(floatBox(geo.Stored(b).Box()))
	}))
}

// distanceND measures in three dimensions if both geometries have a Z.
func (l *library) distanceND() function.Impl {
	flat, solid := l.symbols["st_distance_geometry_geometry"], l.symbols["st_3ddistance_geometry_geometry"]
	return function.Row(func(c *function.Call, args []*vector.Vector, i int, out *vector.Vector) error {
		a, b, impl := geo.Stored(args[0].String(i)).Layout(), geo.Stored(args[1].String(i)).Layout(), flat
		if a.M && b.M {
			return pgerr.Unsupported("<<->> between geometries with measures")
		}
		if a.Z && b.Z {
			impl = solid
		}
		c.State = nil // the two kernels must not share it
		err := impl.Eval(c, args, []int32{int32(i)}, out)
		return vector.WithoutRow(err)
	})
}

func (l *library) comparisons(t string) {
	table := function.Table{}
	ext.Compare(table, "")
	for _, o := range [][4]string{{"<", ">", ">=", "lt"}, {"<=", ">=", ">", "le"}, {">", "<", "<=", "gt"}, {">=", "<=", "<", "ge"}, {"<>", "<>", "=", "ne"}} {
		l.operator(t, o[0], o[1], o[3], "bool", ", NEGATOR = "+o[2], table[o[3]])
	}
	l.operator(t, "=", "=", "eq", "bool", ", NEGATOR = <>, RESTRICT = eqsel, JOIN = eqjoinsel, HASHES, MERGES", table["eq"])
	l.impl(fmt.Sprintf("%[1]s_cmp(%[1]s, %[1]s) int4", t), table["cmp"])
	l.sql(fmt.Sprintf(`CREATE FUNCTION %[1]s_hash(%[1]s) RETURNS int4 LANGUAGE internal AS 'hashvarlena' IMMUTABLE STRICT PARALLEL SAFE;
CREATE OPERATOR CLASS hash_%[1]s_ops DEFAULT FOR TYPE %[1]s USING hash AS OPERATOR 1 =, FUNCTION 1 %[1]s_hash(%[1]s);
CREATE OPERATOR CLASS btree_%[1]s_ops DEFAULT FOR TYPE %[1]s USING btree AS
  OPERATOR 1 <, OPERATOR 2 <=, OPERATOR 3 =, OPERATOR 4 >=, OPERATOR 5 >, FUNCTION 1 %[1]s_cmp(%[1]s, %[1]s);`, t))
}

func (l *library) boxOperators() {
	for _, o := range []struct {
		symbol, commutator, name string
		holds                    func(a, b geo.Box) bool
	}{
		{"&&", "&&", "overlaps", geo.Box.Intersects},
		{"~", "@", "contains", geo.Box.Covers},
		{"@", "~", "within", func(a, b geo.Box) bool { return b.Covers(a) }},
		{"~=", "~=", "same", func(a, b geo.Box) bool { return a == b }},
		{"<<", ">>", "left", func(a, b geo.Box) bool { return a.Max.X < b.Min.X }},
		{">>", "<<", "right", func(a, b geo.Box) bool { return a.Min.X > b.Max.X }},
		{"<<|", "|>>", "below", func(a, b geo.Box) bool { return a.Max.Y < b.Min.Y }},
		{"|>>", "<<|", "above", func(a, b geo.Box) bool { return a.Min.Y > b.Max.Y }},
		{"&<", "", "overleft", func(a, b geo.Box) bool { return a.Max.X <= b.Max.X }},
		{"&>", "", "overright", func(a, b geo.Box) bool { return a.Min.X >= b.Min.X }},
		{"&<|", "", "overbelow", func(a, b geo.Box) bool { return a.Max.Y <= b.Max.Y }},
		{"|&>", "", "overabove", func(a, b geo.Box) bool { return a.Min.Y >= b.Min.Y }},
	} {
		impl := function.Map2(func(x, y string) bool {
			a, b := geo.Stored(x), geo.Stored(y)
			if a.Empty() || b.Empty() {
				return o.symbol == "~=" && a.Empty() == b.Empty()
			}
			return o.holds(floatBox(a.Box()), floatBox(b.Box()))
		})
		options := ", RESTRICT = positionsel, JOIN = positionjoinsel"
		switch o.symbol {
		case "&&", "~", "@", "~=":
			impl.Near, options = geometriesNear, ""
		}
		l.operator("geometry", o.symbol, o.commutator, o.name, "bool", options, impl)
	}
}

// boxOperatorsND declares the operators on the dimensions that both geometries have, and those on X, Y and Z.
func (l *library) boxOperatorsND() {
	for _, o := range []struct {
		nd, xyz [3]string // symbol, commutator, name
		holds   func(aMin, aMax, bMin, bMax float64) bool
	}{
		{[3]string{"&&&", "&&&", "overlaps_nd"}, [3]string{"&/&", "&/&", "overlaps_3d"}, func(a0, a1, b0, b1 float64) bool { return a0 <= b1 && b0 <= a1 }},
		{[3]string{"~~", "@@", "contains_nd"}, [3]string{"@>>", "<<@", "contains_3d"}, func(a0, a1, b0, b1 float64) bool { return a0 <= b0 && b1 <= a1 }},
		{[3]string{"@@", "~~", "within_nd"}, [3]string{"<<@", "@>>", "contained_3d"}, func(a0, a1, b0, b1 float64) bool { return b0 <= a0 && a1 <= b1 }},
		{[3]string{"~~=", "~~=", "same_nd"}, [3]string{"~==", "~==", "same_3d"}, func(a0, a1, b0, b1 float64) bool { return a0 == b0 && a1 == b1 }},
	} {
		for i, names := range [][3]string{o.nd, o.xyz} {
			impl := scalarImpl(func(c *call) (any, error) {
				if s, t := c.stored(0), c.stored(1); s.Empty() || t.Empty() || !floatBox(s.Box()).Intersects(floatBox(t.Box())) {
					return false, nil
				}
				g, h := c.geom(0), c.geom(1)
				a, b, z, m := g.Box(), h.Box(), true, false
				if i == 0 {
					a, b, z, m = floatBox(a), floatBox(b), g.Z && h.Z, g.M && h.M
				}
				return o.holds(a.Min.X, a.Max.X, b.Min.X, b.Max.X) && o.holds(a.Min.Y, a.Max.Y, b.Min.Y, b.Max.Y) &&
					(!z || o.holds(a.Min.Z, a.Max.Z, b.Min.Z, b.Max.Z)) && (!m || o.holds(a.Min.M, a.Max.M, b.Min.M, b.Max.M)), nil
			})
			impl.Near = geometriesNear
			l.operator("geometry", names[0], names[1], names[2], "bool", "", impl)
		}
	}
}

// nearTest returns the function.Impl.Near of a type's predicates.
func nearTest(t string) func(a, b string, within float64) bool {
	if t == "geography" {
		return geographiesNear
	}
	return geometriesNear
}

func geometriesNear(a, b string, within float64) bool {
	return geo.Stored(a).Box().Distance(geo.Stored(b).Box()) <= within
}

func geographiesNear(a, b string, within float64) bool {
	return sphere.Bounds(geo.Stored(a), 0).Intersects(geographyBounds(b, within))
}

// geographyBounds returns the box of all that lies within some metres of a geography.
func geographyBounds(value string, metres float64) geo.Box {
	s := spheroidOf(geo.Stored(value).SRID())
	leastRadius := s.A * (1 - s.F) * (1 - s.F) // of curvature
	return sphere.Bounds(geo.Stored(value), max(metres, 0)/leastRadius)
}
