package pipeline

import (
	"context"
	"reflect"

	"datapunk/catalog/desc"
	"datapunk/ext"
	"datapunk/feature/connect/load"
	"datapunk/ingest/format"
	"datapunk/internal/pgerr"
	"datapunk/sql/fdw"
)

// sourceRelation is a source that is a relation.
type sourceRelation struct {
	name     string // qualified
	columns  []format.Column
	streamer fdw.Streamer // nil if it is polled
	request  fdw.StreamRequest
}

// sourceRelation describes the source as it is now, and checks that the current role may read it.
func (p *pipeline) sourceRelation(s ext.Session) (*sourceRelation, error) {
	r, err := relation(s, p.source, "source")
	if err != nil {
		return nil, err
	}
	snapshot, err := s.Catalog()
	if err != nil {
		return nil, err
	}
	out := &sourceRelation{name: ext.QualifiedName(snapshot, r)}
	for _, c := range r.Columns {
		if !c.Dropped {
			out.columns = append(out.columns, format.Column{Name: c.Name, Type: snapshot.Type(c.Type), Mod: c.Mod})
		}
	}
	if r.Source != nil && p.Cursor == "" {
		wrapper, table, err := fdw.Open(snapshot, r)
		if err != nil {
			return nil, err
		}
		// SELECT is not enough: a stream also exposes fields that the foreign table does not declare.
		if may, _, _ := s.Env().Names.Has(s.User().OID, "server", table.Server.OID, 0, "USAGE"); !may {
			return nil, pgerr.Newf(pgerr.InsufficientPrivilege, "permission denied for foreign server %s", table.Server.Name)
		}
		out.streamer, _ = wrapper.(fdw.Streamer)
		out.request = fdw.StreamRequest{Table: table, User: p.owner, Consumer: p.Consumer, Position: p.position}
	}
	switch cursor, _ := r.Column(p.Cursor); {
	case r.Persistence == desc.Temp || r.OID == p.target:
		return nil, invalid("the source of a pipeline cannot be temporary or its own target")
	case p.Cursor != "" && cursor == 0:
		return nil, pgerr.Newf(pgerr.UndefinedColumn, "column \"%s\" of relation \"%s\" does not exist", p.Cursor, r.Name)
	case p.Cursor == "" && out.streamer == nil:
		return nil, pgerr.Newf(pgerr.WrongObjectType, "\"%s\" is not a stream", r.Name).WithHint("Name an ascending column as cursor_column.")
	}
	return out, needPrivilege(s, r, "SELECT")
}

// streamSource follows a foreign table whose wrapper is a fdw.Streamer.
type streamSource struct {
	*pipeline
	relation   *sourceRelation
	stream     fdw.Stream
	batch      fdw.StreamBatch
	prefetcher fdw.Prefetcher // nil if each batch is committed by itself
}

func openStream(s ext.Session, p *pipeline) (source, error) {
	r, err := p.sourceRelation(s)
	if err != nil {
		return nil, err
	}
	stream, err := r.streamer.Stream(s.Env(), r.request)
	x := &streamSource{pipeline: p, relation: r, stream: stream}
	if p.failures == 0 && p.RateLimit == 0 { // a retry has to commit the batches before the one that fails
		x.prefetcher, _ = stream.(fdw.Prefetcher)
	}
	return x, err
}

func (x *streamSource) wait(ctx context.Context, limit int) (_ bool, err error) {
	x.batch, err = x.stream.Next(ctx, limit)
	return len(x.batch.Records) > 0 || x.batch.Position != "", err
}

func (x *streamSource) load(s ext.Session, l *load.Loader, limit int, more func() bool) (progress, error) {
	p := progress{name: x.relation.name}
	now, err := x.sourceRelation(s)
	if err != nil {
		return p, err
	}
	if !reflect.DeepEqual(now.request.Table, x.relation.request.Table) {
		return p, errChanged
	}
	for {
		if err := l.Records(now.columns, x.batch.Records); err != nil {
			return p, err
		}
		if goOn := more() && x.prefetcher != nil && x.prefetcher.Ready(); !goOn && x.batch.Position != "" {
			p.position, p.lag, p.lagUnit = x.batch.Position, x.batch.Lag, x.batch.LagUnit
			return p, nil
		}
		if x.batch, err = x.stream.Next(s.Context(), limit); err != nil {
			return p, err
		}
	}
}

func (x *streamSource) finish(ctx context.Context, p progress, err error) error {
	if err != nil {
		return err
	}
	return x.stream.Ack(ctx, p.position)
}

func (x *streamSource) close() { x.stream.Close() }
