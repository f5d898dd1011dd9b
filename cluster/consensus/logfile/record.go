package logfile

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
)

// Entry is an entry of the log.
type Entry struct {
	Index, Term uint64
	Change      bool // it changes the roster
	Data        []byte
}

// State is what Raft keeps beside the entries.
type State struct{ Term, Vote, Commit uint64 }

// Base is the entry after which the log begins.
type Base struct {
	Index, Term uint64
	Note        []byte // the owner's
}

// Batch is what one write adds: all of it or nothing.
type Batch struct {
	State
	Base    *Base   // if not nil, the entries up to it are forgotten
	Anew    bool    // and so are those after it
	Entries []Entry // they replace those that have their indexes or higher ones
}

const (
	magic   = "dpunklog"
	version = 1
	group   = 1

	headBytes   = 48 // of a segment
	frameBytes  = 16 // before a record
	stateBytes  = 25
	baseBytes   = 20
	entryBytes  = 25
	align       = 8
	recordLimit = 3 << 30 // with it, places in a segment fit into 32 bits

	hasBase = 1
	isAnew  = 2
)

var (
	be         = binary.BigEndian
	castagnoli = crc32.MakeTable(crc32.Castagnoli)
	errRecord  = errors.New("a record is malformed")
)

func checksum(b []byte) uint32 { return crc32.Checksum(b, castagnoli) }

// head begins a segment.
type head struct {
	number uint64
	salt   uint64 // tells its records from those of the file's earlier use
	before int64  // where the records of the segment before it end
}

func (h head) encode() []byte {
	b := be.AppendUint32(be.AppendUint32([]byte(magic), version), group)
	b = be.AppendUint64(be.AppendUint64(be.AppendUint64(b, h.number), h.salt), uint64(h.before))
	b = be.AppendUint32(b, 0)
	return be.AppendUint32(b, checksum(b))
}

func decodeHead(b []byte) (head, error) {
	if len(b) < headBytes || string(b[:8]) != magic || be.Uint32(b[44:]) != checksum(b[:44]) {
		return head{}, errors.New("its head is damaged")
	}
	if v, g := be.Uint32(b[8:]), be.Uint32(b[12:]); v != version || g != group {
		return head{}, fmt.Errorf("it has version %d and group %d, and this program reads version %d and group %d", v, g, version, group)
	}
	return head{be.Uint64(b[16:]), be.Uint64(b[24:]), int64(be.Uint64(b[32:]))}, nil
}

func aligned(n int64) int64 { return (n + align - 1) &^ (align - 1) }

// entriesAt is where the first entry lies in the batch's record.
func (b *Batch) entriesAt() int64 {
	if b.Base == nil {
		return frameBytes + stateBytes
	}
	return frameBytes + stateBytes + baseBytes + int64(len(b.Base.Note))
}

// size is that of the batch's record.
func (b *Batch) size() int64 {
	n := b.entriesAt()
	for i := range b.Entries {
		n += entryBytes + int64(len(b.Entries[i].Data))
	}
	return aligned(n)
}

// encode makes the record in buf. Its mark is the segment's salt plus its place.
func (b *Batch) encode(buf []byte, mark uint64) []byte {
	buf = be.AppendUint64(be.AppendUint64(buf[:0], mark), 0)
	buf = be.AppendUint64(be.AppendUint64(be.AppendUint64(buf, b.Term), b.Vote), b.Commit)
	if b.Base == nil {
		buf = append(buf, 0)
	} else {
		buf = append(buf, hasBase|flag(b.Anew)*isAnew)
		buf = be.AppendUint64(be.AppendUint64(buf, b.Base.Index), b.Base.Term)
		buf = append(be.AppendUint32(buf, uint32(len(b.Base.Note))), b.Base.Note...)
	}
	for _, e := range b.Entries {
		at := len(buf)
		buf = be.AppendUint32(be.AppendUint32(buf, 0), uint32(len(e.Data)))
		buf = append(be.AppendUint64(be.AppendUint64(buf, e.Index), e.Term), flag(e.Change))
		buf = append(buf, e.Data...)
		be.PutUint32(buf[at:], checksum(buf[at+4:]))
	}
	be.PutUint32(buf[12:], uint32(len(buf)-frameBytes))
	be.PutUint32(buf[8:], checksum(buf[12:]))
	for len(buf)%align != 0 {
		buf = append(buf, 0)
	}
	return buf
}

func flag(b bool) byte {
	if b {
		return 1
	}
	return 0
}

// recordAt gives the body of the record at a place in a segment, or nil if no whole one is there.
func recordAt(file []byte, at int64, salt uint64) []byte {
	if at+frameBytes > int64(len(file)) || be.Uint64(file[at:]) != salt+uint64(at) {
		return nil
	}
	end := at + frameBytes + int64(be.Uint32(file[at+12:]))
	if end > int64(len(file)) || be.Uint32(file[at+8:]) != checksum(file[at+12:end]) {
		return nil
	}
	return file[at+frameBytes : end]
}

// decodeBatch reads the body of a record. What it gives points into the body.
func decodeBatch(body []byte) (*Batch, error) {
	if len(body) < stateBytes {
		return nil, errRecord
	}
	b := &Batch{State: State{be.Uint64(body), be.Uint64(body[8:]), be.Uint64(body[16:])}}
	flags, rest := body[24], body[stateBytes:]
	switch flags {
	case 0:
	case hasBase, hasBase | isAnew:
		if len(rest) < baseBytes || int64(be.Uint32(rest[16:])) > int64(len(rest)-baseBytes) {
			return nil, errRecord
		}
		end := baseBytes + int(be.Uint32(rest[16:]))
		b.Base, b.Anew = &Base{be.Uint64(rest), be.Uint64(rest[8:]), rest[baseBytes:end]}, flags&isAnew != 0
		rest = rest[end:]
	default:
		return nil, errRecord
	}
	for len(rest) > 0 {
		e, ok := decodeEntry(rest)
		if !ok || e.Index == 0 || len(b.Entries) > 0 && e.Index != b.Entries[len(b.Entries)-1].Index+1 {
			return nil, errRecord
		}
		b.Entries, rest = append(b.Entries, e), rest[entryBytes+len(e.Data):]
	}
	return b, nil
}

// decodeEntry reads the entry with which b begins.
func decodeEntry(b []byte) (Entry, bool) {
	if len(b) < entryBytes || int64(be.Uint32(b[4:])) > int64(len(b)-entryBytes) {
		return Entry{}, false
	}
	end := entryBytes + int(be.Uint32(b[4:]))
	if be.Uint32(b) != checksum(b[4:end]) || b[24] > 1 {
		return Entry{}, false
	}
	return Entry{Index: be.Uint64(b[8:]), Term: be.Uint64(b[16:]), Change: b[24] == 1, Data: b[entryBytes:end:end]}, true
}
