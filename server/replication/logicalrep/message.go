// Package logicalrep decodes the messages of PostgreSQL's logical replication protocol, for subscriptions and postgres_fdw.
package logicalrep

import (
	"bytes"
	"encoding/binary"

	"datapunk/internal/pgerr"
	"datapunk/kv"
	"datapunk/types"
)

// The first bytes of messages.
const (
	KindBegin    = 'B'
	KindCommit   = 'C'
	KindOrigin   = 'O'
	KindRelation = 'R'
	KindType     = 'Y'
	KindInsert   = 'I'
	KindUpdate   = 'U'
	KindDelete   = 'D'
	KindTruncate = 'T'
	KindMessage  = 'M'
)

// The first bytes of values.
const (
	ValueNull      = 'n'
	ValueUnchanged = 'u' // PostgreSQL leaves out a long value that an update kept
	ValueText      = 't'
	ValueBinary    = 'b'
)

// The options of a Truncate message.
const TruncateCascade, TruncateRestart = 1, 2

// Message is one message as a subscriber reads it. Its kind says which fields count. Values lie in the bytes that were read.
type Message struct {
	Kind byte

	// Of Begin and Commit. End is Commit's alone, XID Begin's.
	Commit, End kv.Position
	Time        int64 // in µs since 2000
	XID         uint32

	// Of Insert, Update and Delete. Old is empty if there is none.
	Table    types.OID
	Old, New []Value

	Relation *Relation

	// Of Truncate.
	Tables  []types.OID
	Restart bool
}

// Value is one column of a row.
type Value struct {
	Kind byte
	Data []byte
}

// Relation is a table of the publisher's.
type Relation struct {
	OID          types.OID
	Schema, Name string
	Full         bool // its replica identity is the whole row
	Columns      []Column
}

// Column is one of a Relation.
type Column struct {
	Name string
	Key  bool // it belongs to the replica identity
}

// Read takes a message of the protocol's first version apart, in the memory of the one before.
func (m *Message) Read(data []byte) error {
	r := reader{rest: data}
	*m = Message{Kind: r.byte(), Old: m.Old[:0], New: m.New[:0]}
	switch m.Kind {
	case KindBegin:
		m.Commit, m.Time, m.XID = kv.Position(r.int64()), int64(r.int64()), r.int32()
	case KindCommit:
		r.byte()
		m.Commit, m.End, m.Time = kv.Position(r.int64()), kv.Position(r.int64()), int64(r.int64())
	case KindRelation:
		m.Relation = r.relation()
	case KindInsert, KindUpdate, KindDelete:
		m.Table = types.OID(r.int32())
		marker := r.byte()
		if m.Kind != KindInsert && (marker == 'K' || marker == 'O') {
			if m.Old = r.row(m.Old); m.Kind == KindDelete {
				break
			}
			marker = r.byte()
		}
		m.New = r.row(m.New)
		r.bad = r.bad || marker != 'N' || m.Kind == KindDelete
	case KindTruncate:
		n := r.int32()
		m.Restart = r.byte()&TruncateRestart != 0
		for ; n > 0 && !r.bad; n-- {
			m.Tables = append(m.Tables, types.OID(r.int32()))
		}
	case KindOrigin, KindType, KindMessage: // a subscriber has no use for them
	default:
		return pgerr.Newf(pgerr.ProtocolViolation, "invalid logical replication message type \"%c\"", m.Kind)
	}
	if r.bad {
		return pgerr.Newf(pgerr.ProtocolViolation, "invalid logical replication message of type \"%c\"", m.Kind)
	}
	return nil
}

// reader takes a message apart. Past its end it gives zeroes, and is bad.
type reader struct {
	rest []byte
	bad  bool
}

func (r *reader) take(n int) []byte {
	if n < 0 || n > len(r.rest) {
		r.rest, r.bad = nil, true
		return make([]byte, 8)
	}
	taken := r.rest[:n:n]
	r.rest = r.rest[n:]
	return taken
}

func (r *reader) byte() byte    { return r.take(1)[0] }
func (r *reader) int16() uint16 { return binary.BigEndian.Uint16(r.take(2)) }
func (r *reader) int32() uint32 { return binary.BigEndian.Uint32(r.take(4)) }
func (r *reader) int64() uint64 { return binary.BigEndian.Uint64(r.take(8)) }

func (r *reader) string() string {
	s := string(r.take(bytes.IndexByte(r.rest, 0)))
	r.byte()
	return s
}

func (r *reader) relation() *Relation {
	t := &Relation{OID: types.OID(r.int32()), Schema: r.string(), Name: r.string(), Full: r.byte() == 'f'}
	if t.Schema == "" {
		t.Schema = "pg_catalog"
	}
	for n := r.int16(); n > 0 && !r.bad; n-- {
		t.Columns = append(t.Columns, Column{Key: r.byte()&1 != 0, Name: r.string()})
		r.int64() // its type and modifier: the subscriber's own count
	}
	return t
}

func (r *reader) row(values []Value) []Value {
	for n := r.int16(); n > 0 && !r.bad; n-- {
		v := Value{Kind: r.byte()}
		switch v.Kind {
		case ValueText, ValueBinary:
			v.Data = r.take(int(int32(r.int32())))
		case ValueNull, ValueUnchanged:
		default:
			r.bad = true
		}
		values = append(values, v)
	}
	return values
}
