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
