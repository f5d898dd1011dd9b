package app

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"datapunk/cmd/shell"
	"datapunk/internal/pgerr"
)

// run applies one script in one transaction, together with its entry in the history. Where the script commits, or a statement cannot be
// part of a transaction, its progress is recorded, so that a later run continues there.
type run struct {
	*script
	conn      *pgx.Conn
	committed int // statements
	localLine int // of a setting that ends with the transaction, or 0
}

// apply gives each script a new session, so that its settings do not reach the next.
func apply(ctx context.Context, config *pgx.ConnConfig, s *script, out io.Writer) error {
	config = config.Copy()
	config.DefaultQueryExecMode = pgx.QueryExecModeDescribeExec // a script may deallocate prepared statements
	config.OnNotice = func(_ *pgconn.PgConn, n *pgconn.Notice) {
		if n.SeverityUnlocalized == "WARNING" && pgerr.Code(n.Code) != pgerr.ActiveSqlTransaction {
			fmt.Fprintf(out, "warning: %s: %s\n", s.path, n.Message)
		}
	}
	conn, err := pgx.ConnectConfig(ctx, config)
	if err != nil {
		return err
	}
	defer conn.Close(ctx)
	r := &run{script: s, conn: conn}
	if err = r.resume(ctx); err == nil {
		err = r.complete(ctx)
	}
	if err != nil && r.committed > 0 {
		return fmt.Errorf("%w\n  Its first %d statements are committed, and the next run continues after them", err, r.committed)
	}
	return err
}

var (
	sessionSetting = regexp.MustCompile(`(?is)^\s*select\s+(pg_catalog\.)?set_config\s*\(`)
	localSetting   = regexp.MustCompile(`(?is)^(\s|/\*.*?\*/|--[^\n]*\n)*(set(\s|/\*.*?\*/)+local\s|select\s+(pg_catalog\.)?set_config\s*\(.*,\s*true\s*\))`)
)

// resume skips the statements that an earlier run has committed, except for those that change settings.
func (r *run) resume(ctx context.Context) error {
	var done []string
	err := r.conn.QueryRow(ctx, "SELECT statements FROM supabase_migrations.unfinished WHERE script = $1", r.key).Scan(&done)
	switch {
	case errors.Is(err, pgx.ErrNoRows):
		return nil
	case err != nil:
		return err
	case len(done) > len(r.statements) || essence(done) != essence(r.texts(len(done))):
		return fmt.Errorf("%s has changed within the first %d statements, which an earlier run has committed: restore those, "+
			"or undo them and delete its row of supabase_migrations.unfinished", r.path, len(done))
	}
	r.committed = len(done)
	for _, s := range r.statements[:r.committed] {
		if s.Keyword == "set" || s.Keyword == "reset" || sessionSetting.MatchString(s.SQL) {
			if err := r.execute(ctx, s); err != nil {
				return err
			}
		}
	}
	return nil
}

func (r *run) complete(ctx context.Context) (err error) {
	explicit := false // the script has begun the transaction itself
	for at := r.committed; at < len(r.statements) && err == nil; at++ {
		s := r.statements[at]
		if err := r.begin(ctx); err != nil {
			return err
		}
		if localSetting.MatchString(s.SQL) {
			r.localLine = s.Line
		}
		switch s.Keyword {
		case "commit", "end":
			err = r.commit(ctx, at+1, s.SQL)
			explicit = r.conn.PgConn().TxStatus() != 'I'
		case "rollback", "abort":
			if !slices.Contains(strings.Fields(strings.ToLower(s.SQL)), "to") {
				return fmt.Errorf("%s:%d: a script cannot roll back its transaction: use a savepoint", r.path, s.Line)
			}
			err = r.execute(ctx, s)
		case "begin", "start", "savepoint":
			explicit, err = true, r.execute(ctx, s)
		case "set", "copy":
			err = r.execute(ctx, s)
		default:
			if explicit {
				err = r.execute(ctx, s)
			} else {
				err = r.executeOrSeparate(ctx, at)
			}
		}
	}
	if err != nil || r.committed > 0 && r.committed == len(r.statements) {
		return err
	}
	return r.commit(ctx, len(r.statements), "COMMIT")
}

// executeOrSeparate runs a statement in the transaction, or between two if it refuses that.
func (r *run) executeOrSeparate(ctx context.Context, at int) error {
	if _, err := r.conn.Exec(ctx, "SAVEPOINT migration"); err != nil {
		return err
	}
	err := r.execute(ctx, r.statements[at])
	if err == nil {
		_, err = r.conn.Exec(ctx, "RELEASE migration")
		return err
	}
	if e, ok := errors.AsType[*pgconn.PgError](err); !ok || !slices.Contains(needsNoBlock, pgerr.Code(e.Code)) {
		return err
	}
	if r.localLine > 0 {
		return fmt.Errorf("%w\n  A commit here would end the local setting of line %d: make that one for the session, or write COMMIT before this statement", err, r.localLine)
	}
	if _, err := r.conn.Exec(ctx, "ROLLBACK TO migration"); err != nil {
		return err
	}
	if err := r.commit(ctx, at, "COMMIT"); err != nil {
		return err
	}
	if err := r.execute(ctx, r.statements[at]); err != nil {
		return err
	}
	return r.commit(ctx, at+1, "COMMIT")
}

// needsNoBlock has the errors of CREATE INDEX CONCURRENTLY and the like, of a procedure that commits, and of a new enum value's use.
var needsNoBlock = []pgerr.Code{pgerr.ActiveSqlTransaction, pgerr.InvalidTransactionTermination, pgerr.UnsafeNewEnumValueUsage}

func (r *run) begin(ctx context.Context) (err error) {
	if r.conn.PgConn().TxStatus() == 'I' {
		_, err = r.conn.Exec(ctx, "BEGIN")
	}
	return err
}

// commit records that the first statements are done, and ends the transaction with a command.
func (r *run) commit(ctx context.Context, count int, command string) error {
	batch := new(pgx.Batch)
	batch.Queue("DELETE FROM supabase_migrations.unfinished WHERE script = $1", r.key)
	switch {
	case count == 0 && len(r.statements) > 0:
	case count < len(r.statements):
		batch.Queue("INSERT INTO supabase_migrations.unfinished VALUES ($1, $2)", r.key, r.texts(count))
	case r.seed:
		batch.Queue("INSERT INTO supabase_migrations.seed_files (path, hash) VALUES ($1, $2)", r.key, r.hash)
	default:
		batch.Queue("INSERT INTO supabase_migrations.schema_migrations (version, name, statements) VALUES ($1, $2, $3)", r.key, r.name, r.texts(count))
	}
	err := r.begin(ctx)
	if err == nil { // deferred triggers run as the script's role, which may not write the history
		_, err = r.conn.Exec(ctx, "SET CONSTRAINTS ALL IMMEDIATE; SET LOCAL SESSION AUTHORIZATION DEFAULT; SET LOCAL ROLE NONE")
	}
	if err == nil {
		err = r.conn.SendBatch(ctx, batch).Close()
	}
	if err == nil {
		_, err = r.conn.Exec(ctx, command)
	}
	if err != nil {
		return fmt.Errorf("%s: at commit: %w", r.path, err)
	}
	r.committed, r.localLine = count, 0
	return nil
}

func (r *run) execute(ctx context.Context, s shell.Statement) (err error) {
	if s.CopyData != nil {
		_, err = r.conn.PgConn().CopyFrom(ctx, strings.NewReader(*s.CopyData), s.SQL)
	} else {
		err = r.conn.PgConn().Exec(ctx, s.SQL).Close()
	}
	e, ok := errors.AsType[*pgconn.PgError](err)
	if !ok {
		return err
	}
	text, more := []rune(s.SQL), ""
	for _, part := range []string{e.Detail, e.Hint, e.Where} {
		if part != "" {
			more += "\n  " + part
		}
	}
	before := text[:min(int(cmp.Or(e.Position, 1))-1, len(text))]
	return fmt.Errorf("%s:%d: %w%s", r.path, s.Line+strings.Count(string(before), "\n"), e, more)
}
