package mysql_fdw

import (
	"bytes"
	"context"
	"encoding/hex"
	"net"
	"slices"
	"strconv"
	"strings"

	"datapunk/ext"
	"datapunk/feature/internal/connector"
	"datapunk/feature/internal/remote"
	"datapunk/ingest/binlog"
	"datapunk/ingest/mysqllex"
	"datapunk/ingest/mysqltype"
	"datapunk/ingest/record"
	"datapunk/internal/pgerr"
	"datapunk/sql/fdw"
	"datapunk/sql/function"
	"datapunk/types"
)

// stream copies a table from a snapshot, and then follows the binary log from the snapshot's position.
type stream struct {
	config   binlog.Config
	request  binlog.Request
	local    *fdw.Table
	table    *binlog.Table
	fields   []streamField
	snapshot *binlog.Conn // during the copy
	reader   *binlog.Reader
	buffer   []byte
	seesAll  bool // including the columns that the foreign table lacks
}

type streamField struct {
	name   string
	column int         // of the remote table
	local  *types.Type // nil if the foreign table lacks the column
}

func (wrapper) Stream(env *function.Env, r fdw.StreamRequest) (fdw.Stream, error) {
	session, err := ext.SessionOf(env)
	if err != nil {
		return nil, err
	}
	c, err := configure(session, r.Table.Server, r.User)
	if err != nil {
		return nil, err
	}
	var watchdog remote.Watchdog
	watchdog.Configure(session, name)
	database, table := remoteNames(r.Table)
	s := &stream{local: r.Table, seesAll: r.User == r.Table.Server.Owner || remote.Superuser(session, r.User)}
	s.request = binlog.Request{Tables: []mysqllex.Name{{Database: database, Table: table}}, Consumer: r.Consumer, NewColumns: true}
	s.config = binlog.Config{User: c.User, Password: c.Passwd, TLS: c.TLS, TLSOptional: c.AllowFallbackToPlaintext,
		Timeout: watchdog.Timeout(), InitCommand: r.Table.Server.Options.Or("init_command", ""),
		Dial: func(ctx context.Context) (net.Conn, error) { return c.DialFunc(ctx, c.Net, c.Addr) }}
	if r.Position != "" {
		s.request.From, err = binlog.ParsePosition(r.Position)
	}
	return s, err
}

func (wrapper) DropStream(*function.Env, fdw.StreamRequest) error { return nil }

func (*stream) Ack(context.Context, string) error { return nil }

func (s *stream) Close() {
	s.snapshot.Close()
	s.reader.Close()
}

func (s *stream) Next(ctx context.Context, limit int) (b fdw.StreamBatch, err error) {
	if ctx = function.Pinned(ctx); s.request.From.File == "" {
		err = s.startCopy(ctx)
	} else if s.snapshot == nil && s.reader == nil {
		s.reader, err = binlog.Open(ctx, s.config, s.request)
	}
	if err != nil {
		return b, err
	} else if s.snapshot != nil {
		return s.copyRows(ctx, limit)
	}
	batch, err := s.reader.Next(ctx, limit)
	for i := 0; err == nil && i < len(batch.Changes); i++ {
		b.Records, err = s.appendChange(b.Records, batch.Changes[i])
	}
	if b.Lag, b.LagUnit = batch.Lag, "bytes"; !batch.Partial {
		b.Position = batch.Position.String()
	}
	return b, err
}

func (s *stream) startCopy(ctx context.Context) (err error) {
	if s.snapshot, err = binlog.Connect(ctx, s.config); err != nil {
		return err
	}
	defer s.snapshot.Watch(ctx)()
	if s.request.From, err = s.snapshot.Snapshot(ctx, s.request); err != nil {
		return err
	}
	t, err := s.snapshot.Describe(s.request.Tables[0])
	if err == nil {
		err = s.bind(t)
	}
	if err != nil {
		return err
	}
	return s.snapshot.Scan(t)
}

func (s *stream) copyRows(ctx context.Context, limit int) (b fdw.StreamBatch, _ error) {
	defer s.snapshot.Watch(ctx)()
	for size := 0; len(b.Records) < limit && size < 8<<20; {
		row, err := s.snapshot.NextRow()
		if err != nil {
			return b, err
		} else if row == nil {
			s.snapshot.Close()
			s.snapshot, b.Position = nil, s.request.From.String()
			break
		}
		b.Records = append(b.Records, s.record(record.Upsert, row))
		for _, value := range row {
			size += len(value)
		}
	}
	return b, nil
}

// bind matches the columns of the foreign table with those of a remote definition. Remote columns that it lacks are new columns,
// but only for the server's owner: for others the foreign table may hide them.
func (s *stream) bind(t *binlog.Table) error {
	if t.Cascades && !remote.Bool(s.local.Options, "ignore_cascades", false) {
		return pgerr.Newf(pgerr.FeatureNotSupported, "the binary log omits the changes that foreign keys cascade to %s", t.Name).
			WithHint("Give the target the same foreign keys, and set the foreign table's option ignore_cascades.")
	}
	s.table, s.fields = t, nil
	declared := make([]bool, len(t.Columns))
	for _, local := range s.local.Columns {
		name := remote.ColumnName(local)
		i := slices.IndexFunc(t.Columns, func(c binlog.Column) bool { return strings.EqualFold(c.Name, name) })
		if i < 0 {
			return pgerr.Newf(pgerr.UndefinedColumn, "column \"%s\" of remote table %s does not exist", name, t.Name)
		}
		s.fields, declared[i] = append(s.fields, streamField{local.Name, i, local.Type.Undomained()}), true
	}
	for i, c := range t.Columns {
		if !declared[i] && s.seesAll {
			s.fields = append(s.fields, streamField{name: c.Name, column: i})
		}
	}
	return nil
}

func (s *stream) appendChange(records []record.Record, c binlog.Change) ([]record.Record, error) {
	if c.Table != s.table {
		if err := s.bind(c.Table); err != nil {
			return nil, err
		}
	}
	switch {
	case c.Before == nil && c.After == nil:
		return append(records, record.Record{Op: record.Truncate}), nil
	case c.Before != nil && c.Table.Key == nil:
		return nil, connector.Lost("a row of %s was updated or deleted, but the table has no primary key", c.Table.Name)
	case c.After == nil:
		return append(records, s.record(record.Delete, c.Before)), nil
	case c.Before != nil && !c.Table.SameKey(c.Before, c.After):
		records = append(records, s.record(record.Delete, c.Before))
	}
	return append(records, s.record(record.Upsert, c.After)), nil
}

func (s *stream) record(op record.Op, row binlog.Row) record.Record {
	r := record.Record{Op: op, Fields: make([]record.Field, 0, len(s.fields))}
	if r.Source = s.table.Table; s.table.Key == nil {
		r.Op = record.Insert
	}
	for _, f := range s.fields {
		field, t, raw := record.Field{Name: f.name}, &s.table.Columns[f.column].Type, row[f.column]
		if raw != nil && (t.Kind != mysqltype.Temporal || !mysqltype.ZeroDate(raw)) {
			text, err := s.input(t, f.local, raw)
			if field.Kind, field.Text = record.Input, text; err != nil {
				r.Err = pgerr.Newf(pgerr.DataException, "column \"%s\": %v", f.name, err)
			}
		}
		r.Fields = append(r.Fields, field)
	}
	return r
}

// input converts a value for a local type as a scan does.
func (s *stream) input(t *mysqltype.Type, local *types.Type, raw []byte) (_ string, err error) {
	switch {
	case local == nil:
	case local == types.Bytea:
		return connector.Bytea(raw), nil
	case local == types.UUID && len(raw) == 16:
		return hex.EncodeToString(raw), nil
	case local == types.BoolType && t.Kind == mysqltype.Integer:
		return strconv.FormatBool(len(bytes.Trim(raw, "0")) > 0), nil
	case local == types.BoolType && t.Kind == mysqltype.Bit:
		return strconv.FormatBool(mysqltype.Bits(raw) != 0), nil
	case local.Category == 'N' && t.Kind == mysqltype.Bit:
		return strconv.FormatUint(mysqltype.Bits(raw), 10), nil
	case local == types.Timestamptz && t.Kind == mysqltype.Temporal:
		return string(raw) + " +00", nil
	case t.Kind == mysqltype.Binary || t.Kind == mysqltype.Temporal:
		return string(raw), nil
	}
	s.buffer, err = t.AppendInput(s.buffer[:0], raw)
	return string(s.buffer), err
}
