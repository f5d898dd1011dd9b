package link

import (
	"encoding/binary"
	"encoding/json"
	"fmt"
	"io"
)

// mostMessage is the length of the longest message. A node that has not proved itself may send one too.
const mostMessage = 64 << 10

// Write sends some bytes behind their length.
func Write(w io.Writer, data []byte) error {
	_, err := w.Write(append(binary.BigEndian.AppendUint32(make([]byte, 0, 4+len(data)), uint32(len(data))), data...))
	return err
}

// Read reads what Write sent, and no byte more.
func Read(r io.Reader) ([]byte, error) {
	var head [4]byte
	if _, err := io.ReadFull(r, head[:]); err != nil {
		return nil, err
	}
	n := binary.BigEndian.Uint32(head[:])
	if n > mostMessage {
		return nil, fmt.Errorf("a message of %d bytes, of which there may be %d", n, mostMessage)
	}
	data := make([]byte, n)
	_, err := io.ReadFull(r, data)
	return data, err
}

// Send writes a value as JSON, so that a later version may add fields.
func Send(w io.Writer, value any) error {
	data, err := json.Marshal(value)
	if err != nil {
		return err
	}
	return Write(w, data)
}

// Receive reads what Send wrote.
func Receive(r io.Reader, into any) error {
	data, err := Read(r)
	if err != nil {
		return err
	}
	return json.Unmarshal(data, into)
}
