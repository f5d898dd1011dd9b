package postgres_fdw

import (
	"context"
	"encoding/binary"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgproto3"

	"datapunk/ext"
	"datapunk/feature/internal/connector"
	"datapunk/feature/internal/remote/pgclient"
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
	relations     map[types.OID]*relation
	message       logicalrep.Message
	inTransaction bool
	current       witness // the transaction that has begun last
	witness       witness
	earlier       *history      // see history.Earlier
	silence       time.Duration // for how long the server has not answered
}

// linger is how long a batch waits for further transactions.
const linger = 100 * time.Millisecond

func errProtocol() error {
	return pgerr.New(pgerr.ProtocolViolation, "invalid replication message from the remote server")
}

func errUnconfirmed() error {
	return pgerr.New(pgerr.ObjectNotInPrerequisiteState, "the source has sent a transaction that its sessions do not see yet").
		WithHint("The pipeline continues once the source's synchronous standbys have confirmed it.")
}

func (x *stream) post(ctx context.Context, m pgproto3.FrontendMessage) error {
	x.Frontend().Send(m)
	return x.wait(ctx, "START_REPLICATION", x.Frontend().Flush)
}

func (x *stream) startFeed(ctx context.Context) error {
	command := fmt.Sprintf("START_REPLICATION SLOT %[1]s LOGICAL %[2]v (proto_version '1', publication_names '%[1]s')", ext.QuoteName(x.request.Consumer), x.position)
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

// Next implements fdw.Stream.
func (x *stream) Next(ctx context.Context, limit int) (batch fdw.StreamBatch, err error) {
	if err := x.sendStatus(ctx); err != nil {
		return batch, err
	}
	if line := x.postponed; line != nil {
		x.postponed = nil
		batch.Records, err = x.appendChange(ctx, nil, *line)
	} else if !x.inTransaction && x.host.Now().After(x.nextCheck) {
		err = x.checkTables(ctx)
	}
	if err != nil {
		return batch, err
	}
	idle, stop := context.WithTimeout(function.Pinned(ctx), connector.IdleWait)
	defer stop()
	waiting, continued := idle, x.inTransaction
	x.silence += connector.IdleWait
	for size := 0; !x.migrating && len(batch.Records) < limit && size < connector.BatchBytes && (x.inTransaction || !continued && !x.ended()); {
		data, err := x.receive(waiting)
		if pgconn.Timeout(err) && ctx.Err() == nil && x.silence <= x.Timeout() {
			break
		} else if err != nil {
			return batch, pgclient.Error(err)
		}
		x.silence, size = 0, size+len(data)
		if err := x.decode(ctx, &batch, data); err != nil {
			return batch, err
		}
		if waiting == idle && batch.Records != nil {
			waiting, stop = context.WithTimeout(idle, linger)
			defer stop()
		}
	}
	if !x.inTransaction {
		if err := x.checkBeforeCommit(ctx); err != nil {
			return batch, err
		}
		x.migrateReached()
		if batch.End = x.ended(); batch.End {
			x.position = x.until
		}
		batch.Position, batch.LagUnit = x.position.String(), "seconds"
		batch.LogState = x.history().encode()
		err = x.checkEvidence()
	}
	batch.States, x.states, x.migrating = x.states, map[int]string{}, false
	return batch, err
}

func (x *stream) ended() bool { return x.until != 0 && x.position >= x.until }

const keepaliveSize, headerSize, sendTime = 18, 25, 17

func isKeepalive(data []byte) bool { return len(data) == keepaliveSize && data[0] == 'k' }

// readMessage parses a message of pgoutput, notes its transaction, and reports whether it is valid.
func (f *feed) readMessage(data []byte) bool {
	m := &f.message
	if len(data) <= headerSize || data[0] != 'w' || m.Read(data[headerSize:]) != nil {
		return false
	}
	switch m.Kind {
	case logicalrep.KindBegin:
		f.current = witness{m.Commit, m.XID, m.Time}
	case logicalrep.KindInsert, logicalrep.KindUpdate, logicalrep.KindDelete, logicalrep.KindTruncate:
		f.witness = f.current
	}
	return true
}

// decode adds a keepalive or a message of pgoutput to a batch.
func (x *stream) decode(ctx context.Context, batch *fdw.StreamBatch, data []byte) (err error) {
	if isKeepalive(data) {
		if !x.inTransaction {
			x.position = max(x.position, kv.Position(binary.BigEndian.Uint64(data[1:])))
		}
		return nil
	}
	m := &x.message
	if !x.readMessage(data) {
		return errProtocol()
	}
	switch line := int64(binary.BigEndian.Uint64(data[1:])); m.Kind {
	case logicalrep.KindBegin:
		if x.inTransaction = x.until == 0 || m.Commit < x.until; !x.inTransaction {
			x.position = x.until
		}
	case logicalrep.KindCommit:
		x.inTransaction, x.position, batch.Lag = false, m.End, (int64(binary.BigEndian.Uint64(data[sendTime:]))-m.Time)/1e6
	case logicalrep.KindRelation:
		err = x.addRelation(ctx, m.Relation)
	case logicalrep.KindTruncate:
		if err = x.checkTables(ctx); err == nil { // so that its new files are known
			batch.Records, err = x.appendTruncation(batch.Records, line)
		}
	case logicalrep.KindInsert, logicalrep.KindUpdate, logicalrep.KindDelete:
		batch.Records, err = x.appendChange(ctx, batch.Records, line)
	}
	return err
}
