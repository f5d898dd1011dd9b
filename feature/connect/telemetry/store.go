package telemetry

import (
	"errors"
	"net/http"

	"github.com/jackc/pgx/v5"

	"datapunk/ext"
	"datapunk/feature/connect/load"
)

// batchRows is the most rows in one statement.
const batchRows = 5000

// define runs DDL for a table in a transaction. A lock keeps other requests from doing the same, so change has to check again what exists.
func (r *request) define(table string, change func() error) error {
	return pgx.BeginFunc(r.Context(), r.conn, func(pgx.Tx) error {
		if err := r.exec("SELECT pg_advisory_xact_lock(hashtext($1), hashtext($2))", extension, table); err != nil {
			return err
		}
		return change()
	})
}

func (r *request) exec(sql string, args ...any) error {
	_, err := r.conn.Exec(r.Context(), sql, args...)
	return err
}

// columns returns the types of a table's columns by name. It is empty if the search path has no such table.
func (r *request) columns(table string) (map[string]string, error) {
	rows, _ := r.conn.Query(r.Context(), `SELECT attname, format_type(atttypid, -1) FROM pg_attribute
		WHERE attrelid = to_regclass($1) AND attnum > 0 AND NOT attisdropped`, ext.QuoteName(table)) // ForEachRow returns the error
	var name, typ string
	found := map[string]string{}
	_, err := pgx.ForEachRow(rows, []any{&name, &typ}, func() error {
		found[name] = typ
		return nil
	})
	return found, err
}

// createTable creates a hypertable on the column time, or an ordinary table if the database lacks the extension timescaledb.
func (r *request) createTable(table, definition string) error {
	if err := r.exec("CREATE TABLE " + ext.QuoteName(table) + " (" + definition + ")"); err != nil {
		return err
	}
	var schema string
	err := r.conn.QueryRow(r.Context(), "SELECT extnamespace::regnamespace::text FROM pg_extension WHERE extname = 'timescaledb'").Scan(&schema)
	if errors.Is(err, pgx.ErrNoRows) {
		return nil
	} else if err != nil {
		return err
	}
	return r.exec("SELECT "+schema+".create_hypertable($1::text::regclass, 'time'::name)", ext.QuoteName(table))
}

// upsert runs a statement that writes a row for each of some records, and counts them.
func (r *request) upsert(records int, sql string, args ...any) error {
	tag, err := r.conn.Exec(r.Context(), sql, args...)
	if err == nil {
		r.Add(load.Ledger{Loaded: tag.RowsAffected(), Filtered: int64(records) - tag.RowsAffected()})
	}
	return err
}

// writeBatch writes rows. If a constraint or trigger refuses some, it finds them by bisection and rejects only those.
func writeBatch[T any](r *request, rows []T, write func([]T) error, describe func(T) string) error {
	err := write(rows)
	if err == nil || statusOf(err) != http.StatusBadRequest {
		return err
	}
	if class := sqlState(err)[:2]; len(rows) == 1 || class == "42" || class == "0A" {
		r.reject(len(rows), describe(rows[0]), err)
		return nil
	}
	if err := writeBatch(r, rows[:len(rows)/2], write, describe); err != nil {
		return err
	}
	return writeBatch(r, rows[len(rows)/2:], write, describe)
}
