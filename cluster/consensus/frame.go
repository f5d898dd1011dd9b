package consensus

import (
	"bufio"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"slices"

	"datapunk/cluster/consensus/core"
)

// lane is what a connection is for (G3).
type lane byte

const (
	laneControl lane = 'c'
	laneEntries lane = 'e'
	laneImage   lane = 'i'
)

// route names a connection to or from another member.
type route struct {
	id   ID
	lane lane
}

const (
	greeting    = "dplog"
	wireVersion = 1
	frameHead   = 8 // length and checksum
	frameStep   = 4 << 20
)

// The bytes that go back to the member that dialled.
const (
	replyAlive   = '.'
	replyWanted  = 'w'
	replyKept    = 'k'
	replyRefused = 'r'
)

var (
	castagnoli = crc32.MakeTable(crc32.Castagnoli)
	errWire    = errors.New("bad bytes on the connection")
)

func appendGreeting(b []byte, l lane) []byte {
	return append(append(b, greeting...), wireVersion, byte(l))
}

func readGreeting(r io.Reader) (lane, error) {
	var b [len(greeting) + 2]byte
	if _, err := io.ReadFull(r, b[:]); err != nil {
		return 0, err
	}
	version, l := b[len(greeting)], lane(b[len(greeting)+1])
	if string(b[:len(greeting)]) != greeting || version != wireVersion || l != laneControl && l != laneEntries && l != laneImage {
		return 0, fmt.Errorf("%w: it begins with %q, and this program speaks version %d", errWire, b, wireVersion)
	}
	return l, nil
}

// appendFrame appends a frame with a message. That of nil is empty, and asks for a sign of life.
func appendFrame(b []byte, m *core.Message) []byte {
	at := len(b)
	if b = append(b, make([]byte, frameHead)...); m != nil {
		b = m.Encode(b)
	}
	sealFrame(b[at:])
	return b
}

func sealFrame(frame []byte) {
	binary.BigEndian.PutUint32(frame, uint32(len(frame)-frameHead))
	binary.BigEndian.PutUint32(frame[4:], crc32.Checksum(frame[frameHead:], castagnoli))
}

// readFrame gives the body of a frame, in buf if it fits. A large one takes memory only as its bytes come.
func readFrame(r *bufio.Reader, buf []byte) ([]byte, error) {
	head, err := r.Peek(frameHead)
	if err != nil {
		return nil, err
	}
	size, sum := int(binary.BigEndian.Uint32(head)), binary.BigEndian.Uint32(head[4:])
	_, _ = r.Discard(frameHead)
	for buf = buf[:0]; len(buf) < size; {
		have := len(buf)
		more := min(size-have, max(have, frameStep))
		buf = slices.Grow(buf, more)[:have+more]
		if _, err := io.ReadFull(r, buf[have:]); err != nil {
			return nil, err
		}
	}
	if crc32.Checksum(buf, castagnoli) != sum {
		return nil, fmt.Errorf("%w: wrong checksum", errWire)
	}
	return buf, nil
}

// readMessage gives the next message of a member, or nil for an empty frame.
func readMessage(r *bufio.Reader, from ID) (*core.Message, error) {
	body, err := readFrame(r, nil)
	if err != nil || len(body) == 0 {
		return nil, err
	}
	m, err := core.Decode(body)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", errWire, err)
	}
	if m.From != from {
		return nil, fmt.Errorf("%w: a message of member %d", errWire, m.From)
	}
	return m, nil
}
