package branch

import (
	"hash/maphash"
	"slices"
	"strings"

	"datapunk/catalog/desc"
	"datapunk/ext"
	"datapunk/feature/internal/origin"
	"datapunk/types"
	"datapunk/types/format"
	"datapunk/types/vector"
)

// A side that converts or replaces a column changes the meaning of its values. What the other side has written there in the meantime
// has the old meaning, and cannot be merged.

// descendant is what one side has made of a table of the base.
type descendant struct {
	*tableState
	positions []int // of the columns of the base
	// direct is set if the base is an earlier state of the same branch, so that OIDs and column numbers are comparable.
	direct bool
}

func (d descendant) column(ofBase int) *desc.Column { return columnAt(d.Desc, d.positions[ofBase]) }

func (m *merge) descendsDirectly(st state) bool {
	head := st.commit
	if head == nil {
		head = m.r.commits[m.r.branch(st.database.OID).Head]
	}
	return m.base.commit.Database == st.catalog.Database() || m.r.firstParents(head)[m.base.commit]
}

// checkConversions records a conflict for each column with such values.
func (m *merge) checkConversions() error {
	ourLine, theirLine := m.descendsDirectly(m.ours), m.descendsDirectly(m.theirs)
	for _, rel := range tablesOf(m.base.catalog) {
		a, b := counterpart(rel, m.base.catalog, m.ours.catalog), counterpart(rel, m.base.catalog, m.theirs.catalog)
		if a == nil || b == nil || rel.Bound != nil && a.Bound != nil && b.Bound != nil { // a partition is checked with its root
			continue
		}
		t, err := m.openVersions(rel, a, b)
		if err != nil {
			return err
		}
		ours, theirs := descendant{t.ours, matchColumns(rel, a), ourLine}, descendant{t.theirs, matchColumns(rel, b), theirLine}
		for _, number := range t.base.numbers {
			for _, sides := range [][2]descendant{{ours, theirs}, {theirs, ours}} {
				if err := m.checkConversion(t.base, int(number)-1, sides[0], sides[1]); err != nil {
					return err
				}
			}
		}
	}
	return nil
}

// checkConversion checks what one side has written to a column of the base against the other side's definition.
func (m *merge) checkConversion(base *tableState, i int, changer, writer descendant) (err error) {
	old, changed, written := &base.Desc.Columns[i], changer.column(i), writer.column(i)
	switch {
	case written == nil || written.Generated || changed != nil && changed.Generated && old.Generated:
		return nil
	case changed == nil || changed.Generated:
		return m.checkDroppedColumn(base, i, changer, writer)
	}
	if changer.replaces(base, i) && !writer.replaces(base, i) {
		if err := m.checkNewUsers(base, i, writer); err != nil {
			return err
		}
	}
	if err := m.checkUnrecorded(base, i, changer, writer); err != nil {
		return err
	}
	converted := changer.redefines(base, i)
	if converted && writer.redefines(base, i) && changed.Conversion == written.Conversion && origin.Find(base.Desc, changed) == origin.Find(base.Desc, written) {
		return nil // both have run the same migration
	}
	from, to := writer.typeAt(writer.positions[i]), changer.typeAt(changer.positions[i])
	if !converted && (to.same(base.typeAt(i)) || to.same(from)) {
		return nil
	}
	wrote, affected := false, false
	err = writer.eachChange(m.base, written.Name, func(p *tablePair, k int, c change) bool {
		before := c.old.at(p.source[k])
		if c.new != nil && (c.old == nil || c.new[k] != before) {
			wrote, affected = true, converted || !from.survives(c.new[k], to)
		}
		if c.old != nil && p.identifiesBy(k) { // the other side's version of the row would not be recognized
			after, _ := to.cast(before)
			affected = affected || converted || p.keyless() && after != before
		}
		return !affected
	})
	if err == nil && wrote && !affected && to.OID != from.OID {
		affected, err = changer.hasOtherValues(base, i)
	}
	if affected {
		m.addConflictBecause(base.columnLabel(i), "one has converted or replaced it, and the other has written rows in its old form")
	}
	return err
}

func (t *tableState) columnLabel(position int) string {
	return "column " + ext.QualifiedName(t.state.catalog, t.Desc) + "." + format.QuoteIdent(t.Desc.Columns[position].Name)
}

// checkDroppedColumn records a conflict if one side has new values in a column that the other has dropped. New rows count only if
// that has also added a column, to which it may have moved the values.
func (m *merge) checkDroppedColumn(base *tableState, i int, dropper, writer descendant) error {
	moved := dropper.column(i) != nil || slices.ContainsFunc(dropper.numbers, func(n int16) bool {
		k := slices.Index(dropper.positions, int(n)-1)
		return k < 0 || dropper.redefines(base, k)
	})
	return writer.eachChange(m.base, writer.column(i).Name, func(p *tablePair, k int, c change) bool {
		lost := c.new != nil && (c.old != nil || moved) && c.new[k] != c.old.at(p.source[k])
		if lost {
			m.addConflictBecause(base.columnLabel(i), "one has dropped it, and the other has written to it")
		}
		return !lost
	})
}

// identifiesBy reports whether rows are matched by a column of p.to.
func (p *tablePair) identifiesBy(position int) bool {
	for _, k := range p.to.Key {
		if int(k.Number) == position+1 {
			return true
		}
	}
	return p.keyless()
}

// redefines reports whether the catalog shows that a column of the base was converted, or that another has taken its name.
func (d descendant) redefines(base *tableState, i int) bool {
	return base.Desc.Columns[i].Conversion != d.column(i).Conversion || reshaped(base.typeAt(i), d.typeAt(d.positions[i])) || d.replaces(base, i)
}

// replaces reports whether another column has taken the name of a column of the base.
func (d descendant) replaces(base *tableState, i int) bool {
	old, now := &base.Desc.Columns[i], d.column(i)
	switch {
	case base.Desc.OID != d.Desc.OID && (d.state.catalog.Relation(base.Desc.OID) != nil || base.state.catalog.Relation(d.Desc.OID) != nil):
		return true // another table has the name
	case old.Origin+now.Origin == "": // an earlier release has recorded nothing
		return d.direct && (d.positions[i] != i || base.Desc.OID != d.Desc.OID)
	}
	return !origin.Same(old, now)
}

// reshaped reports whether the same text may be another value: in a composite type with other attributes, or in another enum that has
// the same labels in another order.
func reshaped(a, b columnType) bool {
	old, now := a.element(), b.element()
	if old.OID < desc.FirstUser || old.Category != now.Category {
		return false
	}
	before, after := a.table.state.catalog, b.table.state.catalog
	if old.Category == 'C' && old.OID == now.OID {
		x, y := before.RelationNamed(old.Schema, old.Name), after.RelationNamed(now.Schema, now.Name)
		return x != nil && y != nil && len(y.Columns) > len(x.Columns) && !slices.EqualFunc(x.Columns, y.Columns[:len(x.Columns)], sameSlot)
	}
	x, y := labelNames(before, old.OID), labelNames(after, now.OID)
	return old.OID != now.OID && !slices.Equal(x, y) && slices.Equal(slices.Sorted(slices.Values(x)), slices.Sorted(slices.Values(y)))
}

// eachChange visits the rows that a table and its descendants have changed since a state, which may be empty, until visit reports false.
// It passes the position of a column.
func (t *tableState) eachChange(since state, column string, visit func(p *tablePair, position int, c change) bool) error {
	for _, member := range t.Desc.InheritanceTree(t.state.catalog) {
		if member.Kind != desc.Table || member.Persistence == desc.Temp || withRows(member) == nil {
			continue
		}
		pair := relationPair{to: member}
		if since.catalog != nil {
			pair.from = counterpart(member, t.state.catalog, since.catalog)
		}
		p, err := t.r.openRows(since, t.state, pair)
		if err != nil {
			return err
		}
		number, _ := member.Column(column)
		for c, err := range p.net() {
			if err != nil || !visit(p, int(number)-1, c) {
				return err
			}
		}
	}
	return nil
}

// conversionSample is the number of values that hasOtherValues looks for.
const conversionSample = 1000

// hasOtherValues reports whether most values of a retyped column are not casts of those in the base, as after an UPDATE that has
// changed their unit.
func (d descendant) hasOtherValues(base *tableState, i int) (bool, error) {
	to, seed, sample := d.typeAt(d.positions[i]), maphash.MakeSeed(), map[uint64]int{}
	var sampled, present, found int
	err := base.eachChange(state{}, base.Desc.Columns[i].Name, func(_ *tablePair, k int, c change) bool {
		if value, _ := to.cast(c.new[k]); value.valid {
			sample[maphash.String(seed, value.text)]++
			sampled++
		}
		return sampled < conversionSample
	})
	if err != nil {
		return false, err
	}
	err = d.eachChange(state{}, d.column(i).Name, func(_ *tablePair, k int, c change) bool {
		present++
		if hash := maphash.String(seed, c.new[k].text); sample[hash] > 0 {
			sample[hash]--
			found++
		}
		return 2*found < sampled
	})
	return 2*found < min(sampled, present), err
}

// columnType is the type of a column in a state, without its domains.
type columnType struct {
	*types.Type
	mod   int32
	table *tableState
}

func (t *tableState) typeAt(position int) columnType {
	typ, mod := t.Types[position], t.Desc.Columns[position].Mod
	if typ.Root() != typ {
		mod = typ.BaseMod
	}
	return columnType{typ.BaseType(), mod, t}
}

// same compares by name, since a merge gives the types that it creates new OIDs.
func (t columnType) same(other columnType) bool {
	return (t.OID == other.OID || t.Name == other.Name) && t.mod == other.mod
}

func (t columnType) element() *types.Type {
	if t.IsArray() {
		return t.Elem.Root()
	}
	return t.Type
}

// cast converts a value through its text, and reports whether that is possible.
func (t columnType) cast(c cell) (cell, bool) {
	if !c.valid {
		return c, true
	}
	v := vector.New(t.Type, 1)
	if format.ParseText(t.table.style, t.Type, t.mod, c.text, v, 0) != nil {
		return cell{}, false
	}
	text, err := format.Text(nil, t.table.style, v, 0)
	return cell{string(text), err == nil}, err == nil
}

// survives reports whether a cast does not round a number, date, time or interval. Other casts fail rather than lose something.
func (t columnType) survives(c cell, to columnType) bool {
	category := t.element().Category
	if category != to.element().Category || !strings.ContainsRune("NDT", rune(category)) {
		return true
	}
	trim := func(c cell) cell {
		if t.OID == types.OIDNumeric || to.OID == types.OIDNumeric {
			if strings.Contains(c.text, ".") && !strings.Contains(c.text, "e") {
				c.text = strings.TrimSuffix(strings.TrimRight(c.text, "0"), ".")
			}
		}
		return c
	}
	there, _ := to.cast(trim(c))
	back, _ := t.cast(trim(there))
	return trim(back) == trim(c)
}
