package session

import (
	"cmp"
	"context"
	"errors"
	"io"
	"maps"
	"regexp"
	"slices"
	"strconv"

	"datapunk/catalog/desc"
	"datapunk/catalog/store"
	"datapunk/internal/knob"
	"datapunk/internal/pgerr"
	"datapunk/kv"
	"datapunk/server/backup"
	"datapunk/server/client"
	"datapunk/sql/parser"
	"datapunk/types"
	"datapunk/types/format"
	"datapunk/types/vector"
)

// A table comes back from the past that the store still has, or else from a restored node. Either way a session reads it
// there, and this session makes it again by statements.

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
	if r, err = then.reader(s.database.OID, kept, knob.SearchPath.In(s)); err != nil {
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
	at, err := momentOf(args, 1)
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

// undrop is datapunk.undrop(name, new_name). It takes the table of that name that was dropped last.
func (s *Session) undrop(ctx context.Context, args given) error {
	schema, name, err := tableName(args.text(0))
	if err != nil {
		return err
	}
	now, err := s.snapshot()
	if err != nil {
		return err
	}
	var table types.OID
	meant := func(r *desc.Relation) bool {
		in := now.Schema(r.Schema) // nil if it was dropped too
		if r.Name != name || r.Kind != desc.Table || r.Persistence == desc.Temp || schema != "" && in != nil && in.Name != schema {
			return false
		}
		table = r.OID
		return true
	}
	kept, err := s.keptDrop(ctx, meant)
	var at backup.Moment
	if kept == 0 && err == nil {
		at, err = s.archivedDrop(ctx, meant)
	}
	if err != nil {
		return err
	} else if table == 0 {
		return pgerr.Newf(pgerr.UndefinedTable, "no dropped table \"%s\" is known", args.text(0)).
			WithHint("Dropped tables are found for as long as datapunk.history says, and in the archive of datapunk.archive.")
	}
	if kept != 0 {
		at.Time = kept.Time()
	}
	from, done, err := s.pastReader(ctx, kept, "", at)
	if err != nil {
		return err
	}
	defer done()
	return s.transplant(ctx, from, table, args.text(1))
}

// keptDrop is the timestamp before the last drop of a relation that is meant, if the store still has that. Else it is 0.
func (s *Session) keptDrop(ctx context.Context, meant func(*desc.Relation) bool) (before kv.Timestamp, err error) {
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
			r, err := store.RelationIn(ctx, then, s.database.OID, oid)
			if r != nil && meant(r) {
				before = drops[oid] - 1
			}
			return err
		})
	}
	if errors.Is(err, kv.ErrTooOld) {
		return 0, nil
	}
	return before, err
}

// archivedDrop is the moment before the last such drop that the archive has, if there is one.
func (s *Session) archivedDrop(ctx context.Context, meant func(*desc.Relation) bool) (at backup.Moment, err error) {
	if knob.Archive.In(s.engine.Configuration) == "" {
		return at, nil
	}
	t, err := s.target("")
	if err != nil {
		return at, err
	}
	if err = s.engine.Backups.Flush(ctx); err == nil {
		at, err = t.Before(ctx, s.engine.Backups.Scratch, func(e *kv.Entry) (bool, error) {
			list, err := store.Dropped(e, s.database.OID)
			return slices.ContainsFunc(list, meant), err
		})
	}
	return at, ofTarget(ctx, t, err)
}

// transplant makes a table of another session's here, within this one's transaction.
func (s *Session) transplant(ctx context.Context, from *Session, table types.OID, newName string) error {
	then, err := from.snapshot()
	if err != nil {
		return err
	}
	r := then.Relation(table)
	if r == nil || r.Kind != desc.Table || r.OID < desc.FirstUser || r.Persistence == desc.Temp {
		return pgerr.New(pgerr.WrongObjectType, "only a table that is not temporary can be restored")
	}
	if newName != "" {
		schema, name, err := tableName(newName)
		if err != nil {
			return err
		}
		newName = format.QuoteIdent(cmp.Or(schema, then.Schema(r.Schema).Name)) + "." + format.QuoteIdent(name)
	}
	steps, err := from.texts(ctx, `SET search_path = ''; BEGIN ISOLATION LEVEL REPEATABLE READ; `+backup.TableSteps(table, newName))
	if err != nil {
		return err
	}
	results, encoding := s.results, s.encoding
	local := &client.Local{OnNotice: results.Notice}
	defer func() { s.results, s.encoding = results, encoding }()
	s.results, s.encoding = local, from.encoding
	for _, setting := range []string{`search_path=""`, "array_nulls=on", "standard_conforming_strings=on", "xmloption=content"} {
		restore, err := s.override(setting)
		if err != nil {
			return err
		}
		defer restore()
	}
	for _, step := range steps {
		kind, statement, source := step[0], step[2], step[3]
		owner, _ := strconv.ParseUint(step[1], 10, 32)
		run := func() error {
			if owner != 0 && (kind == "O" || kind == "c") { // these run functions that the owner chose
				defer s.forOwner(types.OID(owner))()
			}
			return s.runAll(ctx, statement)
		}
		switch kind {
		case "m":
			err = run()
		case "c":
			err = local.Pipe(func(w io.Writer) error {
				from.Attach(&client.Local{Out: w})
				return from.Simple(ctx, source)
			}, run)
		default:
			err = s.attempt(ctx, statement, run)
		}
		if pgerr.Is(err, pgerr.DuplicateTable) && newName == "" {
			return pgerr.Of(err).WithHint("Give it a new_name.")
		} else if err != nil {
			return err
		}
	}
	return nil
}

// runAll runs the statements of a text within the one that runs.
func (s *Session) runAll(ctx context.Context, sql string) error {
	list, err := parser.Parse(sql)
	for i := range list {
		if err == nil {
			_, err = s.run(ctx, sql, &list[i])
		}
		if err == nil {
			err = s.finishStatement()
		}
	}
	if err != nil {
		e := pgerr.Of(s.translate(ctx, err))
		e.Position = 0
		return e
	}
	return nil
}

// attempt undoes a step that fails, and warns of it.
func (s *Session) attempt(ctx context.Context, statement string, run func() error) error {
	at := len(s.savepoints)
	s.mark("")
	defer s.release(at)
	failure := run()
	if failure == nil || ctx.Err() != nil {
		return failure
	}
	s.notice(&pgerr.Error{Severity: "WARNING", Code: pgerr.Warning, Message: "a part of the table was left out: " + pgerr.Of(failure).Message, Detail: statement})
	return s.backTo(at)
}
