package column

import (
	"context"

	"datapunk/types"
)

// Derivation is a kind of thing that is made of a column.
type Derivation uint8

// The derivations; none is the column itself.
const (
	none Derivation = iota
	Bitmaps
	Bloom
	sortedRows
	clusteredValues
	pathValues
	pathTexts
	patchedTable
	filteredKeys
	attached
	firstRows
)

// Derived gives what derive makes of a column of the segment at hand, and keeps it as columns are kept. derive tells its bytes too.
// There is nothing if the table got the column later.
func (s *Scan) Derived(ctx context.Context, kind Derivation, column int, t *types.Type, derive func(*Column) (any, int)) (any, error) {
	segment := &s.table.Segments[s.segment]
	if column > segment.Columns {
		return nil, nil
	}
	name := segment.name(column, kind)
	if made := s.table.cache.get(name); made != nil {
		return made, nil
	}
	c, err := s.open(ctx, column, t)
	if err != nil {
		return nil, err
	}
	made, size := derive(c)
	s.table.cache.put(name, made, size)
	return made, nil
}

// Column gives a column of the segment at hand, which has it.
func (s *Scan) Column(ctx context.Context, column int, t *types.Type) (*Column, error) {
	return s.open(ctx, column, t)
}

// Rows is how many rows the column has.
func (c *Column) Rows() int { return c.count }

// Different numbers the different values of the column, NULL among them. It gives the number of each row's, and the first row of each
// value; nothing if they are more than most. Values that are equal but look different count as two.
func (c *Column) Different(most int) (places []uint16, firsts []int32) {
	type value struct {
		null   bool
		number int64
		text   string
	}
	seen := map[value]uint16{}
	places = make([]uint16, c.count)
	for row := range places {
		var v value
		switch {
		case c.nulls.Get(row):
			v.null = true
		case c.form == texts || c.form == datums:
			start, end := piece(&c.packed, row, len(c.bytes))
			v.text = string(c.bytes[start:end])
		default:
			v.number = c.packed.at(row)
		}
		p, there := seen[v]
		if !there {
			if len(firsts) == most {
				return nil, nil
			}
			p, firsts = uint16(len(firsts)), append(firsts, int32(row))
			seen[v] = p
		}
		places[row] = p
	}
	return places, firsts
}
