package branch

import (
	"encoding/binary"
	"iter"
	"slices"

	"datapunk/internal/budget"
	"datapunk/kv"
	"datapunk/types/format"
	"datapunk/types/rowcodec"
)

// change is a row before and after. number is the row number of the old one.
type change struct {
	old, new row
	number   uint64
}

// changes yields them until the end or an error.
type changes = iter.Seq2[change, error]

// tablePair is a table in two states. One of them may be nil.
type tablePair struct {
	r        *repository
	from, to *tableState
	source   []int // for each column of to, its position in from
	// whole makes the comparison visit every row, and report those too that differ only in added columns.
	whole bool
}

func (r *repository) newPair(from, to *tableState) *tablePair {
	p := &tablePair{r: r, from: from, to: to}
	if to != nil {
		p.source = matchColumns(to.Desc, from.relation())
	}
	return p
}

// sameKey reports whether both tables have the same columns as primary key, or have none.
func (p *tablePair) sameKey() bool {
	if p.from == nil || p.to == nil {
		return true
	}
	if len(p.from.Key) != len(p.to.Key) {
		return false
	}
	for i, k := range p.to.Key {
		if p.source[k.Number-1] != int(p.from.Key[i].Number)-1 {
			return false
		}
	}
	return true
}

func (p *tablePair) keyless() bool {
	return p.to != nil && len(p.to.Key) == 0 || p.to == nil && len(p.from.Key) == 0
}

// sameLayout reports whether equal stored keys and rows mean equal values.
func (p *tablePair) sameLayout() bool {
	if p.from == nil || p.to == nil {
		return true
	}
	for i, k := range p.source {
		if k >= 0 && (k != i || p.to.Types[i].OID != p.from.Types[k].OID || p.to.missing(i) != p.from.missing(k) ||
			!slices.Equal(p.to.Desc.Columns[i].DroppedFields, p.from.Desc.Columns[k].DroppedFields)) {
			return false
		}
	}
	for i, k := range p.to.Key {
		if other := p.from.Key[i]; k.Collation != other.Collation || k.Desc != other.Desc {
			return false
		}
	}
	return true
}

// changedCells counts the cells that differ between two versions of a row. Dropping or adding a column changes no row.
func (p *tablePair) changedCells(c change) (n int) {
	for _, number := range p.to.numbers {
		i := int(number) - 1
		if k := p.source[i]; k >= 0 && c.old[k] != c.new[i] || k < 0 && (p.whole || c.new[i] != p.to.missing(i)) {
			n++
		}
	}
	return n
}

// unrelated reports whether two rows without a primary key have only their row number in common, which branches assign independently.
// An update is recognized if it keeps at least half of the values.
func (p *tablePair) unrelated(c change) bool {
	common, equal := 0, 0
	for i, k := range p.source {
		if k >= 0 {
			if common++; c.old[k] == c.new[i] {
				equal++
			}
		}
	}
	return 2*equal < common
}

// all yields the rows that differ. Those with the same primary key, or without one with the same row number, come as one change.
func (p *tablePair) all() changes {
	return func(yield func(change, error) bool) {
		more := true
		emit := func(c change) bool {
			switch both := c.old != nil && c.new != nil; {
			case both && p.keyless() && p.unrelated(c):
				more = yield(change{old: c.old, number: c.number}, nil) && yield(change{new: c.new}, nil)
			case !both || p.changedCells(c) > 0:
				more = yield(c, nil)
			}
			return more
		}
		var err error
		switch {
		case !p.sameKey():
			if err = p.compare(p.from, nil, emit); err == nil && more {
				err = p.compare(nil, p.to, emit)
			}
		case p.from != nil && p.to != nil && (p.from.keyIndex != nil || p.to.keyIndex != nil) && p.sameLayout() && !p.whole:
			err = p.compareByKey(emit)
		case p.sameLayout() && !p.whole || p.from == nil || p.to == nil:
			err = p.compare(p.from, p.to, emit)
		default:
			err = p.join(emit)
		}
		if err != nil {
			yield(change{}, err)
		}
	}
}

// each calls fn with the stored differences until it reports false.
func (p *tablePair) each(from, to *tableState, fn func(key []byte, c change) (bool, error)) error {
	differences, err := p.r.txn.Forks().Compare(from.revision(), to.revision())
	if err != nil {
		return err
	}
	defer differences.Close()
	for more := true; more; {
		var d *kv.Difference
		var c change
		if d, err = differences.Next(p.r.ctx); d == nil {
			return err
		}
		if c.old, err = from.decode(d.From); err != nil {
			return err
		}
		if c.new, err = to.decode(d.To); err != nil {
			return err
		}
		if header, ok := rowcodec.ReadHeader(d.From); ok {
			c.number = header.Number
		}
		if more, err = fn(d.Key, c); err != nil {
			return err
		}
	}
	return nil
}

func (p *tablePair) compare(from, to *tableState, emit func(change) bool) error {
	return p.each(from, to, func(_ []byte, c change) (bool, error) { return emit(c), nil })
}

// join is compare by a full outer join, which looks each row up in the other table.
func (p *tablePair) join(emit func(change) bool) error {
	more, back := true, matchColumns(p.from.Desc, p.to.Desc)
	err := p.each(p.from, nil, func(key []byte, c change) (_ bool, err error) {
		if c.new, err = p.to.find(key, c.old, p.source); err == nil {
			more = emit(c)
		}
		return more, err
	})
	if err != nil || !more {
		return err
	}
	return p.each(nil, p.to, func(key []byte, c change) (bool, error) {
		old, err := p.from.find(key, c.new, back)
		return old != nil || err != nil || emit(c), err
	})
}

// find returns the row with the primary key of another table's row, or nil. positions says where that has each of this table's
// columns. A table without a primary key is searched for the stored key.
func (t *tableState) find(stored []byte, other row, positions []int) (row, error) {
	if t == nil {
		return nil, nil
	} else if len(t.Key) == 0 {
		return t.get(stored)
	}
	for _, k := range t.Key {
		v := t.values[k.Number-1]
		v.Init(v.Type, 1)
		if format.ParseText(t.style, v.Type.BaseType(), -1, other.at(positions[k.Number-1]).text, v, 0) != nil {
			return nil, nil // no row can have that key
		}
	}
	if t.keyIndex != nil {
		return t.getByIndex()
	}
	return t.get(t.RowKey(nil, t.values, 0, 0))
}

// fingerprint joins some cells of a row to a map key.
func fingerprint(r row, positions []int) string {
	var out []byte
	for _, position := range positions {
		if c := r.at(position); c.valid {
			out = append(binary.AppendUvarint(out, uint64(len(c.text))+1), c.text...)
		} else {
			out = append(out, 0)
		}
	}
	return string(out)
}

func (r row) size() (n int) {
	for _, c := range r {
		n += len(c.text) + 24
	}
	return n
}

// net is all for tables without a primary key, which are multisets: a row that is removed and added again has not changed. It holds
// the changes in memory if there can be both.
func (p *tablePair) net() changes {
	if !p.keyless() || p.from == nil || p.to == nil || p.whole || !p.sameKey() {
		return p.all()
	}
	return func(yield func(change, error) bool) {
		var list []change
		var memory budget.Growth
		var oldColumns, newColumns []int
		for i, k := range p.source {
			if k >= 0 {
				oldColumns, newColumns = append(oldColumns, k), append(newColumns, i)
			}
		}
		removed := map[string][]int{}
		for c, err := range p.all() {
			if err == nil {
				err = memory.Add(2 * (c.old.size() + c.new.size()))
			}
			if err != nil {
				yield(change{}, err)
				return
			}
			if list = append(list, c); c.old != nil {
				key := fingerprint(c.old, oldColumns)
				removed[key] = append(removed[key], len(list)-1)
			}
		}
		for i := range list {
			key := fingerprint(list[i].new, newColumns)
			if same := removed[key]; list[i].new != nil && len(same) > 0 && p.changedCells(change{old: list[same[0]].old, new: list[i].new}) == 0 {
				list[i].new, list[same[0]].old, removed[key] = nil, nil, same[1:]
			}
		}
		for _, c := range list {
			if (c.old != nil || c.new != nil) && !yield(c, nil) {
				return
			}
		}
	}
}

// differs reports whether any row has changed.
func (p *tablePair) differs() (bool, error) {
	for _, err := range p.net() {
		return err == nil, err
	}
	return false, nil
}

func diffType(old, new row) string {
	switch {
	case old == nil:
		return "added"
	case new == nil:
		return "removed"
	}
	return "modified"
}
