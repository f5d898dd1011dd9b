package branch

import (
	"slices"

	"datapunk/executor/table"
	"datapunk/index"
	"datapunk/kv"
	"datapunk/types/keycodec"
)

// compareByKey is compare for tables in insertion order. Branches assign row numbers independently, so the stored differences only
// say which rows to examine. Those are paired by their primary keys.
func (p *tablePair) compareByKey(emit func(change) bool) error {
	back := matchColumns(p.from.Desc, p.to.Desc)
	return p.each(p.from, p.to, func(_ []byte, c change) (bool, error) {
		differs := func(k table.KeyColumn) bool { return c.old[p.source[k.Number-1]] != c.new[k.Number-1] }
		if c.old != nil && c.new != nil && !slices.ContainsFunc(p.to.Key, differs) {
			return emit(c), nil
		}
		if c.old != nil {
			now, err := p.to.find(nil, c.old, p.source)
			if err != nil || !emit(change{c.old, now, c.number}) {
				return false, err
			}
		}
		if c.new == nil {
			return true, nil
		}
		old, err := p.from.find(nil, c.new, back) // if there is one, it is reported under its own number
		return old != nil || err != nil || emit(change{new: c.new}), err
	})
}

// getByIndex returns the row whose primary key is in t.values, or nil.
func (t *tableState) getByIndex() (row, error) {
	key := slices.Clone(t.keyIndex.Prefix)
	for _, k := range t.Key {
		key = keycodec.Append(key, k.Column, t.values[k.Number-1], 0)
	}
	entry, found, err := t.state.view.Get(t.r.ctx, key)
	if !found {
		return nil, err
	}
	rowKey, _, ok := index.RowKeyOf(entry)
	if !ok {
		return nil, kv.ErrCorrupt
	}
	return t.get(rowKey)
}
