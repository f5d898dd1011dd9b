package postgres_fdw

import (
	"cmp"
	"context"
	"encoding/binary"
	"encoding/json"

	"github.com/jackc/pgx/v5/pgconn"

	"datapunk/ext"
	"datapunk/feature/internal/connector"
	"datapunk/feature/internal/remote/pgclient"
	"datapunk/internal/pgerr"
	"datapunk/kv"
	"datapunk/server/replication/logicalrep"
	"datapunk/sql/fdw"
	"datapunk/sql/function"
)

// witness is the last transaction with changes before the stream's position. If XID is 0, it only says that there is none from
// Commit on. It is stored in the state of the first table that is not being copied.
type witness struct {
	Commit kv.Position
	XID    uint32
	Time   int64
}

func storedWitness(tables []fdw.ChangeTable, position kv.Position) witness {
	for _, t := range tables {
		var state struct{ Witness witness }
		if json.Unmarshal([]byte(t.State), &state) == nil && state.Witness.Commit != 0 {
			return state.Witness
		}
	}
	return witness{Commit: position}
}

// checkHistory detects a PostgreSQL server that was restored from a copy of its files. Such a server shares the original's log up to
// its slot's confirmed position. A crash also moves that back, so the rest is decoded again and compared with the witness.
func (x *stream) checkHistory(env *function.Env) error {
	ctx := env.Context
	if !x.tables[0].Versioned || x.witness.Commit >= x.position {
		return nil
	}
	confirmed, err := x.confirmedPosition(ctx)
	if err != nil || confirmed >= x.position {
		return err
	}
	replay := &stream{host: x.host, request: x.request, position: x.witness.Commit} // it acknowledges nothing until the logs agree
	if replay.connection, err = dialSource(env, x.request, true); err != nil {
		return err
	}
	err = x.compareHistory(ctx, replay)
	if replay.connection.Close(); err != nil {
		return err
	}
	return x.checkSlot(ctx)
}

func (x *stream) confirmedPosition(ctx context.Context) (kv.Position, error) {
	row, err := x.side.row(ctx, 1, "SELECT confirmed_flush_lsn FROM pg_replication_slots WHERE slot_name = "+ext.QuoteLiteral(x.request.Consumer))
	if err != nil {
		return 0, err
	}
	return parseLSN(row[0])
}

func (x *stream) compareHistory(ctx context.Context, replay *stream) error {
	if err := replay.startFeed(ctx); err != nil {
		return err
	}
	confirmed, err := x.confirmedPosition(ctx) // an earlier sender can no longer advance it
	if err != nil {
		return err
	}
	var want witness
	if x.witness.XID != 0 && x.witness.Commit >= confirmed {
		want = x.witness
	}
	if got, err := replay.lastBefore(ctx, x.position); err != nil || got != want {
		return cmp.Or[error](err, pgerr.Newf(pgerr.ObjectNotInPrerequisiteState,
			"the log of the source has other transactions before position %v than were applied, as it does after a restore", x.position).
			WithHint("Copy all tables again with datapunk.resync_pipeline."))
	}
	replay.acknowledged = x.position
	return replay.sendStatus(ctx)
}

// lastBefore reads the feed up to a position, and returns its last transaction with changes, if there is one.
func (x *stream) lastBefore(ctx context.Context, end kv.Position) (witness, error) {
	for x.position < end {
		if err := x.skipChanges(ctx, end); err != nil {
			return witness{}, err
		}
	}
	return x.witness, nil
}

// skipChanges advances the position and the witness until the next status update is due.
func (x *stream) skipChanges(ctx context.Context, end kv.Position) error {
	if err := x.sendStatus(ctx); err != nil {
		return err
	}
	idle, stop := context.WithTimeout(function.Pinned(ctx), connector.IdleWait)
	defer stop()
	for x.silence += connector.IdleWait; x.position < end; x.silence = 0 {
		switch data, err := x.receive(idle); {
		case pgconn.Timeout(err) && ctx.Err() == nil && x.silence <= x.Timeout():
			return nil
		case err != nil:
			return pgclient.Error(err)
		case isKeepalive(data):
			x.position = max(x.position, kv.Position(binary.BigEndian.Uint64(data[1:])))
		case !x.readMessage(data):
			return errProtocol()
		case x.message.Kind == logicalrep.KindBegin:
			x.position = x.message.Commit
		}
	}
	return nil
}
