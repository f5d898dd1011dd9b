package session

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strconv"
	"time"

	"datapunk/catalog/desc"
	"datapunk/executor/ddl"
	"datapunk/internal/knob"
	"datapunk/internal/oserr"
	"datapunk/internal/pgerr"
	"datapunk/kv"
	"datapunk/server/backup"
	"datapunk/server/identity"
	"datapunk/types"
	"datapunk/types/format"
)

// Backups is what a node does for the procedures that back up and restore.
type Backups struct {
	*backup.Keeper
	// Revive restores the node as it was at a moment, beside the living one and for reading. done removes it again.
	Revive func(context.Context, *backup.Target, backup.Moment) (then *Engine, r backup.Restored, done func(), err error)
}

func (s *Session) inform(severity, format string, args ...any) {
	s.notice(&pgerr.Error{Severity: severity, Code: pgerr.SuccessfulCompletion, Message: fmt.Sprintf(format, args...)})
}

// target is the one of a name, or the archive's for "".
func (s *Session) target(name string) (*backup.Target, error) {
	if name = cmp.Or(name, knob.Archive.In(s.engine.Configuration)); name == "" {
		return nil, pgerr.New(pgerr.ObjectNotInPrerequisiteState, "no backup target is named, and datapunk.archive is not set")
	}
	return backup.Open(name)
}

// ofTarget words what went wrong with a target.
func ofTarget(ctx context.Context, t *backup.Target, err error) error {
	if e := (*pgerr.Error)(nil); err == nil || errors.As(err, &e) || ctx.Err() != nil {
		return err
	}
	code, _ := oserr.Describe(err)
	return pgerr.Newf(code, "could not use %s: %v", t.Name, err)
}

// backup is datapunk.backup(target, keep).
func (s *Session) backup(ctx context.Context, args given) error {
	t, err := s.target(args.text(0))
	if err != nil {
		return err
	}
	keep := time.Duration(args.micros(1)) * time.Microsecond
	if !args[1].Null(0) && keep <= 0 {
		return pgerr.New(pgerr.InvalidParameterValue, "keep must be above zero")
	}
	m, err := s.engine.Backups.Backup(ctx, t, keep)
	if err == nil {
		s.inform("NOTICE", "%s of %s has %s, for which %s were stored", m.Name, t.Name, backup.Bytes(m.Size()), backup.Bytes(m.Added))
		if m.Expired > 0 {
			s.inform("NOTICE", "%d backups from before %s were removed", m.Expired, m.Time.Add(-keep).Format(asOfLayout))
		}
		_ = identity.LastBackup.Store(ctx, s.engine.DB, m.Time) // only for datapunk status; a follower cannot record it
	}
	return ofTarget(ctx, t, err)
}

// momentOf is an argument as_of; null is the latest moment.
func (s *Session) momentOf(args given, i int) (at backup.Moment, err error) {
	if args[i].Null(0) {
		return at, nil
	}
	if micros := args.micros(i); micros > unixEpoch && micros < 1<<62 {
		at.Time = timeOf(micros)
		return at, at.CheckPast(s.engine.Backups.Clock.Now())
	}
	return at, pgerr.New(pgerr.InvalidParameterValue, "as_of is out of range")
}

// revive restores the node of a moment from a target.
func (s *Session) revive(ctx context.Context, source string, at backup.Moment) (then *Engine, done func(), err error) {
	if s.readOnly {
		return nil, nil, notReadOnly("a restore")
	}
	t, err := s.target(source)
	if err != nil {
		return nil, nil, err
	}
	if err := s.engine.Backups.Flush(ctx); err != nil && ctx.Err() == nil {
		s.inform("WARNING", "the newest commits are not in the archive: %v", err)
	}
	then, r, done, err := s.engine.Backups.Revive(ctx, t, at)
	if err == nil {
		s.inform("NOTICE", "restored from %s with %d commits of the archive, up to %s", r.Backup.Name, r.Commits, r.Last.UTC().Format(asOfLayout))
		for _, doubt := range r.Doubts {
			s.notice(&pgerr.Error{Severity: "WARNING", Code: pgerr.Warning, Message: doubt.Message, Detail: doubt.Detail, Hint: doubt.Hint})
		}
	}
	return then, done, ofTarget(ctx, t, err)
}

// restoreDatabase is datapunk.restore_database(name, as_of, new_name, source).
func (s *Session) restoreDatabase(ctx context.Context, args given) error {
	name := cmp.Or(args.text(2), args.text(0))
	at, err := s.momentOf(args, 1)
	if err == nil {
		err = s.alone("datapunk.restore_database")
	}
	if err != nil {
		return err
	}
	if now, err := s.snapshot(); err != nil {
		return err
	} else if now.Find(desc.Lookup{Class: desc.ClassDatabase, Name: name}) != nil { // before all the work
		return pgerr.Newf(pgerr.DuplicateDatabase, "database \"%s\" already exists", name).WithHint("Give it a new_name.")
	}
	then, done, err := s.revive(ctx, args.text(3), at)
	if err != nil {
		return err
	}
	defer done()
	if err := cmp.Or(then.FindOrphans(), then.DropOrphans(ctx)); err != nil { // the temporary tables of the sessions of then
		return err
	}
	shared, err := then.Catalog.Latest(0)
	if err != nil {
		return err
	}
	d, _ := shared.Find(desc.Lookup{Class: desc.ClassDatabase, Name: args.text(0)}).(*desc.Database)
	if d == nil {
		return pgerr.Newf(pgerr.UndefinedDatabase, "database \"%s\" did not exist then", args.text(0))
	}
	source := ddl.Source{}
	if source.Catalog, err = then.Catalog.Latest(d.OID); err != nil {
		return err
	}
	reader := then.DB.NewSession()
	defer reader.Close()
	source.Txn = reader.Begin(kv.TxnOptions{ReadOnly: true})
	w, err := s.changes()
	if err != nil {
		return err
	}
	roles, err := then.rolesOf(ctx, d)
	if err != nil {
		return err
	}
	return s.ddl(ctx, w).RestoreDatabase(format.ClipName(name), source, roles)
}

// rolesOf lists the roles that a database and its objects name.
func (e *Engine) rolesOf(ctx context.Context, d *desc.Database) (roles []types.OID, err error) {
	r, err := e.reader(d.OID, 0, "pg_catalog")
	if err != nil {
		return nil, err
	}
	defer r.Close()
	rows, err := r.texts(ctx, fmt.Sprintf("SELECT DISTINCT refobjid::text FROM pg_shdepend WHERE refclassid = 'pg_authid'::regclass AND "+
		"(dbid = %d OR classid = 'pg_database'::regclass AND objid = %[1]d)", d.OID))
	for _, row := range rows {
		oid, _ := strconv.ParseUint(row[0], 10, 32)
		roles = append(roles, types.OID(oid))
	}
	return roles, err
}

// reader opens a session of the superuser on a database of a node, to read what it has. It needs no room for a client,
// and takes no settings of roles and databases.
func (e *Engine) reader(database types.OID, at kv.Timestamp, searchPath string) (*Session, error) {
	shared, err := e.Catalog.Latest(0)
	if err != nil {
		return nil, err
	}
	d, _ := shared.Get(desc.ClassDatabase, database).(*desc.Database)
	if d == nil {
		return nil, pgerr.New(pgerr.UndefinedDatabase, "the current database did not exist then").WithHint("Use datapunk.restore_database.")
	}
	s, err := e.open(e.PID(), restoreWorker, shared.Role(desc.Superuser).Name, d.Name, map[string]string{"search_path": searchPath, "client_encoding": "UTF8",
		"datestyle": "ISO", "intervalstyle": "postgres", "extra_float_digits": "3", "statement_timeout": "0", "standard_conforming_strings": "on",
		"row_security": "off", "quote_all_identifiers": "off", "default_transaction_isolation": "read committed"})
	if err == nil {
		s.past.fixed = at
		s.vars.Invalidate()
	}
	return s, err
}

// archiverRow is pg_stat_get_archiver.
func (e *Engine) archiverRow() []any {
	var c backup.Counts
	if e.Backups != nil {
		c = e.Backups.Counts()
	}
	row := []any{c.Archived, nil, nil, c.Failed, nil, nil, int64(e.Start)}
	if c.Archived > 0 {
		row[1], row[2] = c.LastArchived, c.ArchivedAt.UnixMicro()+unixEpoch
	}
	if c.Failed > 0 {
		row[4], row[5] = c.LastFailed, c.FailedAt.UnixMicro()+unixEpoch
	}
	return row
}
