//go:build !no_connect

package dbimport

import (
	"bytes"
	"cmp"
	"fmt"
	"strconv"
	"strings"

	"github.com/jackc/pgx/v5/pgconn"

	"datapunk/ingest/binlog"
	"datapunk/ingest/mysqllex"
	"datapunk/internal/pgerr"
)

// applier repeats changes one by one, so that the target's foreign keys cascade as the source's did: the log omits those changes.
type applier struct {
	target     *session
	converters map[mysqllex.Name]*converter
	prepared   map[string]string // names by SQL
	batch      *pgconn.Batch
	mustMatch  []string // for each queued statement, the table in which it has to find a row, or ""
	args       [][]byte
	unchecked  bool
	err        error
}

func (a *applier) apply(changes []binlog.Change) error {
	if len(changes) == 0 {
		return nil
	}
	a.batch, a.mustMatch = &pgconn.Batch{}, nil
	for _, change := range changes {
		c := a.converters[change.Table.Name]
		if len(change.Table.Columns) != len(c.columns) {
			return fmt.Errorf("the definition of %s changed", change.Table.Name)
		}
		a.add(c, change)
		if err := cmp.Or(a.err, a.target.exec(c.relax...)); err != nil {
			return err
		}
		c.relax = nil
	}
	a.skipForeignKeys(false)
	results := a.target.conn.ExecBatch(a.target.ctx, a.batch)
	for i := 0; results.NextResult(); i++ {
		if tag, err := results.ResultReader().Close(); err == nil && tag.RowsAffected() == 0 && a.mustMatch[i] != "" {
			a.err = fmt.Errorf("the target lacks a row of %s that the source has changed", a.mustMatch[i])
		}
	}
	err := results.Close()
	if hasCode(err, pgerr.CheckViolation) || hasCode(err, pgerr.ForeignKeyViolation) || hasCode(err, pgerr.UniqueViolation) {
		return fmt.Errorf("the target rejects a row that the source accepted; drop the constraint and run the command again: %w", err)
	}
	return cmp.Or(err, a.err)
}

func (a *applier) add(c *converter, change binlog.Change) {
	t, name := change.Table, c.table.Name
	truncates := change.Before == nil && change.After == nil
	a.skipForeignKeys(change.Unchecked || truncates)
	switch {
	case truncates:
		a.queue("DELETE FROM "+name, "")
	case !t.Transactional: // the copy may already have the change
		for _, row := range []binlog.Row{change.Before, change.After} {
			if row != nil {
				a.queue("DELETE FROM "+name+a.where(c, t, row), "")
			}
		}
		a.insert(c, change.After)
	case change.Before == nil:
		a.insert(c, change.After)
	case change.After == nil:
		a.queue("DELETE FROM "+name+a.where(c, t, change.Before), name)
	default:
		a.queue("UPDATE "+name+" SET ("+c.names+") = ROW"+a.values(c, change.After)+a.where(c, t, change.Before), name)
	}
}

func (a *applier) insert(c *converter, row binlog.Row) {
	if row != nil {
		a.queue("INSERT INTO "+c.table.Name+" ("+c.names+") VALUES "+a.values(c, row), "")
	}
}

func (a *applier) skipForeignKeys(skip bool) {
	if skip != a.unchecked {
		a.unchecked = skip
		a.queue("SET session_replication_role = "+map[bool]string{true: "replica", false: "origin"}[skip], "")
	}
}

func (a *applier) parameter(c *converter, row binlog.Row, i int) string {
	text, err := c.convert(c.columns[i], row[i])
	a.args, a.err = append(a.args, bytes.Clone(text)), cmp.Or(a.err, err)
	return "$" + strconv.Itoa(len(a.args))
}

func (a *applier) values(c *converter, row binlog.Row) string {
	var list []string
	for _, i := range c.stored {
		list = append(list, a.parameter(c, row, i))
	}
	return "(" + strings.Join(list, ", ") + ")"
}

func (a *applier) where(c *converter, t *binlog.Table, row binlog.Row) string {
	columns, operator := t.Key, " = "
	if t.Key == nil {
		columns, operator = c.stored, " IS NOT DISTINCT FROM "
	}
	var list []string
	for _, i := range columns {
		list = append(list, c.columns[i].Name+operator+a.parameter(c, row, i))
	}
	where := " WHERE " + strings.Join(list, " AND ")
	if t.Key == nil {
		return " WHERE ctid = (SELECT ctid FROM " + c.table.Name + where + " LIMIT 1)"
	}
	return where
}

func (a *applier) queue(sql, mustMatch string) {
	if a.prepared[sql] == "" && a.err == nil {
		a.prepared[sql] = "apply" + strconv.Itoa(len(a.prepared))
		_, a.err = a.target.conn.Prepare(a.target.ctx, a.prepared[sql], sql, nil)
	}
	a.batch.ExecPrepared(a.prepared[sql], a.args, nil, nil)
	a.args, a.mustMatch = nil, append(a.mustMatch, mustMatch)
}
