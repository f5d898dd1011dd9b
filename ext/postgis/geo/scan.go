package geo

// StoredRing is a ring that is read in place.
type StoredRing struct {
	data   Stored
	stride int
	Len    int
	Shell  bool
}

// XY returns position i.
func (r *StoredRing) XY(i int) (x, y float64) {
	s := r.data[i*r.stride:][:16]
	return s.float(), s[8:].float()
}

// EachRing visits the rings of a Polygon or MultiPolygon that is not empty, without allocating.
func (s Stored) EachRing(visit func(StoredRing)) {
	d, polygons := decoder{s.Layout(), s[headerSize+boxSize:]}, uint32(1)
	if s.Type() == MultiPolygon {
		polygons = d.take(4).uint32()
	}
	stride := 8 * d.Dims()
	for range polygons {
		if s.Type() == MultiPolygon {
			d.take(1)
		}
		for i := range d.take(4).uint32() {
			n := int(d.take(4).uint32())
			visit(StoredRing{d.take(n * stride), stride, n, i == 0})
		}
	}
}
