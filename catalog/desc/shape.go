package desc

import "datapunk/internal/compat"

// ShapeAt returns a relation with the columns that it has at a compatibility level.
func (r *Relation) ShapeAt(level compat.Level) *Relation {
	for _, shape := range r.Shapes {
		if shape.Level <= level {
			r = shape
		}
	}
	return r
}

// WithAllColumns returns a system relation with the columns of all its shapes, for their privileges. It returns other relations
// unchanged.
func (r *Relation) WithAllColumns() *Relation {
	if r.Shapes == nil {
		return r
	}
	all := r.Clone()
	for _, shape := range r.Shapes {
		for _, c := range shape.Columns {
			if n, _ := all.Column(c.Name); n == 0 {
				all.Columns = append(all.Columns, c)
			}
		}
	}
	return all
}
