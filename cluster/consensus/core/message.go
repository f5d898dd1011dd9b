package core

import (
	"encoding/binary"
	"errors"
	"fmt"

	"datapunk/cluster/consensus/logfile"

	pb "go.etcd.io/raft/v3/raftpb"
)

// kind is what a message is for. Those below 64 are raft's, by its numbers.
type kind uint8

const (
	kindAppend     = kind(pb.MsgApp)
	kindAppended   = kind(pb.MsgAppResp)
	kindVote       = kind(pb.MsgVote)
	kindVoted      = kind(pb.MsgVoteResp)
	kindImage      = kind(pb.MsgSnap)
	kindBeat       = kind(pb.MsgHeartbeat)
	kindBeaten     = kind(pb.MsgHeartbeatResp)
	kindTakeOver   = kind(pb.MsgTimeoutNow)
	kindAsk        = kind(pb.MsgReadIndex)
	kindAnswer     = kind(pb.MsgReadIndexResp)
	kindPreVote    = kind(pb.MsgPreVote)
	kindPreVoted   = kind(pb.MsgPreVoteResp)
	kindCall       = kind(64) // the sender knows no leader; it names its last committed entry
	kindRemoved    = kind(65) // the receiver is no member any more
	kindHasApplied = kind(66) // the sender has applied what the leader waits for
)

const (
	messageVersion = 1
	group          = 1
)

// Message is what one member tells another. It may be lost, come late, or come twice.
type Message struct {
	From, To ID

	kind                               kind
	term, logTerm, index, commit, hint uint64 // as in raft
	reject                             bool
	context                            []byte
	entries                            []logfile.Entry
	missing                            int // so many of the first entries still lack their data

	stamp    uint64 // when a heartbeat was sent, by the leader's clock, and again in its answer; 0: it wants none
	want     uint64 // the leader waits until this is applied
	keep     uint64 // every member has the log up to here
	applied  uint64 // at the sender
	troubled bool   // the sender's disk is full or stuck
	address  string // the sender's, in messages that a stranger may have to answer
	lineup   uint64 // the index of the roster that has this address
}

// Bulk tells the messages that carry the log. They should keep their order, and not hold up the others.
func (m *Message) Bulk() bool { return m.kind == kindAppend }

// Size is about what the message holds in memory.
func (m *Message) Size() int {
	n := 256
	for i := range m.entries {
		n += entryCost + len(m.entries[i].Data)
	}
	return n
}

// Fill reads the entries that were no longer in memory. It must be called before Encode, and not while the core is held up by it.
// After logfile.ErrGone the message is of no use.
func (m *Message) Fill(files *logfile.Log) error {
	for done := 0; done < m.missing; {
		read, err := files.Read(m.entries[done].Index, m.missing-done, messageBytes)
		if err != nil {
			return err
		}
		for _, e := range read {
			if e.Term != m.entries[done].Term {
				return logfile.ErrGone
			}
			m.entries[done] = e
			done++
		}
	}
	m.missing = 0
	return nil
}

// Encode appends the message's bytes.
func (m *Message) Encode(b []byte) []byte {
	b = appendNumbers(b, messageVersion, group, uint64(m.kind), uint64(m.From), uint64(m.To), bits(m.reject, m.troubled),
		m.term, m.logTerm, m.index, m.commit, m.hint, m.stamp, m.want, m.keep, m.applied, m.lineup)
	b = append(appendNumbers(b, uint64(len(m.address))), m.address...)
	b = append(appendNumbers(b, uint64(len(m.context))), m.context...)
	b = appendNumbers(b, uint64(len(m.entries)))
	for _, e := range m.entries {
		b = append(appendNumbers(b, e.Term, bits(e.Change), uint64(len(e.Data))), e.Data...)
	}
	return b
}

var errMalformed = errors.New("malformed message or roster")

// Decode reads a message, which points into b. Bytes after it are left for later versions.
func Decode(b []byte) (*Message, error) {
	d := decoder{rest: b}
	if v, g := d.number(), d.number(); v != messageVersion || g != group {
		return nil, fmt.Errorf("a message of version %d for group %d: this program reads version %d and group %d", v, g, messageVersion, group)
	}
	k := d.number()
	m := &Message{kind: kind(k), From: ID(d.number()), To: ID(d.number())}
	flags := d.number()
	m.reject, m.troubled = flags&1 != 0, flags&2 != 0
	m.term, m.logTerm, m.index, m.commit, m.hint = d.number(), d.number(), d.number(), d.number(), d.number()
	m.stamp, m.want, m.keep, m.applied, m.lineup = d.number(), d.number(), d.number(), d.number(), d.number()
	m.address, m.context = string(d.bytes()), d.bytes()
	n := d.number()
	if k > 255 || n > uint64(len(d.rest)/3) || n > 0 && m.kind != kindAppend || m.index+n < n {
		return nil, errMalformed
	}
	m.entries = make([]logfile.Entry, n)
	for i := range m.entries {
		e := logfile.Entry{Index: m.index + 1 + uint64(i), Term: d.number(), Change: d.number()&1 != 0, Data: d.bytes()}
		if m.entries[i] = e; e.Change {
			if _, _, err := decodeChange(e.Data); err != nil {
				return nil, err
			}
		}
	}
	if d.bad || m.From == 0 || (m.kind == kindBeat || m.kind == kindBeaten) && len(m.context) != 0 && len(m.context) != 8 {
		return nil, errMalformed
	}
	return m, nil
}

// forRaft gives the message in raft's form, which points into it.
func (m *Message) forRaft() *pb.Message {
	r := &pb.Message{
		Type: pb.MessageType(m.kind).Enum(), From: (*uint64)(&m.From), To: (*uint64)(&m.To), Term: &m.term, LogTerm: &m.logTerm,
		Index: &m.index, Commit: &m.commit, RejectHint: &m.hint, Reject: &m.reject, Context: m.context, Entries: entriesForRaft(m.entries),
	}
	if m.kind == kindAsk {
		r.Entries = []*pb.Entry{{Data: m.context}}
	}
	return r
}

func fromRaft(r *pb.Message) *Message {
	m := &Message{
		kind: kind(r.GetType()), To: ID(r.GetTo()), term: r.GetTerm(), logTerm: r.GetLogTerm(), index: r.GetIndex(),
		commit: r.GetCommit(), hint: r.GetRejectHint(), reject: r.GetReject(), context: r.Context,
	}
	if m.kind == kindAnswer {
		m.context = r.Entries[0].Data
	} else if len(r.Entries) > 0 {
		m.entries = make([]logfile.Entry, len(r.Entries))
		for i, e := range r.Entries {
			if m.entries[i] = entryFromRaft(e); isBlank(e.Data) {
				m.missing = i + 1
			}
		}
	}
	return m
}

var normalEntry, changeEntry = pb.EntryNormal, pb.EntryConfChangeV2

// entriesForRaft gives entries in raft's form, which points into them.
func entriesForRaft(entries []logfile.Entry) []*pb.Entry {
	if len(entries) == 0 {
		return nil
	}
	made, list := make([]pb.Entry, len(entries)), make([]*pb.Entry, len(entries))
	for i := range entries {
		e, r := &entries[i], &made[i]
		if r.Index, r.Term, r.Type, r.Data = &e.Index, &e.Term, &normalEntry, e.Data; e.Change {
			r.Type = &changeEntry
		}
		list[i] = r
	}
	return list
}

func entryFromRaft(e *pb.Entry) logfile.Entry {
	return logfile.Entry{Index: e.GetIndex(), Term: e.GetTerm(), Change: e.GetType() == changeEntry, Data: e.Data}
}

func appendNumbers(b []byte, numbers ...uint64) []byte {
	for _, n := range numbers {
		b = binary.AppendUvarint(b, n)
	}
	return b
}

// bits packs flags, the first lowest.
func bits(flags ...bool) (n uint64) {
	for i, set := range flags {
		if set {
			n |= 1 << i
		}
	}
	return n
}

// decoder reads numbers and strings. Past the end it gives zeros, and is bad.
type decoder struct {
	rest []byte
	bad  bool
}

func (d *decoder) number() uint64 {
	v, n := binary.Uvarint(d.rest)
	if n <= 0 {
		d.bad = true
		return 0
	}
	d.rest = d.rest[n:]
	return v
}

func (d *decoder) bytes() []byte {
	n := d.number()
	if n > uint64(len(d.rest)) {
		d.bad = true
		return nil
	} else if n == 0 {
		return nil
	}
	b := d.rest[:n:n]
	d.rest = d.rest[n:]
	return b
}
