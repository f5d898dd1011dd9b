package app

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/jackc/pgx/v5"

	"datapunk/internal/sqlscan"
)

// history has the two tables of the Supabase CLI, so that either tool can continue after the other. The third has the committed
// statements of scripts that have not finished.
const history = `SET LOCAL client_min_messages = warning;
	CREATE SCHEMA IF NOT EXISTS supabase_migrations;
	CREATE TABLE IF NOT EXISTS supabase_migrations.schema_migrations (version text PRIMARY KEY, statements text[], name text);
	CREATE TABLE IF NOT EXISTS supabase_migrations.seed_files (path text PRIMARY KEY, hash text NOT NULL);
	CREATE TABLE IF NOT EXISTS supabase_migrations.unfinished (script text PRIMARY KEY, statements text[] NOT NULL)`

// Migrate applies those of a project's migrations, and then seeds, that the database has not had. It reports its progress to out.
func (p *Project) Migrate(ctx context.Context, config *pgx.ConnConfig, withSeeds bool, out io.Writer) error {
	scripts, err := p.scripts(withSeeds)
	if err != nil {
		return err
	}
	// The lock has a session of its own, since a script may release all of its session's.
	guard, err := pgx.ConnectConfig(ctx, config)
	if err != nil {
		return err
	}
	defer guard.Close(ctx)
	const lock = `SET statement_timeout = 0; SET idle_session_timeout = 0; SELECT pg_catalog.pg_advisory_lock(pg_catalog.hashtext('supabase_migrations'))`
	for _, sql := range []string{lock, history} {
		if _, err := guard.Exec(ctx, sql); err != nil {
			return err
		}
	}
	applied := 0
	for _, s := range scripts {
		done, changed, err := s.lookUp(ctx, guard)
		switch {
		case err != nil:
			return err
		case changed:
			fmt.Fprintf(out, "warning: %s has changed since it was applied, and is not applied again\n", s.path)
		case !done:
			if err := apply(ctx, config, s, out); err != nil {
				return err
			}
			fmt.Fprintln(out, "applied", s.path)
			applied++
		}
	}
	if applied == 0 {
		fmt.Fprintln(out, "the database is up to date")
	}
	return nil
}

// lookUp finds a script in the history.
func (s *script) lookUp(ctx context.Context, conn *pgx.Conn) (done, changed bool, err error) {
	if s.seed {
		err = conn.QueryRow(ctx, "SELECT hash <> $2 FROM supabase_migrations.seed_files WHERE path = $1", s.key, s.hash).Scan(&changed)
	} else {
		var recorded []string
		err = conn.QueryRow(ctx, "SELECT statements FROM supabase_migrations.schema_migrations WHERE version = $1", s.key).Scan(&recorded)
		changed = recorded != nil && essence(recorded) != essence(s.texts(len(s.statements)))
	}
	if errors.Is(err, pgx.ErrNoRows) {
		return false, false, nil
	}
	return err == nil, changed, err
}

// essence returns the tokens of statements, without the comments, white space and semicolons that editors and other tools change.
func essence(statements []string) string {
	var tokens strings.Builder
	for _, sql := range statements {
		for at := 0; at < len(sql); {
			kind, end, _ := sqlscan.Next(sql, at)
			if kind != sqlscan.Space && kind != sqlscan.Comment && sql[at] != ';' {
				tokens.WriteString(strings.ReplaceAll(sql[at:end], "\r\n", "\n") + " ")
			}
			at = end
		}
	}
	return tokens.String()
}
