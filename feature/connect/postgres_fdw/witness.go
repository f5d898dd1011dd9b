package postgres_fdw

import (
	"cmp"
	"context"
	"encoding/binary"
	"encoding/json"
	"fmt"

	"github.com/jackc/pgx/v5/pgconn"

	"datapunk/ext"
	"datapunk/feature/internal/connector"
	"datapunk/feature/internal/remote/pgclient"
	"datapunk/internal/pgerr"
	"datapunk/internal/textutil"
	"datapunk/kv"
	"datapunk/server/replication/logicalrep"
	"datapunk/sql/function"
)

// witness is the last transaction with changes before a position. If XID is 0, it only says that there is none from Commit on.
type witness struct {
	Commit kv.Position
	XID    uint32
	Time   int64
}

// history is the fdw.LogState.State. Its position differs from the stream's after datapunk.replay_pipeline.
type history struct {
	Witness  witness
	Position kv.Position
	// Earlier is the history before transactions that the slot no longer had. It is kept until there is a later transaction.
	Earlier *history `json:",omitempty"`
}

// start is where the log has to be read from for a comparison.
func (h history) start() kv.Position { return cmp.Or(h.Earlier, &h).Witness.Commit }

func (x *stream) history() history {
	if x.witness.XID != 0 {
		x.earlier = nil
	}
	return history{x.witness, x.position, x.earlier}
}

func (h history) encode() string {
	return textutil.JSON(h)
}

func errRestored(format string, position kv.Position) error {
	return pgerr.Newf(pgerr.ObjectNotInPrerequisiteState, format+", as it does after a restore", position).
		WithHint("Copy all tables again with datapunk.resync_pipeline.")
}

// checkHistory detects a server that was restored from a copy of its files, and sets the stream's witness. Such a server shares the
// original's log up to its slot's confirmed position. A crash also moves that back, so the rest is decoded again and compared.
func (x *stream) checkHistory(env *function.Env) error {
	ctx := env.Context
	var applied history
	if json.Unmarshal([]byte(x.request.Log.State), &applied) != nil { // there is none
		applied = history{Witness: witness{Commit: x.position}, Position: x.position}
	}
	end := max(applied.Position, x.position)
	if err := x.checkLogEnd(ctx, end); err != nil {
		return err
	}
	confirmed, err := x.confirmedPosition(ctx)
	if err != nil {
		return err
	}
	if origin, unknown := parseLSN(x.request.Log.Origin); unknown == nil && confirmed < origin {
		return errRestored("the slot of the source dates from before the copy at position %v", origin)
	}
	if x.witness = applied.Witness; confirmed < end && applied.start() < end {
		err = x.decodeAgain(env, applied)
	} else if applied.Position < x.position { // the skipped transactions cannot be read
		x.witness = witness{Commit: x.position}
	}
	if x.witness.Commit >= x.position {
		x.witness = witness{Commit: x.position}
	}
	if x.earlier = applied.Earlier; x.earlier == nil && x.witness.Commit > applied.Witness.Commit {
		x.earlier = &applied
	} else if x.earlier != nil && x.earlier.Position > x.position {
		x.earlier = nil
	}
	return err
}

// checkLogEnd is needed because START_REPLICATION accepts a position in the future, and omits the changes up to it.
func (x *stream) checkLogEnd(ctx context.Context, position kv.Position) error {
	row, err := x.side.row(ctx, 1, fmt.Sprintf("SELECT CASE WHEN NOT pg_is_in_recovery() THEN pg_current_wal_insert_lsn() < '%v' END", position))
	if err == nil && row[0] == "t" {
		return errRestored("the log of the source ends before position %v", position)
	}
	return err
}

func (x *stream) confirmedPosition(ctx context.Context) (kv.Position, error) {
	row, err := x.side.row(ctx, 1, "SELECT confirmed_flush_lsn FROM pg_replication_slots WHERE slot_name = "+ext.QuoteLiteral(x.request.Consumer))
	if err != nil {
		return 0, err
	}
	return parseLSN(row[0])
}

// decodeAgain runs compareHistory on a connection of its own.
func (x *stream) decodeAgain(env *function.Env, applied history) (err error) {
	again := &stream{host: x.host, request: x.request, position: applied.start()} // it acknowledges nothing until the logs agree
	if again.connection, err = dialSource(env, x.request, true); err != nil {
		return err
	}
	err = x.compareHistory(env.Context, again, applied)
	if again.connection.Close(); err != nil {
		return err
	}
	return x.checkSlot(env.Context)
}

func (x *stream) compareHistory(ctx context.Context, again *stream, applied history) error {
	if err := again.startFeed(ctx); err != nil {
		return err
	}
	confirmed, err := x.confirmedPosition(ctx) // an earlier sender can no longer advance it
	if err != nil {
		return err
	}
	if err := again.expect(ctx, applied, confirmed); err != nil {
		return err
	}
	last := again.witness
	skipped, err := again.lastBefore(ctx, x.position)
	if err != nil {
		return err
	} else if skipped != last {
		x.witness = skipped
	} else if confirmed > applied.Position {
		x.witness = witness{Commit: confirmed}
	}
	again.acknowledged = x.position
	return again.sendStatus(ctx)
}

// expect reads the feed up to the position of a history, and fails unless they agree from the slot's confirmed position on.
func (x *stream) expect(ctx context.Context, h history, confirmed kv.Position) error {
	if h.Earlier != nil {
		if err := x.expect(ctx, *h.Earlier, confirmed); err != nil {
			return err
		} else if _, err := x.lastBefore(ctx, h.Witness.Commit); err != nil {
			return err
		}
		x.witness = witness{}
	}
	var want witness
	if h.Witness.XID != 0 && h.Witness.Commit >= confirmed {
		want = h.Witness
	}
	if got, err := x.lastBefore(ctx, h.Position); err != nil || got != want {
		return cmp.Or(err, errRestored("the log of the source has other transactions before position %v than were applied", h.Position))
	}
	return nil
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
