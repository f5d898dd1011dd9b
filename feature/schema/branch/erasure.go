package branch

import (
	"cmp"
	"encoding/json"
	"maps"
	"slices"
	"sync/atomic"

	"datapunk/catalog"
	"datapunk/catalog/derived"
	"datapunk/catalog/desc"
	"datapunk/ext"
	"datapunk/ext/engine"
	"datapunk/internal/pgerr"
	"datapunk/kv"
	"datapunk/sql/logical"
	"datapunk/types"
	"datapunk/types/vector"
)

// An erasure cannot change commits and other branches. Its receipt makes diffs leave the subject's rows out (erased_rows.go), makes
// resets and merges erase them again, and closes their tables in a branch that still has them.

// Erasure is set by the feature that erases subjects, which imports this package.
var Erasure struct {
	// Repeat erases a subject in the session's database, if that has it.
	Repeat func(s ext.Session, table types.OID, key, shared string, borrowed []BorrowedKey) error
	// Implied returns the references of a table that no constraint declares.
	Implied func(catalog.Snapshot, *desc.Relation) []desc.ForeignKey
	// Records returns nil for all but the tables whose rows are erased with subjects to which they have no key.
	Records func(catalog.Snapshot, *desc.Relation) *Records
}

// Records describes such a table.
type Records struct {
	// Subjects is the table of subjects, as receipts name it.
	Subjects string
	// Key returns the subject's key, given the text of Column. It is nil if a row alone does not tell.
	Column string
	Key    func(text string) string
}

func recordsOf(c catalog.Snapshot, rel *desc.Relation) *Records {
	if Erasure.Records == nil {
		return nil
	}
	return Erasure.Records(c, rel)
}

// subjectName is the table and the key of a receipt.
type subjectName struct{ table, key string }

type receipt struct {
	at      int64
	shared  string
	in      catalog.Snapshot // that resolves its table
	layouts []*layout        // also of the subject's earlier receipts
}

// subject is an erased subject that a state still has.
type subject struct {
	subjectName
	receipt
	relation *desc.Relation
	identity string // the fingerprint of its primary key
	inserted bool   // by a branch, so it may be another subject with the same key
}

func receiptsTable(c catalog.Snapshot) *desc.Relation {
	const name = "datapunk_compliance"
	schema := c.Find(desc.Lookup{Class: desc.ClassSchema, Name: name})
	if schema == nil || c.Find(desc.Lookup{Class: desc.ClassExtension, Name: name}) == nil {
		return nil
	}
	return c.RelationNamed(schema.ID().OID, "receipts")
}

// addReceipts adds the latest receipt of each subject that a state has.
func (r *repository) addReceipts(all map[subjectName]receipt, st state) error {
	t, err := r.openTable(st, receiptsTable(st.catalog))
	if t == nil || err != nil {
		return err
	}
	position := func(name string) int { return int(t.Desc.Number(name)) - 1 }
	at, table, key, shared, recorded := position("erased_at"), position("subject_table"), position("subject_key"), position("shared"), position("layout")
	t.numbers, t.live = nil, nil
	for _, i := range []int{at, table, key, shared, recorded} { // the other columns are large
		if i >= 0 {
			t.numbers, t.live = append(t.numbers, int16(i+1)), append(t.live, t.values[i])
		}
	}
	return scanAll(r.ctx, st.view.Scan(t.Storage().Span(), kv.ScanOptions{}), func(_, value []byte) error {
		row, err := t.decode(value)
		if err != nil {
			return err
		}
		name, found := subjectName{row[table].text, row[key].text}, receipt{vector.Of[int64](t.values[at])[0], row.at(shared).text, st.catalog, nil}
		earlier, known := all[name]
		if found.layouts = earlier.layouts; known && earlier.at >= found.at {
			found = earlier
		}
		l, err := r.parseLayout(row.at(recorded).text)
		if l != nil && !slices.Contains(found.layouts, l) {
			found.layouts = append(found.layouts, l)
		}
		all[name] = found
		return err
	})
}

// erasures returns the receipts of main and of the current branch.
func (r *repository) erasures() (map[subjectName]receipt, error) {
	if r.receipts != nil {
		return r.receipts, nil
	}
	view, err := r.txn.Newest(r.ctx)
	if err != nil {
		return nil, err
	}
	defer view.Close()
	all := map[subjectName]receipt{}
	if r.current != r.root {
		main, err := r.s.CatalogOf(r.root.OID)
		if err == nil {
			err = r.addReceipts(all, state{catalog: main, view: view})
		}
		if err != nil {
			return nil, err
		}
	}
	r.receipts = all
	return all, r.addReceipts(all, state{catalog: r.catalog, view: view})
}

// unerased returns the erased subjects that a state has. One whose key was used again after the erasure is another subject.
func (r *repository) unerased(st state) (list []subject, _ error) {
	receipts, err := r.erasures()
	if len(receipts) == 0 || st.catalog == nil || err != nil {
		return nil, err
	}
	own, rows := map[subjectName]receipt{}, r.newFinder(st)
	if err := r.addReceipts(own, st); err != nil {
		return nil, err
	}
	for name, receipt := range receipts {
		if repeated, found := own[name]; found && repeated.at >= receipt.at {
			continue
		}
		if s, err := rows.subject(name, receipt); err != nil {
			return nil, err
		} else if s != nil {
			list = append(list, *s)
		}
	}
	if list == nil {
		return nil, nil
	}
	slices.SortFunc(list, func(a, b subject) int { return cmp.Compare(a.at, b.at) })
	return r.withoutMerged(st, list)
}

// withoutMerged leaves out the subjects whose keys have come back by a merge of main, which brings no receipts.
func (r *repository) withoutMerged(st state, list []subject) ([]subject, error) {
	common := r.mergeBase(r.tipsOf(st.revision), r.branch(r.root.OID).tips())
	if common == nil || common == st.commit || common.Pin == 0 {
		return list, nil
	}
	scope := *r
	scope.closers = nil
	defer scope.close()
	base, err := scope.open(commitRevision(common))
	if err != nil {
		return nil, err
	}
	known, rows := map[subjectName]receipt{}, r.newFinder(base)
	err = r.addReceipts(known, base)
	var kept []subject
	for _, s := range list {
		inBase, failure := rows.subject(s.subjectName, s.receipt)
		err, s.inserted = cmp.Or(err, failure), inBase == nil
		if earlier, found := known[s.subjectName]; !found || earlier.at < s.at || inBase == nil {
			kept = append(kept, s)
		}
	}
	return kept, err
}

// checkInherited refuses a merge that would erase a row which a branch has inserted itself.
func checkInherited(subjects []subject) error {
	if i := slices.IndexFunc(subjects, func(s subject) bool { return s.inserted }); i >= 0 {
		return errState("a branch has inserted a row into table %s with the key of an erased subject", subjects[i].table).
			WithHint("If it is that subject, run SELECT datapunk.repeat_erasures() in the branch. Otherwise give the row another key.")
	}
	return nil
}

// subject finds the row of a receipt, or returns nil.
func (f *finder) subject(name subjectName, receipt receipt) (*subject, error) {
	c := f.st.catalog
	rel, known := f.named[name.table]
	if !known {
		then, err := f.r.findTable(receipt.in, name.table)
		if rel = counterpart(then, receipt.in, c); rel == nil && err == nil {
			rel, err = f.r.findTable(c, name.table)
		}
		if f.named[name.table] = rel; err != nil {
			return nil, err
		}
	}
	for _, l := range slices.Backward(receipt.layouts) { // the table had another name at the erasure
		rel = cmp.Or(rel, counterpart(receipt.in.Relation(l.Table), receipt.in, c), c.Relation(l.Table))
	}
	columns := primaryColumns(rel)
	if columns == nil {
		return nil, nil
	}
	key := row{{name.key, true}}
	if len(columns) > 1 {
		var fields map[string]json.RawMessage
		_ = json.Unmarshal([]byte(name.key), &fields) // the table may have had another key, and no row matches then
		key = nil
		for _, column := range columns {
			text := string(fields[column])
			_ = json.Unmarshal(fields[column], &text) // only a string changes
			key = append(key, cell{text, true})
		}
	}
	t, found, err := f.find(rel, columns, key)
	if found == nil {
		return nil, err
	}
	return &subject{subjectName: name, receipt: receipt, relation: rel, identity: fingerprint(found, positionsOf(t.Desc, columns))}, nil
}

// eraseAgain erases the subjects of a state in the current branch.
func (r *repository) eraseAgain(st state, subjects []subject) error {
	for _, s := range subjects {
		now := r.x.Writer.Snapshot()
		if rel := counterpart(s.relation, st.catalog, now); rel != nil {
			var borrowed []BorrowedKey
			for _, k := range r.borrowedKeys(st, s) {
				borrowed = borrow(borrowed, counterpart(st.catalog.Relation(k.Table), st.catalog, now),
					counterpart(st.catalog.Relation(k.Target), st.catalog, now), k.Columns, k.Keys)
			}
			if err := Erasure.Repeat(r.s, rel.OID, s.key, s.shared, borrowed); err != nil {
				e := pgerr.Of(err)
				e.Where = cmp.Or(e.Where, "repeating an erasure in table "+s.table)
				return e
			}
		}
	}
	return nil
}

// repeatErasures erases in the current branch what main has erased, and returns the number of subjects.
func (r *repository) repeatErasures(merging bool) (int, error) {
	if receipts, err := r.erasures(); len(receipts) == 0 || r.current == r.root {
		return 0, err
	}
	now, err := r.open(r.working())
	if err != nil {
		return 0, err
	}
	subjects, err := r.unerased(now)
	if err == nil && merging {
		err = checkInherited(subjects)
	}
	if err != nil {
		return 0, err
	}
	return len(subjects), r.eraseAgain(now, subjects)
}

// RepeatErasures implements datapunk.repeat_erasures.
func RepeatErasures(s ext.Session, _ ext.Row) (any, error) {
	r, err := lockRepository(s, "repeat_erasures")
	if err != nil {
		return nil, err
	}
	defer r.close()
	return r.repeatErasures(false)
}

// keepingErased runs apply, and erases the subjects that it may have brought back.
func (m *merge) keepingErased(apply func() error) error {
	subjects, err := m.r.unerased(m.theirs)
	rows := m.r.newFinder(m.ours)
	subjects = slices.DeleteFunc(subjects, func(s subject) bool {
		again, failure := rows.subject(s.subjectName, s.receipt)
		err = cmp.Or(err, failure)
		return again != nil // we have used the key again
	})
	if err = cmp.Or(err, checkInherited(subjects)); err == nil {
		err = apply()
	}
	if err != nil {
		return err
	}
	return m.r.eraseAgain(m.theirs, subjects)
}

// erasing is set in a session while it erases a subject, which it has to read for that.
type erasing struct{ active bool }

func (*erasing) Close()     {}
func (*erasing) Shareable() {}

func erasingIn(s ext.Session) *erasing {
	return s.State(extension+" erasure", func() ext.SessionState { return new(erasing) }).(*erasing)
}

// Erasing lets the session read erased subjects until end is called.
func Erasing(s ext.Session) (end func()) {
	e := erasingIn(s)
	was := e.active
	e.active = true
	return func() { e.active = was }
}

// closedTables are the relations of a branch that may have rows of erased subjects, as of a version of main's receipts.
type closedTables struct {
	storage uint32
	version kv.Timestamp
	oids    map[types.OID]bool
}

// checkErased refuses to read such a relation. c is the catalog of the session's branch.
func checkErased(s ext.Session, c, main catalog.Snapshot, needs []*logical.Need) error {
	receipts := receiptsTable(main)
	if receipts == nil || erasingIn(s).active {
		return nil
	}
	view, err := s.Store().Newest(s.Context())
	if err != nil {
		return err
	}
	defer view.Close()
	now := &closedTables{storage: receipts.Storage, version: ^kv.Timestamp(0)}
	if versions, ok := kv.As[kv.VersionedView](view); ok {
		now.version, _ = versions.StorageVersion(kv.StorageID(receipts.Storage))
	}
	closed := func(t *closedTables) int {
		return slices.IndexFunc(needs, func(n *logical.Need) bool { return n.Privilege&desc.Select != 0 && t.oids[n.Relation] })
	}
	type key struct{}
	last := c.Memo(key{}, func() any { return new(atomic.Pointer[closedTables]) }).(*atomic.Pointer[closedTables])
	if known := last.Load(); known != nil && known.storage == now.storage && known.version == now.version && closed(known) < 0 {
		return nil
	}
	r, err := openRepository(s)
	if err != nil {
		return err
	}
	defer r.close()
	st := state{revision: r.working(), catalog: c, view: view}
	subjects, err := r.unerased(st)
	if err != nil {
		return err
	}
	now.oids = tablesOfSubjects(c, subjects, r.borrowedKeys(st, subjects...))
	if now.version <= view.Snapshot() && !engine.SessionOf(s).Uncommitted() {
		last.Store(now)
	}
	if i := closed(now); i >= 0 {
		return errState("table \"%s\" may have rows of a subject that was erased in the branch %s", c.Relation(needs[i].Relation).Name, catalog.MainBranch).
			WithHint("As the owner of the database, run SELECT datapunk.repeat_erasures() in this branch.")
	}
	return nil
}

// tablesOfSubjects returns the tables that lead to some subjects or have their records, with their partitions and what is derived from them.
func tablesOfSubjects(c catalog.Snapshot, subjects []subject, borrowed []BorrowedKey) map[types.OID]bool {
	all, roots := map[types.OID]bool{}, map[types.OID]bool{}
	for _, s := range subjects {
		if !roots[s.relation.OID] {
			maps.Copy(roots, leadingTo(c, s.relation, borrowed))
		}
	}
	for o := range c.All(desc.ClassRelation) {
		if records := recordsOf(c, o.(*desc.Relation)); records != nil && slices.ContainsFunc(subjects, func(s subject) bool { return s.table == records.Subjects }) {
			roots[o.ID().OID] = true
		}
	}
	for oid := range roots {
		for _, rel := range append(derived.Copies(c, c.Relation(oid), ""), c.Relation(oid).InheritanceTree(c)...) {
			all[rel.OID] = true
		}
	}
	return all
}
