package mysql_fdw

import (
	"context"
	"slices"

	"datapunk/ingest/binlog"
	"datapunk/ingest/mysqllex"
	"datapunk/sql/fdw"
	"datapunk/sql/function"
)

// stream follows the binary log.
type stream struct {
	*source
	until      string
	reader     *binlog.Reader // nil if all tables are skipped up to until
	converters map[mysqllex.Name]*converter
}

func (wrapper) Changes(env *function.Env, r fdw.ChangeRequest) (fdw.Stream, error) {
	from, err := newSource(env, r)
	if err != nil {
		return nil, err
	}
	s := &stream{source: from, until: r.Until, converters: map[mysqllex.Name]*converter{}}
	request := binlog.Request{Consumer: r.Consumer, AlterColumns: true, States: map[mysqllex.Name]string{}}
	for i, t := range r.Tables {
		if name := s.names[i]; !t.Skip {
			request.Tables, request.States[name] = append(request.Tables, name), t.State
		}
	}
	if request.Tables == nil && r.Until != "" { // the log may be gone
		return s, nil
	}
	if request.From, err = binlog.ParsePosition(r.Position); err == nil && r.Until != "" {
		request.Until, err = binlog.ParsePosition(r.Until)
	}
	if err == nil {
		s.reader, err = binlog.Open(function.Pinned(env.Context), s.config, request)
	}
	if err != nil {
		return nil, s.explain(err)
	}
	return s, nil
}

func (*stream) Ack(context.Context, string) error { return nil }

func (s *stream) Close() { s.reader.Close() }

func (s *stream) Next(ctx context.Context, limit int) (fdw.StreamBatch, error) {
	if s.reader == nil {
		return fdw.StreamBatch{Position: s.until, End: true}, nil
	}
	batch, err := s.reader.Next(function.Pinned(ctx), limit)
	if err != nil {
		return fdw.StreamBatch{}, s.explain(err)
	}
	b := fdw.StreamBatch{Lag: batch.Lag, LagUnit: "bytes", End: batch.End, States: map[int]string{}}
	for _, change := range batch.Changes {
		t := change.Table
		if c := s.converters[t.Name]; c == nil || c.remote != t {
			s.converters[t.Name] = s.newConverter(slices.Index(s.names, t.Name), t)
		}
		b.Records = append(b.Records, s.converters[t.Name].record(change))
	}
	for name, state := range batch.States {
		b.States[slices.Index(s.names, name)] = state
	}
	if !batch.Partial {
		b.Position = batch.Position.String()
	}
	return b, nil
}
