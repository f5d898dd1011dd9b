package admin

import (
	"cmp"
	"errors"
	"maps"
	"regexp"
	"slices"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/catalog/store"
	"datapunk/ext/datapunk"
	"datapunk/internal/pgerr"
	"datapunk/internal/setting"
	"datapunk/kv"
	"datapunk/server/backup"
	"datapunk/types"
	"datapunk/types/format"
)

// A table is recovered from retained MVCC versions, or else from a restored node. Either way a session reads it
// there, and this session recreates it by statements (recreate.go).

// namePart finds the parts of a name with dots.
var namePart = regexp.MustCompile(`"(?:[^"]|"")*"|[^."]+`)

// tableName takes a name apart; schema is "" if it has none.
func tableName(text string) (schema, table string, err error) {
	var parts []string
	for _, part := range namePart.FindAllString(text, -1) {
		parts = append(parts, format.SplitNames(part)...)
	}
	switch len(parts) {
	case 1:
		return "", parts[0], nil
	case 2:
		return parts[0], parts[1], nil
	}
	return "", "", pgerr.Newf(pgerr.InvalidName, "invalid name of a table: \"%s\"", text)
}

// dropSearch is the search for a dropped table.
type dropSearch struct {
	name    string
	in      []string             // the schemas that it may have been in; nil is any
	schemas map[types.OID]string // the names of those that were met
	table   *desc.Relation       // the last that fitted
}

// observe takes a schema or a dropped relation, and reports whether it is the table, as far as its schema is known.
func (d *dropSearch) observe(o desc.Object) bool {
	switch o := o.(type) {
	case *desc.Schema:
		d.schemas[o.OID] = cmp.Or(d.schemas[o.OID], o.Name)
	case *desc.Relation:
		if d.matches(o) {
			d.table = o
			return true
		}
	}
	return false
}

func (d *dropSearch) matches(r *desc.Relation) bool {
	schema, known := d.schemas[r.Schema]
	return r.Name == d.name && r.Kind == desc.Table && r.Persistence != desc.Temp && (d.in == nil || !known || slices.Contains(d.in, schema))
}

// Undrop implements datapunk.Admin. It takes the table of that name that was dropped last. Without a schema those of
// the search path come first.
func (a *Admin) Undrop(args datapunk.Restore) error {
	schema, name, err := tableName(args.Name)
	if err != nil {
		return err
	}
	now, err := a.env.Catalog()
	if err != nil {
		return err
	}
	d := &dropSearch{name: name, schemas: map[types.OID]string{}}
	for o := range now.All(desc.ClassSchema) {
		d.observe(o)
	}
	searches := [][]string{{schema}}
	if schema == "" {
		searches = [][]string{a.env.PathNames(), nil}
	}
	var kept kv.Timestamp
	var at backup.Moment
	for _, d.in = range searches {
		if kept, err = a.retainedDrop(d); err == nil && (kept == 0 || a.needsArchive(kept, d.table.OID)) {
			kept = 0
			at, err = a.archivedDrop(d)
		}
		if err != nil {
			return err
		} else if d.table != nil {
			break
		}
	}
	if d.table == nil {
		return pgerr.Newf(pgerr.UndefinedTable, "no dropped table \"%s\" is known", args.Name).
			WithDetail("A table is known if one transaction has committed it, and a later one its drop.").
			WithHint("Dropped tables are found for as long as datapunk.history says, and in the archive of datapunk.archive.")
	}
	if schema, known := d.schemas[d.table.Schema]; d.in == nil && known {
		a.inform("NOTICE", "the table was in schema \"%s\", which is not in the search path", schema)
	}
	if kept != 0 {
		at.Time = kept.Time()
	}
	from, done, err := a.pastReader(kept, "", at)
	if err != nil {
		return err
	}
	defer done()
	return a.recreateTable(from, d.table.OID, args.NewName, args.AcceptLoss)
}

// retainedDrop returns the timestamp before the last drop of the table, if the store still has that. Else it is 0.
func (a *Admin) retainedDrop(d *dropSearch) (before kv.Timestamp, err error) {
	view, err := a.env.Txn.Newest(a.ctx)
	if err != nil {
		return 0, err
	}
	defer view.Close()
	drops, err := store.Drops(a.ctx, view, a.env.Database.OID, kv.ScopeHorizon(a.node.DB, catalog.SnapshotScope(a.env.Database)))
	for _, oid := range slices.SortedFunc(maps.Keys(drops), func(a, b types.OID) int { return cmp.Compare(drops[b], drops[a]) }) {
		if err != nil || before != 0 {
			break
		}
		err = a.node.ReadAt(drops[oid]-1, func(then kv.View) error {
			o, err := store.ObjectIn(a.ctx, then, a.env.Database.OID, desc.ID{Class: desc.ClassRelation, OID: oid})
			r, _ := o.(*desc.Relation)
			if err != nil || r == nil || !d.matches(r) {
				return err
			}
			if o, err = store.ObjectIn(a.ctx, then, a.env.Database.OID, desc.ID{Class: desc.ClassSchema, OID: r.Schema}); err != nil {
				return err
			}
			if d.observe(o); d.observe(r) {
				before = drops[oid] - 1
			}
			return nil
		})
	}
	if errors.Is(err, kv.ErrTooOld) {
		return 0, nil
	}
	return before, err
}

// archivedDrop returns the point in time before the last such drop that the archive has, if there is one.
func (a *Admin) archivedDrop(d *dropSearch) (at backup.Moment, err error) {
	if setting.Archive.In(a.node.Settings) == "" {
		return at, nil
	}
	t, err := a.target("")
	if err != nil {
		return at, err
	}
	err = a.node.Backups.Flush(a.ctx)
	// A schema is dropped after its tables, so only the end of a search tells that it has found the table of another.
	for again := err == nil; again; again = err == nil && d.table != nil && !d.matches(d.table) {
		d.table = nil
		at, err = t.Before(a.ctx, a.node.Backups.Scratch, func(e *kv.Entry) (found bool, err error) {
			list, err := store.Dropped(e, a.env.Database.OID)
			for _, o := range list {
				found = d.observe(o) || found
			}
			return found, err
		})
	}
	return at, targetError(a.ctx, t, err)
}
