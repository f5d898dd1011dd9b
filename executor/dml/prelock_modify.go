package dml

import (
	"bytes"
	"slices"

	"datapunk/executor/table"
	"datapunk/kv"
	"datapunk/sql/eval"
	"datapunk/sql/logical"
	"datapunk/types/vector"
)

// prelock takes the remote locks for an input batch of UPDATE or DELETE in one round trip: those of the rows to be
// changed, and those of the unique keys that the changes remove or add.
func (c *Modify) prelock(b *vector.Batch) error {
	p := c.writer.named.prelocker(b.Rows())
	if p == nil || c.mark < 0 {
		return nil
	}
	var set []logical.Assign
	for k, e := range c.change.Values {
		set = append(set, logical.Assign{Column: c.change.Columns[k], Expr: e})
	}
	var locks table.Locks
	change := c.predictionOf(set, c.values, !c.update, c.exclusive)
	for k := range b.Rows() {
		if i := b.Row(k); !b.Cols[c.mark].Null(i) {
			if ok, err := c.predictChange(&locks, change, b, i); !ok {
				return unlessRowError(err)
			}
		}
	}
	_, err := p.Prelock(c.env.Context, &locks.Batch)
	return err
}

// lockPrediction describes how to predict the locks of an UPDATE, a DELETE or a MERGE clause.
type lockPrediction struct {
	deletes, strong bool
	// values has the assignments to columns of unique indexes. It is nil if there are none, or if one cannot be
	// evaluated twice.
	values map[int16]*eval.Eval
}

func (c *Modify) predictionOf(set []logical.Assign, values []*eval.Eval, deletes, strong bool) lockPrediction {
	p := lockPrediction{deletes: deletes, strong: strong}
	for k, a := range set {
		switch {
		case !c.writer.named.mayCollide(a.Column):
			continue
		case !repeatable(a.Expr):
			p.values = nil
			return p
		case p.values == nil:
			p.values = map[int16]*eval.Eval{}
		}
		p.values[a.Column] = values[k]
	}
	return p
}

// assign evaluates the SET items that affect unique keys for input row i of b, and puts the results in cols.
func (p lockPrediction) assign(cols []*vector.Vector, b *vector.Batch, i int) (err error) {
	for column, e := range p.values {
		if cols[column-1], err = e.Run(b, []int32{int32(i)}); err != nil {
			return vector.WithoutRow(err)
		}
	}
	return nil
}

// inputColumns returns the table's columns in a batch, by number.
func (c *Modify) inputColumns(b *vector.Batch) []*vector.Vector {
	cols := make([]*vector.Vector, len(c.old))
	for n, place := range c.old {
		if place >= 0 {
			cols[n] = b.Cols[place]
		} else {
			cols[n] = vector.NullConst(c.writer.named.Table.Types[n])
		}
	}
	return cols
}

// predictChange adds to locks the keys that the update or deletion of input row i will lock. It reports false if they
// cannot be predicted, in which case the whole batch is locked row by row.
func (c *Modify) predictChange(locks *table.Locks, p lockPrediction, b *vector.Batch, i int) (bool, error) {
	key := b.Cols[c.mark].Bytes(i)
	if table.ForeignMarked(key) != 0 {
		return false, nil
	}
	t, err := c.targetOf(key)
	if err != nil || !t.predictable() {
		return false, err
	}
	if locks.Add(lockStrength(p.strong), key); p.values == nil && (!p.deletes || len(t.Table.Indexes) == 0) {
		return true, nil
	}
	cols := c.inputColumns(b)
	old, err := t.uniqueKeys(t.member.FromNamed(cols, i), i, key)
	var fresh []uniqueKey
	if err == nil && !p.deletes {
		if err = p.assign(cols, b, i); err == nil {
			fresh, err = t.uniqueKeys(t.member.FromNamed(cols, i), i, nil)
		}
	}
	if err != nil {
		return false, err
	}
	// If the primary key changes, all the row's index entries are rewritten, so unchanged unique keys need locks too.
	moves := t.Table.Primary != nil && len(fresh) > 0 && !bytes.Equal(fresh[0].key, key)
	for _, sides := range [][2][]uniqueKey{{old, fresh}, {fresh, old}} {
		for _, k := range sides[0] {
			if !bytes.Equal(k.key, key) && (moves || !slices.ContainsFunc(sides[1], func(other uniqueKey) bool { return bytes.Equal(other.key, k.key) })) {
				locks.Add(kv.Exclusive, k.key)
			}
		}
	}
	return true, nil
}

// prelock takes in one round trip the remote locks that MERGE's WHEN clauses will need for a batch of joined rows.
func (m *Merge) prelock(b *vector.Batch) error {
	p := m.writer.named.prelocker(b.Rows())
	if p == nil || slices.ContainsFunc(m.whens, func(w whenClause) bool { return !repeatable(w.Cond) }) {
		return nil
	}
	predictions := map[*whenClause]lockPrediction{}
	for i := range m.whens {
		w := &m.whens[i]
		deletes := w.Command == logical.Delete
		predictions[w] = m.predictionOf(w.Set, w.values, deletes, deletes || w.keys != nil)
	}
	var locks table.Locks
	for k := range b.Rows() {
		if ok, err := m.predictMerge(&locks, predictions, table.Constants(b, b.Row(k))); !ok || err != nil {
			return unlessRowError(err)
		}
	}
	_, err := p.Prelock(m.env.Context, &locks.Batch)
	return err
}

// predictMerge adds to locks the keys that MERGE is likely to lock for a joined row.
func (m *Merge) predictMerge(locks *table.Locks, predictions map[*whenClause]lockPrediction,
	row *vector.Batch) (bool, error) {
	kind := logical.Matched
	if m.mark < 0 || row.Cols[m.mark].Null(0) {
		kind = logical.NotMatchedByTarget
	} else if hasSource, err := satisfies(row, m.hasSource); err != nil {
		return false, err
	} else if !hasSource {
		kind = logical.NotMatchedBySource
	}
	w, err := m.whens.first(row, kind)
	switch {
	case err != nil || w == nil || w.Command == logical.Select:
		return true, err
	case w.Command != logical.Insert:
		return m.predictChange(locks, predictions[w], row, 0)
	case predictions[w].values == nil:
		return true, nil
	}
	cols := m.inputColumns(row) // all null
	if err := predictions[w].assign(cols, row, 0); err != nil {
		return false, err
	}
	t, err := m.writer.routeRow(cols, 0)
	if err != nil || !t.predictable() {
		return false, err
	}
	keys, err := t.uniqueKeys(t.member.FromNamed(cols, 0), 0, nil)
	lockAll(locks, keys)
	return true, err
}
