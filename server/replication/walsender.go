package replication

import (
	"context"
	"errors"
	"time"

	"datapunk/catalog/privilege"
	"datapunk/catalog/system"
	"datapunk/internal/pgerr"
	"datapunk/server/cluster/member"
	"datapunk/server/monitor/stats"
	"datapunk/server/pgwire/client"
	"datapunk/server/replication/sender"
	"datapunk/types"
	"datapunk/types/datetime"
	"datapunk/types/vector"
)

// Reply sends the one row of a command: texts, numbers and nulls.
func (b *Backend) Reply(names []string, values ...any) error {
	var columns []client.Column
	row := &vector.Batch{N: 1}
	for i, value := range values {
		v := vector.New(types.Text, 1)
		switch value := value.(type) {
		case string:
			v.SetString(0, value)
		case int32:
			v = vector.Value(types.Int4, value)
		default:
			v.SetNull(0)
		}
		columns, row.Cols = append(columns, client.Column{Name: names[i], Type: v.Type, Mod: -1}), append(row.Cols, v)
	}
	if err := b.env.Results().Columns(columns); err != nil {
		return err
	}
	return b.env.Results().Batch(row)
}

// Stream implements START_REPLICATION.
func (b *Backend) Stream(ctx context.Context, c *sender.Command, timeout func() time.Duration, reload func()) error {
	if err := b.env.PreventInBlock(c.Name); err != nil {
		return err
	}
	x, err := b.acquireSlot(ctx, c.Slot)
	if err != nil {
		return err
	}
	defer b.node.Slots.Release(x.Name)
	w := &sender.Sender{Slots: b.node.Slots, Slot: x.Name, Clock: b.node.Subscribers.Clock, Timeout: timeout, Reconfigure: reload}
	d, _, err := b.decoder(ctx, x, c.Options, w.Send)
	if err != nil {
		return err
	}
	d.From = c.From
	link, err := b.env.Results().(client.Linker).CopyBoth()
	if err != nil {
		return err
	}
	b.env.Backend.Sender.Store(w)
	defer b.env.Backend.Sender.Store(nil)
	if err = w.Run(ctx, link, d); errors.Is(err, sender.ErrSilent) {
		err = &pgerr.Error{Severity: "FATAL", Code: pgerr.ConnectionFailure, Message: err.Error()}
	}
	if err == nil {
		err = b.env.Results().CopyDone()
	}
	if err == nil {
		err = b.env.Results().Complete("COPY 0")
	}
	return err
}

// senderRows implements pg_stat_get_wal_senders.
func (b *Backend) senderRows() (rows [][]any, err error) {
	snapshot, err := b.env.Catalog()
	if err != nil {
		return nil, err
	}
	privileged := privilege.Inherits(snapshot, b.env.User.OID, system.ReadAllStats)
	for _, p := range b.node.Peers() {
		if !p.Leads {
			rows = append(rows, senderRow(&p, privileged))
		}
	}
	for _, other := range b.node.Backends() {
		if other.Kind != stats.WALSender {
			continue
		}
		row := make([]any, 12)
		rows, row[0] = append(rows, row), other.PID
		if !privileged {
			continue
		}
		row[1], row[9], row[10] = "startup", 0, "async"
		w := other.Sender.Load()
		if w == nil {
			continue
		}
		now := w.Status()
		if row[1], row[2], row[11] = "catchup", lsn(now.Sent), nullIfZero(now.Replied); now.CaughtUp {
			row[1] = "streaming"
		}
		for i, at := range now.Positions {
			if row[3+i] = lsn(at); now.Lags[i] != 0 {
				row[6+i] = datetime.Interval{Micros: now.Lags[i].Microseconds()}
			}
		}
	}
	return rows, nil
}

// senderRow returns a follower's row of pg_stat_get_wal_senders.
func senderRow(p *stats.Peer, privileged bool) []any {
	row := make([]any, 12)
	if row[0] = p.PID; !privileged {
		return row
	}
	row[1], row[2], row[9], row[10], row[11] = p.State, lsn(p.Sent.End), 0, "async", nullIfZero(datetime.TimestampOf(p.Heard))
	if p.Voter {
		row[9], row[10] = 1, "quorum"
	}
	for i, has := range []member.Progress{p.Stored, p.Stored, p.Applied} {
		if row[3+i] = lsn(has.End); has.Lag > 0 {
			row[6+i] = datetime.Interval{Micros: has.Lag.Microseconds()}
		}
	}
	return row
}
