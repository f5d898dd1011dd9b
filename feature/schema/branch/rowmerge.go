package branch

import (
	"iter"
	"slices"

	"datapunk/catalog/desc"
	"datapunk/feature/internal/mergehook"
	"datapunk/internal/budget"
)

// side is the resolution of a table's conflicts.
type side string

const (
	undecided side = ""
	ourSide   side = "ours"
	theirSide side = "theirs"
)

// tableMerge merges the rows of one table. base and ours may be nil.
type tableMerge struct {
	name               string
	base, ours, theirs *tableState
	changes            *tablePair // from base to theirs
	// These give for each column of ours its position in the other table, or -1.
	baseOfOurs, theirsOfOurs []int
	// replaces is set if the primary key has changed and ours has the rows of base: all are replaced by theirs.
	replaces bool
	// excluded, if not nil, is what the merge leaves out.
	excluded *mergehook.Credentials
}

// edit is a row that theirs has changed.
type edit struct {
	base, ours, theirs row
	number             uint64 // of ours, in a table without a primary key
	conflict           bool
}

// compose returns second[first[i]] for each i, where -1 stays -1.
func compose(first, second []int) []int {
	out := slices.Clone(first)
	for i, k := range first {
		if k >= 0 {
			out[i] = second[k]
		}
	}
	return out
}

// openVersions opens a table in the three states.
func (m *merge) openVersions(base, ours, theirs *desc.Relation) (t *tableMerge, err error) {
	t = &tableMerge{}
	if t.base, err = m.r.openTable(m.base, base); err != nil {
		return nil, err
	}
	if t.ours, err = m.r.openTable(m.ours, ours); err != nil {
		return nil, err
	}
	t.theirs, err = m.r.openTable(m.theirs, theirs)
	return t, err
}

func (m *merge) newTableMerge(name string, base, ours, theirs *desc.Relation) (*tableMerge, error) {
	t, err := m.openVersions(withRows(base), withRows(ours), theirs)
	if err != nil {
		return nil, err
	}
	t.name, t.excluded = name, m.excludedCredentials(ours, theirs)
	if t.changes = m.r.newPair(t.base, t.theirs); t.ours == nil {
		return t, nil
	}
	t.baseOfOurs, t.theirsOfOurs = matchColumns(ours, t.base.relation()), slices.Repeat([]int{-1}, len(ours.Columns))
	if t.base != nil {
		t.theirsOfOurs = compose(t.baseOfOurs, matchColumns(base, theirs))
	}
	for i, c := range ours.Columns { // those that both sides have added
		if number, found := theirs.Column(c.Name); !c.Dropped && found != nil && t.baseOfOurs[i] < 0 && t.changes.source[number-1] < 0 {
			t.theirsOfOurs[i] = int(number) - 1
		}
	}
	return t, nil
}

// checkKeys reports a conflict if the sides have different primary keys, and both have changed rows.
func (t *tableMerge) checkKeys() (conflict bool, err error) {
	if t.ours == nil {
		return false, nil
	}
	r := t.theirs.r
	if t.changes.sameKey() && (&tablePair{from: t.theirs, to: t.ours, source: t.theirsOfOurs}).sameKey() {
		return false, nil
	}
	if changed, err := t.changes.differs(); !changed || err != nil {
		return false, err
	}
	conflict, err = r.newPair(t.base, t.ours).differs()
	t.replaces = !conflict
	return conflict, err
}

// original returns the value that a column of theirs had in a row of base.
func (t *tableMerge) original(base row, theirs int) cell {
	if k := t.changes.source[theirs]; k >= 0 {
		return base.at(k)
	}
	return t.theirs.missing(theirs)
}

// ourChange reports whether ours has changed a column of a row of base.
func (t *tableMerge) ourChange(e *edit, column int) bool {
	if k := t.baseOfOurs[column]; k >= 0 {
		return e.ours[column] != e.base[k] || t.ours.Desc.Columns[column].Conversion != t.base.Desc.Columns[k].Conversion
	}
	return e.ours[column] != t.ours.missing(column)
}

// conflicts reports whether the sides have changed a row differently. With a primary key they may change different columns.
func (t *tableMerge) conflicts(e *edit) bool {
	switch {
	case e.ours == nil:
		return e.base != nil && e.theirs != nil && (!t.changes.whole || t.theyChanged(e))
	case e.theirs == nil:
		return slices.ContainsFunc(t.ours.numbers, func(n int16) bool { return t.ourChange(e, int(n)-1) })
	}
	for i, k := range t.theirsOfOurs {
		if k < 0 || e.ours[i] == e.theirs[k] || t.ours.Desc.Columns[i].Generated {
			continue
		}
		if e.base == nil || len(t.ours.Key) == 0 && t.anyOurChange(e) || t.ourChange(e, i) && e.theirs[k] != t.original(e.base, k) {
			return true
		}
	}
	return false
}

func (t *tableMerge) anyOurChange(e *edit) bool {
	for i, k := range t.theirsOfOurs {
		if k >= 0 && t.ourChange(e, i) {
			return true
		}
	}
	return false
}

// theyChanged reports whether theirs has changed a row by more than adding columns.
func (t *tableMerge) theyChanged(e *edit) bool {
	return slices.ContainsFunc(t.theirs.numbers, func(n int16) bool { return e.theirs[n-1] != t.original(e.base, int(n)-1) })
}

// edits yields the rows that theirs has changed, each with our version.
func (t *tableMerge) edits() iter.Seq2[edit, error] {
	if t.excluded != nil {
		return t.withoutCredentials(t.allEdits())
	}
	return t.allEdits()
}

func (t *tableMerge) allEdits() iter.Seq2[edit, error] {
	switch {
	case t.replaces:
		return t.replacement()
	case t.ours != nil && len(t.ours.Key) == 0:
		return t.keylessEdits()
	}
	return func(yield func(edit, error) bool) {
		for c, err := range t.changes.all() {
			e := edit{base: c.old, theirs: c.new}
			if err == nil && c.new != nil {
				e.ours, err = t.ours.find(nil, c.new, t.theirsOfOurs)
			} else if err == nil {
				e.ours, err = t.ours.find(nil, c.old, t.baseOfOurs)
			}
			e.conflict = err == nil && t.ours != nil && t.conflicts(&e)
			if !yield(e, err) || err != nil {
				return
			}
		}
	}
}

// replacement deletes all rows of ours, and inserts those of theirs.
func (t *tableMerge) replacement() iter.Seq2[edit, error] {
	return func(yield func(edit, error) bool) {
		for _, p := range []*tablePair{t.theirs.r.newPair(t.ours, nil), t.theirs.r.newPair(nil, t.theirs)} {
			for c, err := range p.all() {
				if !yield(edit{ours: c.old, number: c.number, theirs: c.new}, err) || err != nil {
					return
				}
			}
		}
	}
}

// keylessEdits is edits for a table without a primary key. The rows of base that theirs has changed are identified by their values.
func (t *tableMerge) keylessEdits() iter.Seq2[edit, error] {
	return func(yield func(edit, error) bool) {
		var list []edit
		var memory budget.Growth
		for c, err := range t.changes.net() {
			if err == nil && c.old != nil {
				list, err = append(list, edit{base: c.old, theirs: c.new, number: c.number}), memory.Add(3*c.old.size()+c.new.size())
			}
			if (err != nil || c.old == nil) && !yield(edit{theirs: c.new}, err) || err != nil {
				return
			}
		}
		if err := t.locate(list); err != nil {
			yield(edit{}, err)
			return
		}
		for _, e := range list {
			if e.conflict = t.conflicts(&e); !yield(e, nil) {
				return
			}
		}
	}
}

// locate finds our versions of rows of base. A row that ours has changed is matched first, so that equal changes count once.
func (t *tableMerge) locate(list []edit) error {
	if len(list) == 0 {
		return nil
	}
	var baseColumns, ourColumns []int
	for i, k := range t.baseOfOurs {
		if k >= 0 {
			baseColumns, ourColumns = append(baseColumns, k), append(ourColumns, i)
		}
	}
	wanted, left := map[string][]*edit{}, len(list)
	for i := range list {
		key := fingerprint(list[i].base, baseColumns)
		wanted[key] = append(wanted[key], &list[i])
	}
	taken := map[uint64]bool{}
	match := func(key string, ours row, number uint64) {
		if waiting := wanted[key]; len(waiting) > 0 && (ours == nil || !taken[number]) {
			waiting[0].ours, waiting[0].number, wanted[key], left = ours, number, waiting[1:], left-1
			taken[number] = taken[number] || ours != nil
		}
	}
	r := t.theirs.r
	for c, err := range r.newPair(t.base, t.ours).net() {
		if err != nil {
			return err
		} else if c.old != nil {
			match(fingerprint(c.old, baseColumns), c.new, c.number)
		}
	}
	for i := range list { // most rows still have their number
		number := list[i].number
		ours, err := t.ours.get(t.ours.RowKey(nil, nil, 0, number))
		if err != nil {
			return err
		} else if ours != nil {
			match(fingerprint(ours, ourColumns), ours, number)
		}
	}
	if left == 0 {
		return nil
	}
	for c, err := range r.newPair(t.ours, nil).all() {
		if err != nil || left == 0 {
			return err
		}
		match(fingerprint(c.old, ourColumns), c.old, c.number)
	}
	return nil
}
