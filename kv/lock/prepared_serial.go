package lock

import (
	"encoding/binary"

	"datapunk/kv"
)

// Leave is called when a prepared transaction is detached from its session. id is the session id under which the
// transaction is reported from now on.
func (x *Serial) Leave(id kv.SessionID) {
	x.s.mu.Lock()
	defer x.s.mu.Unlock()
	x.id = id
}

// Append serializes the transaction's SSI read and write sets, to be stored with a prepared transaction. Each key span
// is encoded as a byte that is 1 for a write, the lengths of its two bounds, and the bounds.
func (x *Serial) Append(dst []byte) []byte {
	x.s.mu.Lock()
	defer x.s.mu.Unlock()
	x.dropSieves()
	for written, sets := range []map[uint32]spans{x.reads, x.writes} {
		for _, set := range sets {
			for _, span := range set {
				dst = binary.AppendUvarint(append(dst, byte(written)), uint64(len(span.Start)))
				dst = binary.AppendUvarint(dst, uint64(len(span.End)))
				dst = append(append(dst, span.Start...), span.End...)
			}
		}
	}
	return dst
}

// Restore registers a SERIALIZABLE transaction that was prepared before a restart. noted is its read and write sets, as
// encoded by Append. Its rw-conflicts were not saved, so, as in PostgreSQL, it is assumed to have an outgoing conflict
// to a transaction that has already committed. Any concurrent reader of its writes is then aborted.
func (s *Serials) Restore(id kv.SessionID, noted []byte) (*Serial, error) {
	x := &Serial{s: s, id: id, reads: map[uint32]spans{}, writes: map[uint32]spans{}, in: map[*Serial]bool{}, imprecise: true}
	for len(noted) > 0 {
		start, n := binary.Uvarint(noted[1:])
		end, m := binary.Uvarint(noted[1+max(n, 0):])
		from := 1 + n + m
		if noted[0] > 1 || n <= 0 || m <= 0 || start < 4 || start > uint64(len(noted)-from) || end > uint64(len(noted)-from)-start {
			return nil, kv.ErrCorrupt
		}
		sets := []map[uint32]spans{x.reads, x.writes}[noted[0]]
		span := noted[from : from+int(start+end)]
		storage := binary.BigEndian.Uint32(span)
		set := sets[storage]
		set.add(span[:start], span[start:])
		sets[storage], noted = set, noted[from+len(span):]
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.seq += 2
	x.snapshot, x.prepared = s.visible(), s.seq
	first := &Serial{s: s, prepared: s.seq - 1, finished: s.seq - 1, commit: 1, earliest: 1, in: map[*Serial]bool{x: true}}
	x.out = map[*Serial]bool{first: true}
	s.running[x] = true
	return x, nil
}
