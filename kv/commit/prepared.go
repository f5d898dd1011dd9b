package commit

import (
	"encoding/binary"
	"slices"

	"datapunk/kv"
	"datapunk/kv/mvcc"
	"datapunk/kv/store"
	"datapunk/kv/stream"

	"github.com/cockroachdb/pebble/v2"
)

// Prepared is the durable record of a transaction that is prepared for two-phase commit. It lists the storages and the
// spilled writes (runs) that crash recovery must keep for it; Rest holds whatever else kv/txn needs.
//
// A large record is written in pieces, of which the last is flagged and synced. The WAL is ordered, so either all
// pieces are there or the transaction was never prepared.
type Prepared struct {
	XID              kv.XID
	Runs             []mvcc.RunEntry
	Created, Dropped []kv.StorageID
	Steps            []byte // its changes for the commit stream; nil if they are in a file
	Rest             []byte

	pieces uint32
}

const (
	preparedVersion  = 1
	withStepsVersion = 2
	pieceBytes       = 4 << 20
)

func pieceKey(x kv.XID, i uint32) []byte {
	key := binary.BigEndian.AppendUint64(mvcc.MetaKey(tagPrepared), uint64(x))
	return store.AppendBare(nil, binary.BigEndian.AppendUint32(key, i))
}

// KeepPrepared durably writes the record of a prepared transaction. On a Raft leader, r is proposed together with the
// last piece of that record; writes is the transaction's number of writes, as in Command.Writes.
func (s *Pipeline) KeepPrepared(p *Prepared, r stream.Record, writes int) error {
	if p.Steps != nil {
		if err := s.Store.UpgradeFormat(store.FormatOrderedCommits); err != nil {
			return err
		}
	}
	data := p.encode()
	for last := false; !last; p.pieces++ {
		n := min(pieceBytes, len(data))
		last = n == len(data)
		value := append(make([]byte, 0, n+1), 0)
		if last {
			value[0] = 1
		}
		value = append(value, data[:n]...)
		write := s.Store.Update
		if last {
			write = func(fill func(*pebble.Batch) error) error { return s.applyMetaAfter(writes, r, fill) }
		}
		if err := write(func(b *pebble.Batch) error { return b.Set(pieceKey(p.XID, p.pieces), value, nil) }); err != nil {
			return err
		}
		data = data[n:]
	}
	if p.Steps != nil && s.InCluster() { // the Raft log has all of it
		return s.awaitAll()
	}
	return s.SyncLog()
}

// ForgetPrepared adds the removal of a prepared transaction's record to the batch that ends it.
func (s *Pipeline) ForgetPrepared(b *pebble.Batch, p *Prepared) error {
	for i := range p.pieces {
		if err := b.Delete(pieceKey(p.XID, i), nil); err != nil {
			return store.Wrap("end prepared transaction", err)
		}
	}
	return nil
}

// AbortPrepared durably rolls back a prepared transaction. The caller, or else the next crash recovery, removes its
// spilled writes and the storages that it created.
func (s *Pipeline) AbortPrepared(p *Prepared) error {
	if err := s.applyMeta(stream.Record{Kind: stream.Abort, XID: p.XID}, func(b *pebble.Batch) error { return s.ForgetPrepared(b, p) }); err != nil {
		return err
	}
	return s.SyncLog()
}

// Prepared returns the prepared transactions that crash recovery found when the store was opened. It hands them over
// once: later calls return nil.
func (s *Pipeline) Prepared() []*Prepared {
	list := s.prepared
	s.prepared = nil
	return list
}

// recoverPrepared reads the prepared transactions. It runs first, so that recovery does not remove their storages and
// runs.
func (s *Pipeline) recoverPrepared() error {
	var data []byte
	var pieces uint32
	var torn []*Prepared // incomplete: the crash preceded the last piece
	var at kv.XID
	tear := func() {
		if pieces > 0 {
			torn = append(torn, &Prepared{XID: at, pieces: pieces})
		}
		data, pieces = nil, 0
	}
	err := s.scanMeta(tagPrepared, func(key, value []byte) error {
		if len(key) != 4+1+8+4 || len(value) == 0 {
			return kv.ErrCorrupt
		}
		if x := kv.XID(binary.BigEndian.Uint64(key[5:])); x != at {
			tear()
			at = x
		}
		data, pieces = append(data, value[1:]...), pieces+1
		if value[0] == 0 {
			return nil
		}
		p := &Prepared{XID: at, pieces: pieces}
		if err := p.decode(data); err != nil {
			return err
		}
		s.prepared = append(s.prepared, p)
		s.status.active[p.XID] = struct{}{}
		s.uncommitted.change(func(l []kv.StorageID) []kv.StorageID { return append(l, p.Created...) })
		data, pieces = nil, 0
		return nil
	})
	if err != nil {
		return err
	}
	tear()
	for _, p := range torn {
		if err := s.Store.Update(func(b *pebble.Batch) error { return s.ForgetPrepared(b, p) }); err != nil {
			return err
		}
	}
	return nil
}

// preparedRun looks among the recovered prepared transactions for the run (a batch of spilled writes) that begins at
// provisional timestamp first.
func (s *Pipeline) preparedRun(first kv.Timestamp) (e mvcc.RunEntry, ok bool) {
	for _, p := range s.prepared {
		if i := slices.IndexFunc(p.Runs, func(e mvcc.RunEntry) bool { return e.First == first }); i >= 0 {
			return p.Runs[i], true
		}
	}
	return e, false
}

func (p *Prepared) encode() []byte {
	out := []byte{preparedVersion}
	bytes := func(b []byte) { out = append(binary.AppendUvarint(out, uint64(len(b))), b...) }
	out = binary.AppendUvarint(out, uint64(len(p.Runs)))
	for _, e := range p.Runs {
		out = binary.AppendUvarint(out, uint64(e.First))
		out = binary.AppendUvarint(out, uint64(e.Last))
		out = binary.AppendUvarint(out, uint64(len(e.Spans)))
		for _, s := range e.Spans {
			bytes(s.Start)
			bytes(s.End)
		}
	}
	for _, ids := range [][]kv.StorageID{p.Created, p.Dropped} {
		out = binary.AppendUvarint(out, uint64(len(ids)))
		for _, id := range ids {
			out = binary.AppendUvarint(out, uint64(id))
		}
	}
	if p.Steps != nil {
		out[0] = withStepsVersion
		bytes(p.Steps)
	}
	return append(out, p.Rest...)
}

func (p *Prepared) decode(data []byte) error {
	withSteps := len(data) > 0 && data[0] == withStepsVersion
	bad := !withSteps && (len(data) == 0 || data[0] != preparedVersion)
	number := func() uint64 {
		v, n := binary.Uvarint(data)
		if bad = bad || n <= 0; bad {
			return 0
		}
		data = data[n:]
		return v
	}
	bytes := func() []byte {
		n := number()
		if bad = bad || n > uint64(len(data)); bad {
			return nil
		}
		b := data[:n:n]
		data = data[n:]
		return b
	}
	if !bad {
		data = data[1:]
	}
	for n := number(); n > 0 && !bad; n-- {
		e := mvcc.RunEntry{First: kv.Timestamp(number()), Last: kv.Timestamp(number()), Owner: uint64(p.XID)}
		for n := number(); n > 0 && !bad; n-- {
			e.Spans = append(e.Spans, kv.Span{Start: bytes(), End: bytes()})
		}
		p.Runs = append(p.Runs, e)
	}
	for _, ids := range []*[]kv.StorageID{&p.Created, &p.Dropped} {
		for n := number(); n > 0 && !bad; n-- {
			*ids = append(*ids, kv.StorageID(number()))
		}
	}
	if withSteps {
		p.Steps = bytes()
	}
	if p.Rest = data; bad {
		return kv.ErrCorrupt
	}
	return nil
}
