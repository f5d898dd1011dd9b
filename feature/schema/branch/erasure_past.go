package branch

import (
	"maps"
	"slices"
	"sync/atomic"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/ext"
	"datapunk/ext/engine"
	"datapunk/kv"
	"datapunk/kv/shard"
	"datapunk/sql/logical"
	"datapunk/types"
	"datapunk/types/datetime"
)

func readsPast(s ext.Session) bool { return s.Store().Options().Past != 0 }

// presentView opens the newest snapshot, also for a session that reads the past.
func presentView(s ext.Session) (view kv.View, done func(), err error) {
	if !readsPast(s) {
		if view, err = s.Store().Newest(s.Context()); err != nil {
			return nil, nil, err
		}
		return view, view.Close, nil
	}
	db, _ := engine.SessionOf(s).Node()
	own := db.NewSession()
	if routed, ok := own.(*shard.Session); ok {
		routed.Database = uint32(s.Database().OID)
	}
	if view, err = own.Begin(kv.TxnOptions{ReadOnly: true}).View(s.Context()); err != nil {
		own.Close()
		return nil, nil, err
	}
	return view, func() { view.Close(); own.Close() }, nil
}

// checkInPast implements ext.Extension.CheckInPast. It refuses to read the tables that have rows of subjects who were erased later.
func checkInPast(s ext.Session, c catalog.Snapshot, needs []*logical.Need) error {
	if !slices.ContainsFunc(needs, func(n *logical.Need) bool { return n.Relation >= desc.FirstUser }) {
		return nil
	}
	closed, err := closedInPast(s, c)
	if i := firstRead(needs, closed); i >= 0 {
		return errState("table \"%s\" may have had rows of a subject that was erased since that moment", c.Relation(needs[i].Relation).Name).
			WithHint("Create a branch of the moment with dolt_branch('name', 'main@{moment}'), and run SELECT datapunk.repeat_erasures() there.")
	}
	return err
}

// pastVersion identifies a moment, and the receipts of a database and of its main branch.
type pastVersion struct {
	moment   kv.Timestamp
	storages [2]uint32
	versions [2]kv.Timestamp
}

// closedInPast returns those tables. c is the catalog of the moment that the session reads.
func closedInPast(s ext.Session, c catalog.Snapshot) (map[types.OID]bool, error) {
	d, ok := c.Get(desc.ClassDatabase, s.Database().OID).(*desc.Database)
	if !ok {
		return nil, nil
	}
	var receipts []*desc.Relation
	for _, oid := range slices.Compact([]types.OID{catalog.RootOf(c, d).OID, d.OID}) {
		present, err := engine.SessionOf(s).CatalogOf(oid)
		if err != nil {
			return nil, err
		} else if rel := receiptsTable(present); rel != nil {
			receipts = append(receipts, rel)
		}
	}
	if receipts == nil {
		return nil, nil
	}
	present, done, err := presentView(s)
	if err != nil {
		return nil, err
	}
	defer done()
	version, settled := pastVersion{moment: s.Store().Options().Past}, true
	for i, rel := range receipts {
		version.storages[i], version.versions[i] = rel.Storage, versionOf(present, rel)
		settled = settled && version.versions[i] <= present.Snapshot()
	}
	type result struct {
		pastVersion
		closed map[types.OID]bool
	}
	last := c.Memo(pastVersion{}, func() any { return new(atomic.Pointer[result]) }).(*atomic.Pointer[result])
	if known := last.Load(); known != nil && known.pastVersion == version {
		return known.closed, nil
	}
	r := newRepository(s)
	if err := r.locate(d.OID); err != nil {
		return nil, err
	}
	view, err := r.txn.View(r.ctx)
	if err != nil {
		return nil, err
	}
	defer view.Close()
	// This is unerased without the merge base, which may have been released since.
	st := state{revision: r.working(), catalog: c, view: view}
	subjects, absent, err := r.unrepeated(st)
	if err != nil {
		return nil, err
	}
	moment := int64(datetime.TimestampOf(version.moment.Time()))
	later := slices.IndexFunc(absent, func(s subject) bool { return s.at >= moment })
	if later >= 0 { // their rows may have had other keys then
		subjects, absent = append(subjects, absent[later:]...), absent[:later]
	}
	if absent, err = r.newFinder(st).withRemains(absent); err != nil {
		return nil, err
	}
	closed := tablesOfSubjects(c, append(subjects, absent...))
	if settled {
		last.Store(&result{version, closed})
	}
	return closed, nil
}

// eraseRestored implements ext.Extension.BeforeRestore. It repeats the later erasures that concern the table.
func eraseRestored(s, restored ext.Session, table types.OID) error {
	r, err := openRepository(restored)
	if err != nil {
		return err
	}
	defer r.close()
	present := newRepository(s)
	present.root, present.current = r.root, r.current
	if present.catalog, err = s.Catalog(); err != nil {
		return err
	}
	if r.receipts, err = present.erasures(); len(r.receipts) == 0 {
		return err
	}
	st, err := r.open(r.working())
	if err != nil {
		return err
	}
	if err := r.checkSameKeys(st, table); err != nil {
		return err
	}
	subjects, err := r.unerased(st)
	if err != nil {
		return err
	}
	byTable := map[types.OID][]subject{}
	for _, s := range subjects {
		byTable[s.relation.OID] = append(byTable[s.relation.OID], s)
	}
	for oid, list := range byTable {
		if table != 0 && !tablesOfSubjects(st.catalog, list)[table] {
			subjects = slices.DeleteFunc(subjects, func(s subject) bool { return s.relation.OID == oid })
		}
	}
	if len(subjects) == 0 {
		return nil
	}
	if err := r.withoutTriggers(func() error { return r.eraseAgain(st, subjects) }); err != nil {
		return err
	}
	for _, oid := range slices.Sorted(maps.Keys(tablesOfSubjects(st.catalog, subjects))) {
		view := st.catalog.Relation(oid)
		if view.Kind != desc.MatView || view.Maintenance() != desc.Manual || view.BucketColumn() > 0 || view.View.Empty || table != 0 && table != oid {
			continue
		}
		name := ext.QualifiedName(st.catalog, view)
		if err := r.s.RunDDL("REFRESH MATERIALIZED VIEW " + name + " WITH NO DATA"); err != nil {
			return err
		}
		s.Notice(&ext.Error{Severity: "NOTICE", Code: "00000", Message: "materialized view " + name + " is restored without data, since it may have had erased rows",
			Hint: "Use the REFRESH MATERIALIZED VIEW command."})
	}
	return nil
}

// checkSameKeys fails if a restored state has another primary key for a table in which subjects were erased since. Their rows
// cannot be found then. table is the one to be restored, or 0 for all.
func (r *repository) checkSameKeys(st state, table types.OID) error {
	_, absent, err := r.unrepeated(st)
	for _, s := range absent {
		now := s.in.Relation(s.relation.OID)
		if now == nil || slices.Equal(primaryNumbers(now), primaryNumbers(s.relation)) {
			continue
		}
		if table == 0 || tablesOfSubjects(st.catalog, []subject{s})[table] {
			return errState("cannot find the rows of an erased subject in table \"%s\"", s.relation.Name).
				WithDetail("The table had another primary key at that moment.").WithHint("Restore a moment after the change of its key.")
		}
	}
	return err
}

// withoutTriggers runs fn while triggers are disabled. Their effects outside the database must not be repeated by a restore. Unlike
// session_replication_role, it keeps the actions of foreign keys. After an error the rollback enables them.
func (r *repository) withoutTriggers(fn func() error) error {
	x, err := r.s.DDL()
	if err != nil {
		return err
	}
	var triggers []*desc.TriggerDef
	for o := range r.catalog.All(desc.ClassTrigger) {
		if t := o.(*desc.TriggerDef); !Erasure.Completes(r.catalog, t) {
			disabled := *t
			disabled.Enabled, triggers = 'D', append(triggers, t)
			if err := x.Replace(t.ID(), &disabled); err != nil {
				return err
			}
		}
	}
	err = fn()
	for i := 0; i < len(triggers) && err == nil; i++ {
		err = x.Replace(triggers[i].ID(), triggers[i])
	}
	return err
}
