package postgres_fdw

import (
	"bytes"
	"context"
	"encoding/binary"
	"fmt"
	"slices"
	"time"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgproto3"

	"datapunk/ext"
	"datapunk/feature/internal/connector"
	"datapunk/feature/internal/remote/pgclient"
	"datapunk/ingest/record"
	"datapunk/internal/pgerr"
	"datapunk/kv"
	"datapunk/server/replication/logicalrep"
	"datapunk/sql/fdw"
	"datapunk/sql/function"
	"datapunk/types"
	"datapunk/types/datetime"
)

// feed is the state of a stream while it receives changes by the streaming replication protocol.
type feed struct {
	relations     map[types.OID]*logicalrep.Relation
	message       logicalrep.Message
	inTransaction bool
	silence       time.Duration // for how long the server has not answered
}

// linger is how long a batch waits for further transactions.
const linger = 100 * time.Millisecond

// checkInterval is how often a stream checks that its table is still published.
const checkInterval = 2 * time.Second

func errProtocol() error {
	return pgerr.New(pgerr.ProtocolViolation, "invalid replication message from the remote server")
}

func (x *stream) post(ctx context.Context, m pgproto3.FrontendMessage) error {
	x.Frontend().Send(m)
	return x.wait(ctx, "START_REPLICATION", x.Frontend().Flush)
}

func (x *stream) startFeed(ctx context.Context) error {
	command := fmt.Sprintf("START_REPLICATION SLOT %[1]s LOGICAL %[2]v (proto_version '1', publication_names '%[1]s')", ext.QuoteName(x.slot), x.position)
	if err := x.post(ctx, &pgproto3.Query{String: command}); err != nil {
		return err
	}
	return x.wait(ctx, command, func() error {
		_, err := x.receive(x.Quiet)
		return err
	})
}

// receive returns the next CopyData, or nil for the message that starts the feed.
func (x *stream) receive(ctx context.Context) ([]byte, error) {
	for {
		switch m, err := x.ReceiveMessage(ctx); m := m.(type) {
		case nil, *pgproto3.CopyBothResponse:
			return nil, err
		case *pgproto3.CopyData:
			return m.Data, nil
		case *pgproto3.ErrorResponse:
			return nil, pgconn.ErrorResponseToPgError(m)
		case *pgproto3.NoticeResponse, *pgproto3.ParameterStatus:
		default:
			return nil, pgerr.New(pgerr.ConnectionFailure, "the remote server has ended the replication stream")
		}
	}
}

// Ack implements fdw.Stream. The next status update carries it.
func (x *stream) Ack(context.Context, string) error {
	x.acknowledged = x.position
	return nil
}

// sendStatus confirms the acknowledged position and asks for a keepalive.
func (x *stream) sendStatus(ctx context.Context) error {
	status := []byte{'r'}
	for range 3 { // written, flushed, applied
		status = binary.BigEndian.AppendUint64(status, uint64(x.acknowledged))
	}
	status = binary.BigEndian.AppendUint64(status, uint64(datetime.TimestampOf(x.host.Now())))
	return x.post(ctx, &pgproto3.CopyData{Data: append(status, 1)})
}

func (x *stream) nextChanges(ctx context.Context, limit int) (batch fdw.StreamBatch, err error) {
	if err := x.sendStatus(ctx); err != nil {
		return batch, err
	}
	if !x.inTransaction && x.host.Now().Sub(x.checked) >= checkInterval {
		if err := x.checkSlot(ctx); err != nil {
			return batch, err
		}
	}
	idle, stop := context.WithTimeout(function.Pinned(ctx), connector.IdleWait)
	defer stop()
	waiting, continued := idle, x.inTransaction
	x.silence += connector.IdleWait
	for size := 0; len(batch.Records) < limit && size < connector.BatchBytes && (x.inTransaction || !continued); {
		data, err := x.receive(waiting)
		if pgconn.Timeout(err) && ctx.Err() == nil && x.silence <= x.Timeout() {
			break
		} else if err != nil {
			return batch, pgclient.Error(err)
		}
		x.silence, size = 0, size+len(data)
		if err := x.decode(&batch, data); err != nil {
			return batch, err
		}
		if waiting == idle && batch.Records != nil {
			waiting, stop = context.WithTimeout(idle, linger)
			defer stop()
		}
	}
	if !x.inTransaction {
		batch.Position, batch.LagUnit = x.position.String(), "seconds"
	}
	return batch, nil
}

// decode adds a keepalive or a message of pgoutput to a batch.
func (x *stream) decode(batch *fdw.StreamBatch, data []byte) error {
	const keepaliveSize, headerSize, sendTime = 18, 25, 17
	if len(data) == keepaliveSize && data[0] == 'k' {
		if !x.inTransaction {
			x.position = max(x.position, kv.Position(binary.BigEndian.Uint64(data[1:])))
		}
		return nil
	}
	m := &x.message
	if len(data) <= headerSize || data[0] != 'w' || m.Read(data[headerSize:]) != nil {
		return errProtocol()
	}
	r := record.Record{Op: record.Truncate}
	r.Source, r.Line = x.table, int64(binary.BigEndian.Uint64(data[1:]))
	switch m.Kind {
	case logicalrep.KindBegin:
		x.inTransaction = true
	case logicalrep.KindCommit:
		x.inTransaction, x.position, batch.Lag = false, m.End, (int64(binary.BigEndian.Uint64(data[sendTime:]))-m.Time)/1e6
	case logicalrep.KindRelation:
		x.relations[m.Relation.OID] = m.Relation
	case logicalrep.KindTruncate:
		batch.Records = append(batch.Records, r)
	case logicalrep.KindInsert, logicalrep.KindUpdate, logicalrep.KindDelete:
		t := x.relations[m.Table]
		if t == nil || len(m.Old) > 0 && len(m.Old) != len(t.Columns) || m.Kind != logicalrep.KindDelete && len(m.New) != len(t.Columns) {
			return errProtocol()
		}
		records, err := x.change(r, t)
		batch.Records = append(batch.Records, records...)
		return err
	}
	return nil
}

// change converts the current message. A changed key becomes a deletion and an insertion.
func (x *stream) change(r record.Record, t *logicalrep.Relation) ([]record.Record, error) {
	m, deleted, moved := &x.message, r, false
	deleted.Op, r.Op = record.Delete, record.Upsert
	for i, old := range m.Old {
		deleted.Fields = x.appendField(deleted.Fields, t.Columns[i].Name, old.Data)
	}
	for i, value := range m.New {
		c := t.Columns[i]
		if c.Key && len(m.Old) > 0 {
			if value.Kind == logicalrep.ValueUnchanged {
				value = m.Old[i]
			}
			moved = moved || (x.key == nil || slices.Contains(x.key, c.Name)) && !bytes.Equal(value.Data, m.Old[i].Data)
		}
		if value.Kind == logicalrep.ValueUnchanged {
			r.Op = record.Update
		} else {
			r.Fields = x.appendField(r.Fields, c.Name, value.Data)
		}
	}
	switch {
	case m.Kind == logicalrep.KindInsert:
		r.Op = x.insertOp()
	case m.Kind == logicalrep.KindDelete:
		return []record.Record{deleted}, nil
	case moved && r.Op == record.Update:
		return nil, pgerr.Unsupported("a change of the key of a row with TOASTed values").
			WithHint("Set REPLICA IDENTITY FULL on the source, empty the target, and replay the pipeline.")
	case moved:
		return []record.Record{deleted, r}, nil
	}
	return []record.Record{r}, nil
}
