package session

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"datapunk/catalog/desc"
	"datapunk/catalog/store"
	"datapunk/internal/knob"
	"datapunk/internal/pgerr"
	"datapunk/kv"
	"datapunk/server/backup"
	"datapunk/server/client"
	"datapunk/types"
	"datapunk/types/format"
	"datapunk/types/vector"
)

// A table comes back from the past that the store still has, or else from a restored node. Either way a session reads it
// there, and this session makes it again by statements (undrop_steps.go).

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

// pastReader opens a session on the current database as it was: at a timestamp if the store still has that, else at a moment
// of a target.
func (s *Session) pastReader(ctx context.Context, kept kv.Timestamp, source string, at backup.Moment) (r *Session, done func(), err error) {
	then, remove := s.engine, func() {}
	if kept == 0 || source != "" || s.engine.inPast(kept, func(kv.View) error { return nil }) != nil {
		if then, remove, err = s.revive(ctx, source, at); err != nil {
			return nil, nil, err
		}
		kept = 0
	}
	path := s.pathNames()
	for i := range path {
		path[i] = format.QuoteIdent(path[i])
	}
	if r, err = then.reader(s.database.OID, kept, strings.Join(path, ", ")); err != nil {
		remove()
		return nil, nil, err
	}
	return r, func() { r.Close(); remove() }, nil
}

// texts runs a query whose columns are texts.
func (s *Session) texts(ctx context.Context, sql string) (rows [][]string, err error) {
	s.Attach(&client.Local{OnBatch: func(b *vector.Batch) error {
		for k := range b.Rows() {
			row := make([]string, len(b.Cols))
			for i, v := range b.Cols {
				if !v.Null(b.Row(k)) {
					row[i] = string(v.Bytes(b.Row(k)))
				}
			}
			rows = append(rows, row)
		}
		return nil
	}})
	if err = s.Simple(ctx, sql); err != nil {
		e := pgerr.Of(err)
		e.Position = 0 // within a text that the user never saw
		return nil, e
	}
	return rows, nil
}

// restoreTable is datapunk.restore_table(name, as_of, new_name, source).
func (s *Session) restoreTable(ctx context.Context, args given) error {
	at, err := s.momentOf(args, 1)
	if err != nil {
		return err
	}
	var kept kv.Timestamp
	if !at.Time.IsZero() {
		kept = kv.TimestampOf(at.Time)
	}
	from, done, err := s.pastReader(ctx, kept, args.text(3), at)
	if err != nil {
		return err
	}
	defer done()
	found, err := from.texts(ctx, "SELECT "+format.QuoteLiteral(args.text(0))+"::pg_catalog.regclass::pg_catalog.oid::pg_catalog.text")
	if err != nil {
		return err
	}
	oid, _ := strconv.ParseUint(found[0][0], 10, 32)
	return s.transplant(ctx, from, types.OID(oid), args.text(2))
}

// dropped is the search for a dropped table.
type dropped struct {
	name    string
	in      []string             // the schemas that it may have been in; nil is any
	schemas map[types.OID]string // the names of those that were met
	table   *desc.Relation       // the last that fitted
}

// meet takes a schema or a dropped relation, and tells whether it is the table, as far as its schema is known.
func (d *dropped) meet(o desc.Object) bool {
	switch o := o.(type) {
	case *desc.Schema:
		d.schemas[o.OID] = cmp.Or(d.schemas[o.OID], o.Name)
	case *desc.Relation:
		if d.fits(o) {
			d.table = o
			return true
		}
	}
	return false
}

func (d *dropped) fits(r *desc.Relation) bool {
	schema, known := d.schemas[r.Schema]
	return r.Name == d.name && r.Kind == desc.Table && r.Persistence != desc.Temp && (d.in == nil || !known || slices.Contains(d.in, schema))
}

// undrop is datapunk.undrop(name, new_name). It takes the table of that name that was dropped last. Without a schema those of
// the search path come first.
func (s *Session) undrop(ctx context.Context, args given) error {
	schema, name, err := tableName(args.text(0))
	if err != nil {
		return err
	}
	now, err := s.snapshot()
	if err != nil {
		return err
	}
	d := &dropped{name: name, schemas: map[types.OID]string{}}
	for o := range now.All(desc.ClassSchema) {
		d.meet(o)
	}
	searches := [][]string{{schema}}
	if schema == "" {
		searches = [][]string{s.pathNames(), nil}
	}
	var kept kv.Timestamp
	var at backup.Moment
	for _, d.in = range searches {
		if kept, err = s.keptDrop(ctx, d); kept == 0 && err == nil {
			at, err = s.archivedDrop(ctx, d)
		}
		if err != nil {
			return err
		} else if d.table != nil {
			break
		}
	}
	if d.table == nil {
		return pgerr.Newf(pgerr.UndefinedTable, "no dropped table \"%s\" is known", args.text(0)).
			WithDetail("A table is known if one transaction has committed it, and a later one its drop.").
			WithHint("Dropped tables are found for as long as datapunk.history says, and in the archive of datapunk.archive.")
	}
	if schema, known := d.schemas[d.table.Schema]; d.in == nil && known {
		s.inform("NOTICE", "the table was in schema \"%s\", which is not in the search path", schema)
	}
	if kept != 0 {
		at.Time = kept.Time()
	}
	from, done, err := s.pastReader(ctx, kept, "", at)
	if err != nil {
		return err
	}
	defer done()
	return s.transplant(ctx, from, d.table.OID, args.text(1))
}

// keptDrop is the timestamp before the last drop of the table, if the store still has that. Else it is 0.
func (s *Session) keptDrop(ctx context.Context, d *dropped) (before kv.Timestamp, err error) {
	view, err := s.txn.Newest(ctx)
	if err != nil {
		return 0, err
	}
	defer view.Close()
	drops, err := store.Drops(ctx, view, s.database.OID, s.engine.DB.Horizon())
	for _, oid := range slices.SortedFunc(maps.Keys(drops), func(a, b types.OID) int { return cmp.Compare(drops[b], drops[a]) }) {
		if err != nil || before != 0 {
			break
		}
		err = s.engine.inPast(drops[oid]-1, func(then kv.View) error {
			o, err := store.ObjectIn(ctx, then, s.database.OID, desc.ID{Class: desc.ClassRelation, OID: oid})
			r, _ := o.(*desc.Relation)
			if err != nil || r == nil || !d.fits(r) {
				return err
			}
			if o, err = store.ObjectIn(ctx, then, s.database.OID, desc.ID{Class: desc.ClassSchema, OID: r.Schema}); err != nil {
				return err
			}
			if d.meet(o); d.meet(r) {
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

// archivedDrop is the moment before the last such drop that the archive has, if there is one.
func (s *Session) archivedDrop(ctx context.Context, d *dropped) (at backup.Moment, err error) {
	if knob.Archive.In(s.engine.Configuration) == "" {
		return at, nil
	}
	t, err := s.target("")
	if err != nil {
		return at, err
	}
	err = s.engine.Backups.Flush(ctx)
	// A schema is dropped after its tables, so only the end of a search tells that it has found the table of another.
	for again := err == nil; again; again = err == nil && d.table != nil && !d.fits(d.table) {
		d.table = nil
		at, err = t.Before(ctx, s.engine.Backups.Scratch, func(e *kv.Entry) (found bool, err error) {
			list, err := store.Dropped(e, s.database.OID)
			for _, o := range list {
				found = d.meet(o) || found
			}
			return found, err
		})
	}
	return at, ofTarget(ctx, t, err)
}
