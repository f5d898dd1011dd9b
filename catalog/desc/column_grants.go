package desc

import (
	"iter"
	"slices"
)

// systemNames are the names of the system columns, which are numbered -6 to -1.
var systemNames = [...]string{"tableoid", "cmax", "xmax", "cmin", "xmin", "ctid"}

// SystemGrants is the ACL of a system column.
type SystemGrants struct {
	Column int16   `json:"column"`
	Grants []Grant `json:"acl"`
}

// Number returns the number of the named column, which may be a system column, or 0 if there is none.
func (r *Relation) Number(name string) int16 {
	if i := slices.Index(systemNames[:], name); i >= 0 && r.Kind != ViewKind {
		return int16(i - len(systemNames))
	}
	n, _ := r.Column(name)
	return n
}

// Numbers iterates over the numbers of all columns that are not dropped, beginning with the system columns.
func (r *Relation) Numbers() iter.Seq[int16] {
	return func(yield func(int16) bool) {
		for n := -len(systemNames); n <= len(r.Columns); n++ {
			if n == 0 || n < 0 && r.Kind == ViewKind || n > 0 && r.Columns[n-1].Dropped {
				continue
			}
			if !yield(int16(n)) {
				return
			}
		}
	}
}

// ColumnName returns the name of column n, which may be a system column.
func (r *Relation) ColumnName(n int16) string {
	if n < 0 {
		return systemNames[int(n)+len(systemNames)]
	}
	return r.Columns[n-1].Name
}

// ColumnGrants returns the ACL of column n, or nil.
func (r *Relation) ColumnGrants(n int16) []Grant {
	if n > 0 {
		return r.Columns[n-1].Grants
	}
	for i := range r.System {
		if r.System[i].Column == n {
			return r.System[i].Grants
		}
	}
	return nil
}

// SetColumnGrants replaces the ACL of column n. r must be a Clone.
func (r *Relation) SetColumnGrants(n int16, list []Grant) {
	if len(list) == 0 {
		list = nil
	}
	if n > 0 {
		r.Columns[n-1].Grants = list
		return
	}
	r.System = slices.DeleteFunc(slices.Clone(r.System), func(g SystemGrants) bool { return g.Column == n })
	if list != nil {
		r.System = append(r.System, SystemGrants{n, list})
	}
}
