package branch

import (
	"cmp"
	"maps"
	"slices"

	"datapunk/catalog"
	"datapunk/catalog/derived"
	"datapunk/catalog/desc"
	"datapunk/catalog/privilege"
	"datapunk/catalog/system"
	"datapunk/executor/largeobject"
	"datapunk/ext"
	"datapunk/ext/object"
	"datapunk/internal/pgerr"
	"datapunk/kv"
	"datapunk/types"
)

func resetCommand(r *repository, words []string) (any, error) {
	line, err := parseOptions("dolt_reset", words, option{long: "hard"}, option{long: "soft"})
	if err != nil {
		return nil, err
	} else if len(line.operands) > 1 || len(line.values) > 1 {
		return nil, errInvalid("dolt_reset takes either --hard or --soft, and one commit")
	}
	rev, err := r.resolve(append(line.operands, "HEAD")[0])
	if err != nil {
		return nil, err
	}
	var target *commit
	if rev.database != nil && rev.database != r.current && rev.moment.IsZero() {
		target, err = r.snapshot(rev.database, "Reset to "+rev.text)
	} else {
		target, err = r.commitOf(rev)
	}
	if err != nil {
		return nil, err
	}
	b := r.branch(r.current.OID)
	if !line.has("hard") { // the rows still descend from the old head
		*b = branchState{Head: target.Hash, Snapshots: slices.DeleteFunc(b.tips(), func(hash string) bool { return hash == target.Hash })}
		for _, c := range r.ancestors(b.Snapshots...) {
			c.Automatic = c.Automatic || c.Database == r.current.OID && c.Time.After(target.Time)
		}
		return 0, nil
	}
	base, head := r.mergeBase(b.tips(), []string{target.Hash}), r.commits[b.Head]
	*b = branchState{Head: target.Hash}
	if err := r.restore(target, head); err != nil {
		return nil, err
	}
	return 0, r.followConfiguration(base, target)
}

// restore replaces the objects and rows of the current branch by those of a commit. A relation whose entries differ becomes a fork.
func (r *repository) restore(target, head *commit) error {
	slots, err := r.s.System("SELECT slot_name::text FROM pg_replication_slots WHERE datoid = $1::oid", r.current.OID)
	if err != nil {
		return err
	} else if len(slots) > 0 {
		return errState("cannot reset a branch that has replication slot \"%s\"", slots[0].Text(0)).WithDetail("Its consumer would not see the changes.")
	}
	want, err := r.open(commitRevision(target))
	if err != nil {
		return err
	}
	if err := r.lockAllRelations(); err != nil {
		return err
	}
	have, err := r.open(r.working())
	if err != nil {
		return err
	}
	if err := r.checkCredentials(want, have); err != nil {
		return err
	}
	p := &restoration{r: r, want: want, have: have, replaced: map[uint32]bool{}}
	if err := p.plan(); err != nil {
		return err
	}
	if err := p.checkUntracked(head); err != nil {
		return err
	}
	erased, err := r.unerased(want)
	if err != nil {
		return err
	}
	before, mark := r.x.Writer.Snapshot(), r.x.Writer.Mark()
	if err := object.Reset(r.objects(have), r.objects(want), p.apply); err != nil {
		return err
	}
	if err := r.announce("RESET BRANCH", "dolt_reset", before, mark); err != nil {
		return err
	}
	if err := r.repeatRepairs(want, have); err != nil {
		return err
	}
	if err := r.eraseAgain(want, erased); err != nil || len(p.replaced) == 0 {
		return err
	}
	return r.advanceSequences(want, func(sequence *desc.Relation) bool {
		return privilege.Inherits(have.catalog, r.s.User().OID, sequence.Owner)
	})
}

// repeatRepairs runs ext.Extension.Repairs of the extensions that were migrated since a restored state.
func (r *repository) repeatRepairs(want, have state) error {
	for o := range want.catalog.All(desc.ClassExtension) {
		then, registered := o.(*desc.Extension), ext.Find(o.Lookup().Name)
		if now, _ := have.catalog.Find(then.Lookup()).(*desc.Extension); registered == nil || now == nil || now.Migrations <= then.Migrations {
			continue
		}
		for _, sql := range registered.Repairs {
			if err := r.s.As(desc.Superuser, func() error { _, err := r.s.Run(ext.Query{SQL: sql}); return err }); err != nil {
				return err
			}
		}
	}
	return nil
}

// lockAllRelations locks the permanent relations of the current branch exclusively, including those created meanwhile.
func (r *repository) lockAllRelations() error {
	for locked, more := map[types.OID]bool{}, true; more; {
		more = false
		c := r.x.Writer.Snapshot()
		for o := range c.All(desc.ClassRelation) {
			rel := o.(*desc.Relation)
			if rel.OID < desc.FirstUser || locked[rel.OID] || c.Schema(rel.Schema).Temp {
				continue
			}
			if err := r.x.LockToReplace(rel.ID()); err != nil {
				return err
			}
			locked[rel.OID], more = true, true
		}
	}
	return nil
}

// restoration is a hard reset.
type restoration struct {
	r                *repository
	want, have       state
	wanted, existing map[desc.ID]desc.Object
	changed          []desc.ID
	replaced         map[uint32]bool // the wanted storages that have to be forked
	sameLargeObjects bool
}

// plan finds the objects to change, and checks that the user owns them.
func (p *restoration) plan() (err error) {
	if p.wanted, err = p.r.restorable(p.want); err != nil {
		return err
	}
	if p.existing, err = versioned(p.have.catalog); err != nil {
		return err
	}
	p.keepExtensions()
	all := maps.Clone(p.existing)
	maps.Copy(all, p.wanted)
	for _, id := range slices.SortedFunc(maps.Keys(all), func(a, b desc.ID) int {
		return cmp.Or(cmp.Compare(a.Class, b.Class), cmp.Compare(a.OID, b.OID), cmp.Compare(a.Sub, b.Sub))
	}) {
		same, err := p.sameEntries(id)
		if err != nil {
			return err
		}
		if same && sameDefinition(p.wanted[id], p.existing[id]) {
			continue
		}
		if err := p.checkOwner(id); err != nil {
			return err
		}
		p.changed = append(p.changed, id)
	}
	if p.sameLargeObjects, err = p.r.sameLargeObjects(p.want, p.have); err == nil && !p.sameLargeObjects && !p.r.s.Superuser() {
		err = pgerr.New(pgerr.InsufficientPrivilege, "must be superuser to reset large objects")
	}
	return cmp.Or(err, p.checkTemporary())
}

// keepExtensions exempts what the server has installed or migrated by itself. Package ext/object resets the rows there.
func (p *restoration) keepExtensions() {
	var keep func(catalog.Snapshot, desc.ID)
	keep = func(c catalog.Snapshot, id desc.ID) {
		delete(p.wanted, id)
		delete(p.existing, id)
		for _, part := range c.Dependents(id) {
			r := c.Relation(part.OID)
			if desc.CommentedClass(part.Class) != 0 || id.Class == desc.ClassRelation &&
				(part.Class == desc.ClassTrigger || part.Class == desc.ClassStatistics || r != nil && r.Index != nil && r.Index.Table == id.OID) {
				keep(c, part)
			}
		}
	}
	for o := range p.have.catalog.All(desc.ClassExtension) {
		have, registered := o.(*desc.Extension), ext.Find(o.Lookup().Name)
		want, _ := p.want.catalog.Find(have.Lookup()).(*desc.Extension)
		migrated := registered != nil && want != nil && want.OID == have.OID && want.Version == have.Version && want.Schema == have.Schema &&
			(want.NoDefaultGrants != have.NoDefaultGrants || len(registered.Kinds)+len(registered.Migrations) > 0 && !sameDefinition(want, have))
		if !migrated && (want != nil || !object.OnDemand(have.Name)) {
			continue
		}
		for c, e := range map[catalog.Snapshot]*desc.Extension{p.have.catalog: have, p.want.catalog: cmp.Or(want, have)} {
			for _, id := range append([]desc.ID{e.ID()}, e.Members...) {
				keep(c, id)
				if p.want.catalog.Get(id.Class, id.OID) == nil || p.have.catalog.Get(id.Class, id.OID) == nil {
					keep(c, desc.ID{Class: desc.GrantsClass(id.Class), OID: id.OID}) // a migration has created the member, with its privileges
				}
			}
		}
	}
}

// objects returns the objects of features in a state.
func (r *repository) objects(st state) object.Source {
	return object.Source{Session: r.s, Catalog: st.catalog, View: st.view}
}

// sameEntries reports whether an object can keep its storage. Sequences are not rewound, nor are the tables of extensions.
func (p *restoration) sameEntries(id desc.ID) (same bool, err error) {
	want, _ := p.wanted[id].(*desc.Relation)
	have, _ := p.existing[id].(*desc.Relation)
	switch {
	case want == nil || want.Storage == 0 || id.OID < desc.FirstUser:
		return true, nil
	case have == nil || have.Storage == 0:
	case !slices.EqualFunc(want.Columns, have.Columns, sameSlot): // column segments would not fit
	case want.Kind == desc.SequenceKind, p.extensionState(want):
		return true, nil
	default:
		differences, err := p.r.txn.Forks().Compare(kv.Revision{View: p.want.view, Storage: kv.StorageID(want.Storage)},
			kv.Revision{View: p.have.view, Storage: kv.StorageID(have.Storage)})
		if err != nil {
			return false, err
		}
		defer differences.Close()
		if d, err := differences.Next(p.r.ctx); err != nil || d == nil && p.sharesAlike(want, have) {
			return err == nil, err
		}
	}
	p.replaced[want.Storage] = true
	return false, nil
}

func sameSlot(a, b desc.Column) bool { return a.Type == b.Type && a.Dropped == b.Dropped }

// sharesAlike reports whether an index shares the storage of its table in both states or in neither.
func (p *restoration) sharesAlike(want, have *desc.Relation) bool {
	return want.Index == nil ||
		(p.want.catalog.Relation(want.Index.Table).Primary == want.OID) == (p.have.catalog.Relation(have.Index.Table).Primary == have.OID)
}

// extensionState reports whether a relation belongs to a table of an extension that has not changed.
func (p *restoration) extensionState(rel *desc.Relation) bool {
	table := rel.ID()
	if rel.Index != nil {
		table.OID = rel.Index.Table
	}
	return system.ExtensionOf(p.want.catalog, table) != nil && sameDefinition(p.wanted[table], p.existing[table])
}

func (p *restoration) checkOwner(id desc.ID) error {
	if id.Class == desc.ClassStatistics {
		return nil
	}
	for c, o := range map[catalog.Snapshot]desc.Object{p.want.catalog: p.wanted[id], p.have.catalog: p.existing[id]} {
		if state, ok := o.(*desc.Relation); ok && state.Dataflow != nil { // it is a part of its view
			o = c.Relation(state.Dataflow.View)
		}
		if o != nil && !privilege.Inherits(p.have.catalog, p.r.s.User().OID, ownerOf(c, o)) {
			return pgerr.New(pgerr.InsufficientPrivilege, "must be owner of every object that the reset changes").
				WithDetail("Object %d of class %d, \"%s\", belongs to another role.", id.OID, id.Class, o.Lookup().Name)
		}
	}
	return nil
}

// checkUntracked refuses to drop a table with rows that the head, which may be nil, does not have either.
func (p *restoration) checkUntracked(head *commit) error {
	c, known := p.have.catalog, []catalog.Snapshot{p.want.catalog}
	if head != nil && head.Pin != 0 {
		st, err := p.r.open(commitRevision(head))
		if err != nil {
			return err
		}
		known = append(known, st.catalog)
	}
	for _, id := range p.changed {
		table, _ := p.existing[id].(*desc.Relation)
		if table == nil || p.wanted[id] != nil || table.Kind != desc.Table || table.Storage == 0 {
			continue
		}
		root := table.Root(c)
		if system.ExtensionOf(c, root.ID()) != nil || derived.IsCopy(root) ||
			slices.ContainsFunc(known, func(in catalog.Snapshot) bool { return counterpart(root, c, in) != nil }) {
			continue
		}
		if filled, err := p.r.rowsDiffer(state{}, p.have, relationPair{to: table}); err != nil {
			return err
		} else if filled {
			return errState("cannot reset table %s, whose rows are in no commit", displayName(c, root)).WithHint("Drop or truncate it first, or commit it.")
		}
	}
	return nil
}

// checkTemporary refuses to change what a temporary object depends on.
func (p *restoration) checkTemporary() error {
	temporary := temporaryObjects(p.have.catalog)
	for _, id := range p.changed {
		if sameDefinition(p.wanted[id], p.existing[id]) && p.have.catalog.Relation(id.OID) == nil {
			continue
		}
		for _, dependent := range p.have.catalog.Dependents(id) {
			if dependent.Sub = 0; temporary[dependent] {
				return pgerr.Newf(pgerr.DependentObjectsStillExist, "cannot reset \"%s\" because a temporary object depends on it", p.existing[id].Lookup().Name)
			}
		}
	}
	return nil
}

func (p *restoration) apply() error {
	r, f := p.r, p.r.newForker(p.want, p.want)
	inUse := map[uint32]bool{}
	for id, o := range p.wanted {
		want, ok := o.(*desc.Relation)
		switch have, _ := p.existing[id].(*desc.Relation); {
		case !ok || id.OID < desc.FirstUser || want.Storage == 0:
		case !p.replaced[want.Storage]:
			want.Storage, inUse[have.Storage] = have.Storage, true
			if want.Index != nil && have.Index != nil { // the layout belongs to the storage, and REINDEX may have changed it
				index := *want.Index
				index.PostingLists, index.Compact, index.BareKeys = have.Index.PostingLists, have.Index.Compact, have.Index.BareKeys
				want.Index = &index
			}
		default:
			if err := f.renew(want); err != nil {
				return err
			}
			if !slices.Contains(p.changed, id) { // it shares a storage that is replaced
				p.changed = append(p.changed, id)
			}
		}
	}
	for _, o := range p.existing {
		if have, ok := o.(*desc.Relation); ok && have.OID >= desc.FirstUser && have.Storage != 0 && !inUse[have.Storage] {
			inUse[have.Storage] = true
			r.txn.DropStorage(kv.StorageID(have.Storage))
		}
	}
	for _, id := range p.changed {
		if p.wanted[id] == nil && id.Class != desc.ClassStatistics { // waits for those who are making something depend on it
			if err := r.x.LockToReplace(id); err != nil {
				return err
			}
		}
		if err := r.x.Replace(id, p.wanted[id]); err != nil {
			return err
		}
	}
	if p.sameLargeObjects {
		return nil
	}
	if err := (largeobject.Objects{Txn: r.txn, Database: r.current.OID, Wait: r.lockWait()}).Forget(r.ctx); err != nil {
		return err
	}
	return r.copyLargeObjects(p.want, r.current.OID)
}

// announce reports catalog changes that no DDL statement has made to the other extensions, which may refuse them.
func (r *repository) announce(tag, function string, before catalog.Snapshot, mark int) error {
	r.txn.NextCommand()
	c := &ext.DDLCommand{Tag: tag, Text: "SELECT " + function + "(…)", Before: before, After: r.x.Writer.Snapshot(), Nested: true}
	_, c.Changed = r.x.Writer.Since(mark)
	for _, e := range ext.All() {
		if e.DDL != nil && e.Name != extension && len(c.Changed) > 0 {
			if err := e.DDL(r.s, c); err != nil {
				return err
			}
		}
	}
	return nil
}
