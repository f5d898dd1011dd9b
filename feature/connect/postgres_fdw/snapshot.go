package postgres_fdw

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5/pgconn"

	"datapunk/ext"
	"datapunk/feature/internal/connector"
	"datapunk/ingest/record"
	"datapunk/internal/pgerr"
	"datapunk/sql/fdw"
	"datapunk/sql/function"
)

// snapshot reads tables in the snapshot of a new replication slot: the consumer's, or a temporary one.
type snapshot struct {
	*connection
	tables   []*followed
	position string

	fetchSize int   // of the next batch; 0 between tables
	count     int64 // rows of the current table
}

// Snapshot implements fdw.ChangeSource.
func (wrapper) Snapshot(env *function.Env, r fdw.ChangeRequest) (fdw.Snapshot, error) {
	for attempts := 3; ; attempts-- {
		c, err := dialSource(env, r, true)
		if err != nil {
			return nil, err
		}
		x := &snapshot{connection: c}
		if err = x.begin(env.Context, r); err == nil && x.tables[0].Versioned {
			err = x.checkColumns(env, r)
		}
		if err == nil {
			return x, nil
		}
		if c.Close(); attempts == 1 || !pgerr.Is(err, pgerr.TRSerializationFailure) {
			return nil, err
		}
	}
}

func (x *snapshot) begin(ctx context.Context, r fdw.ChangeRequest) (err error) {
	if x.tables, err = x.describe(ctx, r, (*followed).checkUsable); err != nil {
		return err
	}
	if level, err := x.row(ctx, 1, "SHOW wal_level"); err != nil {
		return err
	} else if level[0] != "logical" {
		return pgerr.Newf(pgerr.ObjectNotInPrerequisiteState, "the source needs wal_level = logical, but has %s", level[0])
	}
	name := ext.QuoteName(r.Consumer)
	slot, publish := ext.QuoteName(fmt.Sprint(r.Consumer, "_", x.PID()))+" TEMPORARY", "ALTER PUBLICATION "+name+" ADD TABLE "
	if r.Position == "" { // replace what an interrupted copy has left
		slot, publish, err = name, "CREATE PUBLICATION "+name+" FOR TABLE ", x.release(ctx, r.Consumer)
	}
	var added []string
	for _, t := range x.tables {
		if r.Position == "" || t.Published == 0 && t.request.Skip {
			added = append(added, t.name)
		}
	}
	if err == nil && added != nil {
		err = x.Exec(ctx, publish+strings.Join(added, ", "))
	}
	for _, sql := range []string{"SET row_security = off", "BEGIN READ ONLY ISOLATION LEVEL REPEATABLE READ"} {
		if err == nil {
			err = x.Exec(ctx, sql)
		}
	}
	if err != nil {
		return err
	}
	created, err := x.row(ctx, 2, "CREATE_REPLICATION_SLOT "+slot+" LOGICAL pgoutput USE_SNAPSHOT")
	if err == nil {
		x.position = created[1]
		x.tables, err = x.describe(ctx, r, (*followed).checkUsable)
	}
	if err != nil || !x.tables[0].Versioned {
		return err
	}
	return x.lock(ctx)
}

// lock blocks DDL until the snapshot ends, as pg_dump does. A table that PostgreSQL rewrites or truncates looks empty to older snapshots.
func (x *snapshot) lock(ctx context.Context) error {
	var names []string
	leaves := []string{"0"}
	for _, t := range x.tables {
		names = append(names, t.name)
		for _, l := range t.Leaves {
			leaves = append(leaves, fmt.Sprint(uint32(l.OID)))
		}
	}
	row, err := x.row(ctx, 1, fmt.Sprintf(`LOCK %s IN ACCESS SHARE MODE; SELECT min(relname::text) FROM pg_class
		WHERE oid IN (%s) AND relfilenode IS DISTINCT FROM pg_relation_filenode(oid)`, strings.Join(names, ", "), strings.Join(leaves, ", ")))
	if err == nil && row[0] != "" {
		return pgerr.Newf(pgerr.TRSerializationFailure, "could not take a snapshot of the source, since \"%s\" is being rewritten", row[0])
	}
	return err
}

// checkColumns fails if DDL came between the snapshot and its locks. Its queries would then have other columns than its catalog.
func (x *snapshot) checkColumns(env *function.Env, r fdw.ChangeRequest) error {
	side, err := dialSource(env, r, false)
	if err != nil {
		return err
	}
	defer side.Close()
	now, err := side.definitions(env.Context, r)
	for i := 0; err == nil && i < len(now); i++ {
		if t := x.tables[i]; t.OID != now[i].OID || !slices.EqualFunc(t.Columns, now[i].Columns, func(a, b remoteColumn) bool { return a.Number == b.Number && a.Name == b.Name }) {
			return pgerr.Newf(pgerr.TRSerializationFailure, "could not take a snapshot of the source, since %s is being altered", t.name)
		}
	}
	return err
}

func (x *snapshot) Position() string              { return x.position }
func (x *snapshot) Table(index int) *record.Table { return x.tables[index].table }
func (x *snapshot) State(index int) string        { return x.tables[index].encode() }

func (x *snapshot) Read(ctx context.Context, index, limit int) (records []record.Record, err error) {
	t, declare := x.tables[index], ""
	if x.fetchSize == 0 {
		if err := t.checkDeclared(); err != nil {
			return nil, err
		}
		x.fetchSize, x.count, declare = 1, 0, "CLOSE ALL; DECLARE snapshot NO SCROLL CURSOR FOR TABLE "+t.name+"; "
	}
	result, err := x.query(ctx, fmt.Sprintf("%sFETCH %d snapshot", declare, min(limit, x.fetchSize)))
	if err != nil {
		return nil, err
	}
	if len(result.Rows) > 0 && !slices.EqualFunc(result.FieldDescriptions, t.Columns, func(f pgconn.FieldDescription, c remoteColumn) bool { return f.Name == c.Name }) {
		return nil, t.recopy("it was altered while the snapshot was taken")
	}
	size, n := 1, len(result.Rows)
	for _, row := range result.Rows {
		x.count++
		r := t.record(t.table, x.count)
		for i, value := range row {
			r.Fields, size = t.appendField(r.Fields, result.FieldDescriptions[i].Name, value), size+len(value)
		}
		records = append(records, r)
	}
	x.fetchSize = min(4*n, n*connector.BatchBytes/size+1)
	return records, nil
}
