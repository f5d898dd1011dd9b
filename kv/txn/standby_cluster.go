package txn

import (
	"bytes"
	"cmp"
	"context"
	"encoding/binary"
	"io"
	"sync"
	"time"

	"datapunk/internal/threshold"
	"datapunk/kv"
	"datapunk/kv/store"
	"datapunk/kv/stream"
)

// A standby cluster is a Raft cluster that replays the archive of a primary. Its leader does not apply the archived
// commits directly: it proposes them to the Raft log, from which all stores apply them, including its own. The records
// keep their positions from the archive, so a store can skip those that it already has (decision 058).

// serialLen is the size of the serial number with which a stored ReplayState begins. If nothing follows the serial
// number, the store is not part of a standby cluster.
const serialLen = 8

// ReplayState holds the state of a standby cluster's replay, an opaque value that is replicated to all members. It is
// stored as a cell (a non-transactional key) in the store, so Raft snapshots include it.
type ReplayState struct {
	db  *DB
	key []byte

	mu       sync.Mutex
	serial   uint64 // numbers the changes, so that those replayed again after a restart are ignored
	value    []byte
	followed chan struct{} // closed and replaced whenever the store has applied more of the Raft log
}

// ReplayState loads the state of a standby cluster, which is stored under key. It must be called before the store
// applies its first Raft log entry.
func (db *DB) ReplayState(key []byte) (*ReplayState, error) {
	s := &ReplayState{db: db, key: key, followed: make(chan struct{})}
	cell, err := db.pipeline.ReadCell(key)
	if len(cell.Value) > serialLen {
		s.set(binary.BigEndian.Uint64(cell.Value), cell.Value[serialLen:])
	}
	return s, err
}

// Value returns the latest applied state, or nil if the store is not in a standby cluster.
func (s *ReplayState) Value() []byte {
	_, value, _ := s.get()
	return value
}

func (s *ReplayState) get() (serial uint64, value []byte, followed <-chan struct{}) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.serial, s.value, s.followed
}

// set updates the state in memory, and switches the replica into standby mode, or out of it if value is nil. It must
// run on the goroutine that applies the Raft log.
func (s *ReplayState) set(serial uint64, value []byte) {
	s.mu.Lock()
	defer s.mu.Unlock()
	r := &s.db.replica
	s.serial, s.value, r.replay, r.redo.mayReplaceAll = serial, value, s, value != nil
	if value == nil {
		r.replay = nil
	}
}

func (s *ReplayState) wake() {
	s.mu.Lock()
	defer s.mu.Unlock()
	close(s.followed)
	s.followed = make(chan struct{})
}

// Init durably stores the initial state on a standby that is about to become the first member of a cluster. It also
// raises the directory's format version, so that older releases refuse to open it.
func (s *ReplayState) Init(value []byte) error {
	if err := s.db.store.UpgradeFormat(store.FormatGroups); err != nil {
		return err
	}
	return cmp.Or(s.write(0, value), s.db.pipeline.SyncLog())
}

// write stores a new state and its serial number. It leaves the end of the commit stream unchanged, because a standby's
// stream positions must match those of the primary's archive.
func (s *ReplayState) write(serial uint64, value []byte) error {
	end, _ := s.db.pipeline.Stream.Ends()
	cell := append(binary.BigEndian.AppendUint64(nil, serial), value...)
	err := s.db.pipeline.RedoCell(s.key, cell, &stream.Record{End: end})
	if err == nil {
		s.set(serial, cell[serialLen:])
	}
	return err
}

// Clear is called on the leader after a standby cluster is promoted. It replicates an empty state, which takes the
// followers out of standby mode. On this node, Value continues to return the old state.
func (s *ReplayState) Clear() error {
	if s.Value() == nil {
		return nil
	}
	_, err := s.db.pipeline.UpdateCell(s.key, func(kv.Cell) (kv.Cell, error) { return kv.Cell{Value: make([]byte, serialLen)}, nil })
	return cmp.Or(err, s.db.pipeline.SyncLog())
}

// take is called for each Raft log record before a member of a standby cluster replays it. For a commit, it makes sure
// that this store never assigns the commit's XID itself. For a record with a newer ReplayState, it stores that.
func (s *ReplayState) take(ctx context.Context, record *stream.Record) error {
	if record.Kind == stream.Commit && record.XID != 0 {
		return s.db.pipeline.CoverXID(record.XID)
	}
	if record.Kind != stream.Replay || uint64(record.Size) <= s.serial {
		return nil
	}
	if err := s.db.replica.commit(ctx); err != nil { // the state must not be ahead of the rows
		return err
	}
	return s.write(uint64(record.Size), record.Body)
}

// cellRedone is called when a follower has replayed a change to the cell (non-transactional value) at key. If that cell
// holds this state, the change is the leader's Clear after a promotion, and the follower leaves standby mode.
func (s *ReplayState) cellRedone(key []byte) {
	if bytes.Equal(key, s.key) {
		s.set(0, nil)
	}
}

// Relay is used by the leader of a standby cluster, during one Raft term, to propose the primary's archived commits to
// the Raft log. Its methods correspond to those of Standby, which applies such commits on a single node.
type Relay struct {
	state    *ReplayState
	life     context.Context
	tenure   kv.Tenure
	proposed kv.Position
	steps    kv.StepReader
}

// Relay returns the Relay through which this node proposes archived commits during its term t as leader. It must be
// called by the goroutine that applies the Raft log, once it has applied all of it. life must be canceled when the term
// ends.
func (s *ReplayState) Relay(life context.Context, t kv.Tenure, log kv.Log) *Relay {
	s.db.replica.log = log // the cluster's first member was opened without a Raft log
	return &Relay{state: s, life: life, tenure: t}
}

// End returns the position of the last entry that this node has applied.
func (r *Relay) End() kv.Position {
	written, _ := r.state.db.pipeline.Stream.Ends()
	return written
}

// Apply proposes the next archived commit to the Raft log, without waiting for it to be applied. After an error no
// store applies any part of that commit.
func (r *Relay) Apply(ctx context.Context, e *kv.Entry) (err error) {
	record, s := recordOf(e), pieceSender{tenure: r.tenure, xid: e.XID, room: r.state.db.Room}
	if err := cmp.Or(s.admit(ctx), s.room(int(min(e.Size(), threshold.RaftChunkBytes)))); err != nil {
		return err
	}
	if e.XID != 0 && e.Size() > maxMergedBytes {
		err = sendPieces(ctx, &s, e)
	} else if record.Body, err = io.ReadAll(io.NewSectionReader(e.Steps, 0, e.Size())); err == nil {
		record.Landmark, err = changesStorages(&r.steps, e)
	}
	if err != nil {
		s.scrap()
		return err
	}
	r.tenure.Propose(record.AppendHead(nil), record.Body)
	r.proposed = e.End
	return nil
}

func sendPieces(ctx context.Context, s *pieceSender, e *kv.Entry) error {
	steps, buffer := io.NewSectionReader(e.Steps, 0, e.Size()), make([]byte, min(e.Size(), threshold.RaftChunkBytes))
	for s.sent < e.Size() {
		piece := buffer[:min(e.Size()-s.sent, threshold.RaftChunkBytes)]
		if _, err := io.ReadFull(steps, piece); err != nil {
			return err
		}
		if err := s.send(ctx, piece); err != nil {
			return err
		}
	}
	return nil
}

// Sync waits until the proposed entries are replicated to a majority and applied on this node. Only the end of the term
// interrupts it.
func (r *Relay) Sync(context.Context) error {
	return r.await(func(uint64) bool { return r.End() >= r.proposed })
}

// Save replicates a new value of the ReplayState, and waits until a majority has it and this node has applied it. It
// may run concurrently with the other methods, but not with another Save.
func (r *Relay) Save(value []byte) error {
	if err := r.life.Err(); err != nil { // the outcome of the last call may be unknown
		return err
	}
	last, _, _ := r.state.get()
	record := stream.Record{Kind: stream.Replay, Size: int64(last + 1), Body: value}
	ticket := r.tenure.Propose(record.AppendHead(nil), value)
	if err := r.tenure.Await(r.life, ticket, kv.Sync); err != nil {
		return err
	}
	return r.await(func(serial uint64) bool { return serial > last })
}

func (r *Relay) await(done func(serial uint64) bool) error {
	for {
		serial, _, followed := r.state.get()
		if done(serial) {
			return nil
		}
		select {
		case <-followed:
		case <-r.life.Done():
			return r.life.Err()
		}
	}
}

// commitTime returns the commit timestamp that a follower reports for a replayed record. A standby cluster derives it
// from the record's wall-clock time: if the primary is sharded, an archived entry merges the commits of several Raft
// groups, and its timestamp is meaningful only in the meta group.
func (r *replica) commitTime(record *stream.Record) kv.Timestamp {
	if r.replay != nil {
		return kv.TimestampOf(time.UnixMicro(record.Time))
	}
	return record.At
}
