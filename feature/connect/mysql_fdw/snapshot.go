package mysql_fdw

import (
	"context"

	"datapunk/ingest/binlog"
	"datapunk/ingest/record"
	"datapunk/sql/fdw"
	"datapunk/sql/function"
)

// snapshot implements fdw.Snapshot by a remote transaction.
type snapshot struct {
	source     *source
	conn       *binlog.Conn
	consumer   string
	position   binlog.Position
	converters []*converter
	reading    *converter
}

func (wrapper) Snapshot(env *function.Env, r fdw.ChangeRequest) (fdw.Snapshot, error) {
	from, err := newSource(env, r)
	if err != nil {
		return nil, err
	}
	ctx := function.Pinned(env.Context)
	conn, err := binlog.Connect(ctx, from.config)
	if err != nil {
		return nil, err
	}
	defer conn.Watch(ctx)()
	consumed, _ := binlog.ParsePosition(r.Position) // a copy needs none
	position, tables, err := conn.Snapshot(ctx, binlog.Request{Tables: from.names, From: consumed, Consumer: r.Consumer})
	if err != nil {
		conn.Close()
		return nil, from.explain(err)
	}
	s := &snapshot{source: from, conn: conn, consumer: r.Consumer, position: position}
	for i, t := range tables {
		if last, err := binlog.ParseState(t.Name, r.Tables[i].State); err == nil {
			t = t.Succeeding(last)
		}
		s.converters = append(s.converters, from.newConverter(i, t))
	}
	return s, nil
}

func (s *snapshot) Position() string              { return s.position.String() }
func (s *snapshot) Table(index int) *record.Table { return s.converters[index].table }
func (s *snapshot) State(index int) string        { return s.converters[index].remote.State() }
func (s *snapshot) Close()                        { s.conn.Close() }

func (s *snapshot) Read(ctx context.Context, index, limit int) (records []record.Record, _ error) {
	defer s.conn.Watch(function.Pinned(ctx))()
	if c := s.converters[index]; c.missing != nil {
		return nil, c.missing
	} else if c != s.reading {
		if err := s.conn.Scan(c.remote); err != nil {
			return nil, err
		}
		s.reading = c
	}
	for size := 0; len(records) < limit && size < 8<<20; {
		row, err := s.conn.NextRow()
		if row == nil {
			return records, err
		}
		records = append(records, s.reading.record(binlog.Change{After: row}))
		for _, value := range row {
			size += len(value)
		}
	}
	return records, nil
}
