package bind

import "datapunk/sql/expr"

// byColumn holds a value for each column, the zero value until one is set. The columns of a relation are numbered in
// a row and are set together, so neighbours share a page.
type byColumn[T any] map[expr.ColumnID]*[pageColumns]T

const (
	pageBits    = 4
	pageColumns = 1 << pageBits
)

func (m byColumn[T]) of(id expr.ColumnID) (value T) {
	if page := m[id>>pageBits]; page != nil {
		value = page[id&(pageColumns-1)]
	}
	return value
}

func (m byColumn[T]) set(id expr.ColumnID, value T) {
	page := m[id>>pageBits]
	if page == nil {
		page = new([pageColumns]T)
		m[id>>pageBits] = page
	}
	page[id&(pageColumns-1)] = value
}
