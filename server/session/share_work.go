package session

import (
	"bufio"
	"context"
	"encoding/binary"
	"encoding/json"
	"errors"
	"io"
	"maps"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/executor/spill"
	"datapunk/internal/pgerr"
	"datapunk/kv"
	"datapunk/server/client"
	"datapunk/types/datetime"
	"datapunk/types/vector"
)

// A share is done in a session of its own, as the superuser: the statement that it is a part of has checked the rights, and a
// share calls nothing that could tell (share.H3). It takes no locks either. That statement holds them on the leader, and on
// a follower nothing is locked.
//
// Its answer is frames: a number of rows (4) and the length of a block of them (4). No rows end it; if bytes follow, they are
// an error as JSON.

// A frame is sent when it has so many rows, or bytes.
const (
	frameRows  = vector.Size / 2
	frameBytes = 64 << 10
)

// Share does one for the leader, and writes the answer. It stops when the context ends.
func (e *Engine) Share(ctx context.Context, text []byte, w io.Writer) {
	var o order
	err := json.Unmarshal(text, &o)
	e.answer(ctx, &o, w, func(s *Session) error {
		if err != nil {
			return err
		}
		m := e.Cluster.Member()
		patient, cancel := context.WithTimeout(ctx, m.Election)
		defer cancel()
		if err := m.Fresh(patient, 0); err != nil { // so that the log hurries, and the moment can be seen
			return err
		}
		return e.atMoment(patient, o.Moment, func(m *moment) error {
			then, err := m.catalogs(s.database.OID)
			if err != nil {
				return err
			}
			return s.standAt(ctx, m.at, then)
		})
	})
}

// standAt makes the transaction read a moment that somebody keeps meanwhile.
func (s *Session) standAt(ctx context.Context, at kv.Timestamp, then catalog.Snapshot) error {
	s.txn.SetOptions(kv.TxnOptions{Snapshot: at})
	s.standby = standby{on: true, catalog: then}
	_, err := s.txn.View(ctx) // it is closed with the transaction
	return err
}

// answer does a share at the moment that stand chooses.
func (e *Engine) answer(ctx context.Context, o *order, to io.Writer, stand func(*Session) error) {
	w := bufio.NewWriterSize(to, 64<<10)
	frame := func(rows int, data []byte) error {
		_, _ = w.Write(binary.BigEndian.AppendUint32(binary.BigEndian.AppendUint32(nil, uint32(rows)), uint32(len(data))))
		_, err := w.Write(data)
		return err
	}
	var block, failure []byte
	var few *vector.Batch // rows that wait for more, since a frame costs as much as many rows
	send := func(b *vector.Batch) error {
		if b == nil || b.Rows() == 0 {
			return nil
		}
		block = spill.Encode(block[:0], b, o.Scaled)
		return frame(b.Rows(), block)
	}
	err := e.doShare(ctx, o, stand, func(b *vector.Batch) error {
		if few == nil && b.Rows() >= frameRows {
			return send(b)
		}
		if few == nil {
			few = &vector.Batch{}
			for _, c := range b.Cols {
				few.Cols = append(few.Cols, vector.New(c.Type, 1))
			}
		}
		if few.AppendRows(b.Cols, b.Selection(nil)); few.N < frameRows && spill.Size(few) < frameBytes {
			return nil
		}
		defer func() { few = nil }()
		return send(few)
	})
	if err == nil {
		err = send(few)
	}
	if err != nil {
		failure, _ = json.Marshal(pgerr.Of(err))
	}
	_ = errors.Join(frame(0, failure), w.Flush()) // who reads finds out
}

func (e *Engine) doShare(ctx context.Context, o *order, stand func(*Session) error, out func(*vector.Batch) error) (err error) {
	defer func() {
		if fault := recover(); fault != nil { // it ends the share, not the node
			err = pgerr.Internal("%v", fault)
		}
	}()
	shared, err := e.Catalog.Latest(0)
	if err != nil {
		return err
	}
	settings := map[string]string{"statement_timeout": "0", "default_transaction_isolation": "read committed", asOfSetting: ""}
	maps.Copy(settings, o.Settings)
	s, err := e.open(e.PID(), shareWorker, shared.Role(desc.Superuser).Name, o.Database, settings)
	if err != nil {
		return err
	}
	defer s.Close()
	if o.OID != 0 && o.OID != s.database.OID { // this node has not redone a renaming yet
		return pgerr.Newf(pgerr.ObjectNotInPrerequisiteState, "another database has the name \"%s\" on this node", o.Database)
	}
	s.Attach(&client.Local{})
	defer context.AfterFunc(ctx, s.Terminate)()
	return s.statement(e.Context, func(own context.Context) error {
		s.stmtTime = datetime.Timestamp(o.Now)
		s.begin()
		if err := errors.Join(ctx.Err(), stand(s)); err != nil {
			return err
		}
		x, done, err := s.planShare(own, o, o.watch.wrapping())
		if err != nil {
			return err
		}
		defer done()
		defer o.watch.ran(x)
		_, err = x.fetch(0, func(b *vector.Batch) error {
			return out(&vector.Batch{Cols: b.Cols[:len(x.plan.Targets)], N: b.N, Sel: b.Sel})
		})
		return err
	})
}
