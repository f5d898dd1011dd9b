package realtime

import (
	"slices"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/ext"
	"datapunk/internal/pgerr"
	"datapunk/internal/sliceutil"
	"datapunk/internal/textutil"
	"datapunk/kv"
)

// elsewhere is the result of ReadVersion after a read of a foreign or distributed table, whose past is out of reach.
const elsewhere = ^kv.Timestamp(0)

// judgeOutdated decides again on the versions whose commits are not later than read, when the tables that the policies use last changed.
// Each is replaced by its row as the subscriber could read it at the time: just before the commit if it is old, and else just after it.
func (v *view) judgeOutdated(s ext.Session, read kv.Timestamp, before catalog.Snapshot) error {
	outdated := slices.DeleteFunc(v.versions, func(x *version) bool { return x.commit > read })
	if len(outdated) == 0 {
		return nil
	}
	if read == elsewhere {
		return v.restrict(s, outdated)
	}
	bySnapshot := map[kv.Timestamp][]*version{}
	for _, x := range outdated {
		at := x.commit
		if x.old {
			at--
		}
		bySnapshot[at] = append(bySnapshot[at], x)
	}
	for at, versions := range bySnapshot {
		err := evaluateAt(s, at, func() error { return v.reread(s, versions) })
		if pgerr.Is(err, pgerr.FeatureNotSupported) { // the table itself is distributed
			return v.restrict(s, outdated)
		} else if err != nil {
			return err
		}
	}
	if replaced, err := usesReplacedStorage(s, before, v.snapshot); err != nil || !replaced {
		return err
	}
	return v.restrict(s, outdated)
}

// evaluateAt makes the statements of fn read a snapshot that the feed keeps (R4).
func evaluateAt(s ext.Session, at kv.Timestamp, fn func() error) error {
	txn := s.Store()
	present, past := txn.Options(), txn.Options()
	past.Snapshot = at
	txn.SetOptions(past)
	defer txn.SetOptions(present)
	return s.Try(fn)
}

// usesReplacedStorage reports whether the transaction has read a table whose storage, or that of an index, is not the same in both
// catalogs. An older snapshot finds nothing in a new storage.
func usesReplacedStorage(s ext.Session, before, now catalog.Snapshot) (bool, error) {
	if before.Version() == now.Version() {
		return false, nil
	}
	locked, err := s.System("SELECT relation FROM pg_locks WHERE pid = pg_backend_pid() AND locktype = 'relation'")
	for o := range now.All(desc.ClassRelation) {
		r := o.(*desc.Relation)
		if old := before.Relation(r.OID); r.Storage == 0 || old != nil && old.Storage == r.Storage {
			continue
		}
		table := r.OID
		if r.Index != nil {
			table = r.Index.Table
		}
		if slices.ContainsFunc(locked, func(row ext.Row) bool { return row.Int(0) == int64(table) }) {
			return true, nil
		}
	}
	return false, err
}

// restrict is for versions that can be judged only by the present. The old one of an update is withheld, and a new one is replaced by the
// row that the subscriber can read now. A deleted one is an error: to send it could reveal it, and to withhold it could lose it.
func (v *view) restrict(s ext.Session, versions []*version) error {
	var current []*version
	for _, x := range versions {
		switch {
		case !x.old:
			current = append(current, x)
		case x.deleted && slices.ContainsFunc(v.bindings, func(b binding) bool { return b.wants("DELETE") }):
			return pgerr.Newf(pgerr.TRSerializationFailure, "cannot tell who could see a deleted row of %q: a table that its policies use is foreign or "+
				"distributed, or was truncated, rewritten or indexed since the commit", v.table.Name)
		default:
			x.record = nil
		}
	}
	return v.reread(s, current)
}

// reread replaces versions by the rows of the table that have their keys.
func (v *view) reread(s ext.Session, versions []*version) error {
	for _, x := range versions {
		x.record, x.matches = nil, nil
	}
	v.versions = versions
	table := ext.QualifiedName(v.snapshot, v.table) + " present"
	if list := quoteNames(v.primary); v.primary != nil {
		return v.query(s, "(SELECT "+ordinal+", "+list+" FROM versions) versions JOIN "+table+" USING ("+list+")")
	}
	all := sliceutil.Map(v.readable, func(i int) string { return v.columns[i].Name })
	row := "ROW(" + quoteNames(all) + ")::pg_catalog.text"
	return v.query(s, "versions WHERE "+row+" IN (SELECT "+row+" FROM "+table+")")
}

// readableKey returns the columns of the primary key, or nil unless the subscriber may read them all.
func (v *view) readableKey() (names []string) {
	for _, u := range v.table.Uniques {
		if u.Primary {
			for _, number := range u.Columns {
				names = append(names, v.table.Columns[number-1].Name)
			}
		}
	}
	if slices.ContainsFunc(names, func(name string) bool { return v.find(name) < 0 }) {
		return nil
	}
	return names
}

func quoteNames(names []string) string {
	return textutil.Commas(names, ext.QuoteName)
}
