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
// resets and merges erase them again, and closes their tables in a branch that still has them, and in the past (erasure_past.go).

// Erasure is set by the feature that erases subjects, which imports this package.
var Erasure struct {
	// Repeat erases a subject in the session's database, or what that has left of it.
	Repeat func(s ext.Session, table types.OID, key, shared string, borrowed []BorrowedKey) error
	// Implied returns the references of a table that no constraint declares.
	Implied func(catalog.Snapshot, *desc.Relation) []desc.ForeignKey
	// Completes reports whether a trigger is part of an erasure, and so fires in a restore too.
	Completes func(catalog.Snapshot, *desc.TriggerDef) bool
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
	// Without Key, Column has an address, which is a subject's if that has it in one of the columns Addresses. Created has the row's time.
	Addresses []string
	Created   string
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

// subject is an erased subject of which a state still has rows.
type subject struct {
	subjectName
	receipt
	relation *desc.Relation
	identity string // the fingerprint of its primary key
	inserted bool   // by a branch, so it may be another subject with the same key
	absent   bool   // the state lacks its own row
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

// erasures returns the present receipts of main and of the current branch, also if the session reads the past.
func (r *repository) erasures() (map[subjectName]receipt, error) {
	if r.receipts != nil {
		return r.receipts, nil
	}
	view, done, err := presentView(r.s)
	if err != nil {
		return nil, err
	}
	defer done()
	all := map[subjectName]receipt{}
	for _, d := range slices.Compact([]*desc.Database{r.root, r.current}) {
		c := r.catalog
		if c.Get(desc.ClassDatabase, d.OID) == nil { // it is being restored after its drop
			continue
		} else if c.Database() != d.OID || readsPast(r.s) {
			if c, err = r.s.CatalogOf(d.OID); err != nil {
				return nil, err
			}
		}
		if err := r.addReceipts(all, state{catalog: c, view: view}); err != nil {
			return nil, err
		}
	}
	r.receipts = all
	return all, nil
}

// unerased returns the erased subjects of which a state has rows. One whose key was used again after the erasure is another subject.
func (r *repository) unerased(st state) ([]subject, error) {
	present, absent, err := r.unrepeated(st)
	if err == nil {
		present, err = r.withoutMerged(st, present)
	}
	if err == nil {
		absent, err = r.newFinder(st).withRemains(absent)
	}
	return append(present, absent...), err
}

// unrepeated returns the subjects whose receipts a state lacks, in the order of their erasures: those whose rows it has, and the others.
func (r *repository) unrepeated(st state) (present, absent []subject, _ error) {
	receipts, err := r.erasures()
	if len(receipts) == 0 || st.catalog == nil || err != nil {
		return nil, nil, err
	}
	own, rows := map[subjectName]receipt{}, r.newFinder(st)
	if err := r.addReceipts(own, st); err != nil {
		return nil, nil, err
	}
	for name, receipt := range receipts {
		if repeated, found := own[name]; found && repeated.at >= receipt.at {
			continue
		}
		if s, err := rows.subject(name, receipt); err != nil {
			return nil, nil, err
		} else if s != nil {
			present = append(present, *s)
		} else if rel, _ := rows.table(name, receipt); rel != nil {
			absent = append(absent, subject{subjectName: name, receipt: receipt, relation: rel,
				identity: name.cells(primaryColumns(rel)).identity(), absent: true})
		}
	}
	for _, list := range [][]subject{present, absent} {
		slices.SortFunc(list, func(a, b subject) int { return cmp.Compare(a.at, b.at) })
	}
	return present, absent, nil
}

// withoutMerged leaves out the subjects whose keys have come back by a merge of main, which brings no receipts.
func (r *repository) withoutMerged(st state, list []subject) ([]subject, error) {
	if list == nil {
		return nil, nil
	}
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

// table finds the table of a receipt, or returns nil.
func (f *finder) table(name subjectName, receipt receipt) (*desc.Relation, error) {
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
	return rel, nil
}

// cells returns the key's values for the columns of a primary key.
func (name subjectName) cells(columns []string) (key row) {
	if len(columns) == 1 {
		return row{{name.key, true}}
	}
	var fields map[string]json.RawMessage
	_ = json.Unmarshal([]byte(name.key), &fields) // the table may have had another key, and no row matches then
	for _, column := range columns {
		text := string(fields[column])
		_ = json.Unmarshal(fields[column], &text) // only a string changes
		key = append(key, cell{text, true})
	}
	return key
}

// subject finds the row of a receipt, or returns nil.
func (f *finder) subject(name subjectName, receipt receipt) (*subject, error) {
	rel, err := f.table(name, receipt)
	columns := primaryColumns(rel)
	if columns == nil {
		return nil, err
	}
	t, found, err := f.find(rel, columns, name.cells(columns))
	if found == nil {
		return nil, err
	}
	return &subject{subjectName: name, receipt: receipt, relation: rel, identity: fingerprint(found, positionsOf(t.Desc, columns))}, nil
}

// eraseAgain erases the subjects of a state in the current branch.
func (r *repository) eraseAgain(st state, subjects []subject) error {
	if len(subjects) == 0 {
		return nil
	}
	now, err := r.s.Catalog()
	if err != nil {
		return err
	}
	var here []subject
	for _, s := range subjects {
		if s.relation = counterpart(s.relation, st.catalog, now); s.relation != nil {
			here = append(here, s)
		}
	}
	if err := r.checkFollowed(now, here); err != nil {
		return err
	}
	for _, s := range here {
		if err := Erasure.Repeat(r.s, s.relation.OID, s.key, s.shared, missingKeysOf(now, s).borrowed); err != nil {
			e := pgerr.Of(err)
			e.Where = cmp.Or(e.Where, "repeating an erasure in table "+s.table)
			return e
		}
	}
	return nil
}

// withOwnRow returns the subjects that are not absent.
func withOwnRow(subjects []subject) []subject {
	return slices.DeleteFunc(slices.Clone(subjects), func(s subject) bool { return s.absent })
}

// checkFollowed fails if the current branch has rows that refer to others by a lost key.
func (r *repository) checkFollowed(c catalog.Snapshot, subjects []subject) error {
	lost := missingKeysOf(c, withOwnRow(subjects)...).lost
	if lost == nil {
		return nil
	}
	view, err := r.txn.Newest(r.ctx)
	if err != nil {
		return err
	}
	defer view.Close()
	rows := r.newFinder(state{revision: r.working(), catalog: c, view: view})
	for _, k := range lost {
		refers, names := false, namesOf(k.table, k.columns)
		err := rows.each(k.table, func(t *tableState, r row) bool {
			refers = !slices.ContainsFunc(positionsOf(t.Desc, names), func(position int) bool { return !r.at(position).valid })
			return !refers
		})
		if err != nil {
			return err
		} else if refers {
			return errState("cannot find the rows of an erased subject in table \"%s\"", k.table.Name).WithDetail("%s", k.detail()).
				WithHint("In a branch that has these rows, add that foreign key, which may be NOT VALID, or set the column to null.")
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

// versionOf returns an upper bound of the last commit that has changed a table.
func versionOf(view kv.View, rel *desc.Relation) kv.Timestamp {
	if versions, ok := kv.As[kv.VersionedView](view); ok {
		version, _ := versions.StorageVersion(kv.StorageID(rel.Storage))
		return version
	}
	return ^kv.Timestamp(0)
}

// firstRead returns the index of the first need that reads one of some relations, or -1.
func firstRead(needs []*logical.Need, oids map[types.OID]bool) int {
	return slices.IndexFunc(needs, func(n *logical.Need) bool { return n.Privilege&desc.Select != 0 && oids[n.Relation] })
}

// checkErased refuses to read such a relation. c is the catalog of the session's branch.
func checkErased(s ext.Session, c, main catalog.Snapshot, needs []*logical.Need) error {
	receipts := receiptsTable(main)
	if receipts == nil || erasingIn(s).active || readsPast(s) {
		return nil
	}
	view, err := s.Store().Newest(s.Context())
	if err != nil {
		return err
	}
	defer view.Close()
	now := &closedTables{storage: receipts.Storage, version: versionOf(view, receipts)}
	type key struct{}
	last := c.Memo(key{}, func() any { return new(atomic.Pointer[closedTables]) }).(*atomic.Pointer[closedTables])
	if known := last.Load(); known != nil && known.storage == now.storage && known.version == now.version && firstRead(needs, known.oids) < 0 {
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
	now.oids = tablesOfSubjects(c, subjects)
	if now.version <= view.Snapshot() && !engine.SessionOf(s).Uncommitted() {
		last.Store(now)
	}
	if i := firstRead(needs, now.oids); i >= 0 {
		return errState("table \"%s\" may have rows of a subject that was erased in the branch %s", c.Relation(needs[i].Relation).Name, catalog.MainBranch).
			WithHint("As the owner of the database, run SELECT datapunk.repeat_erasures() in this branch.")
	}
	return nil
}

// tablesOfSubjects returns the tables that may lead to some subjects or have their records, with their partitions and what is derived from them.
func tablesOfSubjects(c catalog.Snapshot, subjects []subject) map[types.OID]bool {
	all, roots, borrowed := map[types.OID]bool{}, map[types.OID]bool{}, missingKeysOf(c, subjects...).borrowed
	for _, s := range subjects {
		if !roots[s.relation.OID] {
			maps.Copy(roots, leadingTo(c, s.relation, borrowed))
		}
	}
	for oid := range missingKeysOf(c, withOwnRow(subjects)...).unfollowed(c) {
		roots[oid] = true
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
