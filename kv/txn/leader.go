package txn

import (
	"context"
	"slices"

	"datapunk/internal/threshold"
	"datapunk/kv"
	"datapunk/kv/stream"
)

// Lead implements kv.Replica.
func (r *replica) Lead(ctx context.Context, t kv.Tenure, first kv.LogEntry) (err error) {
	if err := r.db.lockPrepared(); err != nil {
		return err
	}
	if r.resume, err = r.db.pipeline.Lead(ctx, r.db.life, t, first); err != nil {
		return err
	}
	r.leads, r.term, r.next = true, first.Term, first.Index+1
	clear(r.pieces)
	return nil
}

// Reveal makes a leader's commits visible up to the Raft proposal with the given ticket, which a majority has
// acknowledged.
func (db *DB) Reveal(ticket uint64) { db.pipeline.Reveal(ticket) }

// Rest implements kv.Replica.
func (r *replica) Rest() error {
	if err := r.db.pipeline.FlushCells(); err != nil {
		return err
	}
	return r.db.pipeline.SyncLog()
}

// Image implements kv.Replica.
func (r *replica) Image(dir string) error { return stream.Image(r.db.store, dir) }

// Depose implements kv.Replica.
func (r *replica) Depose() { r.db.pipeline.Depose() }

// pieceSender replicates a transaction's changes when they are too large for one Raft record. It proposes them in
// chunks, called pieces, ahead of the commit or prepare record that refers to them.
type pieceSender struct {
	tenure   kv.Tenure // nil if the store does not lead
	xid      kv.XID
	sent     int64
	room     func(bytes int) error
	inFlight [maxInFlight]uint64 // the proposal tickets of the latest pieces, oldest first
}

// ship is called on a leader before a commit or prepare. It waits while replication is far behind. Then, if the
// transaction's changes for the commit stream were too large for memory, it proposes them to the Raft log in chunks. If
// the commit fails afterwards, the caller must call scrap on the result.
func (t *txn) ship(ctx context.Context) (pieceSender, error) {
	tenure := t.db().pipeline.Tenure()
	if tenure == nil {
		return pieceSender{}, nil
	}
	s := &pieceSender{tenure: tenure, xid: t.xid, room: t.db().Room}
	err := s.admit(ctx)
	if err == nil && !t.decision.short {
		err = t.log.Pieces(func(piece []byte) error { return s.send(ctx, piece) })
	}
	return *s, err
}

// admit applies backpressure before a proposal. It waits until replication has caught up enough, and fewer than
// maxInFlight of this transaction's chunks are unreplicated.
func (s *pieceSender) admit(ctx context.Context) error {
	err := s.tenure.Admit(ctx)
	if err == nil && s.inFlight[0] != 0 {
		err = s.tenure.Await(ctx, s.inFlight[0], kv.Sync)
	}
	if err != nil && ctx.Err() == nil {
		return kv.ErrClosed // the commit has not been proposed, so it has certainly failed
	}
	return ctx.Err()
}

// maxInFlight limits the chunks of a large transaction that are proposed but not yet replicated, since all other
// commits queue behind them.
const maxInFlight = 2

// send proposes the next bytes of the transaction to the Raft log, in chunks of at most threshold.RaftChunkBytes. It does nothing
// unless the store is a leader.
func (s *pieceSender) send(ctx context.Context, data []byte) error {
	if s.tenure == nil {
		return nil
	}
	for piece := range slices.Chunk(data, threshold.RaftChunkBytes) {
		if err := s.admit(ctx); err != nil {
			return err
		}
		// Check for disk space now. The Raft log cannot refuse a chunk once it is proposed, so a large transaction
		// could otherwise leave no space for small commits.
		if err := s.room(len(piece)); err != nil {
			return err
		}
		r := stream.Record{Kind: stream.Piece, XID: s.xid, Size: s.sent, Body: piece}
		copy(s.inFlight[:], s.inFlight[1:])
		s.inFlight[maxInFlight-1] = s.tenure.Propose(r.AppendHead(nil), piece)
		s.sent += int64(len(piece))
	}
	return nil
}

// scrap tells the followers to discard the chunks sent so far, because the transaction will not commit.
func (s *pieceSender) scrap() {
	if s.sent > 0 {
		s.tenure.Propose((&stream.Record{Kind: stream.Scrap, XID: s.xid}).AppendHead(nil), nil)
	}
}
