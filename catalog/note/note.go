// Package note encodes the annotations that transactions add to the change stream (kv.Txn.Note), so that its readers can
// interpret the writes. docs/format/stream.md describes the encoding.
package note

import (
	"encoding/binary"
	"fmt"

	"datapunk/kv"
	"datapunk/types"
)

// Kind is the first byte of a note.
type Kind byte

// The kinds. The first four speak of the write just before them.
const (
	Inserted Kind = 'I'
	Updated  Kind = 'U' // the row as it was follows, unless its key stays and identifies it
	Deleted  Kind = 'D' // the row as it was follows
	Replaced Kind = 'R' // a descriptor was written or deleted; its old value follows, if it had one

	// Value has the id and the stored form of a large value that the next row written, or its previous version, points to.
	Value Kind = 'V'

	Truncated Kind = 'T'
	Said      Kind = 'M'
	Relayed   Kind = 'O'
	Notified  Kind = 'N'
	Moment    Kind = 'S' // the commit names a snapshot for a query on several nodes; its number follows
)

// Append appends a note of a write.
func Append(dst []byte, kind Kind, before []byte) []byte {
	return append(append(dst, byte(kind)), before...)
}

// Split takes a note apart.
func Split(note []byte) (Kind, []byte) {
	if len(note) == 0 {
		return 0, nil
	}
	return Kind(note[0]), note[1:]
}

func corrupt(kind Kind) error {
	return fmt.Errorf("%w: a note of kind %c in the stream", kv.ErrCorrupt, kind)
}

// Truncation is one TRUNCATE.
type Truncation struct {
	Database         types.OID
	Cascade, Restart bool
	Tables           []types.OID
}

// Note writes it down.
func (t *Truncation) Note() []byte {
	note := binary.BigEndian.AppendUint32([]byte{byte(Truncated), flag(t.Cascade), flag(t.Restart)}, uint32(t.Database))
	for _, oid := range t.Tables {
		note = binary.BigEndian.AppendUint32(note, uint32(oid))
	}
	return note
}

// ReadTruncation decodes the body of a note.
func ReadTruncation(body []byte) (*Truncation, error) {
	if len(body) < 6 || len(body)%4 != 2 {
		return nil, corrupt(Truncated)
	}
	t := &Truncation{Cascade: body[0] == 1, Restart: body[1] == 1, Database: types.OID(binary.BigEndian.Uint32(body[2:]))}
	for body = body[6:]; len(body) > 0; body = body[4:] {
		t.Tables = append(t.Tables, types.OID(binary.BigEndian.Uint32(body)))
	}
	return t, nil
}

// Message has the arguments of pg_logical_emit_message.
type Message struct {
	Database      types.OID
	Transactional bool // otherwise it has a commit of its own
	Prefix        string
	Content       []byte
}

// Note writes it down.
func (m *Message) Note() []byte {
	note := binary.BigEndian.AppendUint32([]byte{byte(Said), flag(m.Transactional)}, uint32(m.Database))
	note = binary.BigEndian.AppendUint32(note, uint32(len(m.Prefix)))
	return append(append(note, m.Prefix...), m.Content...)
}

// ReadMessage decodes the body of a note. The content points into body.
func ReadMessage(body []byte) (*Message, error) {
	if len(body) < 9 || int64(binary.BigEndian.Uint32(body[5:])) > int64(len(body)-9) {
		return nil, corrupt(Said)
	}
	end := 9 + int(binary.BigEndian.Uint32(body[5:]))
	return &Message{types.OID(binary.BigEndian.Uint32(body[1:])), body[0] == 1, string(body[9:end]), body[end:]}, nil
}

// Notification has the arguments of NOTIFY.
type Notification struct {
	Database         types.OID
	PID              int32
	Channel, Payload string // a channel has less than 256 bytes
}

// Note writes it down.
func (n *Notification) Note() []byte {
	note := binary.BigEndian.AppendUint32([]byte{byte(Notified)}, uint32(n.Database))
	note = append(binary.BigEndian.AppendUint32(note, uint32(n.PID)), byte(len(n.Channel)))
	return append(append(note, n.Channel...), n.Payload...)
}

// ReadNotification decodes the body of a note.
func ReadNotification(body []byte) (Notification, error) {
	if len(body) < 9 || int(body[8]) > len(body)-9 {
		return Notification{}, corrupt(Notified)
	}
	end := 9 + int(body[8])
	return Notification{types.OID(binary.BigEndian.Uint32(body)), int32(binary.BigEndian.Uint32(body[4:])), string(body[9:end]), string(body[end:])}, nil
}

// Origin records that a transaction applies a commit of another server. It is the transaction's last note.
type Origin struct {
	Name     string
	Position kv.Position // of the commit there
	Time     int64       // of the commit there, in µs since 2000; 0 if it is not known
}

// Note writes it down.
func (o *Origin) Note() []byte {
	note := binary.BigEndian.AppendUint64([]byte{byte(Relayed)}, uint64(o.Position))
	return append(binary.BigEndian.AppendUint64(note, uint64(o.Time)), o.Name...)
}

// ReadOrigin decodes the body of a note.
func ReadOrigin(body []byte) (*Origin, error) {
	if len(body) < 16 {
		return nil, corrupt(Relayed)
	}
	return &Origin{string(body[16:]), kv.Position(binary.BigEndian.Uint64(body)), int64(binary.BigEndian.Uint64(body[8:]))}, nil
}

func flag(on bool) byte {
	if on {
		return 1
	}
	return 0
}
