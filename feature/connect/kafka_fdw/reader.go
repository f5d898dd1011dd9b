package kafka_fdw

import (
	"context"
	"io"
	"slices"

	"github.com/twmb/franz-go/pkg/kgo"

	"datapunk/feature/internal/connector"
	"datapunk/ingest/record"
	"datapunk/internal/pgerr"
	"datapunk/sql/fdw"
	"datapunk/sql/function"
	"datapunk/types"
)

// partition is the progress in one partition.
type partition struct {
	number    int32
	source    string
	next, end int64         // the offsets that remain to be returned
	records   []*kgo.Record // those from next up to fetched
	fetched   int64

	last         epochEnd
	checkedEpoch int32 // of the latest leader that is known to have the last record
}

func (p *partition) lost() error {
	return connector.Lost("partition %s does not have offset %d: records were deleted or lost", p.source, p.next)
}

// reader returns the records of its partitions up to their end offsets.
type reader struct {
	topic
	decoder    *connector.Decoder
	registry   *registry // nil for formats without a schema
	partitions []*partition
	times      connector.Range
	turn       int // the partition that the next fetch prefers

	envelope *envelope // or nil
	// rejectsTombstones is set for a pipeline in whose rows a tombstone could not be recognized.
	rejectsTombstones bool
}

// newReader makes a client unless it is given one.
func newReader(env *function.Env, t *fdw.Table, user types.OID, client *Client) (*reader, error) {
	remote, err := spec.OpenTable(env, t, user)
	if err != nil {
		return nil, err
	}
	r := &reader{times: connector.Everything}
	r.name, r.committed = connector.Text(t.Options, "topic"), connector.Text(t.Options, "isolation_level") != "read_uncommitted"
	if r.decoder, err = connector.NewDecoder(t); err != nil {
		return nil, err
	}
	if r.registry, err = newRegistry(remote, t, connector.Text(t.Options, "format")); err != nil {
		return nil, err
	}
	if r.envelope, err = newEnvelope(remote, t, r); err != nil {
		return nil, err
	}
	if r.Client = client; client == nil {
		r.Client, err = newClient(remote)
	}
	return r, err
}

// Scan seeks by the lower bound of the timestamp only, since timestamps need not ascend.
func (wrapper) Scan(env *function.Env, request fdw.Request) (fdw.Rows, error) {
	r, err := newReader(env, request.Table, request.User, nil)
	if err != nil {
		return nil, err
	}
	since := int64(earliest)
	if r.times = connector.Bounds(env, request, "timestamp"); r.times.Low > 0 {
		since = r.times.Low / 1000
	}
	all, err := r.extent(env.Context, since)
	if err != nil {
		r.Close()
		return nil, err
	}
	numbers, offsets := connector.Bounds(env, request, "partition"), connector.Bounds(env, request, "offset")
	for _, p := range all {
		if p.next, p.end = max(p.next, offsets.Low), min(p.end-1, offsets.High)+1; numbers.Contains(int64(p.number)) {
			r.partitions = append(r.partitions, p)
		}
	}
	return connector.Rows(env, request, r), nil
}

// fill fetches unless records are buffered. Partitions take turns, so that none starves.
func (r *reader) fill(ctx context.Context) error {
	var unread []*partition
	for i := range r.partitions {
		if p := r.partitions[(r.turn+i)%len(r.partitions)]; p.next < min(p.end, p.fetched) {
			return nil
		} else if p.next < p.end {
			unread = append(unread, p)
		}
	}
	if unread == nil {
		return io.EOF
	}
	r.turn++
	return r.call(ctx, func(ctx context.Context) error { return r.fetch(ctx, unread) })
}

func (r *reader) Read(ctx context.Context, limit int) ([]record.Record, error) {
	if err := r.fill(ctx); err != nil {
		return nil, err
	}
	var out []record.Record
	size := 0
	for _, p := range r.partitions {
		out = slices.Grow(out, min(len(p.records), limit-len(out)))
		for ; len(p.records) > 0 && p.records[0].Offset < p.end; p.records = p.records[1:] {
			m := p.records[0]
			if p.next = m.Offset; len(out) >= limit || size >= connector.BatchBytes {
				return out, nil
			}
			if r.times.Contains(m.Timestamp.UnixMicro()) {
				decoded, err := r.decode(ctx, p, m)
				if err != nil {
					return nil, err
				}
				out, size = append(out, decoded), size+len(decoded.Text)
			}
		}
		p.next = max(p.next, min(p.fetched, p.end))
		p.records, p.fetched = nil, 0
	}
	return out, nil
}

// decode fails only if the registry does. An invalid message becomes a record with an error.
func (r *reader) decode(ctx context.Context, p *partition, m *kgo.Record) (out record.Record, err error) {
	if r.envelope != nil {
		e := newEvent(p, m)
		err = r.envelope.decode(ctx, e)
		return e.Record, err
	}
	payload := m.Value
	if payload == nil && r.rejectsTombstones {
		out.Source, out.Line, out.Text = p.source, m.Offset, connector.Printable(m.Key)
		out.Err = pgerr.New(pgerr.DataException, "a tombstone needs option \"envelope\" or a column with metadata 'key'")
		return out, nil
	}
	if r.registry != nil && payload != nil {
		if payload, out.Err, err = r.registry.toJSON(ctx, payload); err != nil || out.Err != nil {
			out.Source, out.Line, out.Text = p.source, m.Offset, connector.Printable(m.Value)
			return out, err
		}
	}
	return r.decoder.Decode(p.source, m.Offset, payload, func(name string) any { return metadata(m, name) }), nil
}

func metadata(m *kgo.Record, name string) any {
	switch name {
	case "topic":
		return m.Topic
	case "partition":
		return int64(m.Partition)
	case "offset":
		return m.Offset
	case "key":
		return m.Key
	case "timestamp":
		if m.Timestamp.UnixMilli() == -1 { // the producer set none
			return nil
		}
		return m.Timestamp
	}
	headers := map[string]any{}
	for _, h := range m.Headers {
		connector.AddHeader(headers, h.Key, h.Value)
	}
	return headers
}
