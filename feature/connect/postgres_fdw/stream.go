package postgres_fdw

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"datapunk/ext"
	"datapunk/feature/internal/connector"
	"datapunk/feature/internal/remote"
	"datapunk/ingest/record"
	"datapunk/internal/pgerr"
	"datapunk/kv"
	"datapunk/server/replication/logicalrep"
	"datapunk/sql/fdw"
	"datapunk/sql/function"
	"datapunk/types"
	"datapunk/types/safesql"
)

// stream reads a table in the snapshot of a new replication slot, and then the slot's changes. Its position is an LSN. The slot and the
// publication are named after the consumer.
type stream struct {
	*connection
	side        *connection // for queries while the first connection streams
	checked     time.Time   // when checkSlot last ran
	host        ext.Host
	slot, table string
	columns     map[string]fdw.Column // by remote name
	key         []string              // the remote primary key, or nil

	fetchSize int   // of the snapshot's next batch; 0 after its end
	count     int64 // rows of the snapshot

	position, acknowledged kv.Position
	feed
}

func dialReplication(env *function.Env, r fdw.StreamRequest) (*stream, error) {
	s, err := ext.SessionOf(env)
	if err != nil {
		return nil, err
	}
	conn, err := dial(env.Context, s, r.Table.Server, r.User, func(c *pgconn.Config) { c.RuntimeParams["replication"] = "database" })
	if err != nil {
		return nil, err
	}
	side, err := dial(env.Context, s, r.Table.Server, r.User, func(*pgconn.Config) {})
	if err != nil {
		conn.Close()
		return nil, err
	}
	return &stream{connection: &connection{Conn: conn}, side: &connection{Conn: side}, host: s.Host(), slot: r.Consumer, table: tableName(r.Table),
		columns: map[string]fdw.Column{}, feed: feed{relations: map[types.OID]*logicalrep.Relation{}}}, nil
}

// Stream implements fdw.Streamer.
func (wrapper) Stream(env *function.Env, r fdw.StreamRequest) (fdw.Stream, error) {
	x, err := dialReplication(env, r)
	if err != nil {
		return nil, err
	}
	for _, c := range r.Table.Columns {
		x.columns[remote.ColumnName(c)] = c
	}
	if err = x.describe(env.Context); err == nil && r.Position == "" {
		err = x.beginSnapshot(env.Context)
	} else if err == nil {
		err = x.resume(env.Context, r.Position)
	}
	if err != nil {
		x.Close()
		return nil, err
	}
	return x, nil
}

// DropStream implements fdw.Streamer.
func (wrapper) DropStream(env *function.Env, r fdw.StreamRequest) error {
	x, err := dialReplication(env, r)
	if err != nil {
		return err
	}
	defer x.Close()
	return x.drop(env.Context)
}

func (x *stream) drop(ctx context.Context) error {
	if err := x.Exec(ctx, "DROP_REPLICATION_SLOT "+ext.QuoteName(x.slot)+" WAIT"); err != nil && !pgerr.Is(err, pgerr.UndefinedObject) {
		return err
	}
	return x.Exec(ctx, safesql.Format("DROP PUBLICATION IF EXISTS %s", safesql.Ident(x.slot)).String())
}

// describe checks that publishing the table neither breaks its updates nor omits a column.
func (x *stream) describe(ctx context.Context) error {
	table := ext.QuoteLiteral(x.table) + "::regclass"
	facts, err := x.row(ctx, 3, `SELECT bool_or(relkind = 'r' AND EXISTS (SELECT FROM pg_inherits WHERE inhparent = c.oid)),
			bool_and(relreplident = 'f' OR relreplident = 'd' AND keyed),
			bool_or(EXISTS (SELECT FROM pg_index WHERE indrelid = c.oid AND indisprimary AND NOT indimmediate))
		FROM pg_class c, LATERAL (SELECT EXISTS (SELECT FROM pg_index WHERE indrelid = c.oid AND indisprimary AND indimmediate)) k(keyed)
		WHERE c.oid = `+table+` OR c.oid IN (SELECT relid FROM pg_partition_tree(`+table+`))`)
	if err != nil {
		return err
	}
	if facts[2] == "t" { // two rows can have one key within a transaction
		return pgerr.Unsupported("streaming a table with a deferrable primary key")
	}
	if facts[1] != "t" {
		return pgerr.Newf(pgerr.ObjectNotInPrerequisiteState, "remote relation %s needs a primary key as its replica identity, or REPLICA IDENTITY FULL", x.table).
			WithHint("A pipeline can poll it with cursor_column instead.")
	}
	if facts[0] == "t" {
		return pgerr.Unsupported("streaming a table with inheritance children")
	}
	columns, err := x.query(ctx, `SELECT attname, attgenerated <> '', attnum = ANY (conkey) FROM pg_attribute
		LEFT JOIN pg_constraint ON conrelid = attrelid AND contype = 'p' WHERE attrelid = `+table)
	for _, row := range columns.Rows {
		name, generated, inKey := string(row[0]), string(row[1]) == "t", string(row[2]) == "t"
		if c, declared := x.columns[name]; generated && declared && !c.Generated {
			return pgerr.Unsupported("streaming the generated column \"%s\"", c.Name).WithHint("Drop it from the foreign table, and generate it in the target.")
		} else if generated {
			x.columns[name] = fdw.Column{Generated: true}
		}
		if inKey {
			x.key = append(x.key, name)
		}
	}
	return err
}

// insertOp makes a replay harmless where there is a key.
func (x *stream) insertOp() record.Op {
	if x.key == nil {
		return record.Insert
	}
	return record.Upsert
}

func (x *stream) setPosition(text string) error {
	var high, low uint32
	if _, err := fmt.Sscanf(text, "%X/%X\n", &high, &low); err != nil {
		return connector.BadPosition(text, "an LSN")
	}
	x.position = kv.Position(high)<<32 | kv.Position(low)
	x.acknowledged = x.position
	return nil
}

// beginSnapshot replaces what an interrupted snapshot has left.
func (x *stream) beginSnapshot(ctx context.Context) error {
	slot := ext.QuoteName(x.slot)
	err := x.drop(ctx)
	for _, sql := range []string{"CREATE PUBLICATION " + slot + " FOR TABLE " + x.table + " WITH (publish_via_partition_root)",
		"SET row_security = off", "BEGIN READ ONLY ISOLATION LEVEL REPEATABLE READ"} {
		if err == nil {
			err = x.Exec(ctx, sql)
		}
	}
	if err != nil {
		return err
	}
	created, err := x.row(ctx, 2, "CREATE_REPLICATION_SLOT "+slot+" LOGICAL pgoutput USE_SNAPSHOT")
	if err != nil {
		return err
	}
	x.fetchSize = 1
	return cmp.Or(x.setPosition(created[1]), x.Exec(ctx, "DECLARE snapshot NO SCROLL CURSOR FOR TABLE "+x.table))
}

// resume checks the slot first, since START_REPLICATION silently skips to a slot that is further.
func (x *stream) resume(ctx context.Context, position string) error {
	if err := x.setPosition(position); err != nil {
		return err
	}
	if err := x.checkSlot(ctx); err != nil {
		return err
	}
	return x.startFeed(ctx)
}

// checkSlot also notices a table that was replaced by another of its name, whose changes are not published.
func (x *stream) checkSlot(ctx context.Context) error {
	x.checked = x.host.Now()
	intact, err := x.side.row(ctx, 1, fmt.Sprintf(`SELECT EXISTS (SELECT FROM pg_replication_slots, pg_publication p, pg_publication_rel
		WHERE slot_name = %[1]s AND confirmed_flush_lsn <= '%[2]v' AND pubname = %[1]s AND prpubid = p.oid AND prrelid = %[3]s::regclass)`,
		ext.QuoteLiteral(x.slot), x.position, ext.QuoteLiteral(x.table)))
	if err != nil || intact[0] != "t" {
		return cmp.Or(err, connector.Lost("the slot and publication \"%s\" no longer have the changes of %s after %v", x.slot, x.table, x.position))
	}
	return nil
}

// Close implements fdw.Stream.
func (x *stream) Close() {
	x.side.Close()
	x.connection.Close()
}

// appendField adds a remote column's value, which is nil for null.
func (x *stream) appendField(fields []record.Field, name string, value []byte) []record.Field {
	c := x.columns[name]
	switch name = cmp.Or(c.Name, name); {
	case c.Generated:
		return fields
	case value == nil:
		return append(fields, record.Field{Name: name})
	}
	return append(fields, record.Field{Name: name, Text: string(value), Kind: record.Input})
}

// Next implements fdw.Stream.
func (x *stream) Next(ctx context.Context, limit int) (batch fdw.StreamBatch, err error) {
	if x.fetchSize == 0 {
		return x.nextChanges(ctx, limit)
	}
	result, err := x.query(ctx, fmt.Sprintf("FETCH %d snapshot", min(limit, x.fetchSize)))
	if err != nil {
		return batch, err
	}
	size := 1
	for _, row := range result.Rows {
		x.count++
		r := record.Record{Op: x.insertOp()}
		r.Source, r.Line = x.table, x.count
		for i, value := range row {
			r.Fields, size = x.appendField(r.Fields, result.FieldDescriptions[i].Name, value), size+len(value)
		}
		batch.Records = append(batch.Records, r)
	}
	if n := len(result.Rows); n > 0 {
		x.fetchSize = min(2*n, n*connector.BatchBytes/size+1)
		return batch, nil
	}
	x.fetchSize, batch.Position = 0, x.position.String()
	return batch, cmp.Or(x.Exec(ctx, "COMMIT"), x.startFeed(ctx))
}
