package geo

import "math"

// Box is an axis-aligned bounding box.
type Box struct{ Min, Max Coord }

// NoBox returns the box of an empty geometry, which is the identity of Union and intersects no finite box.
func NoBox() Box {
	inf := math.Inf(1)
	return Box{Coord{inf, inf, inf, inf}, Coord{-inf, -inf, -inf, -inf}}
}

// Empty reports whether the box has no point.
func (b Box) Empty() bool { return b.Min.X > b.Max.X }

// Add extends the box to a position.
func (b *Box) Add(c Coord) {
	b.Min = Coord{lower(b.Min.X, c.X), lower(b.Min.Y, c.Y), lower(b.Min.Z, c.Z), lower(b.Min.M, c.M)}
	b.Max = Coord{upper(b.Max.X, c.X), upper(b.Max.Y, c.Y), upper(b.Max.Z, c.Z), upper(b.Max.M, c.M)}
}

// lower and upper are min and max as on x86-64, where a NaN takes on the bits of both operands. Stored forms and keys contain boxes.
func lower(x, y float64) float64 {
	if m := min(x, y); m == m {
		return m
	}
	return math.Float64frombits(math.Float64bits(x) | math.Float64bits(y))
}

func upper(x, y float64) float64 { return -lower(-x, -y) }

// Union returns the box around two.
func (b Box) Union(o Box) Box {
	if !o.Empty() {
		b.Add(o.Min)
		b.Add(o.Max)
	}
	return b
}

// Expand moves each side outwards.
func (b Box) Expand(d Coord) Box {
	return Box{Coord{b.Min.X - d.X, b.Min.Y - d.Y, b.Min.Z - d.Z, b.Min.M - d.M}, Coord{b.Max.X + d.X, b.Max.Y + d.Y, b.Max.Z + d.Z, b.Max.M + d.M}}
}

// Intersects reports whether two boxes share a point in X and Y.
func (b Box) Intersects(o Box) bool {
	return b.Min.X <= o.Max.X && o.Min.X <= b.Max.X && b.Min.Y <= o.Max.Y && o.Min.Y <= b.Max.Y
}

// Intersects3D reports whether two boxes share a point in X, Y and Z.
func (b Box) Intersects3D(o Box) bool {
	return b.Intersects(o) && b.Min.Z <= o.Max.Z && o.Min.Z <= b.Max.Z
}

// Covers reports whether o is not empty and lies in b, in X and Y.
func (b Box) Covers(o Box) bool {
	return !o.Empty() && b.Min.X <= o.Min.X && o.Max.X <= b.Max.X && b.Min.Y <= o.Min.Y && o.Max.Y <= b.Max.Y
}

// Distance returns the least distance between two boxes in X and Y.
func (b Box) Distance(o Box) float64 {
	dx, dy := max(0, b.Min.X-o.Max.X, o.Min.X-b.Max.X), max(0, b.Min.Y-o.Max.Y, o.Min.Y-b.Max.Y)
	return math.Sqrt(dx*dx + dy*dy)
}

// Ring returns the outline, clockwise from the lower left corner.
func (b Box) Ring() []Coord {
	return []Coord{b.Min, {b.Min.X, b.Max.Y, b.Min.Z, b.Min.M}, b.Max, {b.Max.X, b.Min.Y, b.Max.Z, b.Max.M}, b.Min}
}

// Box computes the bounding box, which includes the bulge of arcs.
func (g *Geometry) Box() Box {
	b := NoBox()
	for c := range g.Coords() {
		b.Add(*c)
	}
	for p := range g.Leaves() {
		for i := 2; p.Type == CircularString && i < len(p.Points); i += 2 {
			if arc, ok := ArcThrough(p.Points[i-2], p.Points[i-1], p.Points[i]); ok {
				arc.extend(&b)
			}
		}
	}
	return b
}
