package branch

import (
	"fmt"
	"slices"
	"strings"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/catalog/partition"
	"datapunk/internal/budget"
	"datapunk/internal/pgerr"
	"datapunk/internal/sliceutil"
	"datapunk/types"
)

// finder looks rows up in a state.
type finder struct {
	r      *repository
	st     state
	named  map[string]*desc.Relation
	tables map[types.OID]*tableState
	// byUnique has the rows of tables by other keys than the primary one.
	byUnique map[string]map[string]row
	memory   budget.Growth
}

func (r *repository) newFinder(st state) *finder {
	return &finder{r: r, st: st, named: map[string]*desc.Relation{}, tables: map[types.OID]*tableState{}, byUnique: map[string]map[string]row{}}
}

func namesOf(rel *desc.Relation, numbers []int16) []string {
	return sliceutil.Map(numbers, rel.ColumnName)
}

func positionsOf(rel *desc.Relation, names []string) []int {
	return sliceutil.Map(names, func(name string) int { return int(rel.Number(name)) - 1 })
}

func primaryColumns(rel *desc.Relation) []string { return namesOf(rel, primaryNumbers(rel)) }

func primaryNumbers(rel *desc.Relation) []int16 {
	if rel != nil {
		if i := slices.IndexFunc(rel.Uniques, func(u desc.Unique) bool { return u.Primary }); i >= 0 {
			return rel.Uniques[i].Columns
		}
	}
	return nil
}

// identity returns the fingerprint of a row that consists of a key.
func (key row) identity() string {
	all := make([]int, len(key))
	for i := range all {
		all[i] = i
	}
	return fingerprint(key, all)
}

// find returns the row of a table or its partitions that has a unique key, or nil.
func (f *finder) find(rel *desc.Relation, columns []string, key row) (t *tableState, found row, err error) {
	if rel.Partition != nil {
		for i := 0; i < len(rel.Children) && found == nil && err == nil; i++ {
			t, found, err = f.find(f.st.catalog.Relation(rel.Children[i]), columns, key)
		}
		return t, found, err
	} else if !rel.HasStorage() {
		return nil, nil, nil
	}
	if t = f.tables[rel.OID]; t == nil {
		if t, err = f.r.openTable(f.st, rel); err != nil {
			return nil, nil, err
		}
		f.tables[rel.OID] = t
	}
	positions, inKey := positionsOf(rel, columns), make([]int, len(rel.Columns))
	for i, position := range positions {
		inKey[position] = i
	}
	if slices.Equal(slices.Sorted(slices.Values(primaryColumns(rel))), slices.Sorted(slices.Values(columns))) {
		found, err = t.find(nil, key, inKey)
		return t, found, err
	}
	name := fmt.Sprint(rel.OID, positions)
	if f.byUnique[name] == nil {
		f.byUnique[name] = map[string]row{}
		for c, err := range f.r.newPair(t, nil).all() {
			if err == nil {
				err = f.memory.Add(2 * c.old.size())
			}
			if err != nil {
				return nil, nil, err
			}
			f.byUnique[name][fingerprint(c.old, positions)] = c.old
		}
	}
	return t, f.byUnique[name][key.identity()], nil
}

// each calls fn with the rows of a table and its partitions, for as long as that returns true.
func (f *finder) each(rel *desc.Relation, fn func(*tableState, row) bool) error {
	for _, part := range rel.InheritanceTree(f.st.catalog) {
		if !part.HasStorage() || part != rel && part.Bound == nil {
			continue
		}
		t, err := f.r.openTable(f.st, part)
		if err != nil {
			return err
		}
		for c, err := range f.r.newPair(t, nil).all() {
			if err != nil || !fn(t, c.old) {
				return err
			}
		}
	}
	return nil
}

// owningKeys returns the foreign keys by which a table's rows belong to the rows that they refer to.
func owningKeys(c catalog.Snapshot, rel *desc.Relation, borrowed []BorrowedKey) []desc.ForeignKey {
	keys := slices.DeleteFunc(slices.Clone(rel.ForeignKeys), func(k desc.ForeignKey) bool { return k.Guard || k.OnDelete == 'n' || k.OnDelete == 'd' })
	for _, b := range borrowed {
		if k, found := b.of(c, rel); found {
			keys = append(keys, k)
		}
	}
	if Erasure.Implied != nil {
		keys = append(keys, Erasure.Implied(c, rel)...)
	}
	return keys
}

// leadingTo returns a table and those that refer to it at any depth. A partition counts as its root.
func leadingTo(c catalog.Snapshot, subjects *desc.Relation, borrowed []BorrowedKey) map[types.OID]bool {
	referrers := map[types.OID][]types.OID{}
	for o := range c.All(desc.ClassRelation) {
		for _, k := range owningKeys(c, o.(*desc.Relation), borrowed) {
			target := partition.Root(c, c.Relation(k.Target)).OID
			referrers[target] = append(referrers[target], partition.Root(c, o.(*desc.Relation)).OID)
		}
	}
	found := map[types.OID]bool{}
	for queue := []types.OID{subjects.OID}; len(queue) > 0; queue = queue[1:] {
		if !found[queue[0]] {
			found[queue[0]], queue = true, append(queue, referrers[queue[0]]...)
		}
	}
	return found
}

// erasedRows recognizes the rows of a state that belong to erased subjects.
type erasedRows struct {
	*finder
	groups map[*desc.Relation]*subjectGroup
	// keys has those of all receipts in lower case, by table.
	keys       map[string]map[string]bool
	unfollowed map[types.OID]lostKey
}

// subjectGroup is the erased subjects of one table.
type subjectGroup struct {
	table      *desc.Relation
	identities map[string]bool
	leading    map[types.OID]bool
	borrowed   []BorrowedKey
}

func (r *repository) erasedIn(st state) (*erasedRows, error) {
	subjects, absent, err := r.unrepeated(st)
	if err == nil {
		subjects, err = r.withoutMerged(st, subjects)
	}
	unfollowed := missingKeysOf(st.catalog, subjects...).unfollowed(st.catalog)
	e := &erasedRows{r.newFinder(st), map[*desc.Relation]*subjectGroup{}, map[string]map[string]bool{}, unfollowed}
	subjects = append(subjects, slices.DeleteFunc(absent, func(s subject) bool { return primaryNumbers(s.relation) == nil })...)
	borrowed := missingKeysOf(st.catalog, subjects...).borrowed
	for _, s := range subjects {
		if e.groups[s.relation] == nil {
			e.groups[s.relation] = &subjectGroup{s.relation, map[string]bool{}, leadingTo(st.catalog, s.relation, borrowed), borrowed}
		}
		e.groups[s.relation].identities[s.identity] = true
	}
	return e, err
}

// has reports whether a row, which may be nil, is one of them.
func (e *erasedRows) has(t *tableState, r row) (bool, error) {
	if r == nil {
		return false, nil
	} else if records := recordsOf(e.st.catalog, t.Desc); records != nil {
		if found, err := e.isRecord(records, t.Desc, r); found || err != nil {
			return found, err
		}
	}
	for _, g := range e.groups {
		if g.leading[partition.Root(e.st.catalog, t.Desc).OID] {
			if found, err := e.leads(g, t.Desc, r, map[string]bool{}); found || err != nil {
				return found, err
			}
		}
	}
	if k, found := e.unfollowed[partition.Root(e.st.catalog, t.Desc).OID]; found {
		return false, pgerr.Unsupported("reading these rows of table \"%s\" after an erasure", t.Desc.Name).WithDetail("%s", k.detail())
	}
	return false, nil
}

// isRecord reports whether a row is a record of an erased subject. The state need not have that subject: earlier releases erased it
// without its records.
func (e *erasedRows) isRecord(records *Records, rel *desc.Relation, r row) (bool, error) {
	keys, known := e.keys[records.Subjects]
	if !known {
		receipts, err := e.r.erasures()
		if err != nil {
			return false, err
		}
		keys = map[string]bool{}
		for name := range receipts {
			if name.table == records.Subjects {
				keys[strings.ToLower(name.key)] = true
			}
		}
		e.keys[records.Subjects] = keys
	}
	if len(keys) == 0 {
		return false, nil
	} else if records.Key == nil {
		return false, pgerr.Unsupported("reading past rows of table \"%s\" after an erasure in %s", rel.Name, records.Subjects)
	}
	key := records.Key(r.at(int(rel.Number(records.Column)) - 1).text)
	s, err := e.subject(subjectName{records.Subjects, key}, receipt{in: e.st.catalog})
	if s == nil {
		return keys[strings.ToLower(key)], err
	}
	g := e.groups[s.relation]
	return g != nil && g.identities[s.identity], nil
}

// leads follows a row's foreign keys. As for the erasure, only the direct ones count if it has any.
func (e *erasedRows) leads(g *subjectGroup, rel *desc.Relation, r row, seen map[string]bool) (bool, error) {
	c := e.st.catalog
	if partition.Root(c, rel).OID == g.table.OID {
		return g.identities[fingerprint(r, positionsOf(rel, primaryColumns(g.table)))], nil
	}
	target := func(k desc.ForeignKey) types.OID { return partition.Root(c, c.Relation(k.Target)).OID }
	keys := slices.DeleteFunc(owningKeys(c, rel, g.borrowed), func(k desc.ForeignKey) bool {
		return !g.leading[target(k)] || slices.ContainsFunc(k.Columns, func(number int16) bool { return !r[number-1].valid })
	})
	direct := slices.ContainsFunc(keys, func(k desc.ForeignKey) bool { return target(k) == g.table.OID })
	for _, k := range keys {
		var key row = sliceutil.Map(k.Columns, func(number int16) cell { return r[number-1] })
		step := fmt.Sprint(k.Target, k.Keys, key)
		if seen[step] || direct && target(k) != g.table.OID {
			continue
		}
		seen[step] = true
		t, parent, err := e.find(c.Relation(k.Target), namesOf(c.Relation(k.Target), k.Keys), key)
		found := false
		if parent != nil {
			found, err = e.leads(g, t.Desc, parent, seen)
		} else if k.Target == g.table.OID && slices.Equal(namesOf(g.table, k.Keys), primaryColumns(g.table)) {
			found = g.identities[key.identity()] // the state has deleted the subject, but not this row
		}
		if found || err != nil {
			return found, err
		}
	}
	return false, nil
}

// shownChanges returns a function like tablePair.net, which leaves out the rows of erased subjects.
func (r *repository) shownChanges(from, to state) (func(*tablePair) changes, error) {
	before, err := r.erasedIn(from)
	if err != nil {
		return nil, err
	}
	after, err := r.erasedIn(to)
	return func(p *tablePair) changes {
		return func(yield func(change, error) bool) {
			for c, err := range p.net() {
				erased := false
				if err == nil {
					erased, err = before.has(p.from, c.old)
				}
				if err == nil && !erased {
					erased, err = after.has(p.to, c.new)
				}
				if !erased && !yield(c, err) {
					return
				}
			}
		}
	}, err
}

// erasedEdits returns a function that recognizes the edits to rows of erased subjects.
func (m *merge) erasedEdits() (func(*tableMerge, edit) (bool, error), error) {
	var sides [3]*erasedRows
	for i, st := range []state{m.base, m.ours, m.theirs} {
		var err error
		if sides[i], err = m.r.erasedIn(st); err != nil {
			return nil, err
		}
	}
	return func(t *tableMerge, e edit) (erased bool, err error) {
		tables, rows := [3]*tableState{t.base, t.ours, t.theirs}, [3]row{e.base, e.ours, e.theirs}
		for i := 0; i < len(sides) && !erased && err == nil; i++ {
			erased, err = sides[i].has(tables[i], rows[i])
		}
		return erased, err
	}, nil
}
