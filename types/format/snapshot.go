package format

import (
	"encoding/binary"
	"strconv"
	"strings"

	"datapunk/internal/pgerr"
	"datapunk/types"
	"datapunk/types/vector"
)

// Snapshot is a pg_snapshot or txid_snapshot. A transaction has ended if its ID is below Min, or below Next and not in Running,
// which is sorted.
type Snapshot struct {
	Min, Next uint64
	Running   []uint64
}

// maxRunning is how many transactions fit into PostgreSQL's largest value.
const maxRunning = (1<<30 - 1 - 24) / 8

func isSnapshot(t *types.Type) bool {
	return t.OID == types.OIDPgSnapshot || t.OID == types.OIDTxidSnapshot
}

// AppendSnapshot appends a snapshot in its wire format, which vectors use too.
func AppendSnapshot(dst []byte, s Snapshot) []byte {
	big := binary.BigEndian
	dst = big.AppendUint64(big.AppendUint64(big.AppendUint32(dst, uint32(len(s.Running))), s.Min), s.Next)
	for _, x := range s.Running {
		dst = big.AppendUint64(dst, x)
	}
	return dst
}

// DecodeSnapshot is the reverse of AppendSnapshot.
func DecodeSnapshot(b []byte) Snapshot {
	m := message{b: b}
	s := Snapshot{Running: make([]uint64, m.u32())}
	s.Min, s.Next = m.u64(), m.u64()
	for i := range s.Running {
		s.Running[i] = m.u64()
	}
	return s
}

func (s *Snapshot) valid() bool { return uint32(s.Min) != 0 && uint32(s.Next) != 0 && s.Min <= s.Next }

// add appends a running transaction unless it is a duplicate. It reports whether the IDs still ascend from Min.
func (s *Snapshot) add(x uint64) (inOrder bool) {
	last := s.Min
	if n := len(s.Running); n > 0 {
		last = s.Running[n-1]
	}
	if x != last || len(s.Running) == 0 {
		s.Running = append(s.Running, x)
	}
	return x >= last
}

func parseSnapshot(t *types.Type, text string, out *vector.Vector, i int) error {
	var s Snapshot
	rest, bad := text, false
	number := func(end string) uint64 {
		n, length := leadingUint(rest)
		rest = rest[length:]
		var ok bool
		if rest, ok = strings.CutPrefix(rest, end); !ok && rest != "" || !ok && end == ":" {
			bad = true
		}
		return n
	}
	s.Min, s.Next = number(":"), number(":")
	bad = bad || !s.valid()
	for !bad && rest != "" {
		x := number(",")
		bad = bad || x >= s.Next || !s.add(x)
	}
	if bad {
		return syntax("pg_snapshot", text)
	}
	out.SetBytes(i, AppendSnapshot(nil, s))
	return nil
}

// leadingUint parses a leading decimal number as C's strtoull does. It saturates on overflow, and returns 0, 0 if there is no
// number.
func leadingUint(text string) (n uint64, length int) {
	s := strings.TrimLeft(text, " \t\n\v\f\r")
	negative := strings.HasPrefix(s, "-")
	if negative || strings.HasPrefix(s, "+") {
		s = s[1:]
	}
	digits := len(s) - len(strings.TrimLeft(s, "0123456789"))
	if digits == 0 {
		return 0, 0
	}
	n, err := strconv.ParseUint(s[:digits], 10, 64)
	if negative && err == nil {
		n = -n
	}
	return n, len(text) - len(s) + digits
}

func parseBinarySnapshot(m *message, out *vector.Vector, i int) error {
	invalid := func() error { return pgerr.New(pgerr.InvalidBinaryRepresentation, "invalid external pg_snapshot data") }
	n := int32(m.u32())
	if n < 0 || n > maxRunning {
		return invalid()
	}
	s := Snapshot{Min: m.u64(), Next: m.u64()}
	if !m.short && !s.valid() {
		return invalid()
	}
	for range n {
		x := m.u64()
		if m.short {
			break
		}
		if x > s.Next || !s.add(x) {
			return invalid()
		}
	}
	if err := m.end(); err != nil {
		return err
	}
	out.SetBytes(i, AppendSnapshot(nil, s))
	return nil
}

func appendSnapshotText(dst, b []byte) []byte {
	s := DecodeSnapshot(b)
	dst = append(strconv.AppendUint(dst, s.Min, 10), ':')
	dst = append(strconv.AppendUint(dst, s.Next, 10), ':')
	for k, x := range s.Running {
		if k > 0 {
			dst = append(dst, ',')
		}
		dst = strconv.AppendUint(dst, x, 10)
	}
	return dst
}
