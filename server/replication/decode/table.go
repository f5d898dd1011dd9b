package decode

import (
	"bytes"
	"slices"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/catalog/note"
	"datapunk/catalog/system"
	"datapunk/executor/table"
	"datapunk/types"
	"datapunk/types/vector"
)

// Table is a table as it is in one state of the catalog.
type Table struct {
	*desc.Relation
	Types []*types.Type // by column

	opened   *table.Table
	values   *largeValues
	live     []int16 // the numbers of the columns that are not dropped
	identity []int16
	full     bool // the replica identity is the whole row
	old, new Row
	picked   []*vector.Vector
}

func openTable(c catalog.Snapshot, r *desc.Relation, values *largeValues, wholeRows bool) (*Table, error) {
	opened, err := table.Open(r, c)
	if err != nil {
		return nil, err
	}
	t := &Table{Relation: r, Types: opened.Types, opened: opened, values: values}
	for i := range r.Columns {
		if !r.Columns[i].Dropped {
			t.live = append(t.live, int16(i+1))
		}
	}
	if t.identity, t.full = system.Identity(c, r); t.full || wholeRows && (t.identity == nil || r.Replica == 'i') {
		t.identity, t.full = t.live, true
	}
	t.old, _ = opened.Row()
	t.new, _ = opened.Row()
	return t, nil
}

// read decodes some columns of a stored row into a Row, and makes its others null.
func (t *Table) read(into Row, stored []byte, columns []int16) (Row, error) {
	t.picked = t.picked[:0]
	for i, v := range into {
		v.Init(t.Types[i], 1)
		v.SetNull(0)
	}
	for _, n := range columns {
		into[n-1].Init(t.Types[n-1], 1)
		t.picked = append(t.picked, into[n-1])
	}
	return into, t.opened.Decode(t.values, stored, columns, t.picked, 0)
}

// change fills c from a row's stored bytes before and after the change.
func (t *Table) change(c *Change, kind note.Kind, before, after []byte) (err error) {
	*c = Change{Kind: kind, Table: t}
	if kind != note.Deleted {
		if c.New, err = t.read(t.new, after, t.live); err != nil {
			return err
		}
	}
	if len(before) == 0 || len(t.identity) == 0 && !t.full {
		return nil
	}
	if c.Old, err = t.read(t.old, before, t.identity); err != nil {
		return err
	}
	differs := func(n int16) bool {
		old, new := c.Old[n-1], c.New[n-1]
		return old.Null(0) || new.Null(0) || !bytes.Equal(vector.AppendDatum(nil, old, 0), vector.AppendDatum(nil, new, 0))
	}
	if kind == note.Updated && !t.full && !slices.ContainsFunc(t.identity, differs) {
		c.Old = nil
	}
	return nil
}

// wholeDelete fills c from a deleted row's bytes, without the large values that the stream lacks.
func (t *Table) wholeDelete(c *Change, before []byte) (err error) {
	var missing []int16
	for n, p := range t.opened.Pointers(before) {
		if _, logged := t.values.stored[p.ID]; !logged {
			missing = append(missing, n)
		}
	}
	*c = Change{Kind: note.Deleted, Table: t}
	if missing == nil {
		c.Old, err = t.read(t.old, before, t.live)
		return err
	}
	c.Old, err = t.read(slices.Clone(t.old), before, slices.DeleteFunc(slices.Clone(t.live), func(n int16) bool { return slices.Contains(missing, n) }))
	for _, n := range missing {
		c.Old[n-1] = nil
	}
	return err
}
