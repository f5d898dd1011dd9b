package geo

// StoredPath is a line or ring that is read in place.
type StoredPath struct {
	data   Stored
	stride int
	Len    int
	Shell  bool
}

// XY returns position i.
func (r *StoredPath) XY(i int) (x, y float64) {
	s := r.data[i*r.stride:][:16]
	return s.float(), s[8:].float()
}

// EachPath visits the paths of a LineString, Polygon, MultiLineString or MultiPolygon that is not empty, without allocating.
func (s Stored) EachPath(visit func(StoredPath)) {
	d, parts := decoder{s.Layout(), s[headerSize+boxSize:]}, uint32(1)
	if s.Type().HasParts() {
		parts = d.take(4).uint32()
	}
	stride := 8 * d.Dims()
	for range parts {
		if s.Type().HasParts() {
			d.take(1)
		}
		paths := uint32(1)
		if s.Type() == Polygon || s.Type() == MultiPolygon {
			paths = d.take(4).uint32()
		}
		for i := range paths {
			n := int(d.take(4).uint32())
			visit(StoredPath{d.take(n * stride), stride, n, i == 0})
		}
	}
}
